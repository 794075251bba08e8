/** Helpers that wait on the client's clock for an abort, a timeout or a pause, and the errors that are worth a wait. */
import type { Clock } from '../../common/base/clock.js';
import { errorOf, errorReason, isOverRate, QuorateError } from '../../common/api/errors.js';
import { isOneResponseError } from '../../common/api/one-response.js';
import type { OptionKinds } from '../arguments/options.js';
import { setAwaitedTimeout } from '../clock.js';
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

/** Like `onAbort`, but it also calls back at once if the signal has aborted already. */
export function whenAborted(signal: AbortSignal, callback: () => void): () => void {
  if (!signal.aborted) return onAbort(signal, callback);
  callback();
  return () => undefined;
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

/* ---- timeouts and pauses ----------------------------------------------------------------------------------------- */

/** How long a call of a recipe may wait. */
export interface WaitOptions {
  /** By default there is no time limit. */
  readonly timeoutMs?: number | undefined;
  readonly signal?: AbortSignal | undefined;
}

export const WAIT_OPTIONS: OptionKinds<WaitOptions> = { timeoutMs: 'number', signal: 'signal' };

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
export const isLimitedForNow = (error: unknown): boolean => isOverRate(error) && errorReason(error) !== 'zero-limit';

/** Whether a watcher has failed for a limit or a withdrawn permission, or because NATS passes on only one response. */
export const needsPolling = (error: unknown): boolean =>
  isLimitedForNow(error) || isWithdrawn(error) || isOneResponseError(error);

/** A recipe that gets no watcher reads again at this interval instead. */
export const POLL_MS = 500;

/** Codes that say nothing about the request itself. */
const TRANSIENT: ReadonlySet<string> = new Set(['Unavailable', 'Aborted']);

/** Whether the same request may succeed later. */
export const isTemporary = (error: unknown): boolean =>
  (error instanceof QuorateError && TRANSIENT.has(error.code)) ||
  isLimitedForNow(error) ||
  isWithdrawn(error) ||
  awaitsPassword(error);

/** Whether asking again is of no use, even in a cluster that replaces this one. */
export const isFinal = (error: unknown): boolean => !isTemporary(error) && !isForeign(error);
