/**
 * Remembers that NATS was found to pass on only one response for each request (checks/one-response.ts). The finding
 * expires, because the set-up may change.
 */

/** Long, because an outdated finding only makes calls slower, while each new test delays some of them. */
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
