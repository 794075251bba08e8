/** What the callers, the faults and the recoveries of one round are given. */
import type { Chance } from '../../../test-kit/testing/simulated/random.js';
import type { KeyCallers } from './callers/keys.js';
import type { Witnesses } from './callers/witnesses.js';
import type { Deployment } from './deployment.js';
import type { Ledger } from './ledger.js';
import type { RoundRecord } from './record.js';

export interface Round {
  readonly deployment: Deployment;
  readonly record: RoundRecord;
  readonly ledger: Ledger;
  readonly keyCallers: KeyCallers;
  readonly witnesses: Witnesses;
  /** For each kind of work beside that of `keyCallers`: when it last succeeded, in any round. */
  readonly successes: Map<string, number>;
  /** Each caller and each fault has its own, so that the timing of one does not change the draws of another. */
  readonly chance: Chance;
  /** Aborts when the last fault has healed. */
  readonly signal: AbortSignal;
  readonly log: (line: string) => void;
}
