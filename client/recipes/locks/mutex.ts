/**
 * A lock in etcd's key scheme. Each contender puts a key on its session's lease under the lock's prefix, and the oldest
 * key holds the lock (lock-queue.ts). This file is the public API over a `Holder` (holder.ts).
 *
 * A paused holder may believe that it still has a lock that has passed to another. Only a transaction guarded by
 * `isOwner()`, or a resource that rejects older fencing tokens, is safe from that.
 */
import type { QueuePosition } from '../../../machines/client/contender.machine.js';
import { errorOf } from '../../../common/api/errors.js';
import { lockKeyRule } from '../../../common/api/lock-keys.js';
import { isAnyError } from '../../../common/base/realms.js';
import { checkSession } from '../../arguments/kinds.js';
import { type OptionKinds, optionsOf } from '../../arguments/options.js';
import { canceledError, onAbort, WAIT_OPTIONS, type WaitOptions } from '../../connection/wait.js';
import { type Closing, disposable } from '../../convert/disposable.js';
import type { Comparison } from '../../types.js';
import { type Contender, type ContenderParts, createContender } from './contender.js';
import { Holder } from './holder.js';
import { type Release, releaseWaitOf } from './release.js';
import { LockLostError, whyDeleted, whySessionEnded } from './lock-errors.js';
import { awaitGone, awaitTurn, claim, guardOf, keyUnder } from './lock-queue.js';
import { judgeBelow } from './members.js';
import type { Inspect, Session } from '../session.js';
import { checkOnRead } from '../signals.js';
import { ownerRecord } from './lock-owner.js';
import { Scope } from '../../scope/scope.js';

/** Options of locks and elections. */
export interface RecipeOptions {
  readonly inspect?: Inspect | undefined;
}

export const RECIPE_OPTIONS: OptionKinds<RecipeOptions> = { inspect: 'inspector' };

/** One hold of a lock. `await using` releases it. */
export interface HeldLock extends Closing {
  readonly key: string;
  /** Greater for each later holder. */
  readonly fencingToken: number;
  /**
   * Aborts on `release`, and with a `LockLostError` when the session ends or the key is deleted. By then another may
   * hold the lock: `exclusively` has a signal that aborts earlier.
   */
  readonly signal: AbortSignal;
  /** A comparison that is true while this hold lasts. Guard the holder's transactions with it. */
  readonly isOwner: () => Comparison;
  /** Releases the lock. Further calls do nothing. */
  readonly release: Release;
}

/**
 * Callers that share it take turns, and its properties are those of the caller inside. `await using` unlocks it if it
 * is held.
 */
export interface Lock extends Closing {
  /** This holder's key, while the lock is held or after it was lost; undefined otherwise. */
  readonly key: string | undefined;
  /** The create revision of `key`: greater for each later holder. */
  readonly fencingToken: number | undefined;
  /**
   * Whether it is held, as far as this process knows: only a hint. Writes that need the lock belong in a transaction
   * guarded by `isOwner()`.
   */
  readonly held: boolean;
  /**
   * Waits for the lock, and resolves to a separate hold. Each call takes its turn, so concurrent requests can share one
   * `Lock`. A holder that calls it again waits for itself. The other properties and methods ignore these holds.
   */
  acquire(options?: WaitOptions): Promise<HeldLock>;
  /**
   * Waits for the lock, and resolves to the fencing token. If this object holds it or waits for it, the call waits for
   * its turn after `unlock`. A holder that calls it again waits for itself, or gets `LockLostError` after a loss.
   */
  lock(options?: WaitOptions): Promise<number>;
  /** Rejects with `LockHeldError` if another call holds the lock or waits for it, even on this object. */
  tryLock(options?: WaitOptions): Promise<number>;
  /** Rejects with `mutex: lock has already been released` when there is nothing to release. */
  readonly unlock: Release;
  /** A comparison that is true while the lock is held. Guard the holder's transactions with it. */
  isOwner(): Comparison;
}

/**
 * A mutex on the keys below `prefix/`. Mutexes of one session take turns in the order of their calls. As in etcd, the
 * prefix is taken as written: `a`, `a/` and `a/b` are different locks.
 */
export function createMutex(session: Session, prefix: string, options: RecipeOptions = {}): Lock {
  checkSession('createMutex', session, prefix);
  return mutexOf(session, prefix, false, optionsOf('createMutex', options, RECIPE_OPTIONS));
}

