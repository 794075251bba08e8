/**
 * Assertions that do not stop the process, unlike an `invariant`. A failure is a bug in the program, not in one object,
 * so the process keeps a single list. A node logs each failure. In a test or simulation, it fails the run.
 */
import { InvariantError } from './invariant.js';

/** The first failure of each assertion, by its sentence. */
const failures = new Map<string, InvariantError>();
const unlogged: InvariantError[] = [];

/** `sentence` says what is always true. */
export function check(condition: boolean, sentence: string, facts: unknown = {}): void {
  if (!condition) assertionFailed(sentence, facts);
}

/** For a hot path, which tests the condition itself and so saves a call. */
export function assertionFailed(sentence: string, facts: unknown = {}): void {
  if (failures.has(sentence)) return;
  const failure = new InvariantError(sentence, facts);
  failures.set(sentence, failure);
  unlogged.push(failure);
}

export const takeUnloggedFailures = (): InvariantError[] => unlogged.splice(0);

/** Includes the failures that a node has logged, so that a test still finds them when it ends. */
export const allFailures = (): InvariantError[] => [...failures.values()];
