/** The endpoints that are no request with one response: watches, inspections and drills. They have their own codecs. */
import { DRILLS } from '../api/inspection.js';
import { mayReadAll } from '../auth/key-rules.js';
import type { Rule } from '../auth/rights.js';
import type { WatchCreate } from '../api/watch-types.js';

export const sessionDeclarations = [
  { name: 'watch.create', needs: mayReadAll },
  { name: 'inspect.start', needs: 'root' },
  ...DRILLS.map((drill) => ({ name: `drill.${drill}`, needs: 'root' }) as const),
] as const satisfies readonly { readonly name: string; readonly needs: Rule<never> }[];

export type SessionOperation = (typeof sessionDeclarations)[number]['name'];

export type SessionRequest =
  | { readonly op: 'watch.create'; readonly body: Pick<WatchCreate, 'ranges'> }
  | { readonly op: Exclude<SessionOperation, 'watch.create'>; readonly body: null };