/** `isStandby` marks a waiter that is meant to wait for long, so that `quoratectl doctor` does not warn of it. */
export function mutexOf(session: Session, prefix: string, isStandby: boolean, options: RecipeOptions = {}): Lock {
  const { lease } = session;
  const queue = `${prefix}/`;
  const claimant = { lease, judge: judgeBelow(queue, lockKeyRule), defaultValue: ownerRecord(isStandby) };
  const key = keyUnder(prefix, session);
  return createLock(session, () => ({
    session,
    id: `mutex ${prefix}`,
    inspect: options.inspect,
    sharedKey: key,
    // A mutex never changes the value of a key that exists.
    claim: async (scope) => (await claim(scope, claimant, queue, key, null, { line: queue })).position,
    awaitTurn: (scope, waiter) => awaitTurn(scope, claimant, queue, waiter, null),
    timeoutText: `the lock ${prefix} was not acquired`,
    expiredError: () => errorOf('SessionExpired'),
  }));
}

/** `newParts` describes the contender of one call. Those of `lock` and `tryLock` share a holder. */
export function createLock(session: Session, newParts: () => ContenderParts): Lock {
  const holder = new Holder(session);
  const lock: Omit<Lock, keyof Closing> = {
    get key() {
      return holder.position?.key;
    },
    get fencingToken() {
      return holder.position?.revision;
    },
    get held() {
      return holder.held;
    },
    acquire: async (given) => {
      const options = optionsOf('acquire', given, WAIT_OPTIONS);
      const contender = createContender(newParts());
      const position = await contender.contend(true, options);
      return createHeldLock(session, contender, position);
    },
    lock: async (options) => holder.enter(newParts(), true, optionsOf('lock', options, WAIT_OPTIONS)),
    tryLock: async (options) => holder.enter(newParts(), false, optionsOf('tryLock', options, WAIT_OPTIONS)),
    unlock: async (given?: unknown) => {
      const awaitRelease = releaseWaitOf(session.client, 'unlock', given);
      const hasLeft = await awaitRelease(holder.leave());
      if (!hasLeft) throw errorOf('LockReleased');
    },
    isOwner: () => {
      if (holder.position === undefined) throw errorOf('LockReleased');
      return guardOf(session.client, holder.position);
    },
  };
  return disposable(lock, () => holder.dispose());
}

function createHeldLock(session: Session, contender: Contender, position: QueuePosition): HeldLock {
  const holdEnded = new AbortController();
  const lose = (why: string, cause?: unknown): void => holdEnded.abort(new LockLostError(position.key, why, cause));
  const sessionEnded = (): void => {
    const reason = session.signal.reason as Error | undefined;
    lose(whySessionEnded(reason), reason);
  };
  let isWatched = false;
  // Only a holder that reads the signal pays for a watch.
  const watch = (): void => {
    isWatched = true;
    if (session.signal.aborted) return sessionEnded();
    const unhookSession = onAbort(session.signal, sessionEnded);
    onAbort(holdEnded.signal, unhookSession);
    // Reading the session's signal makes it check the clock, and abort if its lease may have expired.
    checkOnRead(holdEnded.signal, () => session.signal.aborted);
    awaitGone(Scope.until(session.client, holdEnded.signal), position).then(
      (cause) => {
        // After a stall, the event of the expiry may be read before the timer of the renewals runs.
        const mayHaveExpired = cause === undefined || cause === 'lease expired';
        if (mayHaveExpired && session.signal.aborted) sessionEnded();
        else lose(whyDeleted(cause));
      },
      (error: unknown) =>
        lose(`its key can no longer be watched${isAnyError(error) ? `: ${error.message}` : ''}`, error),
    );
  };
  const release = async (given?: unknown): Promise<void> => {
    const awaitRelease = releaseWaitOf(session.client, 'release', given);
    holdEnded.abort(canceledError(errorOf('LockReleased')));
    return awaitRelease(contender.release());
  };
  const held = {
    key: position.key,
    fencingToken: position.revision,
    get signal() {
      if (!isWatched && !holdEnded.signal.aborted) watch();
      return holdEnded.signal;
    },
    isOwner: () => guardOf(session.client, position),
    release,
  };
  return disposable(held, release);
}
