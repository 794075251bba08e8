/**
 * How the key index, which lives in memory, is stored: as *pages* of keys from the last checkpoint, and a *journal* of
 * the flushes since. A checkpoint replaces older rows of the journal with new pages.
 *
 * Each flush adds a *link* to the journal, which names the last log entry before it and its own. The links form a
 * chain, so open() detects a flush that RocksDB silently lost. A link also lists the changed keys, so open() rebuilds
 * the index without reading any value. A change is addressed by its revision, `main`, and its place in it, `sub`.
 */
import { invariant } from '../../common/base/invariant.js';
import { sliceSizes } from '../../common/slice-sizes.js';
import { BytesReader, makeWriter } from '../rows/varint.js';
import type { KeyHistory } from './key-history.js';
import type { KeyIndex } from './key-index.js';
import { sortRoughly } from './key-sort.js';
import type { Change } from './revision-record.js';

/** The counters that describe the state at one applied index. */
export interface Mark {
  readonly index: number;
  readonly term: number;
  readonly revision: number;
  /** -1 before any compaction. */
  readonly compact_revision: number;
  /** Records in the engine and their bytes (usage.ts). Not replicated state. */
  readonly records: number;
  readonly record_bytes: number;
}

export const EMPTY_MARK: Mark = {
  index: 0,
  term: 0,
  // An empty store is at revision 1 (B-01).
  revision: 1,
  compact_revision: -1,
  records: 0,
  record_bytes: 0,
};

const writer = makeWriter(64 * 1024);

/** `changes` are those of `encodeChanges`, in order. */
export function encodeLink(from: number, mark: Mark, changes: readonly Buffer[]): Buffer {
  writer.number(from);
  writer.number(mark.index);
  writer.number(mark.term);
  writer.number(mark.revision);
  writer.number(mark.compact_revision + 1);
  writer.number(mark.records);
  writer.number(mark.record_bytes);
  return Buffer.concat([writer.takeView(), ...changes]);
}

/** The lowest bit of the third field says whether the change is a deletion. */
export function encodeChanges(changes: readonly Change[]): Buffer {
  for (const change of changes) {
    writer.latin1(change.key);
    writer.number(change.main);
    writer.number(change.sub * 2 + Number(change.tombstone));
    if (change.tombstone) continue;
    writer.number(change.main - change.kv.create_revision);
    writer.number(change.kv.version);
  }
  return writer.take();
}

interface Link {
  readonly from: number;
  readonly mark: Mark;
}

export function readLink(reader: BytesReader): Link {
  const from = reader.number();
  const mark: Mark = {
    index: reader.number(),
    term: reader.number(),
    revision: reader.number(),
    compact_revision: reader.number() - 1,
    records: reader.number(),
    record_bytes: reader.number(),
  };
  return { from, mark };
}

/** Returns the change's revision. */
function skipChange(reader: BytesReader): number {
  reader.skip(reader.number());
  const main = reader.number();
  if (reader.number() % 2 === 0) {
    reader.number();
    reader.number();
  }
  return main;
}

function replayChange(reader: BytesReader, index: KeyIndex): void {
  const key = reader.latin1();
  const main = reader.number();
  const flags = reader.number();
  const tombstone = flags % 2 === 1;
  const create = tombstone ? 0 : main - reader.number();
  const version = tombstone ? 0 : reader.number();
  index.add({ key, main, sub: Math.floor(flags / 2), tombstone }, create, version);
}

/** The leaves of this many changes fit in the processor's cache together, so their order does not matter. */
const UNSORTED_CHANGES_MAX = 64;

/**
 * Adds the journal's changes to an index, and skips those that it already has. It gathers many rows and adds their
 * changes in key order. In write order, each change would wait for another leaf to be fetched from main memory.
 */
export class JournalReplay {
  readonly #rows = makeWriter();
  /** Where each change begins in `#rows`. */
  #starts: number[] = [];

  constructor(
    private readonly index: KeyIndex,
    private readonly sorted_bytes = sliceSizes.journal_sorted_bytes,
  ) {}

  /** The row's changes may be missing from the index until `flush` is called. */
  add(row: Uint8Array): Link {
    if (this.#rows.length + row.length > this.sorted_bytes) this.flush();
    this.#rows.bytes(row);
    const row_start = this.#rows.length - row.length;
    const reader = new BytesReader(row);
    const { from, mark } = readLink(reader);
    while (!reader.done) {
      this.#starts.push(row_start + reader.at);
      const main = skipChange(reader);
      invariant(main <= mark.revision, 'a link holds no change after its revision', { main, mark });
    }
    return { from, mark };
  }

  flush(): void {
    const bytes = this.#rows.takeView();
    const starts = new Uint32Array(this.#starts);
    this.#starts = [];
    sortRoughly(bytes, starts, UNSORTED_CHANGES_MAX);
    for (const start of starts) replayChange(new BytesReader(bytes, start), this.index);
  }
}

/* ---- pages ---------------------------------------------------------------------------------------------------- */

const pageWriter = makeWriter(128 * 1024);

/** Gathers keys into one page; `take` gives its bytes. */
export const page = {
  get bytes(): number {
    return pageWriter.length;
  },
  add(key: string, history: KeyHistory): void {
    pageWriter.latin1(key);
    if (typeof history === 'number') {
      pageWriter.number(1);
      pageWriter.number(history);
      return;
    }
    pageWriter.number(history.length);
    for (const number of history) pageWriter.number(number);
  },
  take: (): Buffer => pageWriter.take(),
};

/** Passes each key of a page to `add`, in order. */
export function readPage(row: Uint8Array, add: (key: string, history: KeyHistory) => void): void {
  const reader = new BytesReader(row);
  while (!reader.done) {
    const key = reader.latin1();
    const length = reader.number();
    if (length === 1) {
      add(key, reader.number());
      continue;
    }
    const history: number[] = [];
    for (let i = 0; i < length; i++) history.push(reader.number());
    add(key, history);
  }
}
