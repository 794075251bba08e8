/**
 * The core of a restore: writes the content of an etcd snapshot file into an empty engine, as a state at applied index
 * 0. Values pass through in batches; only keys, revisions and leases are held in memory.
 *
 * Each change becomes a *record*. Then follow the *pages* of the key index, the leases and users, and last the *base*
 * row, which makes them a state. The *revision jump* is added to the file's revision. Unless it is 0, the history
 * counts as compacted and the leases get new ids.
 */
import { createHash } from 'node:crypto';
import type { Lease } from '../../common/api/leases.js';
import type { KeyValue } from '../../common/api/store-types.js';
import { REVISION_JUMP } from '../../common/revision-clock.js';
import { sliceSizes } from '../../common/slice-sizes.js';
import type { FileAccounts } from '../etcd-file/accounts.js';
import type { EtcdFile } from '../etcd-file/etcd-file.js';
import type { HistoryCursor } from '../etcd-file/history-cursor.js';
import type { Engine, EngineWrite } from '../engine/ports.js';
import { EMPTY_MARK, type Mark, page } from '../state/index-journal.js';
import { isDeleted, locationAt, type RevisionLocation } from '../state/key-history.js';
import { numberPartKey, pagePrefix } from '../rows/keys.js';
import { toLatin1 } from '../rows/bytes.js';
import { moveWrites } from '../tables/lease-table.js';
import { withNewIds } from '../state/rebase.js';
import { decodeRecord, encodeRecord, revisionKey } from '../state/revision-record.js';
import { type Base, baseKey, EMPTY_BASE, encodeJson, FORMAT_WITH_AUTH, newTables } from '../state/store-state.js';
import { BulkWriter } from './bulk-writer.js';
import { ChangeList } from './change-list.js';
import type { ReplicatedTable } from '../tables/replicated-table.js';

export type ImportSource = Pick<EtcdFile, 'sha256' | 'revision' | 'compact_revision' | 'leases'> & {
  /** In the order of revisions: a file's changes, or batches of keys without their history. */
  history(): Pick<HistoryCursor, 'next' | 'kv' | 'sub'> | AsyncIterable<readonly KeyValue[]>;
  /** The users and roles to restore, if any. */
  readonly auth?: FileAccounts | null;
};

export interface Imported {
  /** Equal for equal files, jumps, users and roles, which give equal states. */
  readonly digest: string;
  readonly revision: number;
  /** Set unless the jump is 0 (see `RestoredState`). */
  readonly clock_above?: number;
  readonly keys: number;
  readonly leases: number;
  /** Keys that name a lease which the file lacks. They are kept without a lease. */
  readonly detached: number;
}

interface Import {
  readonly writer: BulkWriter;
  readonly changes: ChangeList;
  /** By their ids in the file. */
  readonly leases: ReadonlyMap<bigint, Lease>;
  /** The current keys that have a lease, with its id in the file. */
  readonly attached: Map<string, bigint>;
}

/** `step` is called between batches, and may throw to cancel. */
export async function importState(
  file: ImportSource,
  engine: Engine,
  revision_jump: number,
  step: () => void,
): Promise<Imported> {
  const { auth = null } = file;
  // The file's hash covers its users and roles, but they may be discarded.
  const jump = revision_jump > 0 ? `${revision_jump} or the clock` : 0;
  const restored = `${file.sha256} ${jump}${auth === null ? '' : ' with users and roles'}`;
  const digest = createHash('sha256').update(restored).digest('hex').slice(0, 32);
  const stored = new Map(Array.from(file.leases(), (lease) => [lease.id, lease]));
  const leases = revision_jump > 0 ? withNewIds(stored.values(), digest) : stored;
  const writer = new BulkWriter(engine, step);
  const state: Import = { writer, changes: new ChangeList(), leases, attached: new Map() };
  try {
    const counts = await writeHistory(state, file);
    const { keys, detached, ...pages } = await writeKeys(state, engine);
    const tables = newTables();
    for (const lease of leases.values()) tables.leases.set(lease.id, lease);
    if (auth !== null) tables.auth.setStatus(auth.enabled, auth.revision);
    for (const user of auth?.users ?? []) tables.auth.setUser(user.name, user);
    for (const role of auth?.roles ?? []) tables.auth.setRole(role.name, role);
    for (const table of Object.values<ReplicatedTable>(tables)) {
      table.commit(0);
      for (const write of table.flush(0).writes) {
        writer.add(write);
        if (writer.isFull) await writer.send();
      }
    }
    const revision = file.revision + revision_jump;
    // [safety] Clients may have seen revisions that the file lacks, so those revisions are never reused.
    const compact_revision = revision_jump > 0 ? revision : file.compact_revision;
    const mark = { ...EMPTY_MARK, ...counts, revision, compact_revision };
    const base: Base = { ...EMPTY_BASE, ...pages, mark, ...(auth !== null && { format: FORMAT_WITH_AUTH }) };
    await writer.drain();
    await engine.write([{ type: 'put', key: baseKey, value: encodeJson(base) }], true);
    // An ordinary jump gives way to the clock, or two restores of one file in quick succession would begin alike.
    const clock_above = revision_jump <= 2 * REVISION_JUMP ? file.revision : revision;
    return { digest, revision, ...(revision_jump > 0 && { clock_above }), keys, leases: leases.size, detached };
  } finally {
    await writer.idle();
  }
}

