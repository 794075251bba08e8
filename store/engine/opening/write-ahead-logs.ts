/** Reads which writes one of RocksDB's write-ahead logs has, up to its first broken record. */
import { intactRecords } from './record-file.js';

/** A batch begins with the sequence number of its first write (8), and the number of its writes (4). */
export const BATCH_HEAD_BYTES = 12;

/** `first` and `last` are sequence numbers, and 0 in a log without writes. */
export function extentOf(log: Buffer): { first: number; last: number; intact_bytes: number } {
  const extent = { first: 0, last: 0, intact_bytes: 0 };
  for (const { fragments, end } of intactRecords(log)) {
    extent.intact_bytes = end;
    const head = Buffer.concat(fragments, BATCH_HEAD_BYTES);
    const sequence = Number(head.readBigUInt64LE(0));
    const count = head.readUInt32LE(8);
    if (count === 0) continue;
    extent.first ||= sequence;
    extent.last = sequence + count - 1;
  }
  return extent;
}
