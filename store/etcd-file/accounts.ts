/** Reads and writes users and roles in etcd's buckets `auth`, `authUsers` and `authRoles`. */
import { FIRST_AUTH_REVISION, PERMISSION_TYPES } from '../../common/auth/accounts.js';
import type { Permission, Role, User } from '../../common/auth/accounts.js';
import { compareBytes, takeUint64, toText } from '../../common/base/bytes.js';
import type { Refuse } from '../bolt/format.js';
import type { BoltReader } from '../bolt/reader.js';
import type { TreeWriter } from '../bolt/tree-writer.js';
import { decodeRow } from '../tables/auth-table.js';
import { optionsTags, permissionTags, roleTags, userTags } from './layout.js';
import { FieldReader, writeField } from './protobuf.js';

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

/** Reads a message's fields in the order of their numbers. */
class Message extends FieldReader {
  constructor(private readonly message: Buffer) {
    super();
    this.begin(message, 0, message.length);
  }

  bytes(tag: number): Buffer {
    return this.message.subarray(this.span(tag), this.at);
  }

  repeated(tag: number): Buffer[] {
    const all: Buffer[] = [];
    while (this.message[this.at] === tag) all.push(this.bytes(tag));
    return all;
  }
}

function readUser(value: Buffer, password_revision: number): User | null {
  const fields = new Message(value);
  const name = fields.bytes(userTags.name).toString();
  const hash = fields.bytes(userTags.password).toString();
  const roles = fields.repeated(userTags.role).map((role) => role.toString());
  const options = new Message(fields.bytes(userTags.options));
  const no_password = options.number(optionsTags.no_password) !== 0;
  if (!fields.isWhole || !options.isWhole) return null;
  return { name, hash: no_password ? '' : hash, no_password, password_revision, roles: [...new Set(roles)].sort() };
}

function readRole(value: Buffer): Role | null {
  const fields = new Message(value);
  const name = fields.bytes(roleTags.name).toString();
  const permissions = fields.repeated(roleTags.permission).map(readPermission);
  if (!fields.isWhole || !permissions.every((each) => each !== null)) return null;
  return { name, permissions: permissions.sort((a, b) => compareBytes(a.key, b.key)) };
}

function readPermission(value: Buffer): Permission | null {
  const fields = new Message(value);
  const type = PERMISSION_TYPES[fields.number(permissionTags.type)];
  const key = new Uint8Array(fields.bytes(permissionTags.key));
  const range_end = new Uint8Array(fields.bytes(permissionTags.range_end));
  return fields.isWhole && type !== undefined ? { type, key, range_end } : null;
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

/** Encodes a numeric field. A value of 0 gives no bytes. */
function numberField(tag: number, value: number): Buffer {
  const bytes = Buffer.alloc(6);
  return bytes.subarray(0, writeField(bytes, 0, tag, 0, value));
}

function bytesField(tag: number, content: string | Uint8Array): Buffer {
  const bytes = Buffer.from(content);
  return Buffer.concat([numberField(tag, bytes.length), bytes]);
}

/** The options are written even when empty, as etcd does. */
function writeUser({ name, hash, roles, no_password }: User): Buffer {
  const options = numberField(optionsTags.no_password, Number(no_password));
  // etcd searches the roles in the order of their bytes.
  const sorted = roles.map((role) => Buffer.from(role)).sort(compareBytes);
  return Buffer.concat([
    bytesField(userTags.name, name),
    bytesField(userTags.password, hash),
    ...sorted.map((role) => bytesField(userTags.role, role)),
    Uint8Array.of(userTags.options, options.length),
    options,
  ]);
}

function writeRole({ name, permissions }: Role): Buffer {
  const fields = permissions.map(({ type, key, range_end }) => [
    numberField(permissionTags.type, PERMISSION_TYPES.indexOf(type)),
    bytesField(permissionTags.key, key),
    bytesField(permissionTags.range_end, range_end),
  ]);
  const written = fields.map((each) => bytesField(roleTags.permission, Buffer.concat(each)));
  return Buffer.concat([bytesField(roleTags.name, name), ...written]);
}
