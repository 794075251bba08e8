/**
 * Helpers that wait on the client's clock: for an abort, a timeout, a pause, or a retry. Many serve the *recipes*, the
 * tools that the client builds from plain requests, such as locks and elections.
 */
import type { Clock } from '../../common/base/clock.js';
import { errorOf, isOverload, isOverRate, QuorateError } from '../../common/api/errors.js';
import { isOneResponseError } from '../../common/api/one-response.js';
import type { OptionKinds } from '../arguments/options.js';
import { rejectAtCaller } from './caller-stack.js';
import { clockOf, setAwaitedTimeout } from '../clock.js';
import { awaitsPassword, causedBy, isForeign, isWithdrawn } from './errors.js';
import { stallOfWait } from './stalls.js';

/* ---- aborts ------------------------------------------------------------------------------------------------------ */

/** A signal gets one listener, however many calls share it. A thousand calls on one signal are not unusual. */
interface Listening {
  readonly callbacks: Set<() => void>;
  readonly listener: () => void;
}

const listening = new WeakMap<AbortSignal, Listening>();

/** Runs `callback` when the signal aborts. Returns a function that unregisters it. */
export function onAbort(signal: AbortSignal, callback: () => void): () => void {
  const { callbacks } = listening.get(signal) ?? listenTo(signal);
  callbacks.add(callback);
  return () => {
    callbacks.delete(callback);
    if (callbacks.size === 0) forget(signal);
  };
}

function listenTo(signal: AbortSignal): Listening {
  const callbacks = new Set<() => void>();
  const listener = (): void => {
    for (const callback of [...callbacks]) callback();
  };
  const entry = { callbacks, listener };
  signal.addEventListener('abort', listener, { once: true });
  listening.set(signal, entry);
  return entry;
}

function forget(signal: AbortSignal): void {
  const known = listening.get(signal);
  if (known === undefined || known.callbacks.size > 0) return;
  signal.removeEventListener('abort', known.listener);
  listening.delete(signal);
}

/* ---- timeouts and retries ---------------------------------------------------------------------------------------- */

/** How long a call of a recipe may wait. */
export interface WaitOptions {
  /** By default there is no time limit. */
  readonly timeoutMs?: number | undefined;
  readonly signal?: AbortSignal | undefined;
}

export const WAIT_OPTIONS: OptionKinds<WaitOptions> = { timeoutMs: 'number', signal: 'signal' };

/** The pause between two tries in the retry loops below. */
const PAUSE_MS = 100;
const OVERLOAD_PAUSE_MAX_MS = 4_000;

/**
 * Under overload the pause doubles with each failure, and varies by half, so that callers do not return together. A
 * multiplicative hash of the clock's microseconds varies it: they differ between processes, and repeat in a simulation.
 */
function pauseAfter(error: unknown, failures: number, clock: Clock): number {
  if (!isOverload(error) && !isWithdrawn(error) && !awaitsPassword(error)) return PAUSE_MS;
  const spread = (Math.imul(clock.now_ms() * 1_000, 0x9e3779b1) >>> 0) / 2 ** 32;
  return (Math.min(OVERLOAD_PAUSE_MAX_MS, PAUSE_MS * 2 ** failures) * (1 + spread)) / 2;
}

export const canceledError = (reason: unknown): QuorateError =>
  new QuorateError('Canceled', errorOf('Canceled').message, false, { cause: reason });

/**
 * Calls `ended` on timeout or abort. `what` begins the text of the timeout error. Returns a function that cancels this.
 */
export function onTimeoutOrAbort(
  clock: Clock,
  what: string,
  { timeoutMs, signal }: WaitOptions,
  ended: (error: QuorateError) => void,
): () => void {
  if (signal?.aborted === true) {
    ended(canceledError(signal.reason));
    return () => undefined;
  }
  const unhook = signal === undefined ? undefined : onAbort(signal, () => ended(canceledError(signal.reason)));
  const start_ms = clock.now_ms();
  const expired = (): void => {
    const error = new QuorateError('DeadlineExceeded', `quorate: ${what} within ${timeoutMs} ms`);
    ended(causedBy(error, stallOfWait(timeoutMs ?? Infinity, clock.now_ms() - start_ms)));
  };
  const timer = timeoutMs === undefined ? undefined : setAwaitedTimeout(clock, expired, timeoutMs);
  return () => {
    unhook?.();
    if (timer !== undefined) clock.clearTimeout(timer);
  };
}

