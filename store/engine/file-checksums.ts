/**
 * Checksums of the engine's data files, which are never written to once they are made. RocksDB reads them without
 * looking at its own, and may then end the whole process over what it cannot understand: so a damaged file is found
 * before RocksDB opens it. A file that was made just before a crash has no checksum yet, and gets it then.
 *
 *     CHECKSUMS    crc32c of what follows, in hex | a line for each data file: its name, size and crc32c
 */
import type { Stats } from 'node:fs';
import { open, readdir, readFile, rename, stat, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { crc32c } from '@node-rs/crc32';
import { ignoreMissing } from './ignore-missing.js';
import { DamagedStateError } from '../errors.js';

const LIST = 'CHECKSUMS';
const CHUNK_BYTES = 1024 * 1024;
/** With these bytes RocksDB ends a data file; one without them is still being written. */
const LAST_BYTES = Buffer.from('f7cff485b741e288', 'hex');

export interface FileChecksums {
  /** Adds the files created since the last call. Best effort: it never rejects. */
  update(): Promise<void>;
}

interface DataFile {
  /** Size and crc32c. */
  readonly sum: string;
  /** Inode and modification time. They identify the file, because RocksDB reuses the number of a lost one. */
  readonly made: string;
}

/** Throws DamagedStateError when a data file is not what it was. */
export async function openChecksums(directory: string): Promise<FileChecksums> {
  const listed = await readList(directory);
  const known = new Map<string, DataFile>();
  for (const name of await dataFiles(directory)) {
    const sum = listed.get(name);
    if (sum === undefined) continue;
    const file = await readDataFile(join(directory, name));
    if (file?.sum !== sum) throw new DamagedStateError(`store: the data file ${name} does not match its checksum`);
    known.set(name, file);
  }
  let updating: Promise<void> | null = null;
  return {
    update() {
      updating ??= takeIn(directory, known).finally(() => {
        updating = null;
      });
      return updating;
    },
  };
}

async function takeIn(directory: string, known: Map<string, DataFile>): Promise<void> {
  try {
    const names = await dataFiles(directory);
    let isNew = false;
    for (const name of names) {
      const path = join(directory, name);
      if ((await stat(path).then(madeAt, ignoreMissing)) === known.get(name)?.made) continue;
      const file = await readDataFile(path, true);
      if (file === undefined) continue;
      known.set(name, file);
      isNew = true;
    }
    if (!isNew) return;
    for (const name of known.keys()) if (!names.includes(name)) known.delete(name);
    await writeList(directory, known);
  } catch {
    // A full disk, or one that does not answer: the next time will do.
  }
}

const dataFiles = async (directory: string): Promise<string[]> =>
  (await readdir(directory)).filter((name) => name.endsWith('.sst'));

const madeAt = ({ ino, mtimeMs }: Stats): string => `${ino} ${mtimeMs}`;

/** Undefined where a compaction has taken it away, and where it is still being written. */
async function readDataFile(path: string, isNew = false): Promise<DataFile | undefined> {
  const file = await open(path).catch(ignoreMissing);
  if (file === undefined) return undefined;
  try {
    const chunk = Buffer.allocUnsafe(CHUNK_BYTES);
    let size = 0;
    let sum = 0;
    let last = Buffer.alloc(0);
    for (;;) {
      const { bytesRead } = await file.read(chunk, 0, CHUNK_BYTES, size);
      if (bytesRead === 0) break;
      const read = chunk.subarray(0, bytesRead);
      last = Buffer.concat([last, read.subarray(-LAST_BYTES.length)]).subarray(-LAST_BYTES.length);
      sum = crc32c(read, sum);
      size += bytesRead;
    }
    if (isNew && !last.equals(LAST_BYTES)) return undefined;
    // [safety] Else a crash could leave the checksum of bytes that never came to the disk.
    if (isNew) await file.sync();
    return { sum: `${size} ${sum.toString(16)}`, made: madeAt(await file.stat()) };
  } finally {
    await file.close();
  }
}

/** A damaged or missing list counts as empty. */
async function readList(directory: string): Promise<Map<string, string>> {
  const text = await readFile(join(directory, LIST), 'utf8').catch(() => '');
  const end = text.indexOf('\n') + 1;
  const rows = text.slice(end);
  if (end === 0 || text.slice(0, end - 1) !== crc32c(rows).toString(16)) return new Map();
  return new Map(
    rows
      .split('\n')
      .filter((row) => row !== '')
      .map((row): [string, string] => [row.slice(0, row.indexOf(' ')), row.slice(row.indexOf(' ') + 1)]),
  );
}

async function writeList(directory: string, known: ReadonlyMap<string, DataFile>): Promise<void> {
  const rows = Array.from(known, ([name, { sum }]) => `${name} ${sum}\n`).join('');
  const next = join(directory, `${LIST}.next`);
  await writeFile(next, `${crc32c(rows).toString(16)}\n${rows}`);
  await rename(next, join(directory, LIST));
}
