/** A reader-writer lock in etcd's key scheme: readers wait for earlier writers only. */
import { errorOf } from '../../../common/api/errors.js';
import { checkSession } from '../../arguments/kinds.js';
import { optionsOf } from '../../arguments/options.js';
import { createContender } from './contender.js';
import { isThere, placeOf } from './lock-queue.js';
import { type Lock, lockBy, RECIPE_OPTIONS, type RecipeOptions } from './mutex.js';
import type { Session } from '../session.js';
import { putUniqueOf, type UniqueKey } from '../unique-key.js';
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
    read: side(session, prefix, 'read', `${prefix}/write`, options),
    write: side(session, prefix, 'write', `${prefix}/`, options),
  };
}

/** The lock for reading or for writing. It waits for the earlier keys that begin with `rivals`. */
function side(session: Session, prefix: string, mode: string, rivals: string, options: RecipeOptions): Lock {
  return lockBy(session, () => {
    let own: UniqueKey | undefined;
    return createContender({
      session,
      id: `${mode} mutex ${prefix}`,
      inspect: options.inspect,
      claim: async (signal) => {
        // A key of an earlier claim keeps its place in the queue.
        const kept = own !== undefined && (await isThere(session.client, own, signal)) ? own : undefined;
        own = kept ?? (await putUniqueOf(session, `${prefix}/${mode}`, ownerRecord(false), signal));
        const { isQueued, before } = await placeOf(session, rivals, own, signal);
        return { ...own, first: isQueued && before === undefined };
      },
      value: () => null,
      rivals: () => rivals,
      timeoutText: `the lock ${prefix} was not acquired for ${mode === 'read' ? 'reading' : 'writing'}`,
      expired: () => errorOf('SessionExpired'),
    });
  });
}
