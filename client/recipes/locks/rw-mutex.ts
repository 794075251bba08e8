/** A reader-writer lock in etcd's key scheme: readers wait for earlier writers only. */
import { errorOf } from '../../../common/api/errors.js';
import { checkSession } from '../../arguments/kinds.js';
import { optionsOf } from '../../arguments/options.js';
import { createContender } from './contender.js';
import { stillExists, readPredecessor } from './lock-queue.js';
import { type Lock, createLock, RECIPE_OPTIONS, type RecipeOptions } from './mutex.js';
import type { Session } from '../session.js';
import { putUniqueOnLease, type UniqueKey } from '../unique-key.js';
import { ownerRecord } from './lock-owner.js';

/**
 * The two locks are separate: a reader that wants to write unlocks first. Readers that share one `RwMutex` each call
 * `read.acquire()`, since `lock()` gives the object a single hold.
 */
export interface RwMutex {
  readonly read: Lock;
  readonly write: Lock;
}

/** A lock under `prefix` for many readers or one writer. It is released when the session ends. */
export function createRwMutex(session: Session, prefix: string, options: RecipeOptions = {}): RwMutex {
  checkSession('createRwMutex', session, prefix);
  options = optionsOf('createRwMutex', options, RECIPE_OPTIONS);
  return {
    read: createSide(session, prefix, 'read', `${prefix}/write`, options),
    write: createSide(session, prefix, 'write', `${prefix}/`, options),
  };
}

/** Creates the lock for reading or for writing. It waits for the older keys that begin with `queuePrefix`. */
function createSide(
  session: Session,
  prefix: string,
  mode: 'read' | 'write',
  queuePrefix: string,
  options: RecipeOptions,
): Lock {
  return createLock(session, () => {
    let queued: UniqueKey | undefined;
    return createContender({
      session,
      id: `${mode} mutex ${prefix}`,
      inspect: options.inspect,
      claim: async (signal) => {
        // The key of an earlier claim keeps its place in the queue, if it still exists.
        const earlier =
          queued !== undefined && (await stillExists(session.client, queued, signal)) ? queued : undefined;
        queued = earlier ?? (await putUniqueOnLease(session, `${prefix}/${mode}`, ownerRecord(false), signal));
        const { isQueued, predecessor } = await readPredecessor(session, queuePrefix, queued, signal);
        return { ...queued, first: isQueued && predecessor === undefined };
      },
      value: () => null,
      queuePrefix: () => queuePrefix,
      timeoutText: `the lock ${prefix} was not acquired for ${mode === 'read' ? 'reading' : 'writing'}`,
      expiredError: () => errorOf('SessionExpired'),
    });
  });
}
