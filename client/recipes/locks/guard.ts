/** Guards work that runs under a lock: its signal aborts before the lock can pass to another process. */
import { QuorateError } from '../../../common/api/errors.js';
import { isAnyError } from '../../../common/base/realms.js';
import { ONE_TRY, Scope } from '../../scope/scope.js';
import { withStall } from '../../connection/stalls.js';
import type { Session, TimedSession } from '../session.js';
import { checkOnRead } from '../signals.js';
import { LockLostError, whyDeleted } from './lock-errors.js';
import type { HeldLock } from './mutex.js';
import { clockOf, shutdownOf } from '../../hidden.js';
import { whenAborted } from '../../connection/wait.js';

/** A lock that is held, with the session that was opened for it. */
export interface Hold extends TimedSession {
  readonly held: Pick<HeldLock, 'key' | 'fencingToken' | 'signal' | 'isOwner'>;
}

export const DEFAULT_TTL_MS = 15_000;
/**
 * The share of the TTL that the work gets to stop in. Renewals are sent at each third of the TTL, so one may take
 * another third before the work is told to stop.
 */
const STOP_MARGIN = 1 / 3;
export const REPEAT_PAUSE_MS = 1_000;

/** Whether the signal caused the error. `fetch` throws its reason; this client and Node give that as the cause. */
export const isAbortOf = (signal: AbortSignal | undefined, error: unknown): boolean =>
  signal?.aborted === true && (error === signal.reason || (isAnyError(error) && error.cause === signal.reason));

/** For how many milliseconds the work may go on without a further renewal. */
export const safeTimeLeft = ({ session, remaining_ms }: TimedSession): number =>
  remaining_ms() - session.ttlMs * STOP_MARGIN;

/** How long the work has to return after its signal has aborted. */
export const stopTimeOf = ({ ttlMs }: Session): number => Math.ceil(ttlMs * STOP_MARGIN);

export const overdueError = (what: string, stop_ms: number): QuorateError =>
  new QuorateError(
    'DeadlineExceeded',
    `quorate: ${what} still runs ${stop_ms} ms after its signal aborted; it must return when the signal aborts`,
  );

/** Waits for the request, but only for a grace period once the caller's signal has aborted. */
export const awaitUnlessStopped = <T>({ client }: Session, request: Promise<T>, caller: AbortSignal | undefined) =>
  caller === undefined ? request : shutdownOf(client).withinGrace(request, caller);

/** Makes the work's signal. It aborts when the lock is lost or in doubt, the caller aborts, or the client closes. */
export function createGuard(hold: Hold, caller: AbortSignal | undefined) {
  const { session, held } = hold;
  const clock = clockOf(session.client);
  const shutdown = shutdownOf(session.client);
  const workAborter = new AbortController();
  let lost: LockLostError | undefined;
  let timer: unknown;
  let isStopped = false;
  const lose = (error: LockLostError): void => {
    lost ??= error;
    workAborter.abort(lost);
  };
  const checkTime = (): void => {
    if (isStopped || safeTimeLeft(hold) > 0) return;
    const why = `its lease of ${session.ttlMs} ms was not renewed in time`;
    lose(new LockLostError(held.key, withStall(why, hold.findStall())));
  };
  const watchTime = (): void => {
    checkTime();
    if (lost === undefined) timer = clock.setTimeout(watchTime, Math.ceil(safeTimeLeft(hold)));
  };
  const unhookCaller = caller && whenAborted(caller, () => workAborter.abort(caller.reason));
  const unhookHeld = whenAborted(held.signal, () => lose(held.signal.reason as LockLostError));
  const unhookShutdown = shutdown.onBegin(() => {
    if (!workAborter.signal.aborted) lose(new LockLostError(held.key, 'its session has ended', shutdown.signal.reason));
  });
  watchTime();
  const stop = (): void => {
    isStopped = true;
    if (timer !== undefined) clock.clearTimeout(timer);
    unhookCaller?.();
    unhookHeld();
    unhookShutdown();
  };
  return {
    signal: checkOnRead(workAborter.signal, checkTime),
    stop,
    /** Throws if the lock was lost. Work that blocks the event loop ends before timers and watches can report it. */
    async confirm(): Promise<void> {
      checkTime();
      stop();
      if (lost !== undefined) throw lost;
      // If this check gets no response, the result counts: the work has finished within the lease's TTL.
      const scope = Scope.ofCall(session.client).with(ONE_TRY);
      const check = scope.commit([held.isOwner()], []);
      const response = await awaitUnlessStopped(session, check, caller).catch(() => undefined);
      if (response?.succeeded !== false) return;
      const lookUp = scope.send((client, call) => client.lease.timeToLive(session.lease, call));
      const lease = await awaitUnlessStopped(session, lookUp, caller).catch(() => undefined);
      // A lease that is gone within its TTL was revoked.
      const isRevoked = lease !== undefined && lease.ttlMs < 0 && hold.remaining_ms() > 0;
      throw new LockLostError(held.key, whyDeleted(isRevoked ? 'lease revoked' : undefined));
    },
    /** The `LockLostError`, if the lock was lost. The work's error becomes its cause, unless it already has a cause. */
    explainByLoss(error: unknown): LockLostError | undefined {
      if (lost === undefined || lost.cause !== undefined) return lost;
      const isCausedByLoss = error === lost || isAbortOf(workAborter.signal, error);
      if (isCausedByLoss) return lost;
      // Not enumerable, like any error's cause: JSON may be unable to hold what the work has thrown.
      return Object.defineProperty(lost, 'cause', { value: error, writable: true, configurable: true });
    },
  };
}
