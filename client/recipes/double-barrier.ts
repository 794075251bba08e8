/**
 * A double barrier: a number of processes begin together and end together. As in etcd, each participant puts a key
 * below `<key>/waiters`. The last to enter puts `<key>/ready`, and the last to leave deletes it.
 *
 * A participant that has left may enter again at once, while a slower participant is still leaving. So a *round*
 * consists of the keys that were created before its `ready`, and `leave` waits only for those.
 */
import { badRequest, errorOf, QuorateError } from '../../common/api/errors.js';
import { isTimeKey } from '../../common/api/lock-keys.js';
import { checkSession } from '../arguments/kinds.js';
import { shownNumber } from '../arguments/numbers.js';
import { optionsOf, refuseOptions } from '../arguments/options.js';
import { op } from '../txn.js';
import type { KeyValue } from '../types.js';
import { firstCreated, isStill, stillExists, remove } from './locks/lock-queue.js';
import { judgeBelow } from './locks/members.js';
import type { Session } from './session.js';
import { putUniqueOnLease, type UniqueKey } from './unique-key.js';
import { awaitDeletion, awaitPut } from './wait-for-event.js';
import { unlessAborted, WAIT_OPTIONS, type WaitOptions } from '../connection/wait.js';
import { shutdownOf } from '../hidden.js';
import { Scope } from '../scope/scope.js';

/** One participant. Several may share a session, each with its own `DoubleBarrier`. */
export interface DoubleBarrier {
  /**
   * Resolves when all have entered. Rejects with `too many clients` if more than `count` enter, and with
   * `FailedPrecondition` if this participant has entered and not left.
   */
  enter(options?: WaitOptions): Promise<void>;
  /** Resolves when all have left, or their sessions are over. */
  leave(options?: WaitOptions): Promise<void>;
}

/** One participant of a double barrier for `count` participants. */
export function createDoubleBarrier(session: Session, key: string, count: number): DoubleBarrier;
export function createDoubleBarrier(session: Session, key: string, count: number, surplus?: unknown): DoubleBarrier {
  refuseOptions('createDoubleBarrier', surplus);
  checkSession('createDoubleBarrier', session, key);
  checkCount(count);
  const { client } = session;
  const shutdown = shutdownOf(client);
  const waiters = `${key}/waiters`;
  const ready = `${key}/ready`;
  /** This participant's key, once it has entered. */
  let entered: UniqueKey | undefined;
  let isEntering = false;
  /** The deletion of the key of a call that has failed. */
  let withdrawing: Promise<void> = Promise.resolve();
  /** The revision at which the `ready` of its round was put. */
  let readyRevision = Infinity;
  const listParticipants = (scope: Scope) => participantsBelow(scope, `${waiters}/`);
  const isOwn = ({ createRevision }: KeyValue): boolean => createRevision === entered?.revision;

  /** [safety] A participant with two keys would count twice, and begin the round without one of the others. */
  const enterOnce = async (scope: Scope): Promise<void> => {
    if (isEntering) throw enteredError(key);
    isEntering = true;
    await enter(scope).finally(() => (isEntering = false));
  };
  const enter = async (scope: Scope): Promise<void> => {
    await unlessAborted(withdrawing, scope.signal);
    const { participants } = await listParticipants(scope);
    if (participants.some(isOwn)) throw enteredError(key);
    if (participants.length >= count) throw tooManyError();
    // The caller's signal does not abort the put: a key left behind unnoticed would be counted.
    const putting = putUniqueOnLease(session, waiters, '');
    try {
      const queued = await unlessAborted(putting, scope.signal);
      readyRevision = await awaitOthers(scope, key, count, queued);
      entered = queued;
    } catch (error) {
      const deleting = shutdown.waitFor(putting.then((queued) => withdraw(session, queued)));
      withdrawing = deleting.catch(() => undefined);
      // A caller that gave up gets its error at once, without waiting for the cluster.
      if (!scope.signal.aborted) await deleting;
      throw error;
    }
  };
  /** A replacement for a dead participant puts `ready` again. That is still this round, so its revision is adopted. */
  const admitReplacements = async (participants: readonly KeyValue[], scope: Scope): Promise<void> => {
    const isInside = participants.some(isOwn);
    const hasNewcomers = participants.some(({ createRevision }) => createRevision > readyRevision);
    if (!isInside || !hasNewcomers) return;
    const [latest] = (await scope.get(ready)).kvs;
    readyRevision = latest?.modRevision ?? readyRevision;
  };
  const leave = async (scope: Scope): Promise<void> => {
    for (;;) {
      const { participants: all, revision } = await listParticipants(scope);
      await admitReplacements(all, scope);
      const participants = all.filter(({ createRevision }) => createRevision < readyRevision);
      const [lowest] = participants;
      const highest = participants.at(-1);
      if (lowest === undefined || highest === undefined) return;
      const isLowest = isOwn(lowest);
      if (isLowest && participants.length === 1) return endRound(scope, ready, lowest);
      // The lowest key waits for the highest, and all others for the lowest. A dead process's key expires.
      const other = isLowest ? highest : lowest;
      if (!isLowest) await withdraw(session, entered, scope);
      await awaitDeletion(scope, other.key, revision + 1);
    }
  };
  const leaveOrWithdraw = (scope: Scope): Promise<void> =>
    leave(scope).catch((error: unknown) => {
      // The others would wait for this key for as long as the session lasts.
      withdrawing = shutdown.waitFor(withdraw(session, entered)).catch(() => undefined);
      throw error;
    });
  return {
    enter: (options) =>
      wait(session, 'enter', `fewer than ${count} participants entered the barrier ${key}`, options, enterOnce),
    leave: (options) =>
      wait(session, 'leave', `not all participants left the barrier ${key}`, options, leaveOrWithdraw),
  };
}

