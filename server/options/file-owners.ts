/** Explains a denied access to a data directory that has another user's files, as after one start as root. */
import { accessSync, constants, lstatSync, readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { isVolumeEntry } from '../../store/directory-entries.js';
import { ConfigError } from '../config/config.js';
import { quoted } from '../config/spellings.js';
import { errorText } from '../errors/error-text.js';

/** RocksDB's errors have only a text. */
const DENIED = /EACCES|EPERM|Permission denied|Operation not permitted/;

/** What a node, a replica, `restore` and `up` make at the top of a data directory. */
const OWN_NAMES = [
  /^(log|vote|store|draft|nats|fixtures|logs|up|n\d+|lock\.[\da-f-]{36}|up\.pid|\.events\.json\.gz|snapshot\.part)$/,
  /^((identity|replica|members|last-run)\.json|REMOVED|OUTDATED|RESTORING|auth-enabled|up\.nodes|peer\.key)(\.next)?$/,
];

const isOwnName = (name: string): boolean => OWN_NAMES.some((pattern) => pattern.test(name));

interface ForeignFile {
  readonly path: string;
  readonly uid: number;
}

/** Returns a ConfigError that names the owner and the remedy, or `error` itself if it has another cause. */
export function explainOwner(error: unknown, directory: string): unknown {
  const text = errorText(error);
  if (!DENIED.test(text) || !text.includes(directory)) return error;
  const names = namesIn(directory);
  const own = names.filter(isOwnName).map((name) => join(directory, name));
  // [safety] The command must not take the files of other programs.
  const roots = own.length < names.length ? own : [directory, ...own.filter(isLink)];
  const found = roots.flatMap(foreignFiles);
  const file = found.findLast(({ path }) => text.includes(path)) ?? found[0];
  if (file === undefined) return error;
  const uid = process.geteuid?.();
  // Without the slash, chown would change only a symbolic link.
  const targets = roots.map((path) => quoted(isLink(path) ? `${path}/` : path));
  return new ConfigError(
    `${text}. ${file.path} belongs to ${userOf(file.uid)}, but this process runs as ${userOf(uid)}. ` +
      `Start it as the owner, or run: sudo chown -R ${uid}:${process.getegid?.()} ${targets.join(' ')}`,
  );
}

const userOf = (uid: number | undefined): string => (uid === 0 ? 'root' : `user ${uid}`);

/** The files at or below `path` that belong to another user, and that this process cannot read and write. */
function foreignFiles(path: string): readonly ForeignFile[] {
  const stats = attempt(() => statSync(path));
  if (stats === undefined) return [];
  const itself = stats.uid === process.geteuid?.() || isUsable(path) ? [] : [{ path, uid: stats.uid }];
  const below = stats.isDirectory() ? namesIn(path).map((name) => join(path, name)) : [];
  return [...itself, ...below.filter((each) => !isLink(each)).flatMap(foreignFiles)];
}

function isUsable(path: string): boolean {
  try {
    accessSync(path, constants.R_OK | constants.W_OK);
    return true;
  } catch {
    return false;
  }
}

const namesIn = (directory: string): readonly string[] =>
  (attempt(() => readdirSync(directory)) ?? []).filter((name) => !isVolumeEntry(name));

const isLink = (path: string): boolean => attempt(() => lstatSync(path).isSymbolicLink()) === true;

/** A failure here must not replace the error that is being explained. */
function attempt<T>(look: () => T): T | undefined {
  try {
    return look();
  } catch {
    return undefined;
  }
}
