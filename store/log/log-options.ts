/** How big the log's files are: the product's sizes, or small ones for tests. */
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

/** The file grows when less than this share of that space is left. A batch that does not fit costs a second sync. */
export const RESERVE_SHARE = 1 / 8;
