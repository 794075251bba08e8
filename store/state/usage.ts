/**
 * Counts a state's size in memory, and its size on disk if the engine were rewritten now.
 *
 * A *record* is one stored change of a key. A *sweep* deletes the records that a compaction has freed. A key that was
 * deleted at exactly the compaction's revision *lingers* until a later sweep (compaction.ts).
 */
import { memoryCosts } from '../../common/api/memory.js';
import { limits } from '../../common/limits.js';
import { sliceSizes } from '../../common/slice-sizes.js';
import type { Engine, EngineWrite } from '../engine/ports.js';
import type { Mark } from './index-journal.js';
import { prefixRange, revisionPrefix } from '../rows/keys.js';
import { compactionKey, decodeJson, encodeJson, type StoreState } from './store-state.js';
import { ROW_BYTES } from '../tables/replicated-table.js';

export type RecordCounts = Pick<Mark, 'records' | 'record_bytes'>;

/** Rows are read in portions of about this size. */
const READ_BYTES = 1024 * 1024;
const READ_ROWS_MAX = 256;

export function bytesInUse({ flushed, base, journal_bytes, tables }: StoreState): number {
  const records = flushed.record_bytes + flushed.records * ROW_BYTES;
  const index = base.page_bytes + journal_bytes;
  return tables.reduce((sum, { bytes }) => sum + bytes, records + index);
}

/**
 * The memory of everything that grows with the state. A full member makes no later revision, so lingering keys would
 * keep it full for ever. So they count only beyond half of the limit, and only as far as new keys have arrived.
 */
export function memoryInUse(state: StoreState, unapplied_bytes = 0): number {
  const { index, overlay, flushed, leases, auth, notes, memory_limit } = state;
  const { key, key_byte, change, grantor, account_byte } = memoryCosts;
  const { keys, bytes } = index.total;
  const indexed = Math.max(0, keys * key + bytes * key_byte + flushed.records * change - index.lingering.bytes);
  const accounts = auth.bytes * account_byte + notes.size * grantor + notes.bytes;
  const arriving = overlay.index_bytes + unapplied_bytes;
  const data = indexed + arriving + leases.memory_bytes + accounts;
  const lingering = Math.max(0, index.lingering.bytes - memory_limit / 2);
  return Math.round(data + Math.min(lingering, index.lingering.created_bytes + arriving));
}

/** What a request may borrow from the heap that is meant for data. The rest is left to watchers. */
const BORROWED_BYTES_MAX = 80 * 1024 * 1024;

/** The memory for the keys that one request reads or deletes. Of the data, only leases and history are on the heap. */
export function requestMemory({ memory_limit, leases, flushed }: StoreState): number {
  const unused = Math.max(0, memory_limit - leases.memory_bytes - flushed.records * memoryCosts.change);
  return Math.min(limits.request_memory_bytes_max, memory_limit + Math.min(unused, BORROWED_BYTES_MAX));
}

/** Counts only the records that exist, because a sweep that is repeated after a restart also lists deleted records. */
export async function measureRecords(
  engine: Engine,
  keys: readonly Uint8Array[],
  visit: (record: Uint8Array) => void,
): Promise<RecordCounts> {
  const counts = { records: 0, record_bytes: 0 };
  let portion = sliceSizes.swept_first_records;
  for (let at = 0; at < keys.length;) {
    const records = await engine.getMany(keys.slice(at, at + portion));
    at += portion;
    let largest = 1;
    for (const record of records) {
      if (record === undefined) continue;
      visit(record);
      counts.records++;
      counts.record_bytes += record.length;
      largest = Math.max(largest, record.length);
    }
    portion = Math.min(2 * portion, READ_ROWS_MAX, Math.ceil(READ_BYTES / largest));
  }
  return counts;
}

/** Replaces estimated counts with exact counts, while writes go on. No sweep may run meanwhile. */
export async function recountRecords(state: StoreState): Promise<void> {
  const { before, pages } = await state.inTurn(async () => ({
    before: state.flushed,
    pages: state.engine.iterate(...prefixRange(revisionPrefix)),
  }));
  let { records, record_bytes } = before;
  for await (const page of pages) {
    if (state.closed) return;
    records -= page.length;
    for (const [, record] of page) record_bytes -= record.length;
  }
  await state.inTurn(() => writeUncounting(state, { records, record_bytes }, []));
  state.is_counted = true;
}

/** The row `m compaction`. */
interface CompactionRow {
  /** The compaction whose physical work is done. */
  readonly revision: number;
  /** Replaces the counts in the mark at `index`. Earlier versions omit this, and their marks have only estimates. */
  readonly counts?: RecordCounts & Pick<Mark, 'index'>;
}

export function compactionWrite(revision: number, { index, records, record_bytes }: Mark): EngineWrite {
  const row: CompactionRow = { revision, counts: { index, records, record_bytes } };
  return { type: 'put', key: compactionKey, value: encodeJson(row) };
}

/** Subtracts `gone` from the counts in one batch with `deletes`, so that both agree after a crash. Needs `inTurn`. */
export async function writeUncounting(
  state: StoreState,
  gone: RecordCounts,
  deletes: readonly EngineWrite[],
): Promise<void> {
  if (state.closed) return;
  const { flushed } = state;
  // The counts stop at 0, because an earlier version that stopped during a sweep may have left too low an estimate.
  const left = {
    ...flushed,
    records: Math.max(0, flushed.records - gone.records),
    record_bytes: Math.max(0, flushed.record_bytes - gone.record_bytes),
  };
  await state.engine.write([...deletes, compactionWrite(state.finished_compaction, left)], false);
  state.flushed = left;
}

/** `last` is the mark at the end of the journal. */
export function readCompactionRow(
  row: Uint8Array | undefined,
  last: Mark,
): Pick<StoreState, 'flushed' | 'finished_compaction' | 'is_counted'> {
  const { revision, counts }: CompactionRow = row === undefined ? { revision: -1 } : (decodeJson(row) as CompactionRow);
  return {
    flushed: counts?.index === last.index ? { ...last, ...counts } : last,
    finished_compaction: revision,
    is_counted: counts !== undefined || last.compact_revision < 0,
  };
}
