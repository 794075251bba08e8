/** Reads an archive file or a backup in pieces. Its member may append to the file or remove it meanwhile. */
import { hex16 } from '../../common/base/bytes.js';
import type { Disk } from '../engine/ports.js';
import { findFrame, FRAME_HEAD, frameAt, payloadOf } from '../log/log-frames.js';
import { asBuffer } from '../rows/bytes.js';
import { ARCHIVE_FORMAT, type Block, decodeBlock, PartJoiner } from './blocks.js';
import { type ArchivedRevision, ArchiveError, type FoundFile } from './types.js';
import { createHash } from 'node:crypto';
import { HASH_BYTES } from '../etcd-file/layout.js';

export type ArchiveDisk = Pick<Disk, 'list' | 'size' | 'readPart'>;

const READ_BYTES = 128 * 1024;

interface PlacedBlock {
  readonly at: number;
  readonly end: number;
  /** Undefined if it is damaged, or belongs to another cluster than the file's name says. */
  readonly block: Block | undefined;
}

/** The blocks that begin at the offset `from` or later. Bytes that are no block are passed over. */
export async function* readBlocks(disk: ArchiveDisk, file: FoundFile, from: number): AsyncGenerator<PlacedBlock> {
  const cluster = hex16(file.cluster);
  let at = from;
  let bytes: Buffer = Buffer.alloc(0);
  const fill = async (length: number): Promise<boolean> => {
    if (bytes.length < length) bytes = asBuffer(await disk.readPart(file.path, at, length + READ_BYTES));
    return bytes.length >= length;
  };
  while (await fill(FRAME_HEAD)) {
    const frame = frameAt(bytes, 0);
    let length: number;
    if (frame?.sequence === at) {
      if (frame.segment !== ARCHIVE_FORMAT) {
        const formats = `archive format ${frame.segment}, and this version reads format ${ARCHIVE_FORMAT}`;
        throw new ArchiveError('format', `${file.path} has ${formats}: use a newer version`);
      }
      length = FRAME_HEAD + frame.length;
      if (!(await fill(length))) return;
      const payload = payloadOf(bytes, 0, frame);
      const block = payload && decodeBlock(payload);
      yield { at, end: at + length, block: block?.cluster === cluster ? block : undefined };
    } else length = findFrame(bytes, 1, ARCHIVE_FORMAT, at) ?? bytes.length - FRAME_HEAD + 1;
    at += length;
    bytes = bytes.subarray(length);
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
  while (high - low > READ_BYTES) {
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

const HASH_READ_BYTES = 512 * 1024;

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
