/** What every broken variant states, and which failure counts as catching it. */
import type { SimulationFailure } from '../checks/failure.js';

export interface BrokenVariant {
  readonly name: string;
  /** What is replaced, in a sentence. */
  readonly breaks: string;
  /** The name of the check that must catch it, or a pattern for the error with which the product must stop itself. */
  readonly check: string | RegExp;
  /** Seeds it may take. */
  readonly seeds: number;
}

export function isCaughtBy({ check }: BrokenVariant, failure: SimulationFailure): boolean {
  if (failure.check !== 'a node failed') return failure.check === check;
  return check instanceof RegExp && check.test(String(failure.facts['error']));
}
