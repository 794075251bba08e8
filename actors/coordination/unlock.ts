/** Serves `lock.unlock`. [safety] It deletes only a contender's key, never the data that has the lock's name. */
import { badRequest } from '../../common/api/errors.js';
import { readLockKey } from '../../common/api/lock-keys.js';
import { MEMBER } from '../../common/api/principal.js';
import { toName } from '../../common/api/ranges.js';
import type { KeyValue } from '../../common/api/store-types.js';
import { mayDelete } from '../../common/auth/key-rules.js';
import { deny } from '../../common/auth/rights.js';
import { EMPTY } from '../../common/base/bytes.js';
import { shownBytes } from '../../common/text/escaping.js';
import type { PendingRequest } from '../../transport/ports/client-api.js';
import type { LockContext } from './context.js';
import type { Succeeded } from './local-client.js';

/** A key that waits, or that was restored, is named after another lease than its own. Drawn ids are this long. */
const NAMED_AFTER_DRAWN_LEASE = /\/-?[0-9a-f]{12,16}$/;

export async function unlock(context: LockContext, caller: PendingRequest, key: Uint8Array): Promise<Succeeded> {
  const body = { key, range_end: EMPTY, prev_kv: false };
  // A caller without the permission learns only that.
  if (deny(context.ports.kv, caller.principal, mayDelete, body) === null) await requireLockKey(context, caller, key);
  return context.client.perform(caller, { op: 'kv.delete', body });
}

/** A missing key passes, because its lease may have ended. But not if it is the name of a lock that is in use. */
async function requireLockKey(context: LockContext, caller: PendingRequest, key: Uint8Array): Promise<void> {
  const { kv } = await context.client.readKey({ ...caller, principal: MEMBER }, key);
  const mayUnlock = kv === undefined ? !isLockName(context, toName(key)) : isContender(context, kv);
  if (mayUnlock) return;
  throw badRequest(
    `unlock: "${shownBytes(key)}" is not the key of a lock's holder, so nothing was deleted; ` +
      'send the "key" from the response to lock.lock',
  );
}

function isLockName({ ports }: LockContext, name: string): boolean {
  const [first] = ports.kv.leases.locks.below(name);
  return first?.[0] === name;
}

function isContender({ queuedKeys }: LockContext, { key, lease }: KeyValue): boolean {
  const name = toName(key);
  const found = readLockKey(name, lease);
  return found !== undefined && (found.is_certain || queuedKeys.has(lease) || NAMED_AFTER_DRAWN_LEASE.test(name));
}
