/**
 * Serves `lock.hold` and `election.hold`, which a client repeats to wait for a lock or an election and then to keep it,
 * and `lock.leave` and `election.leave`.
 *
 * The client names itself in `holder`. Its *place* in the queue, a key and a lease, is derived from that name. So the
 * leader remembers nothing between two requests, and the next leader finds the same place. The key waits on the
 * contender's own lease, like those of etcd's clients. Only the contender's requests renew that lease.
 *
 * [safety] `held` is reported only after this request has granted or renewed the lease, and has then seen the key first
 * in the queue. The lease lasts for its TTL from a moment after the request was sent, and no older key can appear. So
 * nobody else holds the lock for `valid_ms`, even if this leader is deposed or the response is late.
 */
import { errorOf, isError, QuorateError } from '../../common/api/errors.js';
import type { LockOwner } from '../../common/api/lock-keys.js';
import { compareBytes, EMPTY, fromText, toText } from '../../common/base/bytes.js';
import { limits } from '../../common/limits.js';
import {
  join,
  type NamedContender,
  type LockPlace,
  placeOf,
  untake,
} from '../../common/operations/lock-transactions.js';
import type { Request } from '../../common/operations/registry.js';
import type { Answer, PendingRequest } from '../../transport/ports/client-api.js';
import type { LockContext } from './context.js';
import {
  type LocalClient,
  finalResponse,
  preparationOf,
  resultOf,
  revisionOf,
  type Succeeded,
} from './local-client.js';
import { awaitTurn } from './turn.js';

type HoldRequest = Request<'lock.hold' | 'election.hold'>;

/** A request waits at most this share of the TTL. A renewal later than half of the TTL would need a checkpoint. */
const WAIT_SHARE_OF_TTL = 1 / 3;

export async function hold(context: LockContext, caller: PendingRequest, request: HoldRequest): Promise<Answer> {
  const { contenders, client } = context;
  // [safety] Over the limit, a request still renews its lease, and only may not wait. If it were rejected, many waiters
  // of one lock would make the holders of all locks lose them.
  const mayWait = contenders.active < limits.contenders_max;
  const arrived_ms = context.ports.clock.now_ms();
  const place = placeOf(request.body);
  contenders.begin();
  try {
    const preparation = preparationOf(caller);
    if (preparation?.earlier) await preparation.earlier.finished;
    const kept = await keepPlace(context, caller, place, request);
    // The write is done, so the sender's later writes may go ahead while this request waits for the lock.
    preparation?.place.leave();
    if (kept === null) {
      const { response } = await client.readKey(caller, place.key);
      return responseOf(request, place, response, null);
    }
    const wait_ms = Math.min(request.body.wait_ms, WAIT_SHARE_OF_TTL * kept.ttl_ms);
    const deadline_ms = mayWait ? arrived_ms + wait_ms : arrived_ms;
    const turn = await awaitTurn(context, caller, { ...place, rev: kept.rev, deadline_ms, waiting_lease: null });
    if (turn.outcome === 'late' && wait_ms > 0 && !mayWait) throw errorOf('RequestTooManyRequests');
    return responseOf(request, place, turn.response, turn.outcome === 'first' ? kept : null);
  } finally {
    contenders.end();
  }
}

/** `rev` is the key's create revision. Its lease lasts for at least `ttl_ms`. */
interface KeptPlace {
  readonly rev: number;
  readonly ttl_ms: number;
}

function responseOf({ op }: HoldRequest, { key, lease }: LockPlace, read: Succeeded, held: KeptPlace | null): Answer {
  const tenure = { held: held !== null, rev: held?.rev ?? 0, valid_ms: held?.ttl_ms ?? 0 };
  return finalResponse(read, { op, body: { revision: revisionOf(read), ...tenure, key, lease } });
}

/**
 * Renews or grants the lease, and puts the key unless it exists. Resolves with null if the lease or the key changed
 * meanwhile. The request then does not retry: the contender may have left, and must not be put back into the queue.
 */
async function keepPlace(
  { client, ports }: LockContext,
  caller: PendingRequest,
  place: LockPlace,
  request: HoldRequest,
): Promise<KeptPlace | null> {
  const { key, lease } = place;
  const value = valueOf(request);
  const isNew = ports.kv.leases.get(lease) === undefined;
  const renewed_ttl_ms = isNew ? Infinity : await client.renew(caller, lease);
  const ttl_ms = Math.min(request.body.ttl_ms, renewed_ttl_ms);
  if (ttl_ms === 0) return null;
  const found = isNew ? undefined : (await client.readKey(caller, key)).kv;
  const existing = found?.lease === lease ? found : undefined;
  if (existing !== undefined && compareBytes(existing.value, value) === 0)
    return { rev: existing.create_revision, ttl_ms };
  const body = join(place, value, existing?.mod_revision ?? 0, isNew ? ttl_ms : 0);
  try {
    const joined = resultOf(await client.writeWithinRates(caller, { op: 'kv.txn', body }), 'kv.txn');
    if (joined.succeeded) return { rev: existing?.create_revision ?? joined.revision, ttl_ms };
    await checkForeignKey(client, caller, place);
  } catch (error) {
    if (!isError(error, 'LeaseNotFound') && !isError(error, 'LeaseExist')) throw error;
  }
  return null;
}

/**
 * Handles a key that is attached to another lease than its place's, or to none.
 * [safety] A restore gives leases new ids, so that no holder keeps its lock: the lost history may have issued higher
 * fencing tokens. The restored key is left to expire, because its contender may still act on an earlier response.
 */
async function checkForeignKey(client: LocalClient, caller: PendingRequest, { key, lease }: LockPlace): Promise<void> {
  const { kv } = await client.readKey(caller, key);
  if (kv === undefined || kv.lease === lease) return;
  if (kv.lease !== 0n) {
    throw new QuorateError('Unavailable', "quorate: this holder's place predates a restore; retry until it expires");
  }
  // A put without a lease has overwritten the key, which would now never expire.
  await client.transact(caller, untake(key, kv.mod_revision));
}

/** The value by which `lock.list` and `election.leader` show the contender. `doctor` lets a standby wait for ever. */
function valueOf({ op, body }: HoldRequest): Uint8Array {
  if (op === 'election.hold') return body.value.length > 0 ? body.value : body.holder;
  const lock_owner: LockOwner = { host: toText(body.holder) ?? body.holder.toHex(), pid: 0, standby: true };
  return fromText(JSON.stringify({ lock_owner }));
}

/** Revoking the lease deletes the key, whether it holds the lock or waits. Without a key, it has left already. */
export async function leaveQueue(
  client: LocalClient,
  caller: PendingRequest,
  named: NamedContender,
): Promise<Succeeded> {
  const { key, lease } = placeOf(named);
  try {
    return await client.perform(caller, { op: 'lease.revoke', body: { id: lease } });
  } catch (error) {
    if (!isError(error, 'LeaseNotFound')) throw error;
    // After a restore, the key has another lease.
    return client.perform(caller, { op: 'kv.delete', body: { key, range_end: EMPTY, prev_kv: false } });
  }
}
