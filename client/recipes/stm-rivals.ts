/**
 * Decides when a call of `transact` tries again after a conflict. If a rival has changed a key that the call wants to
 * update, it first takes turns with this client's other calls (turns.ts), and pauses if it has many rivals
 * (contention.ts). Calls that only read a changed key do not conflict with each other, so they try again at once.
 */
import type { Scope } from '../scope/scope.js';
import type { ResponseHeader } from '../types.js';
import { Backoff } from './contention.js';
import { inTurn } from './turns.js';

interface Conflict {
  /** Of the commit, if one was sent. */
  readonly header?: ResponseHeader;
  /** The name of a key that the try wanted to update, but a rival has changed first. */
  readonly contested?: string | undefined;
}

export type Try<T> = { readonly committed: T } | Conflict;

export interface Contestant<T> {
  tryOnce(): Promise<Try<T>>;
  /** After a wait, the reads of the last try are outdated. */
  readAgain(): Promise<void>;
}

/** A function that takes longer, or hangs, no longer holds up the client's other calls. */
const TURN_MS_MAX = 1_000;
/** A call pauses or waits for its turn only in this first share of its timeout. After that it retries at once. */
const PAUSING_SHARE = 1 / 4;

export class Rivals<T> {
  readonly #backoff: Backoff;
  readonly #pausesEnd_ms: number;

  constructor(
    private readonly scope: Scope,
    private readonly contestant: Contestant<T>,
    timeout_ms = Infinity,
  ) {
    this.#backoff = new Backoff(scope.client);
    this.#pausesEnd_ms = scope.clock.now_ms() + PAUSING_SHARE * timeout_ms;
  }

  async commitAfter(conflict: Conflict): Promise<T> {
    const { client, signal } = this.scope;
    let last: Try<T> = conflict;
    if (conflict.contested !== undefined) {
      const turn = { signal, limit_ms: TURN_MS_MAX, latest_ms: this.#pausesEnd_ms };
      last = await inTurn(client, `transact ${conflict.contested}`, turn, (hasWaited) => this.#tryInTurn(hasWaited));
    }
    while (!('committed' in last)) last = await this.#tryAfter(last);
    return last.committed;
  }

  /** Gives up the turn if the call keeps losing to a plain writer. Several calls find more gaps between its writes. */
  async #tryInTurn(hasWaited: boolean): Promise<Try<T>> {
    if (hasWaited) await this.contestant.readAgain();
    let last = await this.#tryAfter({});
    while (!('committed' in last)) {
      last = await this.#tryAfter(last);
      if (!this.#backoff.isCrowded) break;
    }
    return last;
  }

  async #tryAfter({ contested }: Conflict): Promise<Try<T>> {
    const { clock } = this.scope;
    const pause_ms = Math.min(this.#backoff.pause_ms(), this.#pausesEnd_ms - clock.now_ms());
    if (contested !== undefined && pause_ms > 0) {
      await this.scope.pause(pause_ms);
      await this.contestant.readAgain();
    }
    const began_ms = clock.now_ms();
    const next = await this.contestant.tryOnce();
    if ('header' in next) this.#backoff.lost(next.header, clock.now_ms() - began_ms);
    return next;
  }
}
