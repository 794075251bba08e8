/**
 * The Engine on RocksDB: the part common to both npm bindings (package-rocksdb.ts and package-rocksdb-js.ts), which
 * support different platforms.
 */
import { copyFile, link, mkdir, readdir, rename, rm, statfs } from 'node:fs/promises';
import { platform } from 'node:os';
import { join } from 'node:path';
import { type BatchPages, pagesOfBatch } from './batch-pages.js';
import { QuorateError } from '../../common/api/errors.js';
import { type FileChecksums, openChecksums } from './file-checksums.js';
import { syncPath } from './file-disk.js';
import { ignoreMissing } from './ignore-missing.js';
import { asBuffer } from '../rows/bytes.js';
import { DamagedStateError, DiskError } from '../errors.js';
import { type Engine, type EngineBatch, type EngineFactory, type EnginePair } from './ports.js';

const KiB = 1024;
const MiB = 1024 * KiB;

/** How much memory and how many files RocksDB may take, whichever package brings it. */
export const rocksLimits = { cache_bytes: 64 * MiB, write_buffer_bytes: 64 * MiB, open_files: 1000 } as const;

/** An npm binding of RocksDB. Its errors carry RocksDB's own text. */
export interface RocksPackage {
  /** Creates the database if it is missing. */
  open(path: string): Promise<RocksDatabase>;
  /** Rebuilds a database from the remaining files; null if the binding cannot do that. */
  readonly repair: ((path: string) => Promise<void>) | null;
}

export interface RocksDatabase {
  getMany(keys: readonly Buffer[]): Promise<readonly (Uint8Array | undefined)[]>;
  write(pages: BatchPages, sync: boolean): Promise<void>;
  /** Pins its snapshot at the call. */
  iterate(from: Buffer, to: Buffer, page_bytes: number): RocksPages;
  /** Deletes in unsynced batches of its own. */
  clear(from: Buffer, to: Buffer): Promise<void>;
  size_bytes(): number;
  /** Rewrites all data files. */
  compact(): Promise<void>;
  /** Flushes the memtables, for a binding whose close() would block the event loop to do so. */
  flush(): Promise<void>;
  close(): Promise<void>;
}

export interface RocksPages {
  /** Null after the last page. */
  next(): Promise<readonly EnginePair[] | null>;
  end(): Promise<void>;
}

/** Runs `work` and classifies its failure as damage, a disk error or neither. */
async function call<T>(operation: string, work: () => Promise<T>): Promise<T> {
  try {
    return await work();
  } catch (error) {
    throw error instanceof Error ? asDiskError(operation, error) : error;
  }
}

/**
 * RocksDB's text is all there is to go by: "IO error: No space left on device: …", "Corruption: block checksum
 * mismatch", with or without some words of the package before it.
 */
function asDiskError(operation: string, error: Error): Error {
  const { message } = error;
  // On opening, a missing file or invalid stored options also mean damage.
  const isDamage = operation === 'open' ? /corruption|no such file|invalid argument/i : /(^|: )corruption/i;
  if (isDamage.test(message)) {
    return new DamagedStateError(`rocksdb: ${operation}: ${message}`, { cause: error });
  }
  if (!/no space left|io error|disk quota/i.test(message)) return error;
  const full = /no space left|disk quota/i.test(message);
  const wrapped = new DiskError(`rocksdb: ${operation}: ${message}`, { cause: error });
  return Object.assign(wrapped, { code: full ? 'ENOSPC' : 'EIO' });
}

/** Engines in directories below the data directory. */
export class RocksEngineFactory implements EngineFactory {
  constructor(
    private readonly root: string,
    private readonly rocksdb: RocksPackage,
  ) {}

  async open(directory: string): Promise<Engine> {
    const path = join(this.root, directory);
    await mkdir(path, { recursive: true, mode: 0o700 });
    const checksums = await openChecksums(path);
    const db = await call('open', () => this.rocksdb.open(path));
    void checksums.update();
    return new RocksEngine(db, checksums, path);
  }

  async destroy(directory: string): Promise<void> {
    const path = join(this.root, directory);
    // Renamed first, so that a crash during the removal leaves no partial database under this name.
    const leaving = `${path}.gone`;
    await rm(leaving, { recursive: true, force: true });
    await rename(path, leaving).catch(ignoreMissing);
    await rm(leaving, { recursive: true, force: true });
  }

  async list(parent: string): Promise<readonly string[]> {
    const path = join(this.root, parent);
    const entries = await readdir(path, { withFileTypes: true }).catch(ignoreMissing);
    return (entries ?? [])
      .filter((entry) => entry.isDirectory())
      .map((entry) => entry.name)
      .sort();
  }

