/** Users and roles, naively, fed with the committed commands. It keeps every state that they have had. */
import type { ErrorName } from '../../../common/api/errors.js';
import type { TxnOperation } from '../../../common/api/store-types.js';
import type { KeyRange } from '../../../common/api/watch-types.js';
import type { Command, CommandBody } from '../../../common/operations/commands.js';
import { isInRange } from '../../model/kv-model.js';

interface User {
  hash: string;
  password_revision: number;
  readonly roles: Set<string>;
}

interface Grant extends KeyRange {
  readonly access: string;
}

export interface Accounts {
  /** The entry that made this state, and the store's revision then. */
  index: number;
  store_revision: number;
  enabled: boolean;
  revision: number;
  /** How often auth was disabled. */
  disables: number;
  readonly users: Map<string, User>;
  readonly roles: Map<string, readonly Grant[]>;
}

/** A caller holds only while the fields that it has are still those of the accounts. Null is anonymous. */
export type Caller = {
  readonly name: string;
  readonly password_revision?: number;
  readonly disables?: number | undefined;
} | null;

/** The role root, or access to single keys. An empty list needs only a user. */
export type Need = 'root' | readonly (readonly [access: 'read' | 'write', key: Uint8Array])[];

export function refusal({ enabled, disables, users, roles }: Accounts, caller: Caller, need: Need): ErrorName | null {
  if (!enabled) return null;
  if (caller === null) return 'UserEmpty';
  const user = users.get(caller.name);
  const hasOldPassword = caller.password_revision !== undefined && caller.password_revision !== user?.password_revision;
  if (hasOldPassword || (caller.disables ?? disables) !== disables) return 'InvalidAuthToken';
  if (user?.roles.has('root')) return null;
  if (user === undefined || need === 'root') return 'PermissionDenied';
  const grants = [...user.roles].flatMap((role) => roles.get(role) ?? []);
  const isAllowed = need.every(([access, key]) =>
    grants.some((grant) => grant.access.includes(access) && isInRange(key, grant)),
  );
  return isAllowed ? null : 'PermissionDenied';
}

/** The simulated users with permissions name only single keys, and no lease. */
export function needOf(operation: TxnOperation): Exclude<Need, 'root'> {
  if ('range' in operation) return [['read', operation.range.key]];
  if ('txn' in operation) {
    const { compare, success, failure } = operation.txn;
    return [...compare.map(({ key }) => ['read', key] as const), ...[...success, ...failure].flatMap(needOf)];
  }
  const { key, prev_kv } = 'put' in operation ? operation.put : operation.delete;
  const accesses = prev_kv ? (['write', 'read'] as const) : (['write'] as const);
  return accesses.map((access) => [access, key]);
}

export class AuthModel {
  readonly #states: Accounts[] = [
    { index: 0, store_revision: 0, enabled: false, revision: 1, disables: 0, users: new Map(), roles: new Map() },
  ];

  get now(): Accounts {
    return this.#states.at(-1) as Accounts;
  }

  /** The state after this entry, and all later ones. */
  sinceIndex(index: number): readonly Accounts[] {
    return this.#states.slice(this.#states.findLastIndex((each) => each.index <= index));
  }

  /** The state in which this revision was made, and all later ones. */
  sinceRevision(revision: number): readonly Accounts[] {
    return this.#states.slice(this.#states.findLastIndex((each) => each.store_revision < revision));
  }

  /** The log knows nothing of tokens that `auth disable` has ended: the leader refuses those. */
  denial({ principal, operation }: Command): ErrorName | null {
    if (principal?.type === 'member') return null;
    const { type } = operation;
    const need = type === 'put' || type === 'delete' || type === 'txn' ? needOf(operation) : 'root';
    if (principal === undefined) return refusal(this.now, null, need);
    const { name, proof, password_revision } = principal;
    return refusal(this.now, proof === 'password' ? { name, password_revision } : { name }, need);
  }

  /** Returns the error of an auth command, or null. */
  apply(operation: CommandBody, index: number, store_revision: number): ErrorName | null {
    const next = { ...structuredClone(this.now), index, store_revision };
    const outcome = change(next, operation);
    if (outcome === 'unchanged') return null;
    if (outcome !== 'changed') return outcome;
    if (operation.type !== 'auth.enable') next.revision++;
    this.#states.push(next);
    return null;
  }
}

