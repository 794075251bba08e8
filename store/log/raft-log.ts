/**
 * The Raft log on disk. Its entries are also kept in memory, where Raft reads them synchronously. That *view* changes
 * only after a write is durable.
 *
 * A *batch* is the records of one call: entries, the hard state (term, vote and commit index), or a note of a trim or a
 * snapshot. It takes one write and one sync, as a checksummed *frame* (log-frames.ts) at the end of the newest
 * *segment* file. Zeros are written ahead of the frames, so that most syncs change no file metadata. A batch is *torn*
 * if a crash has interrupted its write (log-recovery.ts). One byte after the last frame, the *terminator*, shows that
 * the log really ends there (log-tail.ts).
 */
import { invariant, InvariantError } from '../../common/base/invariant.js';
import type { ClusterId, Entry, HardState, Index, Member, SnapshotMark, Term } from '../../common/raft-types.js';
import { term } from '../../common/raft-types.js';
import { clusterIdOf, firstEntryOf } from '../first-entry.js';
import { applyRecord, emptyContent, lastIndex, type LogContent, logStateOf, sliceOf, termAt } from './log-state.js';
import { FRAME_HEAD, type FramePosition, sealFrame } from './log-frames.js';
import { type LogReading, noteRecord, readLog, type SegmentInfo } from './log-recovery.js';
import { encodeRecords, type LogRecord } from './log-records.js';
import { holeAhead, type LogOptions, RESERVE_SHARE, spaceAhead } from './log-options.js';
import { encodeSegmentHead, LOG_DIRECTORY, segmentPath } from './log-segments.js';
import { terminatorOf } from './log-tail.js';
import { openVoteFile, writeVote } from './vote-file.js';
import type { Bootstrap, LogState, LogStore } from '../ports.js';
import { DamagedError, DirectoryError, DiskError, isDiskFull } from '../errors.js';
import type { Disk, DiskFile } from '../engine/ports.js';

export class RaftLog implements LogStore {
  #content: LogContent = emptyContent();
  #segments: SegmentInfo[] = [];
  #nextFrame: FramePosition = { segment: 1, sequence: 1, chain: 0 };
  #position = 0;
  /** The file is filled with zeros up to here. The rest of it is a hole. */
  #allocated = 0;
  #file: DiskFile | null = null;
  #voteFile: DiskFile | null = null;
  /** The result of `read`, kept until the log is opened. */
  #reading: LogReading | null = null;
  #failure: Error | null = null;
  /** The number of running and queued operations. */
  #operations = 0;
  readonly #waiting: (() => void)[] = [];
  written_bytes = 0;

  constructor(
    private readonly disk: Disk,
    private readonly options: LogOptions,
  ) {}