/** Records that count as compacted are written too: the node's compaction removes them. */
async function writeHistory(
  { writer, changes, leases, attached }: Import,
  file: ImportSource,
): Promise<Pick<Mark, 'records' | 'record_bytes'>> {
  const counts = { records: 0, record_bytes: 0 };
  const add = (kv: KeyValue, sub: number): void => {
    const { lease } = kv;
    const renamed = lease === 0n ? kv : { ...kv, lease: leases.get(lease)?.id ?? lease };
    const value = encodeRecord({ tombstone: kv.version === 0, kv: renamed });
    changes.add(kv, sub);
    if (lease !== 0n) attached.set(toLatin1(kv.key), lease);
    else if (attached.size > 0) attached.delete(toLatin1(kv.key));
    counts.records++;
    counts.record_bytes += value.length;
    writer.add({ type: 'put', key: revisionKey(kv.mod_revision, sub), value });
  };
  const history = file.history();
  if (Symbol.asyncIterator in history) {
    let main = 0;
    let sub = 0;
    for await (const kvs of history) {
      for (const kv of kvs) {
        sub = kv.mod_revision === main ? sub + 1 : 0;
        main = kv.mod_revision;
        add(kv, sub);
        if (writer.isFull) await writer.send();
      }
    }
  } else {
    while (history.next()) {
      add(history.kv, history.sub);
      if (writer.isFull) await writer.send();
    }
  }
  await writer.drain();
  return counts;
}

/** Writes the pages of the key index, and attaches the keys to their leases. */
async function writeKeys({ writer, changes, leases, attached }: Import, engine: Engine) {
  const counts = { keys: 0, pages: 0, page_bytes: 0 };
  const endPage = (): void => {
    const value = page.take();
    writer.add({ type: 'put', key: numberPartKey(pagePrefix, EMPTY_BASE.generation, counts.pages), value });
    counts.pages++;
    counts.page_bytes += value.length;
  };
  const orphans: RevisionLocation[] = [];
  for (const [key, history] of changes.histories()) {
    page.add(key, history);
    if (!isDeleted(history)) counts.keys++;
    const lease = attached.size > 0 ? attached.get(key) : undefined;
    if (lease !== undefined) {
      const to = leases.get(lease)?.id;
      if (to === undefined) orphans.push(locationAt(history, Infinity) as RevisionLocation);
      else for (const write of moveWrites(key, { from: 0n, to })) writer.add(write);
    }
    if (page.bytes < sliceSizes.restore_page_bytes) continue;
    // `page` is shared within the process, so it must be empty before each await.
    endPage();
    if (writer.isFull) await writer.send();
  }
  if (page.bytes > 0) endPage();
  for (const location of orphans) {
    writer.add(await withoutLease(engine, location));
    if (writer.isFull) await writer.send();
  }
  return { ...counts, detached: orphans.length };
}

/** Removes a missing lease from a key's record. In etcd, such a key never expires either. */
async function withoutLease(engine: Engine, { main, sub }: RevisionLocation): Promise<EngineWrite> {
  const key = revisionKey(main, sub);
  const [record] = await engine.getMany([key]);
  const kv = { ...decodeRecord(record as Uint8Array, main), lease: 0n };
  return { type: 'put', key, value: encodeRecord({ tombstone: false, kv }) };
}
