/** A member's data directory, written by the real log and the real RocksDB, and what a salvage gets out of it. */
import { cpSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import type { KeyValue } from '../../../common/api/store-types.js';
import { MEMBER } from '../../../common/api/principal.js';
import type { Author } from '../../../common/operations/commands.js';
import { index, term } from '../../../common/raft-types.js';
import { CheckedEngineFactory } from '../../../store/engine/checked-engine.js';
import { FileDisk } from '../../../store/engine/file-disk.js';
import { MemoryEngineFactory } from '../../../store/engine/memory-engine.js';
import { RaftLog } from '../../../store/log/raft-log.js';
import { MvccStore } from '../../../store/mvcc.js';
import { importState } from '../../../store/restore/import-state.js';
import { salvage } from '../../../store/salvage/salvage.js';
import { rocksIn } from '../engine/rocks.js';
import { ALL, bytesOf, clusterOf, Driver, eagerClock, put, rangeRequest, type Step } from '../kv-steps.js';
import { directoryOnDisk, temporaryDirectory } from '../../support/directories.js';
import { memoryStore } from '../../support/memory-store.js';

const root = directoryOnDisk();
export const fresh = (): string => temporaryDirectory(root);

const text = (bytes: Uint8Array): string => Buffer.from(bytes).toString('latin1');
const describe = (kv: KeyValue): string => `${kv.mod_revision} ${kv.version} ${kv.lease} ${text(kv.value)}`;

/** Each key with its revision, version, lease and value. */
async function keysOf(kv: MvccStore): Promise<Map<string, string>> {
  const { kvs } = await kv.range(rangeRequest(ALL, { range_end: ALL }));
  return new Map(kvs.map((each) => [text(each.key), describe(each)]));
}

export class OldMember {
  readonly directory = fresh();
  readonly kv = new MvccStore(new CheckedEngineFactory(rocksIn(this.directory)), eagerClock);
  readonly #log = new RaftLog(new FileDisk(this.directory), { segment_bytes: 16 * 1024, allocation_bytes: 4096 });
  readonly #driver = new Driver(this.kv);
  /** Who makes the commands that name nobody. */
  author: Author | undefined;

  static async start(): Promise<OldMember> {
    const member = new OldMember();
    await member.#log.open();
    await member.kv.open('store/0');
    return member;
  }

  /** A member of a cluster that was founded on a backup with these keys, as `quorate restore` leaves it. */
  static async restored(keys: readonly string[], revision_jump: number): Promise<OldMember> {
    const member = new OldMember();
    const kvs = keys.map((key, n): KeyValue => {
      const revisions = { create_revision: n + 2, mod_revision: n + 2, version: 1 };
      return { key: bytesOf(key), value: bytesOf(`<${key}>`), lease: 0n, ...revisions };
    });
    const backup = { sha256: '', revision: keys.length + 1, compact_revision: -1, leases: () => [] };
    const engine = await new CheckedEngineFactory(rocksIn(member.directory)).open('store/0');
    await importState({ ...backup, history: () => Readable.from([kvs]) }, engine, revision_jump, () => undefined);
    await engine.close();
    await member.#log.open();
    await member.kv.open('store/0');
    await member.run(put('first'));
    const mark = { index: index(1), term: term(1), configuration: { voters: [], learners: [] } };
    await member.#log.install(mark, 'store/0', clusterOf(1n));
    return member;
  }

  /** Logs the steps as one batch, and applies them without a flush. */
  async log(...steps: Step[]): Promise<void> {
    const principal = this.author ?? (this.kv.auth.isInUse ? (MEMBER as Author) : undefined);
    await this.#driver.apply(
      ...steps.map((step) => ('type' in step && principal ? { operation: step, principal } : step)),
    );
    const hardState = { currentTerm: term(1), votedFor: null, commitIndex: this.#log.last };
    await this.#log.write({ hardState, entries: this.#driver.entries.splice(0) });
  }

  async run(...steps: Step[]): Promise<void> {
    await this.log(...steps);
    await this.kv.flush();
  }

  /** Moves RocksDB's write-ahead log into a data file. */
  async restart(): Promise<void> {
    await this.kv.close();
    await this.kv.open('store/0');
  }

  /** Deletes all of the log's segments but the last. */
  trim(): Promise<void> {
    const configuration = { voters: [], learners: [] };
    return this.#log.trim({ index: index(this.#log.last), term: term(1), configuration });
  }

  /** Ends the member. Returns the directory as a kill leaves it, and the keys that it must have. */
  async kill(): Promise<{ directory: string; keys: Map<string, string> }> {
    const killed = { directory: copyOf(this.directory), keys: await keysOf(this.kv) };
    await this.kv.close();
    await this.#log.close();
    return killed;
  }
}

export function copyOf(directory: string): string {
  const copy = fresh();
  // An open store may be renaming such a file.
  cpSync(directory, copy, { recursive: true, filter: (path) => !path.endsWith('.next') });
  return copy;
}

/** The paths of the files whose names below the directory match, in order. */
export const filesIn = (directory: string, pattern: RegExp): string[] =>
  (readdirSync(directory, { recursive: true }) as string[])
    .filter((name) => pattern.test(name))
    .sort()
    .map((name) => join(directory, name));

export function edit(path: string, change: (bytes: Buffer) => unknown): void {
  const bytes = readFileSync(path);
  change(bytes);
  writeFileSync(path, bytes);
}

export const flip = (path: string, at: number, bit = 0): void =>
  edit(path, (bytes) => bytes.writeUInt8(bytes.readUInt8(at) ^ (1 << bit), at));

/** Flips a bit in the last occurrence of `marker`, in each matching file that has it. */
export function flipIn(directory: string, pattern: RegExp, marker: string): void {
  const paths = filesIn(directory, pattern).filter((path) => readFileSync(path).includes(marker));
  if (paths.length === 0) throw new Error(`no file has ${marker}`);
  for (const path of paths) flip(path, readFileSync(path).lastIndexOf(marker));
}

export function removeFiles(directory: string, pattern: RegExp): void {
  for (const path of filesIn(directory, pattern)) rmSync(path);
}

/** Salvages the directory into a store, without a revision jump. */
export async function salvaged(directory: string) {
  const engines = new MemoryEngineFactory();
  const engine = await engines.open('state');
  const step = (): void => undefined;
  const result = await salvage(directory, engines, { clock: eagerClock, step }, async (state) => {
    await importState(state, engine, 0, step);
    return state;
  });
  await engine.close();
  const kv = await memoryStore(engines, 'state');
  await kv.verify();
  const keys = await keysOf(kv);
  await kv.close();
  const ttls = new Map(Array.from(result.leases(), ({ id, ttl_ms }) => [id, ttl_ms]));
  return { ...result, keys, ttls };
}