  async repair(damaged: string, into: string): Promise<boolean> {
    const path = join(this.root, into);
    const { repair } = this.rocksdb;
    if (repair === null) return false;
    try {
      await openChecksums(join(this.root, damaged));
    } catch {
      // A data file is damaged: RocksDB would leave it out, or end the process over it.
      return false;
    }
    await copyFiles(join(this.root, damaged), path);
    await call('repair', () => repair(path));
    // Where RocksDB puts the data files that it could not read to their ends.
    const lost = await readdir(join(path, 'lost')).catch(ignoreMissing);
    return lost === undefined || lost.every((name) => !name.endsWith('.sst'));
  }
}

/** Data files are immutable, so a hard link is as good as a copy. */
async function copyFiles(from: string, to: string): Promise<void> {
  await rm(to, { recursive: true, force: true });
  await mkdir(to, { recursive: true, mode: 0o700 });
  for (const entry of await readdir(from, { withFileTypes: true })) {
    if (!entry.isFile()) continue;
    const source = join(from, entry.name);
    const copy = join(to, entry.name);
    if (entry.name.endsWith('.sst')) await link(source, copy);
    else await copyFile(source, copy);
  }
}

class RocksEngine implements Engine {
  #closing: Promise<void> | null = null;
  #reclaiming: Promise<void> | null = null;

  constructor(
    private readonly db: RocksDatabase,
    private readonly checksums: FileChecksums,
    private readonly path: string,
  ) {}

  async getMany(keys: readonly Uint8Array[]): Promise<readonly (Uint8Array | undefined)[]> {
    this.#mustBeOpen();
    if (keys.length === 0) return [];
    return call('get', () => this.db.getMany(keys.map(asBuffer)));
  }

  async write(batch: EngineBatch, sync: boolean): Promise<void> {
    this.#mustBeOpen();
    await call('write', () => this.db.write(pagesOfBatch(batch), sync));
    // [safety] On macOS, RocksDB's fsync leaves the data in the drive's cache. Node.js's sync flushes that whole cache.
    if (sync && platform() === 'darwin') await call('write', () => syncPath(this.path));
  }

  iterate(from: Uint8Array, to: Uint8Array, page_bytes = 64 * KiB): AsyncIterable<readonly EnginePair[]> {
    this.#mustBeOpen();
    return pagesOf(this.db.iterate(asBuffer(from), asBuffer(to), page_bytes));
  }

  async deleteRange(from: Uint8Array, to: Uint8Array): Promise<void> {
    this.#mustBeOpen();
    await call('clear', () => this.db.clear(asBuffer(from), asBuffer(to)));
  }

  async size_bytes(): Promise<number> {
    this.#mustBeOpen();
    // This method is called as writes accumulate, which is also when new files appear.
    void this.checksums.update();
    return this.db.size_bytes();
  }

  /** By itself RocksDB compacts only after hundreds of megabytes more were written. */
  async reclaim(kept_bytes = 0): Promise<void> {
    const { bavail, bsize } = await statfs(this.path);
    this.#mustBeOpen();
    // A rewrite that fills the disk would stop the node. It begins by flushing the whole write buffer.
    const needed_bytes = kept_bytes + Math.min(this.db.size_bytes(), rocksLimits.write_buffer_bytes);
    if (bavail * bsize < needed_bytes) {
      const text = `quorate: rewriting the store needs ${needed_bytes} bytes of free disk space, but has only`;
      throw new QuorateError('ResourceExhausted', `${text} ${bavail * bsize}`);
    }
    this.#reclaiming = call('reclaim', () => this.db.compact());
    await this.#reclaiming;
  }

  async close(): Promise<void> {
    this.#closing ??= this.#close();
    await this.#closing;
  }

  async #close(): Promise<void> {
    // A rewrite cannot be cancelled. Its failure goes to its caller.
    await this.#reclaiming?.catch(() => undefined);
    // If the flush fails, the data is still in RocksDB's write-ahead log.
    await this.db.flush().catch(() => undefined);
    await this.checksums.update();
    await call('close', () => this.db.close());
  }

  #mustBeOpen(): void {
    if (this.#closing !== null) throw new Error('the engine is closed');
  }
}

/** Not a generator: one that was never started runs no cleanup, and would pin its snapshot. */
function pagesOf(pages: RocksPages): AsyncIterableIterator<readonly EnginePair[]> {
  let ended = false;
  const end = async (): Promise<{ done: true; value: undefined }> => {
    if (!ended) {
      ended = true;
      await call('end iteration', () => pages.end());
    }
    return { done: true, value: undefined };
  };
  return {
    [Symbol.asyncIterator]() {
      return this;
    },
    async next() {
      if (ended) return { done: true, value: undefined };
      const page = await call('iterate', () => pages.next());
      return page === null ? end() : { done: false, value: page };
    },
    return: end,
  };
}
