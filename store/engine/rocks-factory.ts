/**
 * Opens, repairs and removes RocksDB's directories.
 *
 * [safety] Opening destroys nothing. The files are examined first, without a change. Then they are kept aside
 * (opening/kept-files.ts), while RocksDB opens them and the caller checks what it has got.
 */
import { readdir, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { DamagedStateError, DiskError } from '../errors.js';
import { type FileChecksums, openChecksums } from './file-checksums.js';
import { FileDisk } from './file-disk.js';
import { ignoreMissing } from './ignore-missing.js';
import {
  applyChanges,
  areLogsIntact,
  type Examination,
  examine,
  flushedSequence,
  LostFileError,
} from './opening/examine.js';
import { KEPT, keepFiles, linkFiles, putBackFiles, releaseFiles, removeDatabase } from './opening/kept-files.js';
import type { Acceptance, Engine, EngineFactory } from './ports.js';
import { RocksEngine, type RocksPackage } from './rocks-engine.js';
import { classified } from './rocks-errors.js';
import type { Watcher } from './rocks-watch.js';

export class RocksEngineFactory implements EngineFactory {
  /** The engine that was last opened at each path. */
  readonly #engines = new Map<string, RocksEngine>();

  constructor(
    private readonly root: string,
    private readonly rocksdb: RocksPackage,
    private readonly watcher?: Watcher,
  ) {}

  async open(directory: string, accept?: Acceptance): Promise<Engine> {
    const path = join(this.root, directory);
    // [safety] No file is moved while RocksDB uses it.
    const earlier = this.#engines.get(path);
    if (earlier?.released === null) throw new Error(`${path} is open already`);
    await earlier?.released;
    try {
      await putBackFiles(path);
      const names = await readdir(path).catch(ignoreMissing);
      if (names !== undefined) return await this.#openExisting(path, accept);
      await new FileDisk(this.root).makeDirectory(directory);
      return await this.#create(path, accept);
    } catch (error) {
      const isSystemError = error instanceof Error && 'syscall' in error;
      throw isSystemError ? new DiskError(`cannot open the store: ${error.message}`, { cause: error }) : error;
    }
  }

  async #create(path: string, accept?: Acceptance): Promise<Engine> {
    try {
      return await this.#openTrial(path, await examine(path), await openChecksums(path), accept);
    } catch (error) {
      // The real directory may only have been moved, and an empty one would get in the way of moving it back.
      await removeDatabase(path).catch(() => undefined);
      throw error;
    }
  }

  async #openExisting(path: string, accept?: Acceptance): Promise<Engine> {
    await this.rocksdb.requireReadable?.(path);
    const examination = await examine(path);
    const checksums = await openChecksums(path, examination.dataFiles);
    await keepFiles(path);
    try {
      return await this.#openTrial(path, examination, checksums, async (engine, findings) => {
        await accept?.(engine, findings);
        await releaseFiles(path);
      });
    } catch (error) {
      await putBackFiles(path);
      throw error;
    }
  }

  async #openTrial(path: string, found: Examination, checksums: FileChecksums, accept?: Acceptance): Promise<Engine> {
    await applyChanges(path, found);
    await checksums.forgetUnused();
    const db = await classified('open', () => this.rocksdb.open(path));
    const engine = new RocksEngine(db, checksums, path, this.watcher);
    this.#engines.set(path, engine);
    try {
      if (this.rocksdb.ignoresReadErrors && (await flushedSequence(path)) < found.lastSequence) {
        throw new DiskError(`rocksdb: open: a read of the write-ahead log in ${path} failed`);
      }
      void checksums.update();
      await accept?.(engine, found.findings);
      return engine;
    } catch (error) {
      await engine.close().catch(() => undefined);
      throw error;
    }
  }

  destroy(directory: string): Promise<void> {
    const path = join(this.root, directory);
    this.#engines.delete(path);
    return removeDatabase(path);
  }

  async list(parent: string): Promise<readonly string[]> {
    const entries = await readdir(join(this.root, parent), { withFileTypes: true }).catch(ignoreMissing);
    const names = (entries ?? []).filter((entry) => entry.isDirectory()).map((entry) => entry.name);
    return [...new Set(names.map((name) => (name.endsWith(KEPT) ? name.slice(0, -KEPT.length) : name)))].sort();
  }

  async repair(damaged: string, into: string): Promise<boolean> {
    const from = join(this.root, damaged);
    const path = join(this.root, into);
    const { repair } = this.rocksdb;
    if (repair === null || !(await hasIntactData(from))) return false;
    await linkFiles(from, path, /\.(sst|log)$/);
    await classified('repair', () => repair(path));
    // RocksDB moves the data files that it could not read completely to this folder.
    const lost = join(path, 'lost');
    const unread = (await readdir(lost).catch(ignoreMissing))?.filter((name) => name.endsWith('.sst')) ?? [];
    await rm(lost, { recursive: true, force: true });
    return unread.length === 0;
  }
}

/** [safety] RocksDB's repair would silently drop damaged data, or crash the process on it. */
async function hasIntactData(path: string): Promise<boolean> {
  if ((await readdir(path).catch(ignoreMissing)) === undefined) return false;
  try {
    await examine(path).catch((error: unknown) => {
      if (error instanceof LostFileError || !(error instanceof DamagedStateError)) throw error;
    });
    await openChecksums(path);
    return await areLogsIntact(path);
  } catch (error) {
    if (error instanceof DamagedStateError) return false;
    throw error;
  }
}
