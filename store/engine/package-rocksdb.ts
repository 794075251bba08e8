/** RocksDB from the npm package `rocksdb`: the only file that imports it, and the one place that knows its traps. */
import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { BatchPages } from './batch-pages.js';
import { type RocksDatabase, rocksLimits, type RocksPackage, type RocksPages } from './rocks-engine.js';
import { reading } from './rocks-errors.js';
import { asBuffer } from '../rows/bytes.js';
import { DirectoryError } from '../errors.js';
import type { EnginePair, EngineWrite } from './ports.js';
import rocksdb from 'rocksdb';

const openOptions = {
  // Keys and values are small and often compressed already; CPU time is scarcer than disk space.
  compression: false,
  cacheSize: rocksLimits.cache_bytes,
  writeBufferSize: rocksLimits.write_buffer_bytes,
  blockSize: 8 * 1024,
  maxOpenFiles: rocksLimits.open_files,
};

const FIRST_KEY = Buffer.from([0]);
const PAST_LAST_KEY = Buffer.from([0xff]);
/** No row has either of these keys, so deleting them is harmless. */
const DELETIONS_AT_BOTH_ENDS = ['\x00unused', '\xfeunused'].map((key): EngineWrite => ({
  type: 'delete',
  key: Buffer.from(key, 'latin1'),
}));

type Callback<T> = (error: Error | null | undefined, value: T) => void;

/** The part of the binding that is used here. Its published types are incomplete and partly `any`. */
interface Binding {
  open(options: typeof openOptions & { createIfMissing: boolean }, callback: Callback<void>): void;
  close(callback: Callback<void>): void;
  getMany(keys: readonly Buffer[], callback: Callback<readonly (Buffer | undefined)[]>): void;
  batch(): ChainedBatch;
  iterator(options: { gte: Buffer; lt: Buffer; highWaterMark: number }): Iterator;
  clear(range: { gte: Buffer; lt: Buffer }, callback: Callback<void>): void;
  getProperty(name: string): string;
  compactRange(from: Buffer, to: Buffer, callback: Callback<void>): void;
}
/** These are the batch's private methods. The public methods refuse a batch that has been written. */
interface ChainedBatch {
  _put(key: Buffer, value: Buffer): void;
  _del(key: Buffer): void;
  _clear(): void;
  _write(options: { sync: boolean }, callback: Callback<void>): void;
}
interface Iterator {
  next(callback: (error: Error | null | undefined, key?: Buffer, value?: Buffer) => void): void;
  end(callback: Callback<void>): void;
  /** The pairs that the binding fetched at once and has not handed out, last first: value, key, value, key. */
  readonly cache: Buffer[] | null;
}
const { repair } = rocksdb as unknown as { repair: (path: string, callback: Callback<void>) => void };

const call = <T>(start: (callback: Callback<T>) => void): Promise<T> =>
  new Promise((resolve, reject) => start((error, value) => (error ? reject(error) : resolve(value))));

export const rocksPackage: RocksPackage = {
  requireReadable: refuseNewer,
  async open(path) {
    const db = (rocksdb as unknown as (path: string) => Binding)(path);
    // [safety] RocksDB mistakes a denied access to CURRENT for a missing database, and would create an empty database.
    const createIfMissing = !(await readdir(path)).includes('CURRENT');
    await call<void>((callback) => db.open({ ...openOptions, createIfMissing }, callback));
    return new Database(db);
  },
  repair: (path) => call((callback) => repair(path, callback)),
};

/** The package has RocksDB 6. A single flipped bit cannot turn that into a two-digit version. */
const FIRST_NEWER_MAJOR = 10;

