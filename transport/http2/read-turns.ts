/** Shares a slice of each turn of the event loop among the connections that have frames to read. */
import type { Clock } from '../../common/base/clock.js';
import { BacklogSlices, Slice } from '../../common/overload/slices.js';

export class ReadTurns {
  /** In the order of their turns. */
  readonly #waiting = new Set<() => void>();
  readonly #slice: Slice;
  readonly #slices: BacklogSlices;

  constructor(clock: Clock, slice_ms: number) {
    this.#slice = new Slice(clock, slice_ms);
    this.#slices = new BacklogSlices(clock, slice_ms, () => this.#readNext());
  }

  /** Whether bytes that have just arrived may be read at once. */
  mayRead(): boolean {
    return this.#slice.hasTime();
  }

  /** Calls `read` after the connections that wait already. */
  wait(read: () => void): void {
    this.#waiting.add(read);
    this.#slices.wake();
  }

  #readNext(): boolean {
    const [read] = this.#waiting;
    if (read === undefined) return false;
    this.#waiting.delete(read);
    read();
    return true;
  }
}