type Outcome = 'changed' | 'unchanged' | ErrorName;

function change(accounts: Accounts, operation: CommandBody): Outcome {
  const { enabled, users, roles } = accounts;
  const password_revision = accounts.revision + 1;
  switch (operation.type) {
    case 'auth.enable':
      if (!users.has('root')) return 'RootUserNotExist';
      if (!users.get('root')?.roles.has('root')) return 'RootRoleNotExist';
      accounts.enabled = true;
      return 'changed';
    case 'auth.disable':
      accounts.enabled = false;
      accounts.disables++;
      return enabled ? 'changed' : 'unchanged';
    case 'auth.useradd':
      if (users.has(operation.name)) return 'UserAlreadyExist';
      users.set(operation.name, { hash: operation.hash, password_revision, roles: new Set() });
      return 'changed';
    case 'auth.userdelete':
      if (enabled && operation.name === 'root') return 'InvalidAuthMgmt';
      return users.delete(operation.name) ? 'changed' : 'UserNotFound';
    case 'auth.userchangepassword': {
      const user = users.get(operation.name);
      if (user === undefined) return 'UserNotFound';
      users.set(operation.name, { ...user, hash: operation.hash, password_revision });
      return 'changed';
    }
    case 'auth.usergrantrole': {
      const user = users.get(operation.name);
      if (user === undefined) return 'UserNotFound';
      if (operation.role !== 'root' && !roles.has(operation.role)) return 'RoleNotFound';
      if (user.roles.has(operation.role)) return 'unchanged';
      user.roles.add(operation.role);
      return 'changed';
    }
    case 'auth.userrevokerole': {
      if (enabled && operation.name === 'root' && operation.role === 'root') return 'InvalidAuthMgmt';
      const user = users.get(operation.name);
      if (user === undefined) return 'UserNotFound';
      return user.roles.delete(operation.role) ? 'changed' : 'RoleNotGranted';
    }
    default:
      return changeRole(accounts, operation);
  }
}

function changeRole({ enabled, users, roles }: Accounts, operation: CommandBody): Outcome {
  switch (operation.type) {
    case 'auth.roleadd':
      if (roles.has(operation.name)) return 'RoleAlreadyExist';
      roles.set(operation.name, []);
      return 'changed';
    case 'auth.roledelete':
      if (enabled && operation.role === 'root') return 'InvalidAuthMgmt';
      for (const user of users.values()) user.roles.delete(operation.role);
      return roles.delete(operation.role) ? 'changed' : 'RoleNotFound';
    case 'auth.rolegrantpermission': {
      const grants = roles.get(operation.role);
      if (grants === undefined) return 'RoleNotFound';
      const { access, key, range_end } = operation;
      const grant = { access, key: Uint8Array.from(key), range_end: Uint8Array.from(range_end) };
      roles.set(operation.role, [...without(grants, grant), grant]);
      return 'changed';
    }
    case 'auth.rolerevokepermission': {
      const grants = roles.get(operation.role);
      if (grants === undefined) return 'RoleNotFound';
      const kept = without(grants, operation);
      roles.set(operation.role, kept);
      return kept.length < grants.length ? 'changed' : 'PermissionNotGranted';
    }
    default:
      throw new Error(`the model of users and roles does not know ${operation.type}`);
  }
}

const without = (grants: readonly Grant[], { key, range_end }: KeyRange): readonly Grant[] =>
  grants.filter((each) => Buffer.compare(each.key, key) !== 0 || Buffer.compare(each.range_end, range_end) !== 0);
