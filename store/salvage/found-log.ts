/**
 * Reads what is left of a Raft log: it skips damaged batches, and keeps trimmed entries that are still there.
 *
 * The log is stored in files called *segments*. A *batch* is the records of one write, and its *frame* gives their
 * length and checksum, so reading can go on at the next frame after damage.
 */
import { join } from 'node:path';
import type { Entry } from '../../common/raft-types.js';
import { FileDisk } from '../engine/file-disk.js';
import { findFrame, FRAME_HEAD, frameAt, isZero, payloadOf } from '../log/log-frames.js';
import { decodeRecords, type LogRecord } from '../log/log-records.js';
import { afterTerminator } from '../log/log-tail.js';
import { decodeSegmentHead, LOG_DIRECTORY, segmentNumber, segmentPath } from '../log/log-segments.js';
import { readSurviving } from './read-file.js';

const SECTOR_BYTES = 512;

export interface FoundLog {
  /** In order, but there may be gaps. */
  readonly entries: Entry[];
  /** The last entry that is known to have existed. */
  last: number;
  /** If the log's end is damaged: the last entry that may have been there, or Infinity. Otherwise 0. */
  damaged_to: number;
  stateDirectory: string | undefined;
  /** Entry 1 was applied to a restored backup, so the log does not have the whole state. */
  followsBackup: boolean;
  /** One for each damaged file. */
  readonly findings: string[];
}

export async function findLog(root: string): Promise<FoundLog> {
  const log: FoundLog = {
    entries: [],
    last: 0,
    damaged_to: Infinity,
    stateDirectory: undefined,
    followsBackup: false,
    findings: [],
  };
  const numbers = (await new FileDisk(root).list(LOG_DIRECTORY))
    .map(segmentNumber)
    .filter((each) => each !== undefined);
  if (numbers.length === 0) log.findings.push(`the Raft log in ${LOG_DIRECTORY}/ is missing`);
  for (const number of numbers) {
    const isIntact = readSegment(log, await readSurviving(join(root, segmentPath(number))), number);
    if (!isIntact) log.findings.push(`${segmentPath(number)} is damaged`);
  }
  return log;
}

/** False if the segment is damaged. */
function readSegment(log: FoundLog, file: Buffer, number: number): boolean {
  const head = decodeSegmentHead(file, segmentPath(number));
  log.damaged_to = head === undefined ? Infinity : 0;
  if (head !== undefined) {
    log.last = head.content.first - 1;
    log.stateDirectory = head.content.stateDirectory;
  }
  let isIntact = head !== undefined;
  let sequence = 0;
  let at = head?.end ?? 0;
  while (!isZero(file, afterTerminator(file, at))) {
    const frame = frameAt(file, at);
    if (frame === undefined || frame.segment !== number || frame.sequence < sequence) {
      isIntact = false;
      log.damaged_to = Infinity;
      at = findFrame(file, at + 1, number, sequence) ?? file.length;
      continue;
    }
    const payload = payloadOf(file, at, frame);
    const end = at + FRAME_HEAD + frame.length;
    if (payload === undefined) {
      isIntact = false;
      log.damaged_to = Math.max(log.damaged_to, lastEntryIn(file, at + FRAME_HEAD, end, log.last));
    } else for (const record of decodeRecords(payload)) takeRecord(log, record);
    sequence = frame.sequence + 1;
    at = end;
  }
  return isIntact;
}

/** The last entry that a damaged batch may hold. Infinity if its records cannot be told apart. */
function lastEntryIn(file: Buffer, from: number, to: number, last_before: number): number {
  // If its last sector is zeroed or cut off, later batches may be gone too.
  if (to > file.length || isZero(file.subarray(0, to), to - 1 - ((to - 1) % SECTOR_BYTES))) return Infinity;
  try {
    const entries = decodeRecords(file.subarray(from, to)).filter((record) => record.type === 'entry');
    return Math.max(last_before + entries.length, entries.at(-1)?.entry.index ?? 0);
  } catch {
    return Infinity;
  }
}

function takeRecord(log: FoundLog, record: LogRecord): void {
  const { entries } = log;
  if (record.type === 'entry') {
    while ((entries.at(-1)?.index ?? 0) >= record.entry.index) entries.pop();
    entries.push(record.entry);
    log.last = record.entry.index;
    log.damaged_to = 0;
  } else if (record.type === 'install') {
    log.stateDirectory = record.stateDirectory;
    if (record.mark.index === 1) log.followsBackup = true;
    if (record.kept) return;
    entries.length = 0;
    log.last = record.mark.index;
  }
}

/** Whether the log has all entries with after < index ≤ last. */
export const hasEntries = ({ entries }: FoundLog, after: number, last: number): boolean =>
  entries.filter(({ index }) => index > after && index <= last).length >= last - after;
