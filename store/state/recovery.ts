/**
 * Opens a state: loads the key index from its pages and journal, and the replicated tables, but no values.
 * [safety] The chain of applied indexes must be unbroken from the base to its end; otherwise the state is damaged.
 */
import { limits } from '../../common/limits.js';
import type { Clock } from '../../common/base/clock.js';
import { makePace } from '../../common/base/time-slices.js';
import { StateOverlay } from './state-overlay.js';
import { JournalReplay, type Mark, readPage } from './index-journal.js';
import { type KeyIndex, makeIndexLoader } from './key-index.js';
import { journalPrefix, numberKey, numberPartKey, pagePrefix, prefixRange } from '../rows/keys.js';
import { PAGE_BYTES, type ReplicatedTable } from '../tables/replicated-table.js';
import { DamagedStateError, DirectoryError } from '../errors.js';
import type { Engine } from '../engine/ports.js';
import {
  type Base,
  baseKey,
  compactionKey,
  configurationKey,
  decodeJson,
  decodeStoredConfiguration,
  EMPTY_BASE,
  FORMAT_WITH_AUTH,
  FORMAT_WITH_TIMELINES,
  makeQueue,
  newTables,
  NOT_CONFIGURED,
  positionKey,
  type StoreState,
  timelineIn,
} from './store-state.js';
import { makeReadBudget } from './read-budget.js';
import { makeValueCache } from './value-cache.js';
import { RangeCache } from './range-cache.js';
import { readCompactionRow } from './usage.js';
import { PrefixSizes } from './prefix-sizes.js';

export async function recoverState(
  engine: Engine,
  clock: Clock,
  memory_bytes_max: number = limits.request_memory_bytes_max,
): Promise<StoreState> {
  const singleKeys = [baseKey, configurationKey, compactionKey, positionKey];
  const [baseRow, configurationRow, compactionRow, positionRow] = await engine.getMany(singleKeys);
  const base = baseRow === undefined ? EMPTY_BASE : readBase(baseRow);
  const index = await loadPages(engine, base);
  const { flushed, journal_bytes } = await replayJournal(engine, base, index);
  const named = newTables(() => clock.now_ms());
  const tables: readonly ReplicatedTable[] = Object.values(named);
  for (const table of tables) await table.load(engine, flushed.index);
  const configuration = configurationRow === undefined ? NOT_CONFIGURED : decodeStoredConfiguration(configurationRow);
  const cache = makeValueCache(limits.value_cache_bytes);
  const budget = makeReadBudget(clock, {
    read_bytes_max: limits.read_bytes_max,
    reads_bytes_max: Math.min(limits.reads_bytes_max, memory_bytes_max / 4),
    request_memory_bytes_max: memory_bytes_max,
  });
  return {
    ...named,
    tables,
    engine,
    index,
    overlay: new StateOverlay(named.leases, flushed),
    pace: makePace(clock),
    memory_bytes_max,
    applied: flushed,
    applied_configuration: configuration.configuration,
    cache,
    ranges: new RangeCache(index, cache, limits.range_cache_bytes),
    budget,
    fetches: new Map(),
    fetch_count: 0,
    ...readCompactionRow(compactionRow, flushed),
    configuration,
    base,
    copied_timeline: timelineIn(positionRow, flushed.revision),
    journal_bytes,
    sizes: new PrefixSizes(),
    sweepHolds: new Set(),
    inTurn: makeQueue(),
    closed: false,
  };
}

function readBase(row: Uint8Array): Base {
  const base = decodeJson(row) as Base;
  if ([1, FORMAT_WITH_AUTH, FORMAT_WITH_TIMELINES].includes(base.format)) return base;
  const formats = `format ${String(base.format)}; this build knows format ${FORMAT_WITH_TIMELINES}`;
  throw new DirectoryError(`the store has ${formats}: start a newer build`);
}

async function loadPages(engine: Engine, base: Base): Promise<KeyIndex> {
  const from = numberPartKey(pagePrefix, base.generation, 0);
  const to = numberPartKey(pagePrefix, base.generation + 1, 0);
  const loader = makeIndexLoader();
  let pages = 0;
  for await (const rows of engine.iterate(from, to, PAGE_BYTES)) {
    for (const [, row] of rows) readPage(row, loader.add);
    pages += rows.length;
  }
  if (pages === base.pages) return loader.finish();
  throw new DamagedStateError(
    `store: the key index has ${pages} pages of generation ${base.generation}, not ${base.pages}`,
  );
}

async function replayJournal(
  engine: Engine,
  base: Base,
  index: KeyIndex,
): Promise<{ readonly flushed: Mark; readonly journal_bytes: number }> {
  const replay = new JournalReplay(index);
  let flushed = base.mark;
  let journal_bytes = 0;
  // Rows at and before the base may be left over; they are in the pages.
  const from = numberKey(journalPrefix, base.mark.index + 1);
  for await (const rows of engine.iterate(from, prefixRange(journalPrefix)[1], PAGE_BYTES)) {
    for (const [, row] of rows) {
      const link = replay.add(row);
      if (link.from !== flushed.index) {
        throw new DamagedStateError(
          `store: batches are missing: the batch up to entry ${link.mark.index} follows entry ${link.from}, ` +
            `but the state ends at entry ${flushed.index}`,
        );
      }
      flushed = link.mark;
      journal_bytes += row.length;
    }
  }
  replay.flush();
  if (flushed.index >= base.pages_to) return { flushed, journal_bytes };
  throw new DamagedStateError(
    `store: the state ends at entry ${flushed.index}, but had already reached entry ${base.pages_to}`,
  );
}
