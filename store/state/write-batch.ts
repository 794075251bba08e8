/**
 * Applied changes that wait for the next flush, and how a flush writes them.
 *
 * Most flushes are one atomic batch of the engine. But the engine holds a batch in memory several times over, and one
 * command may delete a million keys. So a large flush is written in parts, each a synced batch with some records and a
 * journal row that lists them. Only the last batch has the link that advances the applied index:
 *
 *     first batch    records, attachments    j <to> 0
 *     second batch   records, attachments    j <to> 1
 *     last batch     records, attachments    j <to> 2    j <to>, the link    tables
 *
 * Until then nothing reads the parts, because their revisions are not flushed. If the node crashes between two batches,
 * recovery finds parts without a link and rolls them back (recovery.ts), and the log supplies the entries again.
 * A part's row has the form of a link from `to` to `to`, so versions that write no parts can still read them.
 *
 * A *record* is one change of a key, and an *attachment* ties a key to its lease. The *journal* lets a start rebuild
 * the key index, and has one *link* for each flush (index-journal.ts).
 */
import type { StoredConfiguration } from '../../common/api/store-types.js';
import { pairBytes } from '../../common/api/sizes.js';
import { RECORD_WORK, workOfBytes } from '../../common/base/time-slices.js';
import { sliceSizes } from '../../common/slice-sizes.js';
import { encodeChanges, encodeLink, type Mark } from './index-journal.js';
import { journalPrefix, numberKey, numberPartKey } from '../rows/keys.js';
import { moveWrites } from '../tables/lease-table.js';
import type { EngineWrite } from '../engine/ports.js';
import type { TableFlush } from '../tables/replicated-table.js';
import { type Change, encodeRecord, revisionKey } from './revision-record.js';
import { type Base, baseKey, configurationKey, encodeJson, encodeStoredConfiguration } from './store-state.js';
import { FORMAT_WITH_AUTH, FORMAT_WITH_TIMELINES, positionWrite, type StoreState } from './store-state.js';

export interface Pending {
  readonly changes: Change[];
  /** The last entry applied; index 0 when there is none. */
  index: number;
  term: number;
  revision: number;
  compact_revision: number;
  configuration: StoredConfiguration | null;
  bytes: number;
}

export const emptyPending = (): Pending => ({
  changes: [],
  index: 0,
  term: 0,
  revision: 0,
  compact_revision: -1,
  configuration: null,
  bytes: 0,
});

/** About what a change takes in a batch, besides its record's key and value, and its key in the journal. */
const CHANGE_BYTES = 64;

function endOfPart(changes: readonly Change[], from: number): number {
  let end = from;
  for (let bytes = 0; end < changes.length && bytes < sliceSizes.flush_part_bytes; end++) {
    const { key, kv } = changes[end] as Change;
    bytes += CHANGE_BYTES + pairBytes(kv) + key.length;
  }
  return end;
}

async function* slicesOf({ pace }: StoreState, changes: readonly Change[]): AsyncGenerator<readonly Change[]> {
  let to = 0;
  while (to < changes.length) {
    const from = to;
    let work = 0;
    while (to < changes.length && work < sliceSizes.flush_work) {
      work += RECORD_WORK + workOfBytes(pairBytes((changes[to] as Change).kv));
      to++;
    }
    await pace(work);
    yield from === 0 && to === changes.length ? changes : changes.slice(from, to);
  }
}

/** The store's position and bookkeeping after a batch is written. */
export interface WrittenBatch {
  readonly mark: Mark;
  readonly base: Base;
  readonly journal_bytes: number;
  readonly tables: readonly TableFlush[];
}

/** [safety] The link, the tables and the format are in one atomic batch, the last. Call it within `state.inTurn`. */
export async function writeBatch(state: StoreState, pending: Pending): Promise<WrittenBatch> {
  const { index, term, revision, compact_revision, changes } = pending;
  const { records, record_bytes } = state.flushed;
  const mark = { index, term, revision, compact_revision, records: records + changes.length, record_bytes };
  const tables = state.tables.map((table) => table.flush(index));
  const format = formatOf(state);
  const base: Base = format > state.base.format ? { ...state.base, format } : state.base;
  let journal_bytes = 0;

  function journalWrite(key: Uint8Array, from: number, listed: readonly Buffer[]): EngineWrite {
    const value = encodeLink(from, mark, listed);
    journal_bytes += value.length;
    return { type: 'put', key, value };
  }

  async function* pagesOf(part: readonly Change[], number: number, isLast: boolean) {
    const listed: Buffer[] = [];
    for await (const some of slicesOf(state, part)) {
      const writes: EngineWrite[] = [];
      for (const change of some) {
        const value = encodeRecord(change);
        mark.record_bytes += value.length;
        writes.push({ type: 'put', key: revisionKey(change.main, change.sub), value });
        if (change.moved !== undefined) for (const write of moveWrites(change.key, change.moved)) writes.push(write);
      }
      listed.push(encodeChanges(some));
      yield writes;
    }
    const isWhole = part.length === changes.length;
    if (!isWhole) yield [journalWrite(numberPartKey(journalPrefix, index, number), index, listed)];
    if (!isLast) return;
    const link = journalWrite(numberKey(journalPrefix, index), state.flushed.index, isWhole ? listed : []);
    yield [link, ...tables.flatMap((table) => table.writes), ...singleWrites(state, pending, base)];
  }

  let from = 0;
  for (let number = 0; number === 0 || from < changes.length; number++) {
    const end = endOfPart(changes, from);
    // [safety] Each part is synced: a power cut could otherwise keep the link, and lose a part.
    await state.engine.write(pagesOf(changes.slice(from, end), number, end === changes.length), true);
    from = end;
  }
  return { mark, base, journal_bytes, tables };
}

function formatOf({ timelines, auth }: StoreState): Base['format'] {
  if (timelines.hasRows) return FORMAT_WITH_TIMELINES;
  return auth.hasRows ? FORMAT_WITH_AUTH : 1;
}

function* singleWrites(state: StoreState, { revision, configuration }: Pending, base: Base): Iterable<EngineWrite> {
  if (base !== state.base) yield { type: 'put', key: baseKey, value: encodeJson(base) };
  if (base.copied_revision !== undefined) yield positionWrite({ timeline: state.copied_timeline, revision });
  if (configuration !== null) {
    yield { type: 'put', key: configurationKey, value: encodeStoredConfiguration(configuration) };
  }
}

/**
 * Moves the changes of a durable batch from the overlay to the key index, in slices. [safety] Each change moves in one
 * step, so a read that runs between two slices finds it in exactly one of them.
 */
export async function settleBatch(
  state: StoreState,
  pending: Pending,
  { mark, base, journal_bytes, tables }: WrittenBatch,
): Promise<void> {
  for await (const some of slicesOf(state, pending.changes)) {
    for (const change of some) {
      const { create_revision, version } = change.kv;
      state.index.add(change, create_revision, version);
      if (!change.tombstone) state.cache.setNewest(change.key, change.kv);
      state.overlay.settle(change);
    }
  }
  for (const table of tables) table.done();
  state.overlay.renew(pending.changes.length);
  state.flushed = mark;
  // [safety] A replica has no log, so it must not show a change that a crash could still take back.
  if (base.copied_revision !== undefined) state.applied = mark;
  state.base = base;
  if (pending.configuration !== null) state.configuration = pending.configuration;
  state.journal_bytes += journal_bytes;
}
