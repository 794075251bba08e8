/**
 * Examines a closed database without changing it, and plans the repairs to make before RocksDB opens it. RocksDB cannot
 * be trusted with this: it skips missing and broken files, and treats a directory without CURRENT as empty.
 */
import { readdir, readFile, rm, stat, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { DamagedStateError } from '../../errors.js';
import { syncPath } from '../file-disk.js';
import { ignoreMissing } from '../ignore-missing.js';
import { reading } from '../rocks-errors.js';
import { type Manifest, parseManifest } from './manifest.js';
import { joinedLog, replayOf } from './write-ahead-logs.js';

/** The MANIFEST is intact, but a file that it lists is not. A new MANIFEST would only hide the loss. */
export class LostFileError extends DamagedStateError {}

export interface Examination {
  /** The data files in use. Any others are left over from interrupted work. */
  readonly dataFiles: ReadonlySet<string>;
  /** The last write that RocksDB must find in the write-ahead log, or 0. */
  readonly lastSequence: number;
  /** The files to replace, or with null to remove. */
  readonly changes: ReadonlyMap<string, readonly Buffer[] | null>;
  /** Describes each problem for the operator. */
  readonly findings: readonly string[];
}

interface Plan extends Examination {
  dataFiles: ReadonlySet<string>;
  lastSequence: number;
  readonly changes: Map<string, readonly Buffer[] | null>;
  readonly findings: string[];
}

const isManifest = (name: string): boolean => /^MANIFEST-\d+$/.test(name);
export const isLog = (name: string): boolean => /^\d+\.log$/.test(name);
const isData = (name: string): boolean => /^\d+\.(sst|blob)$/.test(name);
/** RocksDB recreates these files. One of the two packages would reject the database if they were damaged. */
const isReplaceable = (name: string): boolean => /^(OPTIONS-\d+|IDENTITY)$/.test(name);

const read = (path: string, name: string): Promise<Buffer> => reading(name, readFile(join(path, name)));

/** Throws DamagedStateError if no state can be recovered from the files. */
export async function examine(path: string): Promise<Examination> {
  const names = await readdir(path);
  const plan: Plan = { dataFiles: new Set(), lastSequence: 0, changes: new Map(), findings: [] };
  for (const name of names.filter(isReplaceable)) plan.changes.set(name, null);
  if (await isUnused(path, names)) {
    for (const name of names.filter((each) => each === 'CURRENT' || isManifest(each) || isLog(each))) {
      plan.changes.set(name, null);
    }
    return plan;
  }
  const manifest = await examineManifest(path, await findManifest(path, names, plan), plan);
  const logs = names.filter((name) => isLog(name) && Number.parseInt(name) >= manifest.firstLog);
  logs.sort((a, b) => Number.parseInt(a) - Number.parseInt(b));
  await examineLogs(path, logs, manifest, plan);
  return plan;
}

/** Whether no file has data, so that the database can be created again. A crash may have interrupted its creation. */
async function isUnused(path: string, names: readonly string[]): Promise<boolean> {
  if (names.some(isData)) return false;
  for (const name of names.filter(isLog)) if ((await stat(join(path, name))).size > 0) return false;
  // A MANIFEST that lists data files means that they were lost, not that the database is unused.
  for (const name of names.filter(isManifest))
    if (parseManifest(await read(path, name)).dataFiles.size > 0) return false;
  return true;
}

async function findManifest(path: string, names: readonly string[], plan: Plan): Promise<string> {
  const manifests = names.filter(isManifest);
  const current = names.includes('CURRENT') ? (await read(path, 'CURRENT')).toString() : '';
  const named = manifests.find((name) => current === `${name}\n`);
  if (named !== undefined) return named;
  const [only] = manifests;
  if (only === undefined) throw new DamagedStateError('store: its MANIFEST file is missing');
  if (manifests.length > 1) throw new DamagedStateError('store: the file CURRENT is missing or damaged');
  plan.findings.push('the file CURRENT was missing or damaged');
  plan.changes.set('CURRENT', [Buffer.from(`${only}\n`)]);
  return only;
}

async function examineManifest(path: string, name: string, plan: Plan): Promise<Manifest> {
  const file = await read(path, name);
  const manifest = parseManifest(file);
  const isIntact = manifest.intact_bytes === file.length;
  const broken = `${name} is torn or damaged after byte ${manifest.intact_bytes}`;
  if (manifest.intact_bytes === 0) throw new DamagedStateError(`store: ${broken}`);
  for (const [dataFile, size] of [...manifest.dataFiles, ...manifest.blobFiles]) {
    const found = await stat(join(path, dataFile)).catch(ignoreMissing);
    if (found?.size === size) continue;
    if (!isIntact) throw new DamagedStateError(`store: ${broken}`);
    const fault = found === undefined ? 'is missing' : `has ${found.size} bytes instead of ${size}`;
    throw new LostFileError(`store: the data file ${dataFile} ${fault}`);
  }
  plan.dataFiles = new Set(manifest.dataFiles.keys());
  if (isIntact) return manifest;
  plan.findings.push(broken);
  plan.changes.set(name, [file.subarray(0, manifest.intact_bytes)]);
  return manifest;
}

/**
 * [safety] Joins the logs into one intact log. If RocksDB then fails to read part of it, only the last writes are
 * missing, which is easy to detect. With several logs, it would continue with the next one and leave a hole.
 */
async function examineLogs(path: string, names: readonly string[], manifest: Manifest, plan: Plan): Promise<void> {
  const logs: Buffer[] = [];
  for (const name of names) logs.push(await read(path, name));
  const { parts, lastSequence } = replayOf(logs, manifest.lastSequence);
  plan.lastSequence = lastSequence;
  const cut = logs.findIndex((log, at) => log.length !== (parts[at]?.length ?? 0));
  if (cut !== -1) {
    const part = parts[cut];
    const fault = part ? `is torn or damaged after byte ${part.length}` : 'does not follow the earlier writes';
    plan.findings.push(`the write-ahead log ${names[cut]} ${fault}`);
  }
  const newest = names.at(-1);
  const isReady = cut === -1 && logs.filter((log) => log.length > 0).length <= 1;
  if (isReady || newest === undefined) return;
  for (const name of names) plan.changes.set(name, null);
  plan.changes.set(newest, joinedLog(parts));
}

/** Whether each write-ahead log can be read to its end. */
export async function areLogsIntact(path: string): Promise<boolean> {
  for (const name of (await readdir(path)).filter(isLog)) {
    const log = await read(path, name);
    if (replayOf([log], Infinity).parts[0]?.length !== log.length) return false;
  }
  return true;
}

/** [safety] A file is removed before it is written, because it is a hard link to the file in the kept directory. */
export async function applyChanges(path: string, { changes }: Examination): Promise<void> {
  for (const [name, content] of changes) {
    const file = join(path, name);
    await rm(file, { force: true });
    if (content === null) continue;
    await writeFile(file, content);
    await syncPath(file);
  }
}

/** The last write in the data files of a database that RocksDB has opened. */
export async function flushedSequence(path: string): Promise<number> {
  const current = await readFile(join(path, 'CURRENT'), 'utf8');
  return parseManifest(await readFile(join(path, current.trim()))).lastSequence;
}
