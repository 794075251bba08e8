/** Unpacks a snapshot in gzip or zip into a scratch file, since a database's pages are read in no order. */
import { randomUUID } from 'node:crypto';
import { type FileHandle, open, rm, statfs } from 'node:fs/promises';
import { join } from 'node:path';
import { pipeline, Readable } from 'node:stream';
import { crc32, createGunzip } from 'node:zlib';
import { hasMagic } from '../bolt/format.js';
import type { BoltSource } from '../bolt/reader.js';

const CHUNK_BYTES = 256 * 1024;
/** Unpacking leaves this much space free on the disk. */
const SPARE_BYTES = 64 * 1024 * 1024;
/** Enough bytes to recognise each of the formats below. */
const HEAD_BYTES = 512;
const ZIPPED_FILES_MAX = 1_000;

export interface Scratch {
  readonly directory: string;
  /** Stops the unpacking. */
  readonly signal?: AbortSignal;
}

/** The packed formats that a file may have, each with its first bytes as latin-1. */
const formats: Readonly<Record<string, string>> = {
  gzip: '\x1f\x8b',
  zip: 'PK\x03\x04',
  zstd: '\x28\xb5\x2f\xfd',
  xz: '\xfd7zXZ',
  bzip2: 'BZh',
};

function formatOf(head: Buffer): string | undefined {
  const text = head.toString('latin1', 0, HEAD_BYTES);
  return text.startsWith('ustar', 257)
    ? 'tar'
    : Object.entries(formats).find(([, start]) => text.startsWith(start))?.[0];
}

interface Packed {
  readonly name: string;
  readonly chunks: () => AsyncIterable<Buffer>;
  /** The expected CRC-32. Absent for gzip, which verifies its own checksum. */
  readonly crc?: number;
}

/** Null if the file is not packed. The scratch file has no name, so it is gone however the process ends. */
export async function unpack(source: BoltSource, scratch: Scratch): Promise<FileHandle | null> {
  const format = formatOf(source.read(0, Math.min(source.size, HEAD_BYTES)));
  if (format === undefined) return null;
  let file: FileHandle | undefined;
  try {
    const packed = await findSnapshot(source, format);
    const path = join(scratch.directory, `quorate-unpacked-${randomUUID()}`);
    file = await open(path, 'wx+', 0o600);
    await rm(path);
    const crc = await copy(packed.chunks(), file, scratch);
    if (crc !== (packed.crc ?? crc))
      source.refuse('is damaged: its content does not match the checksum of the archive');
    return file;
  } catch (error) {
    await file?.close();
    const { code, message } = error as NodeJS.ErrnoException;
    if (code?.startsWith('Z_') === true) source.refuse(`is a ${format} file that is damaged or truncated: ${message}`);
    throw error;
  }
}

/** An archive may hold other files too, as RKE's does. */
async function findSnapshot(source: BoltSource, format: string): Promise<Packed> {
  const found: Packed[] = [];
  for (const packed of await contentsOf(source, format)) {
    const head = await headOf(packed.chunks());
    if (hasMagic(head)) found.push(packed);
    else if (formatOf(head) === 'tar') source.refuse(`is packed with tar and ${format}: unpack it`);
  }
  const [snapshot, other] = found;
  if (snapshot === undefined) return source.refuse(`is a ${format} file without an etcd snapshot in it`);
  if (other === undefined) return snapshot;
  const names = [snapshot, other].map(({ name }) => JSON.stringify(name)).join(' and ');
  return source.refuse(`holds several snapshots, such as ${names}: unpack the one that you want`);
}

async function contentsOf(source: BoltSource, format: string): Promise<readonly Packed[]> {
  if (format === 'zip') return zippedFiles(source);
  if (format !== 'gzip') source.refuse(`is packed with ${format}: unpack it`);
  // The callback can ignore errors, because they also reach the reader of the last stream.
  const chunks = () =>
    pipeline(streamOf(source, 0, source.size), createGunzip({ chunkSize: CHUNK_BYTES }), () => undefined);
  return [{ name: '', chunks }];
}

async function zippedFiles(source: BoltSource): Promise<readonly Packed[]> {
  const { fromRandomAccessReaderPromise, RandomAccessReader } = await import('yauzl');
  class Reader extends RandomAccessReader {
    override _readStreamForRange = (start: number, end: number) => streamOf(source, start, end);
  }
  const damaged = (error: Error): never =>
    source.refuse(`is a zip archive that is damaged or truncated: ${error.message}`);
  // No name becomes a path here, so none is decoded and refused as unsafe.
  const options = { autoClose: false, decodeStrings: false };
  const zip = await fromRandomAccessReaderPromise(new Reader(), source.size, options).catch(damaged);
  if (zip.entryCount > ZIPPED_FILES_MAX)
    source.refuse(`is a zip archive of ${zip.entryCount} files: unpack the snapshot`);
  const entries = await Array.fromAsync(zip.eachEntry()).catch(damaged);
  if (!entries.every((entry) => entry.canDecodeFileData()))
    source.refuse('is encrypted, or packed in an unusual way: unpack it');
  return entries.map((entry) => ({
    name: entry.fileNameRaw.toString(),
    crc: entry.crc32,
    async *chunks() {
      try {
        yield* await zip.openReadStreamPromise(entry);
      } catch (error) {
        damaged(error as Error);
      }
    },
  }));
}

function streamOf(source: BoltSource, start: number, end: number): Readable {
  function* chunks(): Generator<Buffer> {
    for (let at = start; at < end; at += CHUNK_BYTES) yield source.read(at, Math.min(CHUNK_BYTES, end - at));
  }
  return Readable.from(chunks(), { objectMode: false });
}

async function headOf(chunks: AsyncIterable<Buffer>): Promise<Buffer> {
  let head = Buffer.alloc(0);
  for await (const chunk of chunks) {
    head = Buffer.concat([head, chunk]);
    if (head.length >= HEAD_BYTES) break;
  }
  return head;
}

/** Returns the CRC-32. A small file can unpack to any size, so this stops before it has filled the disk. */
async function copy(chunks: AsyncIterable<Buffer>, file: FileHandle, { directory, signal }: Scratch): Promise<number> {
  const { bavail, blocks, bsize } = await statfs(directory);
  let left_bytes = blocks === 0 ? Infinity : bavail * bsize - SPARE_BYTES;
  let crc = 0;
  for await (const chunk of chunks) {
    signal?.throwIfAborted();
    left_bytes -= chunk.length;
    if (left_bytes < 0)
      throw Object.assign(new Error(`no space to unpack the snapshot in ${directory}`), { code: 'ENOSPC' });
    crc = crc32(chunk, crc);
    await file.appendFile(chunk);
  }
  return crc;
}