/** Rejects when the signal aborts. A test cluster moves its time for a pause, unless that is in the background. */
export function pause(clock: Clock, delay_ms: number, signal?: AbortSignal, kind?: 'background'): Promise<void> {
  return new Promise((resolve, reject) => {
    if (signal?.aborted === true) return reject(canceledError(signal.reason));
    const unhook = signal === undefined ? undefined : onAbort(signal, () => stop());
    const end = (): void => {
      unhook?.();
      resolve();
    };
    const timer = kind === 'background' ? clock.setTimeout(end, delay_ms) : setAwaitedTimeout(clock, end, delay_ms);
    const stop = (): void => {
      clock.clearTimeout(timer);
      reject(canceledError(signal?.reason));
    };
  });
}

/** Settles like the promise, or rejects as soon as the signal aborts. */
export function unlessAborted<T>(promise: Promise<T>, signal: AbortSignal): Promise<T> {
  return new Promise((resolve, reject) => {
    const stop = (): void => reject(canceledError(signal.reason));
    if (signal.aborted) stop();
    const unhook = onAbort(signal, stop);
    promise.then(resolve, reject).finally(unhook);
  });
}

/** Whether a limit on rates or watchers has rejected the request, but may admit it later. A limit of 0 never does. */
export const isLimitedForNow = (error: unknown): boolean =>
  isOverRate(error) && !/" allows 0 /.test((error as Error).message);

interface LimitWaitOptions extends WaitOptions {
  /** Gets a line of progress before each pause. */
  readonly report?: (progress: string) => void;
}

/** Repeats a request for as long as a limit of the cluster rejects it, or until its options end the wait. */
export async function withinLimits<T>(
  client: object,
  request: () => Promise<T>,
  options?: LimitWaitOptions,
): Promise<T> {
  const clock = clockOf(client);
  const deadline_ms = clock.now_ms() + (options?.timeoutMs ?? Infinity);
  for (let failures = 1; ; failures++) {
    try {
      return await request();
    } catch (error) {
      const pause_ms = pauseAfter(error, failures, clock);
      if (!isLimitedForNow(error) || clock.now_ms() + pause_ms >= deadline_ms) throw error;
      options?.report?.(`waiting: ${(error as Error).message}`);
      await pause(clock, pause_ms, options?.signal);
    }
  }
}

/** Whether a watcher has failed for a limit or a withdrawn permission, or because NATS passes on only one response. */
export const needsPolling = (error: unknown): boolean =>
  isLimitedForNow(error) || isWithdrawn(error) || isOneResponseError(error);

/** A recipe that gets no watcher reads again at this interval instead. */
export const POLL_MS = 500;

/** Codes that say nothing about the request itself: an idempotent request may be retried. */
const transient: ReadonlySet<string> = new Set(['Unavailable', 'Aborted']);

/** Whether the same request may succeed later. */
const isTemporary = (error: unknown): boolean =>
  (error instanceof QuorateError && transient.has(error.code)) ||
  isLimitedForNow(error) ||
  isWithdrawn(error) ||
  awaitsPassword(error);

/** Whether asking again is of no use, even in a cluster that replaces this one. */
export const isFinal = (error: unknown): boolean => !isTemporary(error) && !isForeign(error);

/** Retries until there is an outcome. `request` must be idempotent. */
export async function retryUntilDone<T>(clock: Clock, signal: AbortSignal, request: () => Promise<T>): Promise<T> {
  for (let failures = 1; ; failures++) {
    try {
      return await request();
    } catch (error) {
      if (signal.aborted || !isTemporary(error)) throw error;
      await pause(clock, pauseAfter(error, failures, clock), signal);
    }
  }
}

/**
 * Like `retryUntilDone`, and also starts over in a cluster that has replaced this one. [safety] `request` must not
 * refer to a revision or a lease, unless `signal` belongs to their session, which ends with the old cluster.
 */
export async function retryAcrossRestores<T>(clock: Clock, signal: AbortSignal, request: () => Promise<T>): Promise<T> {
  for (;;) {
    try {
      return await retryUntilDone(clock, signal, request);
    } catch (error) {
      if (!isForeign(error)) throw error;
      await pause(clock, PAUSE_MS, signal);
    }
  }
}

/** Gives `run` a signal that aborts on timeout or abort. If it then fails, that reason replaces its error. */
export async function withTimeout<T>(
  clock: Clock,
  what: string,
  options: WaitOptions,
  run: (signal: AbortSignal) => Promise<T>,
): Promise<T> {
  const controller = new AbortController();
  let reason: QuorateError | undefined;
  const unhook = onTimeoutOrAbort(clock, what, options, (error) => {
    reason = error;
    controller.abort(error);
  });
  try {
    return await run(controller.signal);
  } catch (error) {
    if (reason === undefined) throw error;
    // [safety] A write that was under way, such as a commit, may have been applied.
    const mayBeApplied = error instanceof QuorateError && error.maybe_applied;
    return rejectAtCaller(
      mayBeApplied ? new QuorateError(reason.code, reason.message, true, { cause: reason.cause }) : reason,
    );
  } finally {
    unhook();
  }
}
