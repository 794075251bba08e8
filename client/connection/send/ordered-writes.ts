/**
 * Keeps a recipe's concurrent writes in order, although a rate limit rejects some of them and they are repeated.
 *
 * Each write is sent in a *round*. A member that rejects a write rejects the rest of its round too
 * (actors/requests/limits/rate-gate.ts), so no write passes another. Until a rejection, all writes are sent at once, in
 * one round. After it they wait here, and the oldest leave in a new round when the last round has its responses.
 */
import { errorOf, isOverRate } from '../../../common/api/errors.js';
import type { Clock } from '../../../common/base/clock.js';
import type { Patience, Round } from '../../hidden.js';
import { isLimitedForNow, onTimeoutOrAbort } from '../wait.js';

/** A write's place in its line, over all its repetitions. */
interface Place {
  /** Makes one call, when the write's round has come. */
  send<T>(call: (round: Round) => Promise<T>): Promise<T>;
  leave(): void;
}

export class Lines {
  readonly #byName = new Map<string, Line>();

  constructor(private readonly clock: Clock) {}

  /** Undefined if the request names no line. */
  join({ line: name, signal, deadline_ms = Infinity }: Patience): Place | undefined {
    if (name === undefined) return undefined;
    const { clock } = this;
    const line = this.#byName.getOrInsertComputed(name, () => new Line());
    const write = line.join();
    const awaitRound = (): Promise<void> =>
      new Promise((resolve, reject) => {
        const limits = { signal, timeoutMs: deadline_ms === Infinity ? undefined : deadline_ms - clock.now_ms() };
        const giveUp = (error: Error): void => reject(signal?.aborted ? error : line.rejection);
        const unhook = onTimeoutOrAbort(clock, 'a write was not sent', limits, giveUp);
        line.wait(write, () => {
          unhook();
          resolve();
        });
      });
    return {
      send: async (call) => {
        if (!line.admits(write)) await awaitRound();
        try {
          return await call(line.round);
        } catch (error) {
          line.failed(write, error as Error);
          throw error;
        }
      },
      leave: () => {
        line.leave(write);
        if (line.isEmpty) this.#byName.delete(name);
      },
    };
  }
}

interface Write {
  /** Set while it waits for its round. */
  begin: (() => void) | undefined;
}

class Line {
  /** The writes without an outcome, oldest first. */
  readonly #writes = new Set<Write>();
  readonly #sent = new Set<Write>();
  /** No write waits, so a new write joins the current round at once. */
  #isOpen = true;
  #round: Round = {};
  /** After a rejection a round has one write, and each further round has twice as many. */
  #round_max = 1;
  #rejection: Error | undefined;

  get round(): Round {
    return this.#round;
  }

  get isEmpty(): boolean {
    return this.#writes.size === 0;
  }

  /** The error for a write whose time is up before its round. */
  get rejection(): Error {
    return this.#rejection ?? errorOf('RequestTooManyRequests');
  }

  join(): Write {
    const write = { begin: undefined };
    this.#writes.add(write);
    return write;
  }

  admits(write: Write): boolean {
    if (this.#isOpen) this.#sent.add(write);
    return this.#isOpen;
  }

  wait(write: Write, begin: () => void): void {
    write.begin = begin;
    this.#beginRound();
  }

  failed(write: Write, error: Error): void {
    this.#sent.delete(write);
    // The member would reject every further write of the round. The rejection of a resent write ends as a timeout.
    if (isOverRate(error) || isOverRate(error.cause)) this.#round = {};
    // A limit of 0 rejects each write for good, so none need wait for another.
    if (!isLimitedForNow(error)) return;
    this.#isOpen = false;
    this.#rejection = error;
    this.#round_max = 1;
  }

  leave(write: Write): void {
    this.#sent.delete(write);
    this.#writes.delete(write);
    this.#beginRound();
  }

  /** A round ends before a rejected write that still pauses. */
  #beginRound(): void {
    if (this.#sent.size > 0) return;
    for (const write of this.#writes) {
      if (write.begin === undefined || this.#sent.size >= this.#round_max) break;
      this.#sent.add(write);
      write.begin();
      write.begin = undefined;
    }
    if (this.#sent.size === 0) return;
    this.#round = {};
    this.#round_max = Math.max(this.#round_max, 2 * this.#sent.size);
    this.#isOpen = this.#sent.size === this.#writes.size;
  }
}
