/**
 * Reads the Raft log's files at startup. The log is a series of *segment* files, each with a head and then *frames*. A
 * frame holds one *batch* of records, which were written and synced together (log-frames.ts).
 *
 * A crash may interrupt the last write. That batch is *torn*: it was never acknowledged, so it is cut off. Any other
 * broken batch is *damage*, which stops the node, because it may have held entries that the member has acknowledged.
 * log-tail.ts tells the two apart, as far as that is possible.
 */
import { decodeEntry, encodeEntry } from '../../common/formats/codec.js';
import { DecodeError, UnknownVersionError } from '../../common/decoding/decode-checks.js';
import { applyRecord, emptyContent, lastIndex, type LogContent, requireWhole } from './log-state.js';
import { findFrame, type Frame, FRAME_HEAD, frameAt, isZero, payloadOf, type FramePosition } from './log-frames.js';
import { decodeRecords, type LogRecord } from './log-records.js';
import { decodeSegmentHead, LOG_DIRECTORY, type SegmentHead, segmentNumber, segmentPath } from './log-segments.js';
import { afterTerminator, endOfTorn, isCutShort, mayBeTorn, TERMINATORS, writerGrowsFirst } from './log-tail.js';
import { VOTE_PATH, withLaterVote } from './vote-file.js';
import { DamagedError, DirectoryError } from '../errors.js';
import type { Disk } from '../engine/ports.js';

export interface SegmentInfo {
  readonly number: number;
  /** The highest entry index in the segment, or 0. Once the log is trimmed up to there, the file can be deleted. */
  highest: number;
}

export interface LogReading extends LastSegment {
  readonly content: LogContent;
  /** Oldest first. New batches go to the last segment. */
  readonly segments: SegmentInfo[];
  /** Where the next frame goes. */
  readonly nextFrame: FramePosition;
  /** Where the segment before the last still has its terminator, after a crash between the two. */
  readonly oldTerminator: number | null;
  /** Numbers of deleted segments that reappeared after a power loss. */
  readonly leftOver: readonly number[];
}

interface LastSegment {
  /** Where its intact frames end. */
  readonly position: number;
  /** The last segment's creation was interrupted, so it must be created again. */
  readonly unmade: boolean;
  /** The end of the partial frame that follows `position`, or null if there is none. */
  readonly tornEnd: number | null;
  /** The byte at `position`. */
  readonly terminator: number | undefined;
  /** The offset and the bytes of the last write. */
  readonly lastWrite: { readonly at: number; readonly bytes: Uint8Array };
}

const UNMADE: LastSegment = {
  position: 0,
  unmade: true,
  tornEnd: null,
  terminator: undefined,
  lastWrite: { at: 0, bytes: new Uint8Array(0) },
};

/** Tracks the highest entry index in each segment. */
export function noteRecord(segments: readonly SegmentInfo[], record: LogRecord): void {
  const current = segments.at(-1);
  if (record.type === 'entry' && current !== undefined) current.highest = Math.max(current.highest, record.entry.index);
  if (record.type === 'install' && !record.kept) for (const segment of segments) segment.highest = 0;
}

/** The state carried from one segment to the next while reading. */
interface Cursor {
  content: LogContent;
  nextFrame: FramePosition;
  readonly segments: SegmentInfo[];
}

/** Throws DamagedError, or DirectoryError for an intact log that a newer build wrote. */
export const readLog = (disk: Disk, expectsTerminator: boolean): Promise<LogReading> =>
  readSegments(disk, expectsTerminator).catch(refuseNewer);