/** RocksDB records its version in the OPTIONS file each time it opens a database. */
async function refuseNewer(path: string): Promise<void> {
  const last = (await readdir(path))
    .filter((name) => /^OPTIONS-\d+$/.test(name))
    .sort()
    .at(-1);
  if (last === undefined) return;
  const options = await reading(last, readFile(join(path, last), 'utf8'));
  const [, version = '0'] = /^\s*rocksdb_version=(\S+)/m.exec(options) ?? [];
  if (Number.parseInt(version) < FIRST_NEWER_MAJOR) return;
  throw new DirectoryError(
    `${path} was written by RocksDB ${version}, of the npm package @harperfast/rocksdb-js, and the package rocksdb ` +
      'cannot read it. Nothing was changed: start the node with --rocksdb-package=rocksdb-js',
  );
}

class Database implements RocksDatabase {
  #isClosing = false;
  /** Only a full garbage collection frees a batch, and V8 does not know its size. So one batch is reused. */
  #idleBatch: ChainedBatch | null = null;

  constructor(private readonly db: Binding) {}

  getMany(keys: readonly Buffer[]): Promise<readonly (Buffer | undefined)[]> {
    return call((callback) => this.db.getMany(keys, callback));
  }

  async write(pages: BatchPages, sync: boolean): Promise<void> {
    const chained = this.#idleBatch ?? this.db.batch();
    this.#idleBatch = null;
    // [safety] Wrapped as Buffers over the same memory: the binding stores a plain Uint8Array as its text.
    for await (const page of pages) {
      for (const write of page) {
        if (write.type === 'put') chained._put(asBuffer(write.key), asBuffer(write.value));
        else chained._del(asBuffer(write.key));
      }
    }
    await call<void>((callback) => chained._write({ sync }, callback));
    chained._clear();
    this.#idleBatch = chained;
  }

  iterate(from: Buffer, to: Buffer, page_bytes: number): RocksPages {
    const iterator = this.db.iterator({ gte: from, lt: to, highWaterMark: page_bytes });
    return {
      next: async () => {
        const first = await call<EnginePair | null>((callback) =>
          iterator.next((error, key, value) =>
            callback(error, key === undefined || value === undefined ? null : [key, value]),
          ),
        );
        if (first === null) return null;
        const page: EnginePair[] = [first];
        // Calling `next` for each pair would cost a turn of the event loop per pair.
        const fetched = iterator.cache ?? [];
        for (let i = fetched.length - 1; i > 0; i -= 2) page.push([fetched[i] as Buffer, fetched[i - 1] as Buffer]);
        fetched.length = 0;
        return page;
      },
      // close() ends all iterators, and the binding never calls back for an ended iterator.
      end: () => (this.#isClosing ? Promise.resolve() : call((callback) => iterator.end(callback))),
    };
  }

  clear(from: Buffer, to: Buffer): Promise<void> {
    return call((callback) => this.db.clear({ gte: from, lt: to }, callback));
  }

  property(name: string): number {
    return Number(this.db.getProperty(`rocksdb.${name}`)) || 0;
  }

  /** Live files only: a long iteration, such as a backup, keeps replaced files on disk, and must not fill the quota. */
  size_bytes(): number {
    return this.property('live-sst-files-size') + this.property('cur-size-all-mem-tables');
  }

  /**
   * RocksDB rewrites only the files that newer ones overlap, so deletions at both ends make the newest overlap them
   * all. A database's first file is only moved, with its deletion marks, so it needs a second round.
   */
  async compact(): Promise<void> {
    const hasFiles = this.property('live-sst-files-size') > 0;
    for (let rounds = hasFiles ? 1 : 2; rounds > 0; rounds--) {
      await this.write([DELETIONS_AT_BOTH_ENDS], false);
      await call((callback) => this.db.compactRange(FIRST_KEY, PAST_LAST_KEY, callback));
    }
  }

  /** Not needed: close() runs in the background, and the write-ahead log already has the memtables' data. */
  async flush(): Promise<void> {}

  close(): Promise<void> {
    this.#isClosing = true;
    return call((callback) => this.db.close(callback));
  }
}