function checkCount(count: number): void {
  if (Number.isSafeInteger(count) && count > 0) return;
  const given = shownNumber(count);
  throw badRequest(`client: the count of createDoubleBarrier is ${given}; it must be a whole number above 0`);
}

/** Deletes a participant's key. After its session has ended, the key goes with the lease. */
async function withdraw(session: Session, own: UniqueKey | undefined, scope = Scope.ofSession(session)): Promise<void> {
  if (own !== undefined && !session.signal.aborted) await remove(scope, own);
}

/** The participants' keys, the oldest first. */
async function participantsBelow(scope: Scope, prefix: string) {
  const { kvs, header } = await scope.get(prefix, { ...firstCreated, keysOnly: true });
  return { participants: kvs.filter(judgeBelow(prefix, isTimeKey)), revision: header.revision };
}

/** Runs `step` in a scope that ends as the options say, when the session ends, and when the client closes. */
async function wait(
  session: Session,
  callName: string,
  timeoutText: string,
  options: WaitOptions | undefined,
  step: (scope: Scope) => Promise<void>,
): Promise<void> {
  const { signal, timeoutMs } = optionsOf(callName, options, WAIT_OPTIONS);
  const ends = [session.signal, shutdownOf(session.client).signal];
  const limits = { timeoutMs, signal: AbortSignal.any(signal ? [...ends, signal] : ends) };
  return Scope.ofWait(session.client, timeoutText, limits, step);
}

/** The participant that completes the count puts `ready`, and the earlier ones wait for it. Returns its revision. */
async function awaitOthers(scope: Scope, key: string, count: number, queued: UniqueKey): Promise<number> {
  const { participants } = await participantsBelow(scope, `${key}/waiters/`);
  const last = participants[count - 1];
  if (last !== undefined && queued.revision > last.createRevision) throw tooManyError();
  if (last?.createRevision !== queued.revision) return awaitReady(scope, `${key}/ready`, queued);
  // [safety] A put that arrives after its key is gone must admit nobody.
  const { succeeded, header } = await scope.commit([isStill(queued)], [op.put(`${key}/ready`, '')]);
  if (!succeeded) throw errorOf('SessionExpired');
  return header.revision;
}

/** Waits until `ready` is put after this key, and returns that revision. Rejects if the key has expired by then. */
async function awaitReady(scope: Scope, ready: string, entered: UniqueKey): Promise<number> {
  for (;;) {
    const { kvs, header } = await scope.get(ready);
    const revision = kvs[0]?.modRevision ?? 0;
    if (revision <= entered.revision) await awaitPut(scope, ready, false, header.revision + 1);
    else if (await stillExists(scope, entered)) return revision;
    else throw errorOf('SessionExpired');
  }
}

/** Deletes the last participant's key, and `ready`. If that key has expired, `ready` may be the next round's. */
async function endRound(scope: Scope, ready: string, { key, createRevision }: KeyValue): Promise<void> {
  await scope.commit([isStill({ key, revision: createRevision })], [op.delete(ready), op.delete(key)]);
}

const enteredError = (key: string): QuorateError =>
  new QuorateError(
    'FailedPrecondition',
    `quorate: this participant has already entered the barrier ${key}; each needs its own createDoubleBarrier()`,
  );

const tooManyError = (): QuorateError => new QuorateError('Unknown', 'too many clients');
