/**
 * Keeps a decoded *copy* of a key or a prefix, and yields each change of it as a *step*. Views and recipes build on it.
 *
 * It reads all keys, and then watches from that revision. When the watch cannot go on, after a compaction, a restore or
 * at a limit on watchers, it reads again, and yields the differences between the two copies as one step.
 *
 * It is never out of date in silence. An outage that lasts goes to the log (lapse.ts). Any other failure is thrown to
 * the consumer, or else is logged and retried until its cause has passed.
 *
 * A *history* is the sequence of revisions of one cluster. A restore or a replacement of the cluster begins a new
 * history, in which the earlier revisions mean nothing (connection/timelines.ts).
 */
import { asQuorateError, QuorateError } from '../../common/api/errors.js';
import type { Eventually } from '../../common/base/eventually.js';
import { isForeign } from '../connection/errors.js';
import { needsPolling, onAbort, pause, POLL_MS, canceledError, type WaitOptions } from '../connection/wait.js';
import type { Client, GetResponse, ResponseHeader } from '../types.js';
import { isCompacted } from '../watch/watcher.js';
import type { Watcher } from '../watch-types.js';
import type { Decoded } from './codec.js';
import {
  applyResponse,
  type AwaitValues,
  CopyBuilder,
  type CopyOptions,
  differences,
  emptyCopy,
  isSameHistory,
  NO_CLUSTER,
  type Step,
  watchAfter,
} from './copy.js';
import { ViewTooLargeError } from './errors.js';
import { Lapse } from './lapse.js';
import { PagedCopy } from './paged-copy.js';
import { hiddenOf, type HiddenParts } from '../hidden.js';
import { Scope } from '../scope/scope.js';

export type { Change, Step } from './copy.js';

export interface MirrorOptions<T> extends CopyOptions<T> {
  /** Names the copy in the log, as in `the view of "flags/"`. Only a copy that reports its end itself has no name. */
  readonly what?: string;
  /** Ends the iteration, without an error. */
  readonly signal?: AbortSignal | undefined;
  /** Fail if the first read fails. Otherwise it is retried while the cluster is unavailable, like later reads. */
  readonly failsFast?: boolean;
  /** Called with each new watcher, and with undefined when that has ended. */
  readonly onWatcher?: (watcher: Watcher | undefined) => void;
  /**
   * For a copy that has no consumer to throw to. A failure after the first read then goes here, once in a lapse, and
   * the copy keeps trying. Only a closed client ends it.
   */
  readonly onFailure?: (error: QuorateError) => void;
}

/** The pause after a failure doubles, up to a limit. That is higher where a try may read all the data in vain. */
const RETRY_FIRST_MS = 500;
const RETRY_MAX_MS = 5_000;
const RETRY_OUTGROWN_MAX_MS = 15_000;
/** After this long without a failure, the pauses begin anew. */
const CALM_MS = 60_000;
/** How long a validator is awaited before the keys are read again. It doubles, so a slow one gets its time. */
const PATIENCE_MS = 10_000;

/** Yields the first read as one step, and then the changes. A slow consumer fills only the watcher's buffer. */
export function mirror<T>(client: Client, options: MirrorOptions<T>): AsyncGenerator<Step<T>, void> {
  return new Mirror(client, options).steps();
}

/** The values of the first read alone. `what` begins the text of a timeout. */
export function readOnce<T>(
  client: Client,
  what: string,
  source: CopyOptions<T>,
  options: WaitOptions,
): Promise<Decoded<T>[]> {
  return Scope.ofWait(client, what, options, async ({ signal }) => {
    for await (const { changes } of mirror(client, { ...source, failsFast: true, signal }))
      return changes.flatMap(({ now }) => now ?? []);
    throw canceledError(signal.reason);
  });
}

class SlowValidatorError extends QuorateError {
  constructor(waited_ms: number) {
    super('DeadlineExceeded', `quorate: its validator has not returned for ${waited_ms} ms`);
  }
}

