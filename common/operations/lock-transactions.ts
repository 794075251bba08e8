/**
 * The transactions behind the server's locks and elections. Each contender for a name has a key below it
 * (`<name>/<lease in hex>`). The smallest create revision holds the lock; every other contender waits for the deletion
 * of the key just before its own, so a release wakes only one.
 *
 * A waiting key is attached to a short lease that the leader renews, so it soon disappears if the leader or the caller
 * fails. Only the winner's key moves to the caller's lease, in a transaction that fails if that lease has ended: an
 * expired session never wins. A key that finds no other starts on the caller's lease. The client's recipes do not share
 * this code, because their keys wait on the session's lease, as in etcd. So does the key of a named contender.
 */
import { compareBytes, concatBytes, EMPTY, fromText, prefixEnd } from '../base/bytes.js';
import { digest64 } from '../base/digest.js';
import type { Compare, KeyValue, RangeRequest, TxnRequest, TxnResult } from '../api/store-types.js';
import { leaseOfKey } from '../api/lock-keys.js';
import { toName } from '../api/ranges.js';
import { defaultCompare, defaultPut, defaultRange } from '../api/default-requests.js';

export interface Contender {
  readonly name: Uint8Array;
  readonly key: Uint8Array;
  readonly value: Uint8Array;
  /** The caller's lease, or the id of the lease to grant once it has won. */
  readonly lease: bigint;
  /** If above 0, `lease` is still to be granted, with this TTL. */
  readonly makes_ttl_ms: number;
  /** The short lease to which the key is attached while it waits. */
  readonly waiting_lease: bigint;
}

/** How long a key that waits outlives the leader that renews it. */
export const WAITING_TTL_MS = 10_000;
/** The TTL for a caller that gives neither a lease nor a TTL, as in etcd. */
const PRESET_TTL_MS = 60_000;

const SLASH = 0x2f;

const prefixOf = (name: Uint8Array): Uint8Array => concatBytes([name, Uint8Array.of(SLASH)]);
const keyOf = (name: Uint8Array, lease: bigint): Uint8Array =>
  concatBytes([prefixOf(name), fromText(BigInt.asUintN(64, lease).toString(16))]);

/** The keys of all contenders for the name. */
export const contenders = (name: Uint8Array) => ({ key: prefixOf(name), range_end: prefixEnd(prefixOf(name)) });

const below = (name: Uint8Array): RangeRequest => ({ ...defaultRange(EMPTY), ...contenders(name) });

/** `draw` makes an id for a lease. */
export function contenderFor(
  request: Pick<Contender, 'name' | 'value' | 'lease'> & { readonly ttl_ms: number },
  draw: () => bigint,
): Contender {
  const made = request.lease === 0n;
  const lease = made ? draw() : request.lease;
  return {
    name: request.name,
    key: keyOf(request.name, lease),
    value: request.value,
    lease,
    makes_ttl_ms: made ? request.ttl_ms || PRESET_TTL_MS : 0,
    waiting_lease: draw(),
  };
}

/** A contender that repeats its request under the name `holder`. */
export interface NamedContender {
  readonly name: Uint8Array;
  readonly holder: Uint8Array;
}

/** Its key in the queue of `name`, and the lease of that key. */
export type LockPlace = Pick<Contender, 'name' | 'key' | 'lease'>;

/** [safety] Every leader must find the same place. The lease's id is positive and not 0, like one that is drawn. */
export function placeOf({ name, holder }: NamedContender): LockPlace {
  const lease = digest64([name, holder]) >> 1n || 1n;
  return { name, key: keyOf(name, lease), lease };
}

/* ---- requests to the store --------------------------------------------------------------------------------------- */

const createdAt = (key: Uint8Array, create_revision: number): Compare => ({
  ...defaultCompare(key),
  target: 'create',
  create_revision,
});

const modifiedAt = (key: Uint8Array, mod_revision: number): Compare => ({
  ...defaultCompare(key),
  target: 'mod',
  mod_revision,
});