async function readSegments(disk: Disk, expectsTerminator: boolean): Promise<LogReading> {
  const numbers = (await disk.list(LOG_DIRECTORY)).map(segmentNumber).filter((number) => number !== undefined);
  numbers.sort((a, b) => a - b);
  // Use the last run of consecutive segment numbers.
  const begin = numbers.findLastIndex((number, i) => numbers[i - 1] !== number - 1);
  const run = begin === -1 ? [1] : numbers.slice(begin);
  const cursor: Cursor = {
    content: emptyContent(),
    nextFrame: { segment: run[0] ?? 1, sequence: 1, chain: 0 },
    segments: [],
  };
  let last = UNMADE;
  let before = UNMADE;
  for (const [i, number] of run.entries()) {
    const content = await disk.read(segmentPath(number));
    const bytes =
      content === undefined ? Buffer.alloc(0) : Buffer.from(content.buffer, content.byteOffset, content.length);
    before = last;
    last = readSegment(cursor, bytes, number, { first: i === 0, last: i === run.length - 1 });
  }
  requireWhole(cursor.content);
  const { content } = cursor;
  releaseFiles(content);
  // A segment loses its terminator only once the next one has a head.
  const end = last.unmade ? { ...last, terminator: before.terminator } : last;
  const isEmpty = content.cluster === null && lastIndex(content) === 0;
  if (!isEmpty && mayLackEnd(end, expectsTerminator)) {
    const vote = await disk.read(VOTE_PATH);
    content.hardState = { ...withLaterVote(content.hardState, vote ?? new Uint8Array()), mayLackEntries: true };
  }
  const oldTerminator = before.terminator ? before.position : null;
  return { ...cursor, ...last, oldTerminator, leftOver: numbers.slice(0, Math.max(0, begin)) };
}

function mayLackEnd({ terminator, unmade, tornEnd }: LastSegment, expectsTerminator: boolean): boolean {
  if (terminator === TERMINATORS.whole) return false;
  return expectsTerminator || terminator === TERMINATORS.doubtful || unmade || tornEnd !== null;
}

function readSegment(
  cursor: Cursor,
  bytes: Buffer,
  number: number,
  is: { first: boolean; last: boolean },
): LastSegment {
  const path = segmentPath(number);
  const head = decodeSegmentHead(bytes, path);
  if (!is.first) cursor.nextFrame = { ...cursor.nextFrame, segment: number };
  cursor.segments.push({ number, highest: 0 });
  if (head === undefined) return unmadeSegment(cursor, bytes, number, is);
  if (head.nextFrame.segment !== number)
    throw new DamagedError(`${path}: its header belongs to segment ${head.nextFrame.segment}`);
  if (is.first) {
    cursor.content = head.content;
    cursor.nextFrame = head.nextFrame;
  } else if (head.nextFrame.sequence !== cursor.nextFrame.sequence || head.nextFrame.chain !== cursor.nextFrame.chain) {
    throw new DamagedError(
      `${path}: it continues after batch ${head.nextFrame.sequence - 1}, but the segment before it ends with batch ` +
        `${cursor.nextFrame.sequence - 1}: batches are missing or altered`,
    );
  }
  return readFrames(cursor, bytes, head, is.last);
}

/**
 * [safety] A segment's head is synced before its first batch is written. So a broken head is a torn write only in the
 * last segment, and only if no batch follows it.
 */
function unmadeSegment(
  cursor: Cursor,
  bytes: Buffer,
  number: number,
  is: { first: boolean; last: boolean },
): LastSegment {
  const begun = findFrame(bytes, 0, number, cursor.nextFrame.sequence) !== undefined;
  if (!is.last || begun || (is.first && number > 1)) {
    throw new DamagedError(`${segmentPath(number)}: its header is damaged`);
  }
  return UNMADE;
}

