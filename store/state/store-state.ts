/**
 * The in-memory state of an open revision store, shared by recovery, writes, reads, compaction and checkpoints.
 *
 * The `engine` is RocksDB, the `index` finds a key's changes in it, and the `overlay` has the changes that are applied
 * but not flushed. The index is stored as *pages* and a *journal* of later flushes, whose *chain* begins at the `Base`
 * (index-journal.ts). mvcc.ts shows how they work together.
 */
import type { KeyValue } from '../../common/api/store-types.js';
import type { StoredConfiguration } from '../../common/api/store-types.js';
import type { Configuration } from '../../common/raft-types.js';
import { encodeConfiguration, decodeConfiguration } from '../../common/formats/codec.js';
import type { Position } from '../../common/operations/timeline.js';
import type { Pace } from '../../common/base/time-slices.js';
import type { StateOverlay } from './state-overlay.js';
import { EMPTY_MARK, type Mark } from './index-journal.js';
import type { KeyIndex } from './key-index.js';
import { nameKey } from '../rows/keys.js';
import { LeaseTable } from '../tables/lease-table.js';
import type { Engine, EngineWrite } from '../engine/ports.js';
import type { ReadBudget } from './read-budget.js';
import { RequestTable } from '../tables/request-dedup.js';
import type { ValueCache } from './value-cache.js';
import type { RangeCache } from './range-cache.js';
import type { StoreMark } from '../ports.js';
import type { ReplicatedTable } from '../tables/replicated-table.js';
import { AuthTable } from '../tables/auth-table.js';
import { TimelineTable } from '../tables/timeline-table.js';
import type { PrefixSizes } from './prefix-sizes.js';

/**
 * [safety] The format of a state from its first auth command on. An earlier build would overlook the users and roles,
 * and serve everybody. Format 2 is skipped: the engine uses it for its checksums.
 */
export const FORMAT_WITH_AUTH = 3;
/** [safety] The format from the first timeline on. An earlier build would keep writing without starting a timeline. */
export const FORMAT_WITH_TIMELINES = 4;

/** Where the chain begins: everything up to `mark` is in the pages of `generation`. */
export interface Base {
  readonly format: 1 | typeof FORMAT_WITH_AUTH | typeof FORMAT_WITH_TIMELINES;
  readonly mark: Mark;
  readonly generation: number;
  readonly pages: number;
  readonly page_bytes: number;
  /** The pages may hold changes up to this index. A journal that ends before it has lost rows. */
  readonly pages_to: number;
  /** Only in a replica's state: the revision at which it was copied. Later revisions may have no records. */
  readonly copied_revision?: number;
}
export const EMPTY_BASE: Base = {
  format: 1,
  mark: EMPTY_MARK,
  generation: 0,
  pages: 0,
  page_bytes: 0,
  pages_to: 0,
};

/** The replicated tables. [safety] The state's hash takes them in this order, so a new table goes last. */
export function newTables(now_ms?: () => number) {
  const auth = new AuthTable();
  const tables = {
    requests: new RequestTable(),
    leases: new LeaseTable(now_ms),
    auth,
    notes: auth.notes,
    timelines: new TimelineTable(),
  } as const;
  return tables satisfies Record<string, ReplicatedTable>;
}

export type Tables = ReturnType<typeof newTables>;

export interface StoreState extends Tables {
  /** All of `Tables`. They show what is applied, flushed or not. */
  readonly tables: readonly ReplicatedTable[];
  readonly engine: Engine;
  readonly index: KeyIndex;
  readonly overlay: StateOverlay;
  readonly sizes: PrefixSizes;
  /** The pacer of applying and flushing. Reads have their own, so that they cannot hold up writes. */
  readonly pace: Pace;
  /** The memory that the keys, their history and the leases may use. */
  readonly memory_limit: number;
  /** What reads see: the state after the last entry that is completely applied. */
  applied: StoreMark;
  /** The membership at that entry. */
  applied_configuration: Configuration;
  readonly cache: ValueCache;
  readonly ranges: RangeCache;
  readonly budget: ReadBudget;
  /** The fetches of small reads that are under way, by their locations. */
  readonly fetches: Map<string, Promise<readonly KeyValue[]>>;
  /** How often records were fetched from the engine. */
  fetch_count: number;
  /** What the engine and the key index contain. */
  flushed: Mark;
  configuration: StoredConfiguration;
  base: Base;
  /** Only in a replica's state: a timeline of the cluster that has the state's revision. 0 if none is known. */
  copied_timeline: number;
  journal_bytes: number;
  /** While a hold is in this set, no sweep starts for a compaction after its revision. */
  readonly sweepHolds: Set<{ readonly revision: number }>;
  /** The compaction whose physical work is done. */
  finished_compaction: number;
  /** False while the counts of records in `flushed` are an earlier version's estimates. */
  is_counted: boolean;
  /** Serializes engine writes, and any work that needs the engine and memory to agree. */
  readonly inTurn: <T>(work: () => Promise<T>) => Promise<T>;
  closed: boolean;
}

export function makeQueue(): StoreState['inTurn'] {
  let last: Promise<unknown> = Promise.resolve();
  return (work) => {
    const mine = last.then(work);
    // The caller gets the failure; the next in line only waits for completion.
    last = mine.catch(() => undefined);
    return mine;
  };
}

/* ---- single rows ---------------------------------------------------------------------------------------------- */

export const baseKey = nameKey('base');
export const configurationKey = nameKey('configuration');
export const compactionKey = nameKey('compaction');
export const positionKey = nameKey('position');

const NO_CONFIGURATION: Configuration = { voters: [], learners: [] };
export const NOT_CONFIGURED: StoredConfiguration = { index: 0, configuration: NO_CONFIGURATION };

export const encodeJson = (value: unknown): Buffer => Buffer.from(JSON.stringify(value));
export const decodeJson = (row: Uint8Array): unknown => JSON.parse(Buffer.from(row).toString());

export const positionWrite = (position: Position): EngineWrite => ({
  type: 'put',
  key: positionKey,
  value: encodeJson(position),
});

/** [safety] Valid only at the row's revision. An old replica's copy may have outrun the row. */
export function timelineIn(row: Uint8Array | undefined, revision: number): number {
  const position = row && (decodeJson(row) as Position);
  return position?.revision === revision ? position.timeline : 0;
}

export const encodeStoredConfiguration = (stored: StoredConfiguration): Buffer =>
  encodeJson({
    index: stored.index,
    configuration: Buffer.from(encodeConfiguration(stored.configuration)).toString('base64'),
  });

export function decodeStoredConfiguration(row: Uint8Array): StoredConfiguration {
  const { index, configuration } = decodeJson(row) as { index: number; configuration: string };
  return { index, configuration: decodeConfiguration(Buffer.from(configuration, 'base64')) };
}
