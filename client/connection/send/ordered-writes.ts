/**
 * Keeps a recipe's concurrent writes in order, although a rate limit rejects some of them and they are repeated.
 *
 * Each write is sent in a *round*. A member that rejects a write rejects the rest of its round too
 * (actors/requests/limits/rate-gate.ts), so no write passes another. Until a rejection, all writes are sent at once, in
 * one round. After it they wait here, and the oldest leave in a new round when the last round has its responses.
 */
import { errorOf, isOverRate } from '../../../common/api/errors.js';
import type { CallOptions } from '../../base-types.js';
import { clockOf } from '../../clock.js';
import { type RequestOptions, ROUND, type Round } from '../call.js';
import { isLimitedForNow, onTimeoutOrAbort, withinLimits } from '../wait.js';

interface OrderOptions {
  /** A client's writes with the same name keep their order. */
  readonly name: string;
  readonly call: RequestOptions | undefined;
}

const linesOfClients = new WeakMap<object, Map<string, Line>>();

/** Like `withinLimits`. `send` must make one request with the options that it gets, which are a copy of `call`. */
export async function inOrder<T>(
  client: object,
  { name, call }: OrderOptions,
  send: (call: CallOptions) => Promise<T>,
): Promise<T> {
  const clock = clockOf(client);
  const lines = linesOfClients.getOrInsertComputed(client, () => new Map());
  const line = lines.getOrInsertComputed(name, () => new Line());
  const write = line.join();
  const deadline_ms = clock.now_ms() + (call?.timeoutMs ?? Infinity);
  const awaitRound = (): Promise<void> =>
    new Promise((resolve, reject) => {
      const timeoutMs = deadline_ms === Infinity ? undefined : Math.max(0, deadline_ms - clock.now_ms());
      const unhook = onTimeoutOrAbort(
        clock,
        'a write was not sent',
        { signal: call?.signal ?? undefined, timeoutMs },
        (error) => reject(error.code === 'Canceled' ? error : line.rejection),
      );
      line.wait(write, () => {
        unhook();
        resolve();
      });
    });
  const sendOnce = async (): Promise<T> => {
    if (!line.admits(write)) await awaitRound();
    // A spread leaves out inherited options, such as the signal of an AbortController.
    const { signal, timeoutMs, member } = call ?? {};
    const options: RequestOptions = { ...call, signal, timeoutMs, member, [ROUND]: line.round };
    try {
      return await send(options);
    } catch (error) {
      if (isOverRate(error)) line.rejected(write, error as Error);
      // The rejection of a write that was resent ends as a timeout.
      else if (error instanceof Error && isOverRate(error.cause)) line.endRound();
      throw error;
    }
  };
  try {
    return await withinLimits(client, sendOnce, call);
  } finally {
    line.leave(write);
    if (line.isEmpty) lines.delete(name);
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

  /** After a rejection, the member would reject every further write of the round. */
  endRound(): void {
    this.#round = {};
  }

  rejected(write: Write, error: Error): void {
    this.endRound();
    // A limit of 0 rejects each write for good, so none need wait for another.
    if (!isLimitedForNow(error)) return;
    this.#isOpen = false;
    this.#sent.delete(write);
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
