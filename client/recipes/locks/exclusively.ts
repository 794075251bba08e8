/** Runs a function in one process at a time, and tells it to stop before its lock can pass to another. */
import { badRequest, isError, QuorateError } from '../../../common/api/errors.js';
import { logFailure } from '../../arguments/callbacks.js';
import { checkClient } from '../../arguments/kinds.js';
import { type OptionKinds, optionsOf } from '../../arguments/options.js';
import { pause, type WaitOptions, whenAborted } from '../../connection/wait.js';
import { isForeign, isWithdrawn } from '../../connection/errors.js';
import type { Client, Comparison } from '../../types.js';
import { openTimedSession, type Session } from '../session.js';
import {
  awaitUnlessStopped,
  createGuard,
  DEFAULT_TTL_MS,
  type Hold,
  isAbortOf,
  overdueError,
  REPEAT_PAUSE_MS,
  safeTimeLeft,
  stopTimeOf,
} from './guard.js';
import { LockHeldError, LockLostError } from './lock-errors.js';
import { mutexOf } from './mutex.js';
import { clockOf, shutdownOf } from '../../hidden.js';
import { Scope } from '../../scope/scope.js';

/** What the work of `exclusively` is given. */
export interface Exclusive {
  /**
   * Aborts with a `LockLostError` a third of the TTL before the lease can expire, counted from when the last answered
   * renewal was sent: the work has that long to stop. It also aborts when the client closes, when the caller's signal
   * aborts, and as soon as the deletion of the key or the revocation of the lease is seen. Reading it consults the
   * clock. A process may still pause between that and a write, so guard writes with `isOwner()` or `fencingToken`.
   */
  readonly signal: AbortSignal;
  /** Greater for each later holder. */
  readonly fencingToken: number;
  /** A comparison that is true while the lock is held. Guard the work's transactions with it. */
  readonly isOwner: () => Comparison;
}

/** Options of `exclusively`. */
export interface ExclusivelyOptions {
  /** How long the lock outlives a process that died; default 15,000. Work survives an outage of a third of it. */
  readonly ttlMs?: number | undefined;
  /**
   * Limits each wait for the lock, not the work. By default the wait has no limit, and outlasts outages. With 0, the
   * work runs if the lock is free, and the call rejects with `LockHeldError` if it is not.
   */
  readonly timeoutMs?: number | undefined;
  /** Ends the wait, and aborts the work's signal. The lock stays held until the work has settled. */
  readonly signal?: AbortSignal | undefined;
  /**
   * Queues again one second after the work has returned or lost the lock. The call resolves when `signal` aborts. It
   * rejects when the work fails while it has the lock, or when the client closes.
   */
  readonly repeat?: boolean | undefined;
}

const OPTIONS: OptionKinds<ExclusivelyOptions> = {
  ttlMs: 'number',
  timeoutMs: 'number',
  signal: 'signal',
  repeat: 'boolean',
};

type Work<T> = (exclusive: Exclusive) => T | PromiseLike<T>;

/**
 * Waits for the lock `name`, runs `work`, and releases the lock when that has settled. Resolves or rejects like the
 * work, but rejects with `LockLostError` if the lock was lost or in doubt meanwhile. It contends with `createMutex` and
 * etcd's clients, on a lease of its own: work that calls it again for the same name waits for itself. Work
 * that still runs a third of the TTL after its signal aborted is logged, as is an error that the call cannot pass on.
 */
export function exclusively<T>(
  client: Client,
  name: string,
  work: (exclusive: Exclusive) => T | PromiseLike<T>,
  options?: ExclusivelyOptions & { readonly repeat?: false | undefined },
): Promise<T>;
/** With `repeat`, runs `work` whenever this process gets the lock, until `signal` aborts. */
export function exclusively(
  client: Client,
  name: string,
  work: (exclusive: Exclusive) => unknown,
  options: ExclusivelyOptions,
): Promise<unknown>;
export async function exclusively<T>(client: Client, name: string, work: Work<T>, options: ExclusivelyOptions = {}) {
  checkClient('exclusively', client, name);
  options = optionsOf('exclusively', options, OPTIONS);
  if (typeof work !== 'function')
    throw badRequest(`client: the callback of exclusively is ${typeof work}; it must be a function`);
  const { signal, repeat } = options;
  const once = async (): Promise<T> => {
    const hold = await awaitHold(client, name, options);
    return shutdownOf(client).waitFor(runHolding(hold, name, work, options));
  };
  if (repeat !== true) return once();
  while (signal?.aborted !== true) {
    try {
      await once();
    } catch (error) {
      if (!isLoss(error) && !isAbortOf(signal, error)) throw error;
    }
    await pause(clockOf(client), REPEAT_PAUSE_MS, signal, 'background').catch(() => undefined);
  }
  return undefined;
}