function readFrames(cursor: Cursor, bytes: Buffer, head: SegmentHead, isLast: boolean): LastSegment {
  const path = segmentPath(cursor.nextFrame.segment);
  let position = head.end;
  let growsFirst = false;
  let lastWrite = { at: 0, bytes: bytes.subarray(0, head.end) };
  for (;;) {
    const frame = frameAt(bytes, position);
    const payload = frame === undefined ? undefined : wholePayload(cursor, bytes, position, frame);
    if (frame === undefined || payload === undefined) {
      const torn = !isZero(bytes, afterTerminator(bytes, position));
      if (torn || isLast) requireTorn(cursor, bytes, position, frame, isLast);
      if (isLast && growsFirst && isCutShort(bytes, position, frame)) {
        throw new DamagedError(`${path}: the file is cut off at byte ${bytes.length}, so batches may be missing`);
      }
      const tornEnd = torn ? endOfTorn(bytes, position, frame) : null;
      return { position, unmade: false, tornEnd, terminator: bytes[position], lastWrite };
    }
    const records = replay(cursor, payload, `${path}: batch ${frame.sequence}`);
    growsFirst = writerGrowsFirst(records) ?? growsFirst;
    const end = position + FRAME_HEAD + frame.length;
    lastWrite = { at: position, bytes: bytes.subarray(position, end) };
    cursor.nextFrame = { ...cursor.nextFrame, sequence: frame.sequence + 1, chain: frame.chain };
    position = end;
  }
}

/** The payload, or undefined if the frame is broken. An intact head in the wrong place means corruption. */
function wholePayload(cursor: Cursor, bytes: Buffer, position: number, frame: Frame): Buffer | undefined {
  const { segment, sequence, chain } = cursor.nextFrame;
  if (frame.segment === segment && frame.sequence === sequence && frame.previous === chain) {
    return payloadOf(bytes, position, frame);
  }
  throw new DamagedError(
    `${segmentPath(segment)}: found batch ${frame.sequence} of segment ${frame.segment} at byte ${position}, where ` +
      `batch ${sequence} of the chain was expected`,
  );
}

/**
 * [safety] Each batch is synced before the next is written, so only the last batch can be torn. A broken batch is
 * therefore damage if a later segment exists, or the intact head of a later batch. A broken last batch is damage too,
 * unless it shows the signs of a torn write (log-tail.ts).
 */
function requireTorn(cursor: Cursor, bytes: Buffer, position: number, frame: Frame | undefined, isLast: boolean): void {
  const { segment, sequence } = cursor.nextFrame;
  const damage = (evidence: string): DamagedError =>
    new DamagedError(
      `${segmentPath(segment)}: batch ${sequence} at byte ${position} is damaged, and ${evidence}: ` +
        'the data was corrupted after it was synced, so this is not a torn write',
    );
  // If the head is intact, its payload is skipped: a value may contain bytes that look like a frame.
  const from = frame === undefined ? position : position + FRAME_HEAD + frame.length;
  const later = findFrame(bytes, from, segment, sequence + 1);
  if (later !== undefined) throw damage(`a later batch starts at byte ${later}`);
  if (!isLast) throw damage('a later segment exists');
  const isTorn = isCutShort(bytes, position, frame) || mayBeTorn(bytes, position, frame);
  if (!isTorn) throw damage('all of its sectors were written');
}

function replay(cursor: Cursor, payload: Buffer, what: string): readonly LogRecord[] {
  try {
    const records = decodeRecords(payload);
    for (const record of records) {
      applyRecord(cursor.content, record);
      noteRecord(cursor.segments, record);
    }
    return records;
  } catch (error) {
    if (error instanceof UnknownVersionError || !(error instanceof DecodeError)) throw error;
    throw new DamagedError(`${what}: ${error.message}`, { cause: error });
  }
}

/** Copies the remaining entries, so that they do not keep the much larger buffers of the files alive. */
function releaseFiles(content: LogContent): void {
  content.entries = content.entries.map((entry) => decodeEntry(encodeEntry(entry).slice()));
}

/** A log from a newer build is not damaged, but this build must not touch it. */
function refuseNewer(error: unknown): never {
  if (error instanceof UnknownVersionError) throw new DirectoryError(error.message, { cause: error });
  throw error;
}
