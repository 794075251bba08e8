/**
 * Finds the part of RocksDB's write-ahead logs that is safe to replay: all batches before the first hole. A power cut
 * can keep a later unsynced page and lose an earlier one, and damage can strike anywhere. RocksDB would skip the hole
 * and produce a state that never existed. The batches before it give a state that did.
 */
import { BLOCK_BYTES, intactRecords } from './record-file.js';

/** A batch begins with the sequence number of its first write (8), and the number of its writes (4). */
export const BATCH_HEAD_BYTES = 12;

export interface Replay {
  /** The part of each log that can be replayed, in order. */
  readonly parts: readonly Buffer[];
  /** The sequence number of their last write, or 0 if they have none. */
  readonly lastSequence: number;
}

/** `logs` are in order. `flushedSequence` is the last write that the data files may have. */
export function replayOf(logs: readonly Buffer[], flushedSequence: number): Replay {
  const parts: Buffer[] = [];
  let lastSequence = 0;
  for (const log of logs) {
    const { first, last, intact_bytes } = extentOf(log);
    if (first > (lastSequence || flushedSequence) + 1) break;
    parts.push(log.subarray(0, intact_bytes));
    lastSequence = Math.max(lastSequence, last);
  }
  return { parts, lastSequence };
}

/** `first` and `last` are sequence numbers, and 0 in a log without writes. */
function extentOf(log: Buffer): { first: number; last: number; intact_bytes: number } {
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

/** The parts as one log. Each begins a block, and RocksDB skips the zeros in between. */
export const joinedLog = (parts: readonly Buffer[]): Buffer[] =>
  parts.flatMap((part, at) => (at === parts.length - 1 ? [part] : [part, paddingAfter(part)]));

const paddingAfter = ({ length }: Buffer): Buffer => Buffer.alloc((BLOCK_BYTES - (length % BLOCK_BYTES)) % BLOCK_BYTES);
