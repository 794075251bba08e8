/** How the checkout is meant to differ from the last release. A new release empties the list. */
import type { CommandName, SituationName } from './rows.js';
import type { Outcome } from './run.js';

interface Difference {
  /** It holds for each of these commands in each of these situations. */
  readonly commands: readonly CommandName[];
  readonly situations: readonly SituationName[];
  readonly was: Partial<Outcome>;
  readonly is: Partial<Outcome>;
  readonly reason: string;
}

export const differences: readonly Difference[] = [];
