/** A reader-writer lock in etcd's key scheme: readers wait only for earlier writers and mutexes. */
import { errorOf } from '../../../common/api/errors.js';
import { lockKeyRule } from '../../../common/api/lock-keys.js';
import { checkSession } from '../../arguments/kinds.js';
import { optionsOf } from '../../arguments/options.js';
import { awaitTurn, type Claimant, isFirst } from './lock-queue.js';
import { judgeBelow } from './members.js';
import { type Lock, createLock, RECIPE_OPTIONS, type RecipeOptions } from './mutex.js';
import type { Session } from '../session.js';
import { putUniqueOnLease } from '../unique-key.js';
import { ownerRecord } from './lock-owner.js';

/**
 * The two locks are separate: a reader that wants to write unlocks first. Readers that share one `RwMutex` each call
 * `read.acquire()`, since callers of `lock()` take turns.
 */
export interface RwMutex {
  readonly read: Lock;
  readonly write: Lock;
}

/** A lock under `prefix` for many readers or one writer. It is released when the session ends. */
export function createRwMutex(session: Session, prefix: string, options: RecipeOptions = {}): RwMutex {
  checkSession('createRwMutex', session, prefix);
  options = optionsOf('createRwMutex', options, RECIPE_OPTIONS);
  return { read: createSide(session, prefix, 'read', options), write: createSide(session, prefix, 'write', options) };
}

function createSide(session: Session, prefix: string, mode: 'read' | 'write', options: RecipeOptions): Lock {
  const queue = `${prefix}/`;
  const writer: Claimant = { lease: session.lease, judge: judgeBelow(queue, lockKeyRule) };
  // A reader skips the keys of the other readers, however many they are. Those of mutexes are numbers in hex.
  const ofMutexes = [`${queue}-`, `${queue}g`] as const;
  const ofWriters = [`${queue}write/`, `${queue}write0`] as const;
  const claimant = mode === 'write' ? writer : { ...writer, ranges: [ofMutexes, ofWriters] };
  return createLock(session, () => ({
    session,
    id: `${mode} mutex ${prefix}`,
    inspect: options.inspect,
    claim: async (scope) => {
      const queued = await putUniqueOnLease(session, queue + mode, ownerRecord(false));
      return { ...queued, first: await isFirst(scope, claimant, queue, queued) };
    },
    awaitTurn: (scope, waiter) => awaitTurn(scope, claimant, queue, waiter, null),
    timeoutText: `the lock ${prefix} was not acquired for ${mode === 'read' ? 'reading' : 'writing'}`,
    expiredError: () => errorOf('SessionExpired'),
  }));
}
