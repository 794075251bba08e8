/** How big the log's files are: the product's sizes, or small ones for tests. */
import { limits } from '../../common/limits.js';

export interface LogOptions {
  /** A new segment begins when the current one has this size. */
  readonly segment_bytes: number;
  /** By how much the file grows ahead of what is written, at most. */
  readonly allocation_bytes: number;
}
export const LOG_OPTIONS = Symbol('LogOptions');
export const defaultLogOptions: LogOptions = {
  segment_bytes: limits.segment_bytes,
  allocation_bytes: limits.allocation_bytes,
};

const BATCHES_AHEAD = 16;
const AHEAD_BYTES_MIN = 256 * 1024;

/**
 * How many zeros follow a batch that has outgrown its file, so that the syncs of the next ones change no metadata.
 * The batch waits while they are written, so a small one gets few.
 */
export const spaceAhead = (batch_bytes: number, { allocation_bytes }: LogOptions): number =>
  Math.min(allocation_bytes, Math.max(AHEAD_BYTES_MIN, BATCHES_AHEAD * batch_bytes));
