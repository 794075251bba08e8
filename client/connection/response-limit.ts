/** A finding that NATS passes on only one response for each request. It expires, because the set-up may change. */

/** A wrong finding costs calls only speed, and each new test delays some of them. */
export const CALL_LIMIT_KEPT_MS = 600_000;
/** New watchers fail at once for this time, so that a recipe that polls does not cause a test with each poll. */
export const WATCH_LIMIT_KEPT_MS = 10_000;

export class ResponseLimit {
  readonly #kept_ms: number;
  #until_ms = -Infinity;

  constructor(kept_ms: number) {
    this.#kept_ms = kept_ms;
  }

  noteFound(now_ms: number): void {
    this.#until_ms = now_ms + this.#kept_ms;
  }

  applies(now_ms: number): boolean {
    return now_ms < this.#until_ms;
  }
}