/**
 * Wins a free lock. Otherwise puts the key on its waiting lease if it is still as `found`: absent, or left over from an
 * earlier leader. Otherwise reads it.
 *
 * [safety] A free lock needs neither `look` nor `take`. The comparison shows that no key is older, and the put fails if
 * the caller's lease has ended, both in the revision that creates the key.
 */
export function enter(contender: Contender, found: KeyValue | null): TxnRequest {
  const { name, key, value, lease, makes_ttl_ms, waiting_lease } = contender;
  const put = { ...defaultPut(key), value };
  const queue: TxnRequest = {
    compare: [modifiedAt(key, found?.mod_revision ?? 0)],
    success: [{ put: { ...put, lease: waiting_lease, ttl_ms: WAITING_TTL_MS } }],
    failure: [{ range: defaultRange(key) }],
  };
  return {
    compare: [{ ...modifiedAt(key, 0), ...contenders(name) }],
    success: [{ put: { ...put, lease, ttl_ms: makes_ttl_ms } }],
    failure: [{ txn: queue }],
  };
}

/** Puts a named contender's key if it is unchanged since `mod_revision` (0: absent). A TTL grants the lease too. */
export const join = (
  { key, lease }: LockPlace,
  value: Uint8Array,
  mod_revision: number,
  ttl_ms: number,
): TxnRequest => ({
  compare: [modifiedAt(key, mod_revision)],
  success: [{ put: { ...defaultPut(key), value, lease, ttl_ms } }],
  failure: [],
});

/**
 * Reads the contender's key and the one just before it.
 *
 * [safety] The read needs no quorum. The member has applied `rev`, and no key that is older can appear later. So at
 * worst it shows a key that has gone. Only `take` grants the lock, and it goes through the log.
 */
export const look = (contender: Pick<Contender, 'name' | 'key'>, rev: number): TxnRequest => ({
  compare: [],
  success: [
    { range: { ...defaultRange(contender.key), keys_only: true, serializable: true } },
    {
      range: {
        ...below(contender.name),
        keys_only: true,
        serializable: true,
        limit: 1,
        sort_order: 'descend',
        sort_target: 'create',
        max_create_revision: rev - 1,
      },
    },
  ],
  failure: [],
});

const attachedTo = (key: Uint8Array, lease: bigint): Compare => ({ ...defaultCompare(key), target: 'lease', lease });

const waitsOn = ({ key, waiting_lease }: Contender): Compare => attachedTo(key, waiting_lease);

/**
 * Moves the key from the waiting lease to the caller's. If it is there already, another request with the same lease has
 * won; this one then wins too, and only updates the value.
 */
export function take(contender: Contender, rev: number): TxnRequest {
  const { key, value, lease, makes_ttl_ms } = contender;
  const isSame = createdAt(key, rev);
  const put = { ...defaultPut(key), value, lease };
  const again: TxnRequest = { compare: [isSame], success: [{ put }], failure: [] };
  return {
    compare: [isSame, waitsOn(contender)],
    success: [{ put: { ...put, ttl_ms: makes_ttl_ms } }],
    failure: [{ txn: again }],
  };
}

const deleteWhere = (key: Uint8Array, ...compare: readonly Compare[]): TxnRequest => ({
  compare,
  success: [{ delete: { key, range_end: EMPTY, prev_kv: false } }],
  failure: [],
});

/** Deletes the key, unless it was created again since `rev`. */
export const leave = (key: Uint8Array, rev: number): TxnRequest => deleteWhere(key, createdAt(key, rev));

/**
 * [safety] Deletes the key only while it is attached to this contender's waiting lease, so a key that holds the lock
 * always stays. Works even if the response to `enter` was lost.
 */
export const stopWaiting = (contender: Contender): TxnRequest => deleteWhere(contender.key, waitsOn(contender));

/** Undoes the win of that revision, unless another request has won with the key since. */
export const untake = (key: Uint8Array, mod_revision: number): TxnRequest =>
  deleteWhere(key, modifiedAt(key, mod_revision));

