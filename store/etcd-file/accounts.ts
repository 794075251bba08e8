/** Reads and writes users and roles in etcd's buckets `auth`, `authUsers` and `authRoles`. */
import { FIRST_AUTH_REVISION, PERMISSION_TYPES } from '../../common/auth/accounts.js';
import type { Permission, Role, User } from '../../common/auth/accounts.js';
import { compareBytes, takeUint64, toText } from '../../common/base/bytes.js';
import type { Refuse } from '../bolt/format.js';
import type { BoltReader } from '../bolt/reader.js';
import type { TreeWriter } from '../bolt/tree-writer.js';
import { decodeRow } from '../tables/auth-table.js';
import { decode, encode } from './messages.js';

export interface FileAccounts {
  readonly enabled: boolean;
  readonly revision: number;
  readonly users: readonly User[];
  readonly roles: readonly Role[];
}

/** A token has 15 digits for the auth revision. */
const REVISION_MAX = 10 ** 14;

export const unlessEmpty = (accounts: FileAccounts): FileAccounts | null =>
  accounts.enabled || accounts.users.length + accounts.roles.length > 0 ? accounts : null;

export const isAuthEnabled = (database: BoltReader): boolean => database.get('auth', 'authEnabled')?.[0] === 1;

export function readAuthStatus(database: BoltReader, refuse: Refuse): Pick<FileAccounts, 'enabled' | 'revision'> {
  const stored = database.get('auth', 'authRevision') ?? Buffer.alloc(8);
  if (stored.length !== 8 || takeUint64(stored, 0) > REVISION_MAX) {
    refuse(`is damaged: its authRevision cannot be 0x${stored.toString('hex', 0, 32)}`);
  }
  return { enabled: isAuthEnabled(database), revision: Math.max(FIRST_AUTH_REVISION, takeUint64(stored, 0)) };
}

/** [safety] No error message shows a password hash. */
export function readAccounts(database: BoltReader, refuse: Refuse): FileAccounts {
  const { enabled, revision } = readAuthStatus(database, refuse);
  const readAll = <T extends User | Role>(bucket: string, kind: string, read: (value: Buffer) => T | null): T[] =>
    Array.from(database.entries(bucket), ([key, value]) => {
      const found = read(value);
      const shown = `${kind} ${JSON.stringify(key.toString('utf8', 0, 64))}`;
      if (toText(key) === undefined) refuse(`has the ${shown}, whose name is not UTF-8: use --discard-auth`);
      return found?.name === key.toString() ? found : refuse(`is damaged: its ${shown} is not a valid record`);
    });
  const users = readAll('authUsers', 'user', (value) => readUser(value, revision));
  const roles = readAll('authRoles', 'role', readRole);
  return { enabled, revision, users, roles };
}

function readUser(value: Buffer, password_revision: number): User | null {
  const user = decode('User', value);
  if (user === null) return null;
  const no_password = user.options?.no_password ?? false;
  const hash = no_password ? '' : user.password.toString();
  const roles = [...new Set(user.roles.map(String))].sort();
  return { name: user.name.toString(), hash, no_password, password_revision, roles };
}

function readRole(value: Buffer): Role | null {
  const role = decode('Role', value);
  if (role === null) return null;
  const permissions: Permission[] = [];
  for (const { type: number, key, range_end } of role.permissions) {
    const type = PERMISSION_TYPES[number];
    if (type === undefined) return null;
    permissions.push({ type, key: new Uint8Array(key), range_end: new Uint8Array(range_end) });
  }
  return { name: role.name.toString(), permissions: permissions.sort((a, b) => compareBytes(a.key, b.key)) };
}

/** Adds a row of the store's auth table to the bucket of its kind. */
export function putAccount(tree: TreeWriter, key: Uint8Array, value: Uint8Array): void {
  const row = decodeRow(Buffer.from(key).toString('utf8', 1), value);
  if (!('enabled' in row)) return tree.put(Buffer.from(row.name), 'hash' in row ? writeUser(row) : writeRole(row));
  const revision = Buffer.alloc(8);
  revision.writeBigUInt64BE(BigInt(row.revision));
  tree.put(Buffer.from('authEnabled'), Uint8Array.of(Number(row.enabled)));
  tree.put(Buffer.from('authRevision'), revision);
}

/** The options are written even when empty, as etcd does. */
function writeUser({ name, hash, roles, no_password }: User): Uint8Array {
  // etcd searches the roles in the order of their bytes.
  const sorted = roles.map((role) => Buffer.from(role)).sort(compareBytes);
  return encode('User', {
    name: Buffer.from(name),
    password: Buffer.from(hash),
    roles: sorted,
    options: { no_password },
  });
}

function writeRole({ name, permissions }: Role): Uint8Array {
  const numbered = permissions.map((each) => ({ ...each, type: PERMISSION_TYPES.indexOf(each.type) }));
  return encode('Role', { name: Buffer.from(name), permissions: numbered });
}
