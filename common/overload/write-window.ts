/**
 * How many writes may be on their way. While the process is busy, more would not raise the throughput, and would only
 * wait where none is shed. But while it is idle, it waits for a disk or a distance, and larger batches do serve more.
 */
import type { ProcessClock } from '../base/clock.js';
import { limits } from '../limits.js';

/** The window grows by this much for each millisecond of waiting. */
const WRITES_PER_MS = 25;
const BYTES_PER_MS = 100 * 1024;

export class WriteWindow {
  #term = 0;
  /** Of the whole term. A recent minimum would grow with the window, because a larger batch takes longer. */
  #quickest_ms = 0;
  /** The clock's idle time when the last round trip ended. */
  #idleBefore_ms = 0;

  constructor(
    private readonly clock: ProcessClock,
    private readonly writes_min: number,
  ) {}

  noteRoundTrip(term: number, took_ms: number): void {
    if (term !== this.#term || took_ms < this.#quickest_ms) this.#quickest_ms = took_ms;
    this.#term = term;
    this.#idleBefore_ms = this.#idle_ms();
  }

  admitsMore(writes: number, bytes: number): boolean {
    if (writes < this.writes_min && bytes < limits.write_bytes_in_flight_min) return true;
    if (writes >= limits.writes_in_flight_max || bytes >= limits.write_bytes_in_flight_max) return false;
    const idle_ms = this.#idle_ms() - this.#idleBefore_ms;
    const writes_wanted = Math.max(this.writes_min, WRITES_PER_MS * this.#quickest_ms) + WRITES_PER_MS * idle_ms;
    return writes < writes_wanted && bytes < limits.write_bytes_in_flight_min + BYTES_PER_MS * idle_ms;
  }

  #idle_ms(): number {
    return this.clock.idle_ms?.() ?? this.clock.now_ms();
  }
}
