/** The key browser's reads. They are stateless, so an open page keeps working after the inspector restarts. */
import type { Connection } from '../../client/connection/connection.js';
import { pairAt } from '../../client/history/reads.js';
import type { Client, GetOptions, KeyChange, KeyValue } from '../../client/index.js';
import {
  type Child,
  countInside,
  countKeys,
  type Range,
  rangeOfPrefix,
  scanChildren,
} from '../../client/listing/children.js';
import type { GetRange, Readable } from '../../client/listing/readable.js';
import { listLocks } from '../../client/recipes/locks/list-locks.js';
import { isContenderKey, readLockKey } from '../../common/api/lock-keys.js';
import { fromName, toName } from '../../common/api/ranges.js';
import { compareBytes, EMPTY, hex16, hexPairs, NUL, toText } from '../../common/base/bytes.js';
import { contenderOf } from '../../common/listings/locks.js';
import { shownBytes } from '../../common/text/escaping.js';
import { momentText } from '../../common/text/moments.js';
import type { JsonBody } from '../json-http.js';
import { shownDifference } from './diff-lines.js';
import { keyIn, revisionIn, textIn } from './fields.js';
import { keyBytes, keyText } from './key-text.js';
import type {
  Change,
  Entry,
  LeaseFacts,
  Listing,
  ListRequest,
  LockFacts,
  ResultOf,
  StoredValue,
  StoreStatus,
} from './protocol.js';

const LEADER_WITHIN_MS = 2_000;
const HISTORY_PAGE_CHANGES = 20;
const PREVIEW_LENGTH = 120;

const getter = (client: Client, body: JsonBody) => (key: Uint8Array, options?: GetOptions) =>
  client.kv.get(key, { ...options, serializable: body['stale'] === true });

/** Falls back to a serializable read if there is no leader, because stale data is better than none. */
export async function readStatus(readable: Readable): Promise<Omit<StoreStatus, 'cluster' | 'caller' | 'editable'>> {
  const read = async (stale: boolean) => {
    if (!stale) await readable.refresh(LEADER_WITHIN_MS);
    const options = { rangeEnd: NUL, countOnly: true, serializable: stale, timeoutMs: LEADER_WITHIN_MS };
    const { header, count } = await readable.get(NUL, options);
    return { clusterId: hex16(header.clusterId), revision: header.revision, count, stale };
  };
  return read(false).catch((error: Error) => read(true).catch(() => Promise.reject(error)));
}

export function readListing(readable: Readable, body: JsonBody): Promise<ResultOf<'list'>> {
  const cursor = 'before' in body ? { before: textIn(body, 'before') } : { from: textIn(body, 'from') };
  const get: GetRange = (key, options) => readable.get(key, { ...options, serializable: body['stale'] === true });
  return listFolder(get, { prefix: textIn(body, 'prefix'), ...cursor });
}

export async function readFacts(client: Client, connection: Connection, body: JsonBody): Promise<ResultOf<'facts'>> {
  const key = keyIn(body);
  const { header, kvs } = await getter(client, body)(key, { keysOnly: true });
  const { createRevision = 0, modRevision = 0, version = 0, lease: id = 0n } = kvs[0] ?? {};
  const hasLeader = body['stale'] !== true;
  const [time, listed, compactRevision] = await Promise.all([
    hasLeader && id !== 0n ? leaseTime(client, id) : null,
    hasLeader ? placeInLock(connection, key, id) : null,
    hasLeader ? lastCompaction(client, key) : 0,
  ]);
  const lease = id === 0n ? null : { id: hex16(BigInt.asUintN(64, id)), time };
  const lock = listed ?? (isContenderKey(toName(key), id) ? ({ role: 'unknown' } as const) : null);
  return { revision: header.revision, createRevision, modRevision, version, lease, lock, compactRevision };
}

/** No key has a change up to revision 1, so this reads no value. */
const lastCompaction = (client: Client, key: Uint8Array): Promise<number> =>
  client.kv.history(key, { revision: 1, timeoutMs: LEADER_WITHIN_MS }).then(
    ({ compactRevision }) => compactRevision,
    () => 0,
  );

/** Null unless the leader lists the key as that of a holder or a waiter. */
async function placeInLock(connection: Connection, key: Uint8Array, lease: bigint): Promise<LockFacts | null> {
  const name = readLockKey(toName(key), lease)?.name;
  if (name === undefined) return null;
  const list = await listLocks(connection, fromName(name), { timeoutMs: LEADER_WITHIN_MS }).catch(() => undefined);
  const isKey = (contender: { readonly key: Uint8Array }): boolean => compareBytes(contender.key, key) === 0;
  for (const lock of list?.locks ?? []) {
    const found = lock.kind === 'blocked' ? lock.queue.find(isKey) : [lock, ...lock.queue].find(isKey);
    if (found === undefined) continue;
    return { role: found === lock ? 'holder' : 'waiter', name: shownBytes(lock.name), who: contenderOf(found) };
  }
  return null;
}

