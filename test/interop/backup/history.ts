/** A history with every kind of record that a snapshot file holds, and all that a client can read of it. */
import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { allKeys, base64, call, put, remove, revisionOf, stream } from './json-api.js';

/** `large` does not fit a double; `unused` is negative and has no key. */
const leases = { small: '4660', large: '9223372036854775801', unused: '-77', revoked: '78' };

const bytes = (length: number): Buffer => createHash('shake256', { outputLength: length }).update(`${length}`).digest();
const putOp = (key: string, value: string | Buffer) => ({ request_put: { key: base64(key), value: base64(value) } });
const deleteOp = (key: string) => ({ request_delete_range: { key: base64(key) } });
const txn = (url: string, success: readonly object[]) => call(url, 'kv/txn', { success });

/** Resolves with a revision to compact at: a deletion, with changes of the same keys before and after it. */
export async function writeHistory(url: string): Promise<number> {
  for (const [index, ID] of Object.values(leases).entries()) await call(url, 'lease/grant', { ID, TTL: 3_600 + index });
  for (const value of ['1', '2', '3']) await put(url, 'counter', value);
  await txn(url, [putOp('z', 'not in key order'), putOp('gone', '1'), putOp('again', '1'), putOp('empty', '')]);
  await put(url, Buffer.from([0, 0xff, 0x5f, 0x74, 0]), bytes(40));
  await put(url, 'leased/kept', '1', { lease: leases.large });
  await put(url, 'leased/moved', '1', { lease: leases.revoked });
  await put(url, 'leased/revoked', '1', { lease: leases.revoked });
  await put(url, 'leased/freed', '1', { lease: leases.small });
  await remove(url, 'gone');
  const middle = await remove(url, 'again');

  await put(url, 'again', '2');
  await put(url, 'leased/moved', '2', { lease: leases.small });
  await put(url, 'leased/freed', '2');
  await call(url, 'lease/revoke', { ID: leases.revoked });
  await txn(url, [putOp('counter', '4'), deleteOp('z'), putOp('größe/鍵', '✓')]);
  // Enough for a branch page, and a key and a value that need overflow pages.
  const many = Array.from({ length: 60 }, (_, index) => putOp(`many/${index}`, bytes(100 + index)));
  await txn(url, [...many, putOp('k'.repeat(5_000), 'long key'), putOp('large', bytes(20_000))]);
  await remove(url, 'many/1', 'many/4');
  return middle;
}

/** Writes whose results depend on the history: versions go on or begin anew, and leases know their keys. */
export async function continueHistory(url: string): Promise<void> {
  await txn(url, [putOp('counter', '5'), putOp('again', '3'), putOp('gone', '2'), putOp('many/1', bytes(9_000))]);
  await put(url, 'leased/kept', '2', { ignore_lease: true });
  await call(url, 'lease/revoke', { ID: leases.small });
  await call(url, 'lease/grant', { ID: leases.small, TTL: 1_800 });
  await put(url, 'leased/new', '1', { lease: leases.small });
}

interface Pair {
  readonly key: string;
  readonly mod_revision: string;
  readonly lease?: string;
}

export const keysAt = async (url: string, revision = 0): Promise<readonly Pair[]> =>
  (await call<{ kvs?: Pair[] }>(url, 'kv/range', { ...allKeys, revision })).kvs ?? [];

/** The keys at every revision, every event and every lease. Asserts that nothing before `compacted` can be read. */
export async function contentsOf(url: string, compacted = 1) {
  const revision = await revisionOf(url);
  if (compacted > 1) {
    await assert.rejects(keysAt(url, compacted - 1), /required revision has been compacted/);
    await assert.rejects(eventsOf(url, compacted - 1, revision), { message: `compacted at ${compacted}` });
  }
  const keys: Record<number, readonly Pair[]> = {};
  for (let at = compacted; at <= revision; at++) keys[at] = await keysAt(url, at);
  return { revision, keys, events: await eventsOf(url, compacted + 1, revision), leases: await leasesOf(url) };
}

interface WatchResponse {
  readonly canceled?: boolean;
  readonly compact_revision?: string;
  readonly events?: readonly { readonly kv: Pair }[];
}

async function eventsOf(url: string, first: number, last: number): Promise<readonly object[]> {
  const events: { readonly kv: Pair }[] = [];
  if (first > last) return events;
  const create_request = { ...allKeys, start_revision: first, prev_kv: true };
  for await (const response of stream<WatchResponse>(url, 'watch', { create_request })) {
    if (response.canceled === true) throw new Error(`compacted at ${response.compact_revision}`);
    events.push(...(response.events ?? []));
    if (Number(events.at(-1)?.kv.mod_revision) >= last) break;
  }
  return events;
}

export async function leasesOf(url: string) {
  const listed = await call<{ leases?: { ID: string }[] }>(url, 'lease/leases');
  const found: Record<string, { ttl: string; keys: readonly string[] }> = {};
  for (const { ID } of listed.leases ?? []) {
    type Lease = { TTL: string; grantedTTL: string; keys?: string[] };
    const { TTL, grantedTTL, keys = [] } = await call<Lease>(url, 'lease/timetolive', { ID, keys: true });
    assert.ok(Number(TTL) > Number(grantedTTL) / 2, `lease ${ID} has ${TTL} of ${grantedTTL} s left`);
    found[ID] = { ttl: grantedTTL, keys: keys.sort() };
  }
  return found;
}
