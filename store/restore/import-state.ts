/**
 * Writes the content of an etcd file into an empty engine, as a state at applied index 0. Values pass through in
 * batches; only the key index and the leases are held, as in a running node.
 */
import { createHash } from 'node:crypto';
import type { Lease } from '../../machines/common/leases.js';
import type { EtcdFile } from '../etcd-file/etcd-file.js';
import type { Engine, EngineWrite } from '../ports.js';
import { EMPTY_MARK, type Mark, page } from '../state/index-journal.js';
import { isDeleted, type KeyHistory, locationAt, type RevisionLocation } from '../state/key-history.js';
import { FIRST_KEY, type KeyIndex, makeKeyIndex, PAST_LAST_KEY } from '../state/key-index.js';
import { numberPartKey, pagePrefix } from '../state/keys.js';
import { leaseWrite, moveWrites } from '../state/lease-table.js';
import { newLeaseIds } from '../state/rebase.js';
import { decodeRecord, encodeRecord, revisionKey } from '../state/revision-record.js';
import { type Base, baseKey, EMPTY_BASE, encodeJson } from '../state/store-state.js';
import { BulkWriter } from './bulk-writer.js';

export type ImportSource = Pick<EtcdFile, 'sha256' | 'revision' | 'compact_revision' | 'leases' | 'history'>;

export interface Imported {
  /** Equal for equal files and jumps, which give equal states. */
  readonly digest: string;
  readonly revision: number;
  readonly keys: number;
  readonly leases: number;
  /** Keys that name a lease which the file lacks. They are kept without a lease. */
  readonly detached: number;
}

interface Import {
  readonly writer: BulkWriter;
  readonly index: KeyIndex;
  /** By their ids in the file. */
  readonly leases: ReadonlyMap<bigint, Lease>;
  /** The current keys that have a lease, with its id in the file. */
  readonly attached: Map<string, bigint>;
}

const KEYS_PER_PAGE = 2_000;

/** `step` is called between batches, and may throw to cancel. */
export async function importState(
  file: ImportSource,
  engine: Engine,
  revision_jump: number,
  step: () => void,
): Promise<Imported> {
  const digest = createHash('sha256').update(`${file.sha256} ${revision_jump}`).digest('hex').slice(0, 32);
  const stored = new Map(Array.from(file.leases(), (lease) => [lease.id, lease]));
  const leases = revision_jump > 0 ? withNewIds(stored, digest) : stored;
  const writer = new BulkWriter(engine, step);
  const state: Import = { writer, index: makeKeyIndex(), leases, attached: new Map() };
  try {
    const counts = await writeHistory(state, file);
    const detached = await writeLeases(state, engine);
    const { keys, ...pages } = await writeIndex(state);
    const revision = file.revision + revision_jump;
    // [safety] Clients may have seen revisions that the file lacks. None of them is ever given another meaning.
    const compact_revision = revision_jump > 0 ? revision : file.compact_revision;
    const base: Base = { ...EMPTY_BASE, ...pages, mark: { ...EMPTY_MARK, ...counts, revision, compact_revision } };
    await writer.drain();
    await engine.write([{ type: 'put', key: baseKey, value: encodeJson(base) }], true);
    return { digest, revision, keys, leases: leases.size, detached };
  } finally {
    await writer.idle();
  }
}

/** Each gets its full TTL, because it may have been renewed after the file was saved. */
function withNewIds(leases: ReadonlyMap<bigint, Lease>, seed: string): ReadonlyMap<bigint, Lease> {
  const ids = newLeaseIds({ all: () => leases.values(), get: (id) => leases.get(id) }, seed);
  return new Map(Array.from(leases, ([id, lease]) => [id, { ...lease, id: ids.get(id) as bigint, remaining_ms: 0 }]));
}

/** Records that count as compacted are written too: the node's compaction removes them. */
async function writeHistory(
  { writer, index, leases, attached }: Import,
  file: ImportSource,
): Promise<Pick<Mark, 'records' | 'record_bytes'>> {
  const counts = { records: 0, record_bytes: 0 };
  for (const cursor = file.history(); cursor.next();) {
    const { bytes, main, sub, tombstone, create_revision, version, lease } = cursor;
    const key = bytes.toString('latin1', cursor.key_start, cursor.key_end);
    const kv = {
      key: bytes.subarray(cursor.key_start, cursor.key_end),
      value: bytes.subarray(cursor.value_start, cursor.value_end),
      create_revision,
      mod_revision: main,
      version,
      lease: lease === 0n ? lease : (leases.get(lease)?.id ?? lease),
    };
    const change = { key, main, sub, tombstone, kv };
    const value = encodeRecord(change);
    index.add(change, create_revision, version);
    if (lease !== 0n) attached.set(key, lease);
    else if (attached.size > 0) attached.delete(key);
    counts.records++;
    counts.record_bytes += value.length;
    if (writer.add({ type: 'put', key: revisionKey(main, sub), value })) await writer.send();
  }
  await writer.drain();
  return counts;
}

/** Returns the number of keys whose lease is missing. */
async function writeLeases({ writer, index, leases, attached }: Import, engine: Engine): Promise<number> {
  let detached = 0;
  for (const after of leases.values()) {
    if (writer.add(leaseWrite({ id: after.id, before: null, after }))) await writer.send();
  }
  for (const [key, id] of attached) {
    const to = leases.get(id)?.id;
    if (to === undefined) detached++;
    const writes = to === undefined ? [await withoutLease(engine, index, key)] : moveWrites(key, { from: 0n, to });
    for (const write of writes) if (writer.add(write)) await writer.send();
  }
  return detached;
}

/** In etcd such a key never expires either. */
async function withoutLease(engine: Engine, index: KeyIndex, key: string): Promise<EngineWrite> {
  const { main, sub } = locationAt(index.get(key) as KeyHistory, Infinity) as RevisionLocation;
  const row = revisionKey(main, sub);
  const [record] = await engine.getMany([row]);
  const kv = { ...decodeRecord(record as Uint8Array, main), lease: 0n };
  return { type: 'put', key: row, value: encodeRecord({ key, main, sub, tombstone: false, kv }) };
}

async function writeIndex({ writer, index }: Import): Promise<{ keys: number; pages: number; page_bytes: number }> {
  const counts = { keys: 0, pages: 0, page_bytes: 0 };
  for (let next: string | undefined = FIRST_KEY; next !== undefined && index.size > 0;) {
    next = index.visit(next, PAST_LAST_KEY, KEYS_PER_PAGE, (key, history) => {
      page.add(key, history);
      if (!isDeleted(history)) counts.keys++;
    });
    const value = page.take();
    counts.page_bytes += value.length;
    const key = numberPartKey(pagePrefix, EMPTY_BASE.generation, counts.pages++);
    if (writer.add({ type: 'put', key, value })) await writer.send();
  }
  return counts;
}
