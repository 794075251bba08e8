/**
 * The first step of `client.close()`. The recipes are told to stop, and get a grace period in which to withdraw their
 * keys and revoke their leases. Requests, watches and renewals go on meanwhile, so a lock stays held until its work has
 * stopped. What is left after the grace period expires with its lease.
 */
import { type ClientClock, setAwaitedTimeout } from '../clock.js';
import { closedClient } from '../connection/errors.js';
import { whenAborted } from '../connection/wait.js';

const GRACE_MS = 1_000;
/** Over a slow link the grace period is longer, because a key that is being put takes two round trips to withdraw. */
const GRACE_MAX_MS = 3_000;

/** One for each client. */
export class Shutdown {
  readonly #clock: ClientClock;
  readonly #roundTrip_ms: () => number;
  readonly #begun = new AbortController();
  readonly #onIdle = new Set<() => void>();
  /** The number of promises that `close` waits for. */
  #pending = 0;
  /** When a grace period last ran out. */
  #expired_ms = -Infinity;

  constructor(clock: ClientClock, roundTrip_ms = (): number => 0) {
    this.#clock = clock;
    this.#roundTrip_ms = roundTrip_ms;
  }

  /** Aborts when `close` is called. */
  get signal(): AbortSignal {
    return this.#begun.signal;
  }

  /** Calls `stop` when `close` is called, or now if it was. Returns a function that unregisters it. */
  onBegin(stop: () => void): () => void {
    return whenAborted(this.signal, stop);
  }

  /** Settles like `work`, and makes `close` wait for it. */
  async waitFor<T>(work: Promise<T>): Promise<T> {
    this.#pending++;
    try {
      return await work;
    } finally {
      this.#pending--;
      if (this.#pending === 0) for (const resume of this.#onIdle) resume();
    }
  }

  /** Settles like `work`, or resolves with undefined a grace period after `stop` has aborted: by default, after now. */
  withinGrace<T>(work: Promise<T>, stop: AbortSignal = AbortSignal.abort()): Promise<T | undefined> {
    const clock = this.#clock;
    return new Promise((resolve, reject) => {
      let timer: unknown;
      const expire = (): void => {
        this.#expired_ms = clock.now_ms();
        resolve(undefined);
      };
      const unhook = whenAborted(stop, () => (timer = setAwaitedTimeout(clock, expire, this.#grace_ms())));
      work.then(resolve, reject).finally(() => {
        unhook();
        if (timer !== undefined) clock.clearTimeout(timer);
      });
    });
  }

  /** Tells the recipes to stop. Returns undefined if there is nothing to wait for. */
  begin(): Promise<void> | undefined {
    this.#begun.abort(closedClient());
    return this.#pending === 0 ? undefined : this.withinGrace(this.#drain());
  }

  /** One step of a clean-up starts the next, so the count must still be 0 a turn of the event loop later. */
  async #drain(): Promise<void> {
    while (this.#pending > 0) {
      await new Promise<void>((resolve) => this.#onIdle.add(resolve));
      this.#onIdle.clear();
      await new Promise<void>((resolve) => this.#clock.soon(resolve));
    }
  }

  /** The steps of one stop share a grace period. Once a step has used it up, later steps do not wait. */
  #grace_ms(): number {
    if (this.#clock.now_ms() - this.#expired_ms < GRACE_MS) return 0;
    return Math.min(GRACE_MS + 2 * this.#roundTrip_ms(), GRACE_MAX_MS);
  }
}
