/**
 * Keeps a recipe's concurrent writes in order, although a rate limit rejects some of them and they are repeated.
 *
 * Writes are sent at once until a member holds one back. Later writes then wait here, and leave in *rounds*: the oldest
 * first, when all earlier writes have a response. A member that rejects a write of a round rejects the rest of it too
 * (actors/requests/limits/rate-gate.ts), so no write passes another.
 */
import { errorOf, isOverRate } from '../../../common/api/errors.js';
import type { CallOptions } from '../../base-types.js';
import { clockOf } from '../../clock.js';
import type { RequestOptions } from '../call.js';
import { onTimeoutOrAbort, withinLimits } from '../wait.js';

/** After a rejection a round has one write. Each further round has twice as many, up to this. */
const ROUND_MAX = 64;

interface OrderOptions {
  /** A client's writes with the same name keep their order. */
  readonly name: string;
  readonly call: RequestOptions | undefined;
  /** No more than one round is in flight, even without a rate limit. */
  readonly isPaced?: boolean;
}

const linesOfClients = new WeakMap<object, Map<string, Line>>();

/** Like `withinLimits`. `send` must make one request, with the options that it gets. */
export async function inOrder<T>(
  client: object,
  { name, call, isPaced = false }: OrderOptions,
  send: (call: CallOptions) => Promise<T>,
): Promise<T> {
  const clock = clockOf(client);
  const lines = linesOfClients.get(client) ?? new Map<string, Line>();
  const line = lines.get(name) ?? new Line(isPaced);
  linesOfClients.set(client, lines.set(name, line));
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
  // The option is not enumerable, because it is not one that a program may give.
  const options = Object.defineProperty({ ...call }, 'onHeld', { value: () => line.close() });
  const sendOnce = async (): Promise<T> => {
    if (!line.admits(write)) await awaitRound();
    try {
      return await send(options);
    } catch (error) {
      if (isOverRate(error)) line.rejected(write, error as Error);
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
  /** New writes may be sent at once. A closed line stays closed until it is empty. */
  #isOpen = true;
  #round_max = ROUND_MAX;
  #rejection: Error | undefined;

  constructor(private readonly isPaced: boolean) {}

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
    if (this.isPaced && this.#sent.size >= ROUND_MAX) this.close();
    if (this.#isOpen) this.#sent.add(write);
    return this.#isOpen;
  }

  close(): void {
    this.#isOpen = false;
  }

  wait(write: Write, begin: () => void): void {
    write.begin = begin;
    this.#beginRound();
  }

  rejected(write: Write, error: Error): void {
    this.close();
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
    if (this.#sent.size > 0) this.#round_max = Math.min(2 * this.#round_max, ROUND_MAX);
  }
}
