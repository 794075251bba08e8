/**
 * The one way in which a *recipe*, such as a lock or a queue, sends a request. Each public call or session makes a
 * *scope*, which owns its clock, its signal and its deadline. The scope says how long to try, and the connection does
 * the trying (connection/send/repeat.ts):
 *
 * - Every scope waits for rate limits.
 * - A call that waits for others (`ofWait`) also outlasts an outage. So do clean-up and work in the background
 *   (`ofSession`, `until`).
 * - Any other call (`ofCall`) fails in an outage, as a plain request does.
 *
 * A restore fails a scope's requests, and only a recipe's outermost loop may then `startOver`.
 */
import { QuorateError } from '../../common/api/errors.js';
import type { Clock } from '../../common/base/clock.js';
import { hiddenOf, type Patience, withHidden } from '../hidden.js';
import type { Bytes, CallOptions, Client, Comparison, GetOptions, GetResponse, Op, TxnResponse } from '../types.js';
import { rejectAtCaller } from '../connection/caller-stack.js';
import { pauseAfter } from '../connection/send/repeat.js';
import { isFinal, isLimitedForNow, onTimeoutOrAbort, pause, type WaitOptions } from '../connection/wait.js';
import type { Time } from './cluster-clock.js';

/** How a scope sends. */
export interface Manner extends Omit<Patience, 'signal'>, Pick<CallOptions, 'timeoutMs' | 'member'> {
  /**
   * Unless this is set, the signal also ends a request that is under way. Such a request may still be applied, so one
   * whose effect must not go unnoticed goes on until its `timeout`, or even until its `outcome`.
   */
  readonly afterAbort?: 'timeout' | 'outcome';
}

/** For a request that its caller can do without, and so does not wait for a rate limit. */
export const ONE_TRY: Partial<Manner> = { deadline_ms: 0 };

export class Scope {
  readonly clock: Clock;

  private constructor(
    readonly client: Client,
    readonly signal: AbortSignal,
    private readonly manner: Manner,
  ) {
    this.clock = hiddenOf(client).clock;
  }

  static ofCall(client: Client, { signal, timeoutMs, member }: CallOptions = {}): Scope {
    const deadline_ms = hiddenOf(client).clock.now_ms() + (timeoutMs ?? Infinity);
    const manner = { outlastsOutages: false, deadline_ms, timeoutMs, member };
    return new Scope(client, signal ?? new AbortController().signal, manner);
  }

  static until(client: Client, signal: AbortSignal): Scope {
    return new Scope(client, signal, { outlastsOutages: true });
  }

  static ofSession({ client, signal }: { readonly client: Client; readonly signal: AbortSignal }): Scope {
    return Scope.until(client, signal);
  }

  /**
   * Runs `work` in a scope that ends as the options say. If the work then fails, that reason replaces its error. `what`
   * begins the text of a timeout, as in "the lock was not acquired".
   */
  static async ofWait<T>(
    client: Client,
    what: string,
    options: WaitOptions,
    work: (scope: Scope) => Promise<T>,
  ): Promise<T> {
    const ended = new AbortController();
    const scope = Scope.until(client, ended.signal);
    const unhook = onTimeoutOrAbort(scope.clock, what, options, (error) => ended.abort(error));
    try {
      return await work(scope);
    } catch (error) {
      if (!ended.signal.aborted) throw error;
      const reason = ended.signal.reason as QuorateError;
      // [safety] A write that was under way, such as a commit, may have been applied.
      const mayBeApplied = error instanceof QuorateError && error.maybe_applied;
      return rejectAtCaller(
        mayBeApplied ? new QuorateError(reason.code, reason.message, true, { cause: reason.cause }) : reason,
      );
    } finally {
      unhook();
    }
  }

  with(manner: Partial<Manner>): Scope {
    return new Scope(this.client, this.signal, { ...this.manner, ...manner });
  }

  /** A scope that also ends when `signal` aborts. */
  orUntil(signal: AbortSignal): Scope {
    return new Scope(this.client, AbortSignal.any([this.signal, signal]), this.manner);
  }

  /** `request` must make one call of the client, with the options that it gets. */
  send<T>(request: (client: Client, call: CallOptions) => Promise<T>): Promise<T> {
    const { client, signal } = this;
    const { timeoutMs, member, afterAbort, line, ...rest } = this.manner;
    // Each namespace has lines of its own.
    const patience = { ...rest, signal, line: line && `${hiddenOf(client).prefix.toHex()} ${line}` };
    const awaitsOutcome = (): boolean => patience.outlastsOutages && (afterAbort === 'outcome' || !signal.aborted);
    const call = { timeoutMs, member, signal: afterAbort === undefined ? signal : undefined };
    return request(client, withHidden(call, { patience, awaitsOutcome }));
  }

  get(key: Bytes, range?: GetOptions): Promise<GetResponse> {
    return this.send(({ kv }, call) => kv.get(key, { ...range, ...call }));
  }

  /** Commits a transaction. The arguments are those of `op.txn`. */
  commit(guards: readonly Comparison[], success: readonly Op[], failure: readonly Op[] = []): Promise<TxnResponse> {
    return this.send(({ kv }, call) =>
      kv
        .txn()
        .if(...guards)
        .then(...success)
        .else(...failure)
        .commit(call),
    );
  }

  /** The cluster's time. It asks unless it has done so within `fresh_ms`. */
  time(fresh_ms?: number): Promise<Time> {
    const { outlastsOutages, timeoutMs } = this.manner;
    const read = () => hiddenOf(this.client).time.read({ signal: this.signal, timeoutMs }, fresh_ms);
    return outlastsOutages ? this.startOver(read) : read();
  }

  /** Rejects when the scope ends. */
  pause(delay_ms: number, kind?: 'background'): Promise<void> {
    return pause(this.clock, delay_ms, this.signal, kind);
  }

  /**
   * Runs `work` again if it has lost a session or a watcher, as in a restore. [safety] It must keep no revision and no
   * lease from one run to the next.
   */
  async startOver<T>(work: () => Promise<T>): Promise<T> {
    const patience = { ...this.manner, signal: this.signal };
    for (let failures = 1; ; failures++) {
      try {
        return await work();
      } catch (error) {
        const mayPass = patience.outlastsOutages ? !isFinal(error) : isLimitedForNow(error);
        if (!mayPass) throw error;
        await pauseAfter(error as Error, failures, this.clock, patience);
      }
    }
  }
}