class Mirror<T> {
  readonly #signal: AbortSignal;
  readonly #lapse: Lapse;
  readonly #scope: Scope;
  readonly #hidden: HiddenParts;
  /** Always what the consumer has, since the next read yields only the differences from it. */
  #copy = emptyCopy<T>();
  /** The latest state of the cluster that was looked at. Undefined until the first read has succeeded. */
  #seen: (Pick<ResponseHeader, 'revision' | 'clusterId'> & { readonly history: number }) | undefined;
  #failures = 0;
  #failed_ms = -Infinity;
  #patience_ms = PATIENCE_MS;

  constructor(
    private readonly client: Client,
    private readonly options: MirrorOptions<T>,
  ) {
    this.#signal = options.signal ?? new AbortController().signal;
    this.#lapse = new Lapse(client, options.what);
    this.#scope = Scope.until(client, this.#signal).with({ onSetback: (error) => this.#lapse.begin(error) });
    this.#hidden = hiddenOf(client);
  }

  async *steps(): AsyncGenerator<Step<T>, void> {
    let isOutgrown = false;
    try {
      while (!this.#signal.aborted) {
        try {
          if (isOutgrown) await this.#checkCount();
          isOutgrown = false;
          const first = await this.#read();
          yield first;
          // [safety] The history may have been lost since the read. A watcher that starts after that would not notice.
          if (this.#hidden.history() === this.#copy.history) yield* this.#watch(first.revision);
        } catch (error) {
          isOutgrown = error instanceof ViewTooLargeError;
          await this.#recoverFrom(error);
        }
      }
    } catch (error) {
      if (!this.#signal.aborted) throw error;
    } finally {
      this.#lapse.stopTimer();
    }
  }

  async #read(): Promise<Step<T>> {
    const { client, options } = this;
    const isFirst = this.#seen === undefined;
    const failsFast = isFirst && options.failsFast === true;
    if (!failsFast) this.#lapse.begin();
    const scope = failsFast ? Scope.ofCall(client, { signal: this.#signal }) : this.#scope;
    // The first read has a caller that waits for it, and nothing to be out of date.
    const awaitValues: AwaitValues = (values) => (isFirst ? values : this.#awaitValues(values));
    const builder = new CopyBuilder(scope, options, this.#copy, awaitValues);
    const reader = new PagedCopy(scope.clock, builder);
    const revision = await scope.startOver(() => reader.run(this.#signal)).finally(() => reader.close());
    this.#lapse.stopTimer();
    const changes = differences(this.#copy, builder.copy, revision);
    const isNewHistory = !isSameHistory(builder.copy, this.#copy);
    this.#copy = builder.copy;
    const { clusterId, history } = this.#copy;
    this.#seen = { revision, clusterId, history };
    return { revision, clusterId, isNewHistory, changes };
  }

  /** Returns if the keys must be read again: after a lost history, at a limit on watchers, and after a compaction. */
  async *#watch(after: number): AsyncGenerator<Step<T>, void> {
    const { client, options } = this;
    const copy = this.#copy;
    const watcher = watchAfter(client, options, after, this.#signal);
    options.onWatcher?.(watcher);
    this.#lapse.follow(watcher, (scope) => this.#count(scope));
    try {
      // The cluster may have been replaced since the read. A failure comes from the iterator.
      const created = await watcher.created.catch(() => undefined);
      if (created !== undefined && created.clusterId !== copy.clusterId) return;
      for await (const response of watcher) {
        const step = await applyResponse(copy, response, options, (values) => this.#awaitValues(values));
        this.#seen = { revision: step.revision, clusterId: copy.clusterId, history: copy.history };
        if (step.changes.length > 0) this.#patience_ms = PATIENCE_MS;
        yield step;
      }
    } catch (error) {
      if (isForeign(error)) copy.clusterId = NO_CLUSTER;
      else if (needsPolling(error)) await this.#scope.pause(POLL_MS);
      else if (!isCompacted(error)) throw error;
    } finally {
      options.onWatcher?.(undefined);
      void watcher.cancel();
    }
  }

  #count(scope: Scope): Promise<GetResponse> {
    const { key, prefix } = this.options;
    return scope.get(key, { prefix, countOnly: true });
  }

  /** Too many keys show without reading a value. */
  async #checkCount(): Promise<void> {
    const { header, count } = await this.#count(this.#scope);
    this.#seen = { revision: header.revision, clusterId: header.clusterId, history: this.#hidden.history() };
    this.options.checkSize?.(count, 0);
  }

  /** A validator that hangs is given up, because the next read may find another value, or the next call return. */
  #awaitValues<Values>(values: Eventually<Values>): Eventually<Values> {
    if (!(values instanceof Promise)) return values;
    const giveUp = async (signal: AbortSignal): Promise<never> => {
      const waited_ms = this.#patience_ms;
      await pause(this.#hidden.clock, waited_ms, signal, 'background');
      this.#patience_ms *= 2;
      throw new SlowValidatorError(waited_ms);
    };
    return this.#whileOpen((signal) => Promise.race([values, giveUp(signal)]));
  }

  /** Returns when it is time for the next try. Throws if there is to be none. */
  async #recoverFrom(error: unknown): Promise<void> {
    const { options } = this;
    const { clock, closed } = this.#hidden;
    if (options.onFailure === undefined || this.#seen === undefined || this.#signal.aborted) throw error;
    closed.throwIfAborted();
    const failure = asQuorateError(error, 'Internal');
    if (failure instanceof SlowValidatorError) return this.#lapse.report(failure);
    if (!this.#lapse.hasReported(failure)) options.onFailure(failure);
    if (this.#signal.aborted) return;
    this.#lapse.report(failure);

    if (clock.now_ms() - this.#failed_ms > CALM_MS) this.#failures = 0;
    this.#failed_ms = clock.now_ms();
    const isOutgrown = failure instanceof ViewTooLargeError;
    const pause_ms = Math.min(RETRY_FIRST_MS * 2 ** this.#failures, isOutgrown ? RETRY_OUTGROWN_MAX_MS : RETRY_MAX_MS);
    this.#failures++;
    await this.#whileOpen(async (signal) => {
      await Promise.all([pause(clock, pause_ms, signal, 'background'), isOutgrown && this.#awaitShrinking(signal)]);
    });
  }

  /** Waits until a key is deleted or overwritten, or that cannot be watched. New keys do not make the data fit. */
  async #awaitShrinking(signal: AbortSignal): Promise<void> {
    const seen = this.#seen;
    if (seen?.history !== this.#hidden.history()) return;
    const watcher = watchAfter(this.client, this.options, seen.revision, signal);
    try {
      if ((await watcher.created).clusterId !== seen.clusterId) return;
      for await (const { events } of watcher) {
        if (events.some(({ type, kv }) => type === 'delete' || kv.version > 1)) return;
      }
    } catch {
      // The next read meets the cause, if it lasts.
    } finally {
      void watcher.cancel();
    }
  }

  /** Gives `wait` a signal that aborts when the wait, the copy or the client ends, so that no timer is left behind. */
  async #whileOpen<Result>(wait: (signal: AbortSignal) => Promise<Result>): Promise<Result> {
    const { closed } = this.#hidden;
    const ended = new AbortController();
    const unhooks = [this.#signal, closed].map((signal) => onAbort(signal, () => ended.abort()));
    if (this.#signal.aborted || closed.aborted) ended.abort();
    try {
      return await wait(ended.signal);
    } catch (error) {
      closed.throwIfAborted();
      throw error;
    } finally {
      ended.abort();
      for (const unhook of unhooks) unhook();
    }
  }
}
