/**
 * All versions of the rows that were found, sorted in a scratch engine, so that memory does not grow with them.
 *
 *     <kind:1> <length of the key:4> <key> <sequence number:8> <1 for a deletion:1>
 */
import { putUint64, takeUint64 } from '../../common/base/bytes.js';
import type { Engine } from '../engine/ports.js';
import { BulkWriter } from '../restore/bulk-writer.js';
import { asBuffer } from '../rows/bytes.js';
import { journalPrefix, prefixRange } from '../rows/keys.js';
import { PAGE_BYTES } from '../tables/replicated-table.js';
import type { FoundRow } from './found-row.js';

const HEAD_BYTES = 5;
const TAIL_BYTES = 9;
/** The kinds of rows that are kept. The others are derived from these, or are useless to a new cluster. */
const KINDS = Buffer.from('jlmqru');
/** Of a journal row, only the link at its beginning is needed. */
const LINK_BYTES_MAX = 64;
const JOURNAL_KIND = journalPrefix.charCodeAt(0);
const NO_VALUE = Buffer.of(0);

export type Row = readonly [key: Buffer, value: Buffer];

export class RowVersions {
  /** No row has passed its checksum yet. */
  isEmpty = true;
  readonly #writer: BulkWriter;

  constructor(
    private readonly engine: Engine,
    private readonly step: () => void,
  ) {
    this.#writer = new BulkWriter(engine, step);
  }

  async add({ key, sequence, value }: FoundRow): Promise<void> {
    const kind = key[0] ?? 0;
    if (!KINDS.includes(kind)) return;
    this.isEmpty &&= value === null;
    const version = Buffer.allocUnsafe(HEAD_BYTES + key.length + TAIL_BYTES);
    version[0] = kind;
    version.writeUInt32BE(key.length, 1);
    key.copy(version, HEAD_BYTES);
    putUint64(version, HEAD_BYTES + key.length, sequence);
    version[version.length - 1] = Number(value === null);
    const kept = kind === JOURNAL_KIND ? value?.subarray(0, LINK_BYTES_MAX) : value;
    this.#writer.add({ type: 'put', key: version, value: kept ?? NO_VALUE });
    if (this.#writer.isFull) await this.#writer.send();
  }

  /** The rows of one kind as of a sequence number, in pages. Keys of equal length are in order. */
  async *asOf(sequence: number, kind: Parameters<typeof prefixRange>[0]): AsyncGenerator<readonly Row[]> {
    await this.#writer.drain();
    let newest: Row | undefined;
    for await (const versions of this.engine.iterate(...prefixRange(kind), PAGE_BYTES)) {
      this.step();
      const page: Row[] = [];
      for (const [version, value] of versions) {
        if (takeUint64(version, version.length - TAIL_BYTES) > sequence) continue;
        const key = asBuffer(version).subarray(HEAD_BYTES, -TAIL_BYTES);
        if (newest !== undefined && !newest[0].equals(key)) page.push(newest);
        newest = version.at(-1) === 1 ? undefined : [key, asBuffer(value)];
      }
      yield page;
    }
    if (newest !== undefined) yield [newest];
  }

  /** Resolves when no write is under way. */
  idle(): Promise<void> {
    return this.#writer.idle();
  }
}
