/** The shape of replicated state that is kept whole in memory, beside the keys. store-state.ts lists the tables. */
import type { Engine, EnginePair, EngineWrite } from '../engine/ports.js';

/** Rows are loaded in pages of this size. */
export const PAGE_BYTES = 1024 * 1024;

/** About what a row takes in the engine beside its value: key, checksum, lengths, and its share of a filter. */
export const ROW_BYTES = 22;

export type Pages = AsyncIterable<readonly EnginePair[]> | Iterable<readonly EnginePair[]>;

/** A table's part of a flush. */
export interface TableFlush {
  readonly writes: readonly EngineWrite[];
  /** Called when the writes are durable, in the step that makes the flush visible. */
  done(): void;
}

/** A command changes a table at once, in memory. `index` is always that of a log entry. */
export interface ReplicatedTable {
  /** Reads its rows from a state that is flushed up to `index`. */
  load(engine: Engine, index: number): Promise<void>;
  /** The changes since the last call are those of this entry. */
  commit(index: number): void;
  /** [safety] Takes only the changes up to `index`. Later entries are applied meanwhile, the last one only partly. */
  flush(index: number): TableFlush;
  /** What counts in the state's hash, as flushed at the call. Equal on all members; nothing for an empty table. */
  hashed(engine: Engine, index: number): readonly Pages[];
  /** About what its rows take in the engine. */
  readonly bytes: number;
}
