/**
 * Distinguishes a torn last batch, which was never acknowledged, from a damaged one, which may have been.
 *
 * A batch is written over zeros, and a disk writes each sector completely or not at all. So an interrupted write leaves
 * zeros in the parts that it missed. A batch that fails its checksum without such a gap was written completely.
 *
 * Damage that produces zeros looks like a torn write, or like no write at all. So each write ends with one more byte,
 * the *terminator*, which the next batch overwrites. A log without it may have lost acknowledged entries, and Raft is
 * told so (machines/raft/extensions/lost-tail.ts). Until Raft has ruled that out, the terminator has another value.
 */
import type { HardState } from '../../common/raft-types.js';
import { type Frame, FRAME_HEAD, isZero } from './log-frames.js';
import type { LogRecord } from './log-records.js';

const SECTOR_BYTES = 512;
/** A write that a kill interrupts may end within a sector. No intact batch ends with this many zeros. */
const ZERO_ENDING_BYTES = 8;

/** These values are stored on disk. A frame begins with neither. */
export const TERMINATORS = { whole: 0x45, doubtful: 0x3f } as const;

export const terminatorOf = ({ mayLackEntries }: HardState): number =>
  mayLackEntries ? TERMINATORS.doubtful : TERMINATORS.whole;

/** Skips the terminator, if there is one at `position`. */
export const afterTerminator = (bytes: Buffer, position: number): number =>
  bytes[position] === TERMINATORS.whole || bytes[position] === TERMINATORS.doubtful ? position + 1 : position;

/** `frame` is the broken batch at `position`, or undefined if its head is broken too. */
export function mayBeTorn(bytes: Buffer, position: number, frame: Frame | undefined): boolean {
  const isBlank = (from: number, to: number): boolean => isZero(bytes.subarray(from, to), 0);
  const begin = afterTerminator(bytes, position);
  const headEnd = position + FRAME_HEAD;
  // A batch without records loses nothing.
  if (isZero(bytes, afterTerminator(bytes, headEnd))) return true;
  if (frame === undefined && isBlank(begin, headEnd)) return true;
  const end = headEnd + (frame?.length ?? 0);
  if (frame !== undefined && isBlank(end - ZERO_ENDING_BYTES, end)) return true;
  for (let sector = position - (position % SECTOR_BYTES); sector < end; sector += SECTOR_BYTES) {
    if (isBlank(Math.max(sector, begin), sector + SECTOR_BYTES)) return true;
  }
  return false;
}

/** Whether the file ends inside the batch at `position`, or has no space there for a batch's head. */
export const isCutShort = (bytes: Buffer, position: number, frame: Frame | undefined): boolean =>
  position + FRAME_HEAD + (frame?.length ?? 0) > bytes.length;

/** Where the torn batch at `position` ends. If its head does not tell, it may reach the end of the file. */
export function endOfTorn(bytes: Buffer, position: number, frame: Frame | undefined): number {
  if (frame === undefined) return bytes.length;
  const end = Math.min(bytes.length, position + FRAME_HEAD + frame.length);
  return isZero(bytes, end) ? end : bytes.length;
}

/**
 * Whether the writer of this batch makes the file long enough before each write, so that no crash leaves it cut short.
 * Such versions put the hard state after the entries, and 0.6.0 and earlier put it first. Undefined without entries.
 */
export const writerGrowsFirst = (records: readonly LogRecord[]): boolean | undefined =>
  records.length > 1 ? records.at(-1)?.type === 'hardState' : undefined;
