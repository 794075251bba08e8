/**
 * Reads the format of RocksDB's write-ahead logs and MANIFEST files. A file consists of blocks of 32 KiB. A record is
 * split into fragments, so that none crosses the end of a block:
 *
 *     0 masked crc32c of type and data | 4 length (2) | 6 type | 7 data
 */
import { crc32c } from '@node-rs/crc32';

export const BLOCK_BYTES = 32 * 1024;
const HEAD_BYTES = 7;
const TYPE_AT = 6;
const types = { whole: 1, first: 2, middle: 3, last: 4 } as const;

export interface FileRecord {
  readonly fragments: readonly Buffer[];
  /** The offset after the record. */
  readonly end: number;
}

/** The records of a file, up to the first one that is incomplete or damaged. */
export function* intactRecords(file: Buffer): Generator<FileRecord> {
  let fragments: Buffer[] = [];
  let at = 0;
  for (;;) {
    const left_bytes = BLOCK_BYTES - (at % BLOCK_BYTES);
    if (left_bytes < HEAD_BYTES) at += left_bytes;
    const data = fragmentAt(file, at);
    if (data === undefined) return;
    const type = file.readUInt8(at + TYPE_AT);
    at += HEAD_BYTES + data.length;
    // Newer versions may add notes of their own.
    if (type > types.last) continue;
    const isBeginning = type === types.whole || type === types.first;
    if (isBeginning !== (fragments.length === 0)) return;
    fragments.push(data);
    if (type === types.first || type === types.middle) continue;
    yield { fragments, end: at };
    fragments = [];
  }
}

function fragmentAt(file: Buffer, at: number): Buffer | undefined {
  if (at + HEAD_BYTES > file.length) return undefined;
  const end = at + HEAD_BYTES + file.readUInt16LE(at + 4);
  if (end > file.length) return undefined;
  const isIntact = masked(crc32c(file.subarray(at + TYPE_AT, end))) === file.readUInt32LE(at);
  return isIntact ? file.subarray(at + HEAD_BYTES, end) : undefined;
}

const MASK_DELTA = 0xa282ead8;

const masked = (crc: number): number => (((crc >>> 15) | (crc << 17)) + MASK_DELTA) >>> 0;
