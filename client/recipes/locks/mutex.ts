/**
 * A lock in etcd's key scheme. A paused holder may believe that it still has a lock that has passed to another. Only a
 * transaction guarded by `isOwner()`, or a resource that refuses older fencing tokens, is safe from that.
 */
import type { QueuePosition } from '../../../machines/client/contender-types.js';
import { errorOf } from '../../../machines/common/api/errors.js';
import type { Comparison } from '../../types.js';
import { type Contender, createContender } from './contender.js';
import { claim, isStill, keyUnder } from './lock-queue.js';
import type { Inspect, Session } from '../session.js';
import type { WaitOptions } from '../wait.js';

export interface RecipeOptions {
  readonly inspect?: Inspect | undefined;
}

export interface Lock {
  /** This holder's key, while the lock is held or after it was lost; undefined otherwise. */
  readonly key: string | undefined;
  /** The create revision of `key`: greater for each later holder. */
  readonly fencingToken: number | undefined;
  /**
   * Whether it is held, as far as this process knows: only a hint. Writes that need the lock belong in a transaction
   * guarded by `isOwner()`.
   */
  readonly held: boolean;
  /** Waits in the queue for the lock, and resolves to the fencing token. */
  lock(options?: WaitOptions): Promise<number>;
  /** Rejects with `mutex: Locked by another session` if another session holds it. */
  tryLock(options?: WaitOptions): Promise<number>;
  /** Rejects with `mutex: lock has already been released` when there is nothing to release. */
  unlock(): Promise<void>;
  /** A comparison that is true while the lock is held. Guard the holder's transactions with it. */
  isOwner(): Comparison;
}

export function createMutex(session: Session, prefix: string, options: RecipeOptions = {}): Lock {
  const key = keyUnder(prefix, session);
  return lockBy(
    createContender({
      session,
      id: `mutex ${prefix}`,
      inspect: options.inspect,
      claim: async (signal) => (await claim(session, `${prefix}/`, key, null, signal)).position,
      value: () => null,
      rivals: () => `${prefix}/`,
      timeoutText: `the lock ${prefix} was not to be had`,
      expired: () => errorOf('SessionExpired'),
    }),
  );
}

export function lockBy(contender: Contender): Lock {
  const acquire = async (patient: boolean, options: WaitOptions): Promise<number> =>
    (await contender.contend(patient, options)).revision;
  return {
    get key() {
      return contender.position?.key;
    },
    get fencingToken() {
      return contender.position?.revision;
    },
    get held() {
      return contender.held;
    },
    lock: (options = {}) => acquire(true, options),
    tryLock: (options = {}) => acquire(false, options),
    unlock: async () => {
      if (!(await contender.leave())) throw errorOf('LockReleased');
    },
    isOwner: () => isStill(positionOf(contender)),
  };
}

function positionOf({ position }: Contender): QueuePosition {
  if (position === undefined) throw errorOf('LockReleased');
  return position;
}