/** The errors after which `repeat` queues again. A request of the work may notice a restore before the lock does. */
const isLoss = (error: unknown): boolean => error instanceof LockLostError || isForeign(error) || isWithdrawn(error);

/** Waits for the lock. Queues again on a new lease if the lease is lost, or is close to expiry when the lock is won. */
function awaitHold(client: Client, name: string, options: ExclusivelyOptions): Promise<Hold> {
  const { timeoutMs } = options;
  const limit = timeoutMs === 0 ? { signal: options.signal } : options;
  return Scope.ofWait(client, `the lock ${name} was not acquired`, limit, (scope) => {
    const { signal } = scope;
    if (timeoutMs === 0) return queueOnce(client, name, options, { timeoutMs, signal });
    return scope.startOver(() => queueOnce(client, name, options, { signal }));
  });
}

/**
 * Opens a session and waits for the lock. Rejects with the retryable `Unavailable` if the lease is lost or close to
 * expiry.
 */
async function queueOnce(client: Client, name: string, options: ExclusivelyOptions, wait: WaitOptions): Promise<Hold> {
  const { ttlMs = DEFAULT_TTL_MS, repeat } = options;
  const timed = await openTimedSession(client, { ttlMs, signal: wait.signal });
  const { session } = timed;
  let failure: unknown = new QuorateError('Unavailable', `quorate: the lease for the lock ${name} was not renewed`);
  try {
    const held = await mutexOf(session, name, repeat === true).acquire(wait);
    if (safeTimeLeft(timed) > 0) return { ...timed, held };
  } catch (error) {
    if (!isError(error, 'SessionExpired') && !isError(error, 'LeaseNotFound')) failure = error;
  }
  // The lease is revoked before the call rejects. Otherwise a process that exits at once would leave its key queued.
  const closed = session[Symbol.asyncDispose]();
  await (failure instanceof LockHeldError ? closed : shutdownOf(client).withinGrace(closed));
  throw failure;
}

/** Runs the work, and then revokes the lease, which releases the lock. */
async function runHolding<T>(hold: Hold, name: string, work: Work<T>, options: ExclusivelyOptions): Promise<T> {
  const { session, held } = hold;
  const guard = createGuard(hold, options.signal);
  const { signal } = guard;
  const what = `the function that holds the lock ${name}`;
  const runWork = async (): Promise<T> => {
    const unhook = logIfOverdue(session, signal, what);
    try {
      return await work({ signal, fencingToken: held.fencingToken, isOwner: held.isOwner });
    } catch (error) {
      const outcome = guard.explainByLoss(error) ?? error;
      const isDropped = options.repeat === true && isLoss(outcome);
      const isReplaced = outcome !== error && (outcome as LockLostError).cause !== error;
      if ((isDropped || isReplaced) && !isAbortOf(signal, error)) logFailure(what, error);
      throw error;
    } finally {
      unhook();
    }
  };
  try {
    signal.throwIfAborted();
    const result = await runWork();
    await guard.confirm();
    return result;
  } catch (error) {
    throw guard.explainByLoss(error) ?? error;
  } finally {
    guard.stop();
    await awaitUnlessStopped(session, session[Symbol.asyncDispose](), options.signal);
  }
}

/** Reports work that ignores its signal. Returns a function that cancels this, as closing the client does. */
function logIfOverdue(session: Session, signal: AbortSignal, what: string): () => void {
  const canceled = new AbortController();
  const stop_ms = stopTimeOf(session);
  const unhookSignal = whenAborted(signal, () => {
    pause(clockOf(session.client), stop_ms, canceled.signal, 'background').then(
      () => logFailure(what, overdueError(what, stop_ms)),
      () => undefined,
    );
  });
  const unhookShutdown = shutdownOf(session.client).onBegin(() => canceled.abort());
  return () => {
    unhookSignal();
    unhookShutdown();
    canceled.abort();
  };
}
