/**
 * Reads an archive file or a backup in pieces. Its member may append to the file or remove it meanwhile.
 *
 * A file is a series of *blocks* of changes. A revision's *stamp* is its time and its user. See archive.ts.
 */
import { hex16 } from '../../common/base/bytes.js';
import { setNewest } from '../../common/base/set-newest.js';
import { sliceSizes } from '../../common/slice-sizes.js';
import type { KnownChange, KnownState } from './divergence.js';
import type { Disk } from '../engine/ports.js';
import { findFrame, FRAME_HEAD, frameAt, payloadOf } from '../log/log-frames.js';
import { asBuffer, toLatin1 } from '../rows/bytes.js';
import { decodeRecord } from '../state/revision-record.js';
import { ARCHIVE_FORMAT, type Block, decodeBlock, PartJoiner } from './blocks.js';
import { type ArchivedRevision, ArchiveError, type FoundFile, type Stamp } from './types.js';
import { createHash } from 'node:crypto';
import { HASH_BYTES } from '../etcd-file/layout.js';

export type ArchiveDisk = Pick<Disk, 'list' | 'size' | 'readPart'>;

const HASH_READ_BYTES = 512 * 1024;
/** How much of a member's last file is compared with the store. */
const END_REVISIONS = 64;
const END_KEYS = 256;

interface PlacedBlock {
  readonly at: number;
  readonly end: number;
  /** Undefined if the block is damaged, or is not from the cluster in the file's name. */
  readonly block: Block | undefined;
}

/** The blocks that begin at the offset `from` or later. Bytes that are not part of a block are skipped. */
export async function* readBlocks(disk: ArchiveDisk, file: FoundFile, from: number): AsyncGenerator<PlacedBlock> {
  const cluster = hex16(file.cluster);
  let at = from;
  let bytes: Buffer = Buffer.alloc(0);
  /** Reads until `bytes` has this length, unless the file ends before. */
  const fill = async (length: number): Promise<void> => {
    if (bytes.length < length)
      bytes = asBuffer(await disk.readPart(file.path, at, length + sliceSizes.archive_read_bytes));
  };
  const skip = (length: number): void => {
    at += length;
    bytes = bytes.subarray(length);
  };
  for (;;) {
    await fill(FRAME_HEAD);
    if (bytes.length < FRAME_HEAD) return;
    const frame = frameAt(bytes, 0);
    if (frame?.sequence !== at) {
      skip(findFrame(bytes, 1, ARCHIVE_FORMAT, at) ?? bytes.length - FRAME_HEAD + 1);
      continue;
    }
    if (frame.segment !== ARCHIVE_FORMAT) {
      const formats = `archive format ${frame.segment}, and this version reads format ${ARCHIVE_FORMAT}`;
      throw new ArchiveError('format', `${file.path} has ${formats}: use a newer version`);
    }
    const length = FRAME_HEAD + frame.length;
    await fill(length);
    if (bytes.length < length) return;
    const payload = payloadOf(bytes, 0, frame);
    const block = payload && decodeBlock(payload);
    yield { at, end: at + length, block: block?.cluster === cluster ? block : undefined };
    skip(length);
  }
}

/** An offset shortly before the first block with this revision or a later one, by bisection. */
async function seek(disk: ArchiveDisk, file: FoundFile, revision: number): Promise<number> {
  const isBefore = async (at: number): Promise<boolean> => {
    for await (const { block } of readBlocks(disk, file, at)) {
      if (block?.parts[0] !== undefined) return block.parts[0].revision < revision;
    }
    return false;
  };
  let low = 0;
  let high = revision > file.revision ? await disk.size(file.path) : 0;
  while (high - low > sliceSizes.archive_read_bytes) {
    const middle = Math.floor((low + high) / 2);
    if (await isBefore(middle)) low = middle;
    else high = middle;
  }
  return low;
}

/** The file's whole revisions from `first` on, in pages that are not empty. */
export async function* readRevisions(
  disk: ArchiveDisk,
  file: FoundFile,
  first: number,
  inflate: boolean,
): AsyncGenerator<ArchivedRevision[], void> {
  const joiner = new PartJoiner(inflate);
  for await (const { block } of readBlocks(disk, file, await seek(disk, file, first))) {
    if (block === undefined || (block.parts.at(-1)?.revision ?? 0) < first) continue;
    const page = joiner.add(block).filter(({ revision }) => revision >= first);
    if (page.length > 0) yield page;
  }
}

/** Reads the stamps of `revisions`, which must ascend. Revisions that the file lacks are skipped. */
export async function readStamps(disk: ArchiveDisk, file: FoundFile, revisions: readonly number[]): Promise<Stamp[]> {
  const stamps: Stamp[] = [];
  let page: readonly Stamp[] = [];
  for (const revision of revisions) {
    if (revision > (page.at(-1)?.revision ?? 0)) {
      const next = await readRevisions(disk, file, revision, false).next();
      if (next.done) break;
      page = next.value;
    }
    const stamp = page.find((each) => each.revision === revision);
    if (stamp !== undefined) stamps.push(stamp);
  }
  return stamps;
}

/** The latest change of each key that changed shortly before `last`, for comparison with a store. */
export async function readLastChanges(disk: ArchiveDisk, file: FoundFile, last: number): Promise<KnownState> {
  const newest = new Map<string, KnownChange>();
  let previous = 0;
  for await (const page of readRevisions(disk, file, Math.max(1, last - END_REVISIONS), true)) {
    // The file may have grown since its end was read.
    for (const { revision, records } of page.filter((each) => each.revision <= last)) {
      // [safety] Revisions lost to compaction or damage may have changed the keys collected so far.
      if (revision !== previous + 1) newest.clear();
      previous = revision;
      for (const record of records) {
        const change = decodeRecord(record, revision);
        setNewest(newest, toLatin1(change.key), change, END_KEYS);
      }
    }
  }
  return { revision: last, newest: [...newest.values()] };
}

/** Checks a backup against the SHA-256 at its end. */
export async function matchesHash(disk: ArchiveDisk, path: string, size: number): Promise<boolean> {
  const end = size - HASH_BYTES;
  if (end <= 0) return false;
  const hash = createHash('sha256');
  for (let at = 0; at < end; at += HASH_READ_BYTES) {
    hash.update(await disk.readPart(path, at, Math.min(HASH_READ_BYTES, end - at)));
  }
  return hash.digest().equals(await disk.readPart(path, end, HASH_BYTES));
}
