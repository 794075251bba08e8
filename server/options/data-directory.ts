/** Creates the directory of `--data-dir` if it is missing, checks that it is writable, and makes it private. */
import { accessSync, constants, existsSync, mkdirSync, readFileSync, statSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import type { NodeSettings } from '../../actors/shared/ports.js';
import { unlessUnreadable } from '../../store/engine/unreadable.js';
import { parseIdentity, PATH, type StoredIdentity } from '../../store/identity-format.js';
import { nameInFile } from '../../store/member-file-name.js';
import { ConfigError } from '../config/config.js';
import { quoted } from '../config/spellings.js';
import { errorText } from '../errors/error-text.js';
import { explainOwner } from './file-owners.js';
import { makePrivate } from './private-directory.js';

export function prepareDirectory(given: string, warn: (text: string) => void): string {
  const directory = resolve(given);
  try {
    createMissing(directory);
    accessSync(directory, constants.R_OK | constants.W_OK | constants.X_OK);
  } catch (error) {
    const text = `--data-dir: ${JSON.stringify(given)} is not a writable directory: ${errorText(error)}`;
    throw explainOwner(new ConfigError(text, { cause: error }), directory);
  }
  makePrivate(directory, warn);
  return directory;
}

/** Level by level, because Node.js's recursive mkdir may report a failing disk as ENOENT. */
function createMissing(directory: string): void {
  if (statSync(directory, { throwIfNoEntry: false })?.isDirectory()) return;
  createMissing(dirname(directory));
  try {
    mkdirSync(directory);
  } catch (error) {
    // Another node may have made it meanwhile.
    if (!statSync(directory, { throwIfNoEntry: false })?.isDirectory()) throw error;
  }
}

interface PeerKeyFlags {
  readonly 'peer-key-file': string | undefined;
  readonly 'auto-peer-key': boolean;
}

/** The flag that gives a command the same peer key, with a space before it. Empty if there is no key. */
function peerKeyArgument({ 'peer-key-file': keyFile, 'auto-peer-key': drawsKey }: PeerKeyFlags): string {
  if (keyFile) return ` --peer-key-file ${quoted(resolve(keyFile))}`;
  return drawsKey ? ' --auto-peer-key' : '';
}

/** [safety] A node would take etcd's directory for an empty directory, and its clients would find all keys gone. */
export function refuseEtcdDirectory(
  directory: string,
  { name, cluster_name, initial_members }: NodeSettings,
  keyFlags: PeerKeyFlags,
): void {
  const has = (path: string): boolean => existsSync(join(directory, path));
  if (has(PATH) || !(has('member/snap') || has('member/wal'))) return;
  const here = quoted(directory);
  const aside = quoted(`${directory}.old`);
  const members = initial_members.length > 0 ? initial_members.join() : 'ALL,MEMBERS';
  const key = peerKeyArgument(keyFlags);
  throw new ConfigError(
    `--data-dir: ${JSON.stringify(directory)} contains etcd's data (member/). ` +
      `To migrate it, stop all etcd members and run:\n` +
      `  mv ${here} ${aside}\n` +
      `  quorate restore ${aside}/member/snap/db --skip-hash-check --bump-revision 0 --name ${name} ` +
      `--initial-members ${members} --cluster-name ${cluster_name}${key} --data-dir ${here}\n` +
      (key === '' ? 'If etcd has authentication enabled, give the restore and this node a --peer-key-file.\n' : '') +
      "Then start this node again. Several members must all restore one file, the last leader's " +
      '(docs/reference/moving-data.md)',
  );
}

/** Null if there is no identity. If it is damaged, the node reports that later. */
export const storedIdentity = (directory: string): StoredIdentity | null =>
  unlessUnreadable(() => parseIdentity(readFileSync(join(directory, PATH)))) ?? null;

export const defaultDirectory = (member: string): string => `${nameInFile(member)}.quorate`;
