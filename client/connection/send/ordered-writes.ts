/**
 * Keeps a recipe's concurrent writes in order, although a rate limit rejects some of them and they are repeated.
 *
 * Each write is sent in a *group*. A member that rejects a write rejects the rest of its group too
 * (actors/requests/limits/rate-gate.ts), so no write passes another. Until a rejection, all writes are sent at once, in
 * one group. After it they wait here, and the oldest leave in a new group when the last group has its responses.
 */
import { errorOf, isOverRate } from '../../../common/api/errors.js';
import type { Clock } from '../../../common/base/clock.js';
import type { Patience, WriteGroup } from '../../hidden.js';
import { isLimitedForNow, onTimeoutOrAbort } from '../wait.js';

/** A write's place in its line, over all its repetitions. */
interface Place {
  /** Makes one call, when the write's group has come. */
  send<T>(call: (group: WriteGroup) => Promise<T>): Promise<T>;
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
    const sendNow: Place['send'] = async (call) => {
      try {
        return await call(line.group);
      } catch (error) {
        line.failed(write, error as Error);
        throw error;
      }
    };
    const sendInTurn: Place['send'] = (call) =>
      new Promise((resolve, reject) => {
        const limits = { signal, timeoutMs: deadline_ms === Infinity ? undefined : deadline_ms - clock.now_ms() };
        let hasGivenUp = false;
        const unhook = onTimeoutOrAbort(clock, 'a write was not sent', limits, (error) => {
          hasGivenUp = true;
          reject(signal?.aborted ? error : line.rejection);
        });
        // [safety] The call is made at once. After an await, a later write of the group could come first.
        line.wait(write, () => {
          unhook();
          if (!hasGivenUp) resolve(sendNow(call));
        });
      });
    return {
      send: (call) => (line.admits(write) ? sendNow(call) : sendInTurn(call)),
      leave: () => {
        line.leave(write);
        if (line.isEmpty) this.#byName.delete(name);
      },
    };
  }
}

interface Write {
  /** Set while it waits for its group. */
  begin: (() => void) | undefined;
}

class Line {
  /** The writes without an outcome, oldest first. */
  readonly #writes = new Set<Write>();
  readonly #sent = new Set<Write>();
  /** No write waits, so a new write joins the current group at once. */
  #isOpen = true;
  /** How many writes have got their group, but have not made their call yet. */
  #beginning = 0;
  #group: WriteGroup = {};
  /** After a rejection a group has one write, and each further group has twice as many. */
  #group_max = 1;
  #rejection: Error | undefined;

  get group(): WriteGroup {
    return this.#group;
  }

  get isEmpty(): boolean {
    return this.#writes.size === 0;
  }

  /** The error for a write whose time is up before its group. */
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
    const turn = Promise.withResolvers<void>();
    write.begin = turn.resolve;
    // A promise runs `begin` in the async context of this write's caller, whose trace the call belongs to.
    void turn.promise.then(() => {
      this.#beginning--;
      this.#isOpen = this.#beginning === 0 && this.#sent.size === this.#writes.size;
      begin();
    });
    this.#beginGroup();
  }

  failed(write: Write, error: Error): void {
    this.#sent.delete(write);
    // The member would reject every further write of the group. The rejection of a resent write ends as a timeout.
    if (isOverRate(error) || isOverRate(error.cause)) this.#group = {};
    // A limit of 0 rejects each write for good, so none need wait for another.
    if (!isLimitedForNow(error)) return;
    this.#isOpen = false;
    this.#rejection = error;
    this.#group_max = 1;
  }

  leave(write: Write): void {
    this.#sent.delete(write);
    this.#writes.delete(write);
    this.#beginGroup();
  }

  /** A group ends before a rejected write that still pauses. */
  #beginGroup(): void {
    if (this.#sent.size > 0) return;
    for (const write of this.#writes) {
      if (write.begin === undefined || this.#sent.size >= this.#group_max) break;
      this.#sent.add(write);
    }
    if (this.#sent.size === 0) return;
    this.#group = {};
    this.#group_max = Math.max(this.#group_max, 2 * this.#sent.size);
    this.#beginning += this.#sent.size;
    for (const write of this.#sent) {
      write.begin?.();
      write.begin = undefined;
    }
  }
}
