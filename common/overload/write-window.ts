/** How many writes may be on their way. More would not raise the throughput, and would only wait where none is shed. */
import { limits } from '../limits.js';

/** Over a distance, or with a slow disk, the window grows by this many writes for each millisecond of a round trip. */
const WRITES_PER_MS = 25;

export class WriteWindow {
  #term = 0;
  /** Of the whole term. A recent minimum would grow with the window, because a larger batch takes longer. */
  #quickest_ms = 0;

  constructor(private readonly writes_min: number) {}

  noteRoundTrip(term: number, took_ms: number): void {
    if (term !== this.#term || took_ms < this.#quickest_ms) this.#quickest_ms = took_ms;
    this.#term = term;
  }

  admitsMore(writes: number, bytes: number): boolean {
    const wanted = Math.max(this.writes_min, WRITES_PER_MS * this.#quickest_ms);
    return writes < Math.min(limits.writes_in_flight_max, wanted) && bytes < limits.write_bytes_in_flight_max;
  }
}