  get start(): SnapshotMark {
    return this.#content.start;
  }
  get last(): Index {
    return lastIndex(this.#content);
  }
  get bytes(): number {
    return this.#content.bytes;
  }
  get firstMembers(): readonly Member[] | null {
    return this.#content.firstMembers;
  }
  termAt(at: Index): Term | undefined {
    return termAt(this.#content, at);
  }
  slice(from: Index, to: Index, bytes_max: number): readonly Entry[] {
    return sliceOf(this.#content, from, to, bytes_max);
  }

  read(expectsTerminator = true): Promise<LogState> {
    if (this.#file === null && this.#failure instanceof DiskError) this.#failure = null;
    return this.#inTurn('read', async () => logStateOf((await this.#read(expectsTerminator)).content));
  }

  open(): Promise<LogState> {
    return this.#inTurn('open', async () => {
      const reading = this.#reading ?? (await this.#read(true));
      this.#reading = null;
      await this.disk.makeDirectory(LOG_DIRECTORY);
      await (reading.unmade ? this.#makeSegment() : this.#continueSegment(reading));
      if (reading.oldTerminator !== null) {
        const previous = await this.disk.open(segmentPath(this.#nextFrame.segment - 1));
        await finishSegment(previous, reading.oldTerminator).finally(() => previous.close());
      }
      this.#voteFile ??= await openVoteFile(this.disk, this.#content.hardState);
      for (const number of reading.leftOver) await this.disk.remove(segmentPath(number));
      await this.#removeOldSegments();
      return logStateOf(this.#content);
    });
  }

  async #read(expectsTerminator: boolean): Promise<LogReading> {
    invariant(this.#file === null, 'a log that is open is not opened again');
    const reading = await readLog(this.disk, expectsTerminator);
    this.#content = reading.content;
    this.#segments = reading.segments;
    this.#nextFrame = reading.nextFrame;
    this.#reading = reading;
    return reading;
  }

  /** [safety] Writes to a deleted file succeed, and are lost with the process. */
  async requireInPlace(): Promise<void> {
    const file = this.#file;
    // Errors are ignored: a failing disk fails the next write too, and the file may have been closed meanwhile.
    const isInPlace = await file?.isInPlace().catch(() => true);
    if (isInPlace !== false || file !== this.#file) return;
    this.#failure = new DamagedError(
      `${segmentPath(this.#nextFrame.segment)} has vanished: the data directory was deleted, moved or unmounted ` +
        'while the node ran. If it still exists, put it back and restart the node',
    );
    throw this.#failure;
  }

  bootstrap(bootstrap: Bootstrap): Promise<LogState> {
    return this.#inTurn('bootstrap', async () => {
      const { cluster, start, hardState } = this.#content;
      const isEmpty = cluster === null && this.last === 0 && start.index === 0;
      invariant(isEmpty, 'a cluster is bootstrapped into an empty log', { cluster });
      await this.#append([
        { type: 'hardState', hardState: { ...hardState, currentTerm: term(Math.max(1, hardState.currentTerm)) } },
        { type: 'bootstrap', cluster: clusterIdOf(bootstrap) },
        { type: 'entry', entry: firstEntryOf(bootstrap) },
      ]);
      return logStateOf(this.#content);
    });
  }

  write(batch: { readonly hardState: HardState; readonly entries: readonly Entry[] }): Promise<void> {
    return this.#inTurn('write', () => {
      const records: LogRecord[] = [];
      const { start, last } = this;
      let previous = (batch.entries[0]?.index ?? last + 1) - 1;
      const facts = { previous, start: start.index, last };
      invariant(previous >= start.index && previous <= last, 'entries follow the log or replace its end', facts);
      for (const entry of batch.entries) {
        invariant(entry.index === previous + 1, 'entries of a batch follow each other', {
          entry: entry.index,
          previous,
        });
        previous = entry.index;
        records.push({ type: 'entry', entry });
      }
      // [safety] The hard state goes last, since a command may end in zeros and look torn. log-tail.ts relies on this.
      const { hardState } = batch;
      records.push({ type: 'hardState', hardState });
      const { currentTerm, votedFor } = this.#content.hardState;
      if (hardState.currentTerm === currentTerm && hardState.votedFor === votedFor) {
        return this.#append(records, hardState);
      }
      return this.#appendWithVote(records, hardState);
    });
  }

  /** [safety] Both copies of a new term or vote are durable before it is sent. They are written at the same time. */
  async #appendWithVote(records: readonly LogRecord[], hardState: HardState): Promise<void> {
    invariant(this.#voteFile !== null, 'the log is open');
    await together(writeVote(this.#voteFile, hardState), this.#append(records, hardState));
  }

  trim(mark: SnapshotMark): Promise<void> {
    return this.#inTurn('trim', async () => {
      if (mark.index <= this.start.index) return;
      invariant(this.termAt(mark.index) === mark.term, 'a log is trimmed at an entry it holds', {
        mark,
        last: this.last,
      });
      await this.#append([{ type: 'trim', mark }]);
      await this.#removeOldSegments();
    });
  }

  install(mark: SnapshotMark, stateDirectory: string, cluster: ClusterId): Promise<void> {
    return this.#inTurn('install', async () => {
      // A snapshot may be at the log's start itself: the log is intact, and the snapshot restores a lost state.
      invariant(mark.index >= this.start.index, 'an installed snapshot is not older than the log', { mark });
      const kept = this.termAt(mark.index) === mark.term;
      await this.#append([{ type: 'install', mark, stateDirectory, cluster, kept }]);
      await this.#removeOldSegments();
    });
  }

  /** [safety] Appends an empty batch, so that a flipped bit in the last real batch is damage, not a torn tail. */
  async close(): Promise<void> {
    // Waits for earlier operations. If one fails, its own caller gets the error.
    await this.#inTurn('close', () => Promise.resolve()).catch(() => undefined);
    try {
      if (this.#failure === null && this.#file !== null) await this.#inTurn('close', () => this.#append([]));
    } finally {
      const files = [this.#file, this.#voteFile];
      this.#file = null;
      this.#voteFile = null;
      this.#reading = null;
      for (const file of files) await file?.close();
    }
  }

  /**
   * Runs operations one at a time. The `log` actor never overlaps its operations, so each of them begins at once.
   * [safety] After a failed write or sync nothing is known about the file: every later call fails with the same error,
   * and no sync is tried again, until the log is closed and read anew.
   */
  async #inTurn<T>(what: string, work: () => Promise<T>): Promise<T> {
    this.#operations++;
    if (this.#operations > 1) await new Promise<void>((resolve) => this.#waiting.push(resolve));
    try {
      if (this.#failure === null) return await work();
    } catch (error) {
      if (!(error instanceof Error) || isBugOrBadData(error)) throw error;
      this.#failure = new DiskError(`raft log: ${what} failed: ${error.message}; the log accepts no more writes`, {
        cause: error,
      });
    } finally {
      this.#operations--;
      this.#waiting.shift()?.();
    }
    throw this.#failure;
  }

  #append(records: readonly LogRecord[], hardState = this.#content.hardState): Promise<void> {
    const isFull = this.#position >= this.options.segment_bytes;
    return isFull ? this.#writeInNextSegment(records, hardState) : this.#writeBatch(records, hardState);
  }

  /** [safety] One synced write; the view changes only when it has succeeded. */
  async #writeBatch(records: readonly LogRecord[], hardState: HardState): Promise<void> {
    const file = this.#requireFile();
    const bytes = encodeRecords(records, 1);
    const frame_bytes = bytes.length - 1;
    const chain = sealFrame(bytes.subarray(0, frame_bytes), this.#nextFrame);
    bytes[frame_bytes] = terminatorOf(hardState);
    const end = this.#position + frame_bytes;
    const ahead_bytes = spaceAhead(bytes.length, this.options);
    if (end + FRAME_HEAD + RESERVE_SHARE * ahead_bytes <= this.#allocated)
      await file.writeSynced(bytes, this.#position);
    else await this.#writeAndGrow(file, bytes, ahead_bytes);
    this.#position = end;
    this.written_bytes += frame_bytes;
    this.#nextFrame = { ...this.#nextFrame, sequence: this.#nextFrame.sequence + 1, chain };
    for (const record of records) {
      applyRecord(this.#content, record);
      noteRecord(this.#segments, record);
    }
  }

  /** [safety] The file is durably extended before a batch is written. So a file that ends inside a batch is damaged. */
  async #writeAndGrow(file: DiskFile, bytes: Uint8Array, ahead_bytes: number): Promise<void> {
    const needed_bytes = this.#position + bytes.length + FRAME_HEAD;
    if (needed_bytes > file.size) {
      await file.truncate(needed_bytes);
      await file.sync();
    }
    await file.write(bytes, this.#position).catch(async (error: unknown) => {
      // The batch was never acknowledged, and the terminator says so to the next start.
      const head = Buffer.concat([this.#terminator()], FRAME_HEAD);
      if (isDiskFull(error)) await file.write(head, this.#position).catch(() => undefined);
      throw error;
    });
    const zerosFrom = Math.max(this.#allocated, needed_bytes);
    this.#allocated = zerosFrom + ahead_bytes;
    await file.allocate(this.#allocated, zerosFrom);
    const wanted_bytes = needed_bytes + holeAhead(bytes.length, this.options);
    if (wanted_bytes > file.size) await addHole(file, wanted_bytes);
    await file.sync();
  }

  async #writeInNextSegment(records: readonly LogRecord[], hardState: HardState): Promise<void> {
    const file = this.#requireFile();
    const end = this.#position;
    // The hole moves to the new segment.
    const hole_bytes = file.size - this.#allocated;
    if (hole_bytes > 0) await file.truncate(this.#allocated);
    this.#nextFrame = { ...this.#nextFrame, segment: this.#nextFrame.segment + 1 };
    this.#segments.push({ number: this.#nextFrame.segment, highest: 0 });
    try {
      await this.#makeSegment(hole_bytes);
      await together(finishSegment(file, end), this.#writeBatch(records, hardState));
    } finally {
      // Otherwise `close` will.
      if (this.#file !== file) await file.close();
    }
  }

  /** [safety] The file, its header and its directory entry are durable before the first batch is written to it. */
  async #makeSegment(hole_bytes = 0): Promise<void> {
    const file = await this.disk.open(segmentPath(this.#nextFrame.segment));
    this.#file = file;
    if (file.size > 0) await file.truncate(0);
    const head = encodeSegmentHead(this.#nextFrame, this.#content);
    await file.write(Buffer.concat([head, this.#terminator()]), 0);
    await file.allocate(head.length + spaceAhead(0, this.options));
    this.#allocated = file.size;
    if (hole_bytes > 0) await addHole(file, this.#allocated + hole_bytes);
    await file.sync();
    await this.disk.syncDirectory(LOG_DIRECTORY);
    this.#position = head.length;
  }

  /**
   * [safety] The last batch may exist only in the page cache: never synced before a kill, or marked clean after a
   * failed sync. It is rewritten and synced before anything relies on it. A torn tail is erased before the first new
   * batch, so that its bytes are never read as records.
   */
  async #continueSegment(reading: LogReading): Promise<void> {
    const file = await this.disk.open(segmentPath(this.#nextFrame.segment));
    this.#file = file;
    this.#position = reading.position;
    if (reading.tornEnd !== null) await this.#eraseTail(file, reading.position, reading.tornEnd);
    await file.write(Buffer.concat([reading.lastWrite.bytes, this.#terminator()]), reading.lastWrite.at);
    await file.allocate(reading.position + spaceAhead(0, this.options));
    this.#allocated = file.size;
    await file.sync();
    await this.disk.syncDirectory(LOG_DIRECTORY);
  }

  /**
   * The torn batch's head is erased last, because it tells recovery which of the following bytes are only payload. The
   * file may have a hole after `end`, which a full disk has no space to fill.
   */
  async #eraseTail(file: DiskFile, position: number, end: number): Promise<void> {
    const headEnd = Math.min(end, position + FRAME_HEAD);
    await file.write(new Uint8Array(end - headEnd), headEnd);
    await file.sync();
    await file.write(Buffer.concat([this.#terminator()], Math.max(1, headEnd - position)), position);
  }

  #terminator(): Uint8Array {
    return Uint8Array.of(terminatorOf(this.#content.hardState));
  }

  /** [safety] Runs only once the record that moved the log's start is durable. Removes the oldest first. */
  async #removeOldSegments(): Promise<void> {
    while (this.#segments.length > 1 && (this.#segments[0] as SegmentInfo).highest <= this.start.index) {
      const oldest = this.#segments.shift() as SegmentInfo;
      await this.disk.remove(segmentPath(oldest.number));
    }
  }

  #requireFile(): DiskFile {
    invariant(this.#file !== null, 'the log is open');
    return this.#file;
  }
}

/** [safety] Without its terminator, a segment cannot pass for the end of the log if the next one is lost. */
const finishSegment = (file: DiskFile, end: number): Promise<void> => file.writeSynced(Uint8Array.of(0), end);

/** Writes that wait for the disk at the same time. Even after a failure, none is left running. */
async function together(...writes: readonly Promise<void>[]): Promise<void> {
  await Promise.allSettled(writes);
  await Promise.all(writes);
}

/** The hole only saves a sync, so the log goes on without it if the file may not be that large. */
async function addHole(file: DiskFile, size: number): Promise<void> {
  try {
    await file.truncate(size);
  } catch (error) {
    if ((error as { readonly code?: unknown }).code !== 'EFBIG') throw error;
  }
}

/** A bug or bad data on disk, as opposed to an I/O failure. */
function isBugOrBadData(error: Error): boolean {
  return error instanceof InvariantError || error instanceof DamagedError || error instanceof DirectoryError;
}
