/** The sizes of the Raft log's segment files, and how far they are preallocated. Tests use smaller sizes. */
import { limits } from '../../common/limits.js';

export interface LogOptions {
  /** A new segment begins when the current one has this size. */
  readonly segment_bytes: number;
  /** The most space that is preallocated at once. */
  readonly allocation_bytes: number;
}
export const defaultLogOptions: LogOptions = {
  segment_bytes: limits.segment_bytes,
  allocation_bytes: limits.allocation_bytes,
};

const BATCHES_AHEAD = 16;
const AHEAD_BYTES_MIN = 256 * 1024;

/**
 * How much to preallocate after a batch that has nearly filled its file, so that later syncs change no metadata. The
 * batch waits while the zeros are written, so the amount depends on its size.
 */
export const spaceAhead = (batch_bytes: number, { allocation_bytes }: LogOptions): number =>
  Math.min(allocation_bytes, Math.max(AHEAD_BYTES_MIN, BATCHES_AHEAD * batch_bytes));

const LARGE_BATCHES_AHEAD = 4;

/**
 * How far the file extends beyond a batch that is too large for preallocation, so that the next such batch needs no
 * second sync. That space is a hole, because writing its zeros would take as long as writing the batches.
 */
export const holeAhead = (batch_bytes: number, { allocation_bytes, segment_bytes }: LogOptions): number =>
  batch_bytes > allocation_bytes / 2 ? Math.min(segment_bytes, LARGE_BATCHES_AHEAD * batch_bytes) : 0;

/** The file grows when less than this share of `spaceAhead` is left. A batch that does not fit costs a second sync. */
export const RESERVE_SHARE = 1 / 8;
