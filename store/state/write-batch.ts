/** Applied changes that wait for the next flush, and the single engine batch that they become. */
import type { StoredConfiguration } from '../../common/api/store-types.js';
import { pairBytes } from '../../common/api/sizes.js';
import { RECORD_WORK, workOfBytes } from '../../common/base/time-slices.js';
import { encodeChanges, encodeLink, type Mark } from './index-journal.js';
import { journalPrefix, numberKey } from '../rows/keys.js';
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

/** Changes are encoded, and added to the key index, in slices of this much work. */
const SLICE_WORK = 2_500;

async function* slicesOf({ pace }: StoreState, changes: readonly Change[]): AsyncGenerator<readonly Change[]> {
  let to = 0;
  while (to < changes.length) {
    const from = to;
    let work = 0;
    while (to < changes.length && work < SLICE_WORK) {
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

/** [safety] Writes data, link, tables and format in one atomic, synced batch. Call it within `state.inTurn`. */
export async function writeBatch(state: StoreState, pending: Pending): Promise<WrittenBatch> {
  const { index, term, revision, compact_revision, changes } = pending;
  const { records, record_bytes } = state.flushed;
  const mark = { index, term, revision, compact_revision, records: records + changes.length, record_bytes };
  const tables = state.tables.map((table) => table.flush(index));
  const format = formatOf(state);
  const raisesFormat = format > state.base.format;
  const base: Base = raisesFormat ? { ...state.base, format } : state.base;
  let journal_bytes = 0;
  async function* pages(): AsyncGenerator<readonly EngineWrite[]> {
    const journal: Buffer[] = [];
    for await (const some of slicesOf(state, changes)) {
      const writes: EngineWrite[] = [];
      for (const change of some) {
        const value = encodeRecord(change);
        mark.record_bytes += value.length;
        writes.push({ type: 'put', key: revisionKey(change.main, change.sub), value });
        if (change.moved !== undefined) for (const write of moveWrites(change.key, change.moved)) writes.push(write);
      }
      journal.push(encodeChanges(some));
      yield writes;
    }
    const link = encodeLink(state.flushed.index, mark, journal);
    journal_bytes = link.length;
    if (raisesFormat) yield [{ type: 'put', key: baseKey, value: encodeJson(base) }];
    if (state.base.copied_revision !== undefined) yield [positionWrite({ timeline: state.copied_timeline, revision })];
    yield otherWrites(tables, pending, link);
  }
  await state.engine.write(pages(), true);
  return { mark, base, journal_bytes, tables };
}

function formatOf({ timelines, auth }: StoreState): Base['format'] {
  if (timelines.hasRows) return FORMAT_WITH_TIMELINES;
  return auth.hasRows ? FORMAT_WITH_AUTH : 1;
}

function otherWrites(tables: readonly TableFlush[], pending: Pending, link: Buffer): readonly EngineWrite[] {
  const writes = tables.flatMap((table) => table.writes);
  writes.push({ type: 'put', key: numberKey(journalPrefix, pending.index), value: link });
  if (pending.configuration !== null) {
    const value = encodeStoredConfiguration(pending.configuration);
    writes.push({ type: 'put', key: configurationKey, value });
  }
  return writes;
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