/** A comparison that never holds. */
const never = (key: Uint8Array): Compare => createdAt(key, -1);

/** [safety] Holds only for the key of a contender, which is on the lease that it is named after, and never for data. */
function isOnOwnLease(key: Uint8Array): Compare {
  const lease = leaseOfKey(toName(key));
  return lease === undefined ? never(key) : attachedTo(key, lease);
}

/** Releases a lock whose key nobody has edited. */
export const release = (key: Uint8Array): TxnRequest => deleteWhere(key, isOnOwnLease(key));

/** What a leader shows as its proof. `lease` may be 0. */
interface Leader extends Pick<Contender, 'key' | 'lease'> {
  readonly rev: number;
}

/** A caller that knows the lease of the key's name is its leader even if an edit has moved the key off that lease. */
function isLeading({ key, rev, lease }: Leader): Compare[] {
  if (rev === 0) return [never(key)];
  return leaseOfKey(toName(key)) === lease ? [createdAt(key, rev)] : [createdAt(key, rev), isOnOwnLease(key)];
}

export const resign = (leader: Leader): TxnRequest => deleteWhere(leader.key, ...isLeading(leader));

/** A new value, for the leader of that revision alone. Without `lease`, the key keeps the one it has. */
export const proclaim = (leader: Leader, value: Uint8Array, lease?: bigint): TxnRequest => ({
  compare: isLeading(leader),
  success: [{ put: { ...defaultPut(leader.key), value, lease: lease ?? 0n, ignore_lease: lease === undefined } }],
  failure: [],
});

/** Whether the key belongs to a contender for the name. */
export const isBelow = (name: Uint8Array, key: Uint8Array): boolean =>
  compareBytes(key.subarray(0, name.length + 1), prefixOf(name)) === 0;

/** Reads the holder's key, at `revision` if that is above 0. */
export const holder = (name: Uint8Array, revision = 0): RangeRequest => ({
  ...below(name),
  revision,
  limit: 1,
  sort_order: 'ascend',
  sort_target: 'create',
});

/* ---- the store's responses --------------------------------------------------------------------------------------- */

export type Entered =
  /** The lock was free. */
  | { readonly type: 'won'; readonly rev: number }
  | { readonly type: 'in'; readonly rev: number }
  /** The key is already attached to the caller's lease: the acquisition is a repeat. */
  | { readonly type: 'held'; readonly rev: number }
  /** The key is there, on another lease, or has gone this moment (null): to be entered anew. */
  | { readonly type: 'found'; readonly kv: KeyValue | null };

const nestedIn = ({ responses: [response] }: TxnResult): TxnResult | undefined =>
  response !== undefined && 'txn' in response ? response.txn : undefined;

export function entered(contender: Contender, result: TxnResult, found: KeyValue | null): Entered {
  if (result.succeeded) return { type: 'won', rev: result.revision };
  const queued = nestedIn(result);
  if (queued?.succeeded) return { type: 'in', rev: found?.create_revision ?? result.revision };
  const response = queued?.responses[0];
  const kv = response !== undefined && 'range' in response ? response.range.kvs[0] : undefined;
  if (kv?.lease === contender.lease) return { type: 'held', rev: kv.create_revision };
  return { type: 'found', kv: kv ?? null };
}

/** `again`: it was won before, by another request of the same lease. */
export type Taken = 'taken' | 'again' | 'gone';

export function taken(result: TxnResult): Taken {
  if (result.succeeded) return 'taken';
  return nestedIn(result)?.succeeded ? 'again' : 'gone';
}

export type Looked =
  { readonly type: 'first' } | { readonly type: 'behind'; readonly key: Uint8Array } | { readonly type: 'gone' };

export function looked(result: TxnResult, rev: number): Looked {
  const [own, before] = result.responses.map((response) => ('range' in response ? response.range.kvs[0] : undefined));
  // [safety] A contender that lost its key while it waited has not won.
  if (own?.create_revision !== rev) return { type: 'gone' };
  return before === undefined ? { type: 'first' } : { type: 'behind', key: before.key };
}
