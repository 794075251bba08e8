/** The highest Raft term and log index that responses have shown. Later requests must not see an older state. */
import type { Header } from '../../common/api/store-types.js';
import type { Clock } from '../../common/base/clock.js';

export class SeenLog {
  readonly #clock: Clock;
  readonly #ignoresIndex: boolean;
  #term = 0;
  #index = 0;
  /** When a response last showed an index that was up to date. */
  #current_ms = -Infinity;

  /** With `ignoresIndex`, `index` stays 0. */
  constructor(clock: Clock, ignoresIndex: boolean) {
    this.#clock = clock;
    this.#ignoresIndex = ignoresIndex;
  }

  /** 0 before the first response. */
  get term(): number {
    return this.#term;
  }

  get index(): number {
    return this.#index;
  }

  /** For how long the log may have grown beyond `index`. */
  indexAge(now_ms: number): number {
    return now_ms - this.#current_ms;
  }

  /** `isCurrent`: the header came from the leader, or by a read index. */
  noteIndex(header: Header, isCurrent: boolean): void {
    if (header.raft_index > this.#index && !this.#ignoresIndex) this.#index = header.raft_index;
    // Only a replica's stale response has an age.
    if (isCurrent && header.age_ms === undefined) this.#current_ms = this.#clock.now_ms();
  }

  noteTerm(term: number): void {
    if (term > this.#term) this.#term = term;
  }

  /** Called when the history is lost. */
  forget(): void {
    this.#term = 0;
    this.#index = 0;
    this.#current_ms = -Infinity;
  }
}
