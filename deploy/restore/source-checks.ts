/** Decides whether an intact etcd file may be restored. */
import { realpath } from 'node:fs/promises';
import { join } from 'node:path';
import type { EtcdFile } from '../../store/etcd-file/etcd-file.js';
import { countUnapplied } from '../../store/restore/etcd-wal.js';
import { ConfigError } from '../options/config.js';
import type { RestoreValues } from './options.js';

/** Half of the exact integers stay free for the new cluster's writes. */
const REVISION_MAX = 2 ** 52;
const USERS_SHOWN = 10;
const CORRUPT = 'etcd had raised the alarm CORRUPT: its members differed, and this file may hold the wrong state';

/** Throws a ConfigError, or returns warnings. */
export async function checkSource(path: string, file: EtcdFile, values: RestoreValues): Promise<string[]> {
  const jump = values['bump-revision'];
  if (file.revision + jump > REVISION_MAX) {
    throw new ConfigError(`--bump-revision: ${jump} takes the file's revision ${file.revision} beyond ${REVISION_MAX}`);
  }
  return [
    ...checkAuth(path, file, values['discard-auth']),
    ...(file.kind === 'database' ? await checkLog(path, file, values['wal-dir']) : []),
    ...checkHash(path, file),
    ...(file.hasCorruptAlarm() ? [CORRUPT] : []),
  ];
}

function checkHash(path: string, { kind, hash_matches }: EtcdFile): string[] {
  if (kind === 'database') return ['no SHA-256 was checked: a damaged value would go unnoticed'];
  return hash_matches ? [] : [`${path} does not match its SHA-256: it is damaged, and keys or values may be wrong`];
}

/** [safety] Data that was behind passwords is opened to all clients only on request. */
function checkAuth(path: string, file: EtcdFile, discard: boolean): string[] {
  const users = file.users();
  const shown = users.slice(0, USERS_SHOWN).map((name) => JSON.stringify(name));
  const names = `users: ${shown.join(', ') || 'none'}${users.length > shown.length ? ', …' : ''}`;
  if (file.auth_enabled && !discard) {
    throw new ConfigError(
      `${path} has authentication enabled (${names}), and this version has no users: every client that reaches the ` +
        'cluster could read and write all keys. Restrict access as in docs/access.md, then add --discard-auth',
    );
  }
  if (!file.auth_enabled && users.length === 0) return [];
  return [`users and roles were not restored (${names}): every client that reaches the cluster may read and write`];
}

/** [safety] A database file that is behind its log lacks writes that may have been acknowledged. */
async function checkLog(path: string, file: EtcdFile, given: string | undefined): Promise<string[]> {
  const directory = given ?? join(await realpath(path), '..', '..', 'wal');
  const leases = new Set(Array.from(file.leases(), ({ id }) => id));
  const count = await countUnapplied(directory, file.consistent_index, leases);
  if (count === 0) return [];
  if (count !== null) {
    throw new ConfigError(
      `${directory} holds ${count === 1 ? '1 write' : `${count} writes`} that ${path} may lack, after entry ` +
        `${file.consistent_index}: start that etcd, and use \`etcdctl snapshot save\`. To do without them, restore a ` +
        'copy of the file from another directory',
    );
  }
  if (given !== undefined) throw new ConfigError(`--wal-dir: ${JSON.stringify(given)} holds no .wal files of etcd`);
  return [`${directory} holds no write-ahead log: unless etcd was stopped cleanly, its last writes are missing`];
}
