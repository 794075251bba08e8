/**
 * Serves `lock.unlock`, which deletes the holder's key. [safety] A caller may send the lock's name by mistake. That is
 * rejected, because the name may be a key with the application's data.
 */
import { badRequest } from '../../common/api/errors.js';
import { leaseOfKey, readLockKey } from '../../common/api/lock-keys.js';
import { MEMBER } from '../../common/api/principal.js';
import { toName } from '../../common/api/ranges.js';
import type { KeyValue } from '../../common/api/store-types.js';
import { mayDelete } from '../../common/auth/key-rules.js';
import { deny } from '../../common/auth/rights.js';
import { EMPTY } from '../../common/base/bytes.js';
import { leave } from '../../common/operations/lock-transactions.js';
import { shownBytes } from '../../common/text/escaping.js';
import type { PendingRequest } from '../../transport/ports/client-api.js';
import type { LockContext } from './context.js';
import type { Succeeded } from './local-client.js';

export async function unlock(context: LockContext, caller: PendingRequest, key: Uint8Array): Promise<Succeeded> {
  const body = { key, range_end: EMPTY, prev_kv: false };
  // Without the permission, the delete is denied, and the caller learns nothing about the key.
  const isPermitted = deny(context.ports.kv, caller.principal, mayDelete, body) === null;
  if (!isPermitted) return context.client.writeInPlace(caller, { op: 'kv.delete', body });
  const { kv } = await context.client.readKey({ ...caller, principal: MEMBER }, key);
  // A key is missing after its lease has ended, which is no mistake of the caller's.
  const isMistake = kv === undefined ? isLockInUse(context, toName(key)) : !isLockKey(context, kv);
  if (isMistake) {
    throw badRequest(
      `unlock: "${shownBytes(key)}" is not the key of a lock's holder, so nothing was deleted; ` +
        'send the "key" from the response to lock.lock, or use kv.delete for any other key',
    );
  }
  return context.client.writeInPlace(caller, { op: 'kv.txn', body: leave(key, kv?.create_revision ?? 0) });
}

/** A holder's key that was edited may have lost its lease. Unlike data such as `order/17`, it names one that exists. */
function isLockKey({ ports }: LockContext, { key, lease, version }: KeyValue): boolean {
  const name = toName(key);
  if (readLockKey(name, lease)?.is_certain === true) return true;
  const named = leaseOfKey(name);
  return version > 1 && named !== undefined && ports.kv.leases.get(named) !== undefined;
}

/** Whether this is the name of a lock that has contenders. */
function isLockInUse({ ports }: LockContext, name: string): boolean {
  const [first] = ports.kv.leases.locks.below(name);
  return first?.[0] === name;
}
