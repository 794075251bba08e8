/** `quorate restore`: creates a data directory for a member of a new cluster, from a backup or an old directory. */
import { existsSync } from 'node:fs';
import { readdir, rmdir, stat } from 'node:fs/promises';
import { dirname, resolve } from 'node:path';
import { UnknownVersionError } from '../../common/decoding/decode-checks.js';
import { parseArchiveName, parseBackupName } from '../../store/archive/names.js';
import { ArchiveError } from '../../store/archive/types.js';
import { BadFileError } from '../../store/bolt/format.js';
import { SocketLock } from '../../store/engine/directory-lock.js';
import { openEtcdFile } from '../../store/etcd-file/etcd-file.js';
import type { Scratch } from '../../store/etcd-file/unpack.js';
import { DamagedError, DirectoryError, DiskError } from '../../store/errors.js';
import type { Engine } from '../../store/engine/ports.js';
import { importState } from '../../store/restore/import-state.js';
import { requireEmpty, restoreDirectory, type RestoreTarget } from '../../store/restore/restore-directory.js';
import { composeStorage } from '../../server/serve/container.js';
import { errorText } from '../../server/errors/error-text.js';
import { exitCodes } from '../../server/errors/exit-codes.js';
import { ConfigError, type Given, required, resolveOptions } from '../../server/config/config.js';
import { defaultDirectory } from '../../server/options/data-directory.js';
import { firstMembers } from '../../server/options/member-options.js';
import { serveOptions } from '../../server/options/node-options.js';
import { onStop } from '../../server/process/process-control.js';
import { loadRocksdb } from '../../server/serve/rocksdb-package.js';
import { readArchiveInto } from './from-archive.js';
import { salvageInto } from './from-data-directory.js';
import { restoreOptions, type RestoreValues, targetOptions } from './options.js';
import { printReport, type RestoreReport } from './report.js';
import { checkSource } from './source-checks.js';
import { explainOwner } from '../../server/options/file-owners.js';
import { makePrivate } from '../../server/options/private-directory.js';

const SPACE_ADVICE =
  "a restore needs twice the file's size, or three times the uncompressed size if it is compressed, " +
  "or three times a data directory's size";

class InterruptedError extends Error {}

export async function restore(given: Given, paths: readonly string[]): Promise<number> {
  // With the flags of `serve`, so that the node's own configuration file is accepted.
  const values = resolveOptions({ ...serveOptions, ...restoreOptions }, given);
  const name = required('name', values.name, restoreOptions.name.kind);
  const members = firstMembers(name, { ...values, join: false, 'initial-cluster-state': 'new' });
  if (values['mark-compacted'] === (values['bump-revision'] === 0)) {
    throw new ConfigError('--mark-compacted: remove it, because history is compacted unless --bump-revision is 0');
  }
  const directory = resolve(values['data-dir'] ?? defaultDirectory(name));
  const storage = composeStorage(directory, await loadRocksdb(values['rocksdb-package']));
  const target = { ...storage, name, members, cluster_name: values['cluster-name'] };
  const stop = new AbortController();
  onStop('command', (why) => stop.abort(new InterruptedError(`interrupted by ${why}`)));
  try {
    const { signal } = stop;
    const old = await dataDirectory(paths);
    const file = old === undefined ? await singleFile(paths, values) : undefined;
    const read = (engine: Engine) => {
      if (old !== undefined) return salvageInto(engine, old, values, { engines: storage.engines, signal });
      if (file !== undefined) return readInto(engine, file, values, { directory, signal });
      const directories = paths.map((path) => resolve(path));
      return readArchiveInto(engine, directories, values, signal);
    };
    printReport(await whileLocked(directory, target, () => restoreDirectory(target, read)), directory, target, values);
    return exitCodes.stopped;
  } catch (error) {
    const [code, text] = describeFailure(explainOwner(error, directory), directory);
    process.stderr.write(`quorate restore: ${text}\nNothing was restored.\n`);
    return code;
  }
}

const isBackupFile = (name: string): boolean => Boolean(parseBackupName(name) ?? parseArchiveName(name));

/** The only path, if it is a member's data directory. A directory with backups in it counts as a backup directory. */
async function dataDirectory([path, ...others]: readonly string[]): Promise<string | undefined> {
  if (path === undefined || others.length > 0 || !(await statOf(path)).isDirectory()) return undefined;
  const names = await readdir(path);
  return (names.includes('store') || names.includes('log')) && !names.some(isBackupFile) ? path : undefined;
}

