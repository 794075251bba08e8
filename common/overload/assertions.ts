/**
 * Assertions about the requests that wait. Clients decide what waits, and no stored state depends on it. So unlike an
 * `invariant`, a failure does not end the process. It is logged, which fails the simulation and every test's cluster.
 */
import { InvariantError } from '../base/invariant.js';

export class Assertions {
  readonly #failed = new Set<string>();
  readonly #unreported: InvariantError[] = [];

  /** `sentence` says what is always true. Only its first failure is kept. */
  check(condition: boolean, sentence: string, facts: unknown = {}): void {
    if (condition || this.#failed.has(sentence)) return;
    this.#failed.add(sentence);
    this.#unreported.push(new InvariantError(sentence, facts));
  }

  takeFailures(): InvariantError[] {
    return this.#unreported.splice(0);
  }
}
