/** Decides whether the content of a source may be restored. */
import { realpath } from 'node:fs/promises';
import { join } from 'node:path';
import { ROOT, type User } from '../../common/auth/accounts.js';
import { isUsableHash } from '../../common/auth/passwords.js';
import { limits } from '../../common/limits.js';
import { plural } from '../../common/text/amounts.js';
import type { FileAccounts } from '../../store/etcd-file/accounts.js';
import type { EtcdFile } from '../../store/etcd-file/etcd-file.js';
import { countUnapplied } from '../../store/restore/etcd-wal.js';
import { ConfigError } from '../../server/config/config.js';
import type { RestoreValues } from './options.js';

/** Half of the exact integers stay free for the new cluster's writes. */
const REVISION_MAX = 2 ** 52;
const NAMES_SHOWN = 20;
const CORRUPT = "etcd had raised its CORRUPT alarm: its members' data differed, so this file may be wrong";

/** `auth` is what is restored of its users and roles. Throws a ConfigError, or returns warnings. */
export async function checkSource(
  path: string,
  file: EtcdFile,
  auth: FileAccounts | null,
  values: RestoreValues,
): Promise<string[]> {
  return [
    ...checkState(path, file, auth, values),
    ...(file.kind === 'database' ? await checkLog(path, file, values['wal-dir']) : []),
    ...checkHash(path, file),
    ...(file.hasCorruptAlarm() ? [CORRUPT] : []),
  ];
}

type SourceState = Pick<EtcdFile, 'revision' | 'users' | 'auth_enabled'>;

/** The checks that do not depend on the kind of source. */
export function checkState(
  path: string,
  file: SourceState,
  auth: FileAccounts | null,
  values: RestoreValues,
): string[] {
  const jump = values['bump-revision'];
  if (file.revision + jump > REVISION_MAX) {
    throw new ConfigError(`--bump-revision: ${jump} plus the file's revision ${file.revision} exceeds ${REVISION_MAX}`);
  }
  return auth === null ? warnDiscarded(file) : checkAuth(path, auth, values);
}

function checkHash(path: string, { kind, hash_matches }: EtcdFile): string[] {
  if (kind === 'database') return ['no SHA-256 was checked: a damaged value would go unnoticed'];
  return hash_matches ? [] : [`${path} does not match its SHA-256: it is damaged, and keys or values may be wrong`];
}

export const listNames = (names: readonly string[]): string =>
  names
    .slice(0, NAMES_SHOWN)
    .map((name) => JSON.stringify(name))
    .concat(names.length > NAMES_SHOWN ? [`and ${names.length - NAMES_SHOWN} more`] : [])
    .join(', ') || 'none';

function warnDiscarded(file: SourceState): string[] {
  const users = file.users();
  if (!file.auth_enabled && users.length === 0) return [];
  const names = `users: ${listNames(users)}`;
  return [`users and roles were not restored (${names}): every client that reaches the cluster may read and write`];
}

/** [safety] Data that was behind passwords is opened to all clients only on request. */
function checkAuth(path: string, { enabled, users }: FileAccounts, values: RestoreValues): string[] {
  const namesOf = (some: readonly User[]): string => listNames(some.map(({ name }) => name));
  if (enabled && values['peer-key-file'] === undefined && !values['auto-peer-key']) {
    throw new ConfigError(
      `${path} has authentication enabled (users: ${namesOf(users)}), and tokens are signed with the peer key: pass ` +
        'the --peer-key-file of the new cluster. Or add --discard-auth: then every client may read and write ' +
        'all keys. If the members generate their key, as with quorate-etcd, pass --auto-peer-key',
    );
  }
  if (enabled && users.find(({ name }) => name === ROOT)?.roles.includes(ROOT) !== true) {
    throw new ConfigError(
      `${path} has authentication enabled, but no user root with the role root, so nobody could manage the cluster: ` +
        'add --discard-auth, and recreate the users',
    );
  }
  const costs = `${limits.bcrypt_cost_min} to ${limits.bcrypt_cost_max}`;
  const lockedOut = users.filter(({ hash, no_password }) => !no_password && !isUsableHash(hash));
  if (lockedOut.length === 0) return [];
  return [
    `these users cannot log in, because their password hash is not bcrypt with a cost of ${costs}: ` +
      `${namesOf(lockedOut)}. Set their passwords with \`quoratectl user passwd\`, root's with --peer-key-file`,
  ];
}

/** [safety] A database file that is behind its log lacks writes that may have been acknowledged. */
async function checkLog(path: string, file: EtcdFile, given: string | undefined): Promise<string[]> {
  const directory = given ?? join(await realpath(path), '..', '..', 'wal');
  const leases = new Set(Array.from(file.leases(), ({ id }) => id));
  const count = await countUnapplied(directory, file.consistent_index, leases);
  if (count === 0) return [];
  if (count !== null) {
    throw new ConfigError(
      `${directory} holds ${count} ${plural(count, 'write')} that ${path} may lack, after entry ` +
        `${file.consistent_index}: start that etcd, and use \`etcdctl snapshot save\`. To discard them, restore a ` +
        'copy of the file from another directory',
    );
  }
  if (given !== undefined) throw new ConfigError(`--wal-dir: ${JSON.stringify(given)} contains no etcd .wal files`);
  return [`${directory} holds no write-ahead log: unless etcd was stopped cleanly, its last writes are missing`];
}