const leaseTime = (client: Client, id: bigint): Promise<LeaseFacts['time']> =>
  client.lease.timeToLive(id, { timeoutMs: LEADER_WITHIN_MS }).then(
    ({ ttlMs, grantedTtlMs }) => ({ remaining_ms: Math.max(0, ttlMs), granted_ms: grantedTtlMs }),
    () => null,
  );

const storedValue = (kv: KeyValue | null | undefined): StoredValue => ({
  modRevision: kv?.modRevision ?? 0,
  value: Buffer.from(kv?.value ?? EMPTY).toString('base64'),
});

export async function readValue(client: Client, body: JsonBody): Promise<StoredValue> {
  return storedValue((await getter(client, body)(keyIn(body))).kvs[0]);
}

export async function readHistory(client: Client, body: JsonBody): Promise<ResultOf<'history'>> {
  const then = 'time' in body ? await client.kv.revisionAt(textIn(body, 'time')) : undefined;
  const options = { revision: revisionIn(body, 'revision', 0) || then?.revision, limit: HISTORY_PAGE_CHANGES };
  const { events, more, nextRevision, compactRevision } = await client.kv.history(keyIn(body), options);
  const changes = events.map((event) => ({ ...changeOf(event), ...stampOf(event) }));
  return { changes, older: more ? nextRevision : 0, compactRevision, ...(then && { revisionThen: then.revision }) };
}

function stampOf({ time, late, user }: KeyChange): Pick<Change, 'stamp'> {
  if (time === undefined) return {};
  return { stamp: `${momentText(time.getTime())}${late ? ' at the latest' : ''}${user ? `, by ${user}` : ''}` };
}

function changeOf({ type, kv: { key, modRevision: revision, version, value, lease }, cause }: KeyChange): Change {
  if (type === 'delete') return { revision, what: cause === 'user' ? 'deleted' : cause, value: null };
  const text = toText(value) ?? hexPairs(value.subarray(0, PREVIEW_LENGTH));
  const preview = text.slice(0, PREVIEW_LENGTH).replace(/\s+/g, ' ');
  const what = version === 1 ? 'created' : 'changed';
  const isLock = isContenderKey(toName(key), lease);
  return { revision, what, ...(isLock && { isLock }), value: { bytes: value.length, preview } };
}

export async function readDifference(client: Client, body: JsonBody): Promise<ResultOf<'diff'>> {
  const range = { from: revisionIn(body, 'from', 1), to: revisionIn(body, 'to', 1) };
  return shownDifference((await client.kv.diff(keyIn(body), range)).difference);
}

export async function readOldValue(client: Client, body: JsonBody): Promise<StoredValue> {
  const revision = revisionIn(body, 'revision', 1);
  return storedValue((await pairAt(client.kv, keyIn(body), revision, {})).pair);
}

const PAGE_ENTRIES = 50;
/** A page of very long keys has fewer entries. */
const PAGE_BYTES = 256 * 1024;

/** Lists one page of a folder. */
export async function listFolder(get: GetRange, request: ListRequest): Promise<Listing> {
  const prefix = keyBytes(request.prefix);
  const whole = rangeOfPrefix(prefix);
  const backwards = 'before' in request;
  const cursor = keyBytes(backwards ? request.before : request.from);
  const isInside = cursor.length > prefix.length && compareBytes(cursor.subarray(0, prefix.length), prefix) === 0;
  const part = isInside ? { ...whole, [backwards ? 'end' : 'start']: cursor } : whole;
  let children = await readPage(get, prefix, part, backwards);
  // The keys beyond the cursor were deleted: show the nearest page.
  if (children.length === 0 && isInside) children = await readPage(get, prefix, whole, !backwards);
  const first = children[0];
  const last = children.at(-1);
  if (first === undefined || last === undefined) return { entries: [], earlier: 0, later: 0, next: '' };

  const entryOf = async (child: Child): Promise<Entry> => {
    const path = keyText(child.start);
    if (child.kv === null) return { kind: 'folder', path, count: await countInside(get, child, whole) };
    return { kind: 'key', path, modRevision: child.kv.modRevision, leased: child.kv.lease !== 0n };
  };
  const [earlier, later, entries] = await Promise.all([
    countKeys(get, whole.start, first.start),
    countKeys(get, last.end, whole.end),
    Promise.all(children.map(entryOf)),
  ]);
  return { entries, earlier, later, next: keyText(last.end) };
}

/** The first or last children in a part of the folder, in key order. */
async function readPage(get: GetRange, prefix: Uint8Array, part: Range, backwards: boolean): Promise<Child[]> {
  const children: Child[] = [];
  let bytes = 0;
  const isFull = (): boolean => children.length >= PAGE_ENTRIES || bytes >= PAGE_BYTES;
  for await (const found of scanChildren(get, prefix, { keys_max: PAGE_ENTRIES, part, backwards })) {
    for (const child of found) {
      if (isFull()) break;
      children.push(child);
      bytes += child.start.length;
    }
    if (isFull()) break;
  }
  return backwards ? children.reverse() : children;
}