/** The snapshot file to restore. Undefined if all paths are backup directories. */
async function singleFile(paths: readonly string[], values: RestoreValues): Promise<string | undefined> {
  for (const path of paths) {
    const names = (await statOf(path)).isDirectory() ? await readdir(path) : undefined;
    if (names && (paths.length > 1 || names.some(isBackupFile))) continue;
    await versionOf(path);
    if (paths.length > 1) throw new ConfigError(`${path} is a file: pass either one file or only directories`);
    const flag = Object.keys(targetOptions).find((each) => values[each as keyof typeof targetOptions] !== undefined);
    if (flag) throw new ConfigError(`--${flag} needs a backup directory, but ${path} is a file`);
    return path;
  }
  return undefined;
}

/** Runs `work` under the data directory's lock. After a failure, removes the directories that it created. */
async function whileLocked<T>(directory: string, { disk }: RestoreTarget, work: () => Promise<T>): Promise<T> {
  await requireEmpty(disk);
  const missing: string[] = [];
  for (let each = directory; !existsSync(each); each = dirname(each)) missing.push(each);
  const lock = new SocketLock(directory);
  try {
    await disk.makeDirectory('.');
    makePrivate(directory, (text) => process.stderr.write(`quorate restore: ${text}\n`));
    await lock.acquire();
    return await work().finally(() => lock.release());
  } catch (error) {
    for (const each of missing) await rmdir(each).catch(() => undefined);
    throw error;
  }
}

async function readInto(
  engine: Engine,
  path: string,
  values: RestoreValues,
  scratch: Required<Scratch>,
): Promise<RestoreReport> {
  const before = await versionOf(path);
  const file = await openEtcdFile(path, { hash: values['skip-hash-check'] ? 'ignored' : 'required', scratch });
  try {
    const auth = values['discard-auth'] ? null : file.accounts();
    const warnings = await checkSource(path, file, auth, values);
    const imported = await importState({ ...file, auth }, engine, values['bump-revision'], () =>
      scratch.signal.throwIfAborted(),
    );
    if ((await versionOf(path)) !== before) {
      throw new ConfigError(`${path} changed while it was being read: stop the program that writes it`);
    }
    const size_bytes = await engine.size_bytes();
    return { ...imported, auth, source: 'file', file_revision: file.revision, size_bytes, warnings };
  } finally {
    await file.close();
  }
}

const statOf = (path: string) =>
  stat(path).catch((error: unknown) => {
    throw new ConfigError(`cannot read ${JSON.stringify(path)}: ${errorText(error)}`);
  });

async function versionOf(path: string): Promise<string> {
  const found = await statOf(path);
  if (found.isFile()) return `${found.size} ${found.mtimeMs}`;
  throw new ConfigError(
    `${path} is not a regular file: expected a snapshot, a stopped etcd's member/snap/db, or a backup directory ` +
      "or a member's data directory",
  );
}

/** Rethrows unexpected errors. */
function describeFailure(error: unknown, directory: string): readonly [code: number, text: string] {
  const text = errorText(error);
  const { code = '', syscall } = error as NodeJS.ErrnoException;
  if (error instanceof InterruptedError) return [exitCodes.failed, text];
  if (error instanceof ArchiveError) {
    const advice = error.reachable ? `\nTo restore as much as possible, use --to-revision ${error.reachable}.` : '';
    return [error.reason === 'cluster' ? exitCodes.badConfiguration : exitCodes.damaged, text + advice];
  }
  if (error instanceof UnknownVersionError) return [exitCodes.damaged, text];
  if (error instanceof BadFileError || error instanceof DamagedError) return [exitCodes.damaged, text];
  if (error instanceof DirectoryError) return [exitCodes.badConfiguration, `--data-dir ${directory}: ${text}`];
  if (code === 'ENOTDIR') return [exitCodes.badConfiguration, `--data-dir ${directory}: not a directory`];
  if (code === 'ENOSPC' || code === 'EDQUOT') {
    return [exitCodes.disk, `the disk of ${directory} is full: ${SPACE_ADVICE} (${text})`];
  }
  if (error instanceof DiskError || code === 'EIO') return [exitCodes.disk, text];
  if (error instanceof ConfigError || syscall !== undefined) return [exitCodes.badConfiguration, text];
  throw error;
}
