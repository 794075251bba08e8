/** The one check of permissions: a principal against the rule that an operation or a command declares. */
import type { ErrorName } from '../api/errors.js';
import type { Principal } from '../api/principal.js';
import { compareNames, type Span, spanOf } from '../api/ranges.js';
import type { KeyRange } from '../api/watch-types.js';
import { countLeading } from '../base/binary-search.js';
import { type Accounts, NATS_ROLE, type Role, ROOT, type User } from './accounts.js';

type Access = 'read' | 'write';

/** What a user without the role root may do. */
export interface Rights {
  readonly user: User;
  readonly has: (access: Access, range: KeyRange) => boolean;
  /** Whether the user has this access to every key of the lease. True if it has no keys, or does not exist. */
  readonly hasLease: (access: Access, id: bigint) => boolean;
  readonly hasAllLeases: (access: Access) => boolean;
}

/** What a request requires: nothing, any user, the role root, or whatever a function of the request decides. */
export type Rule<Body> = 'nothing' | 'user' | 'root' | { check(body: Body, rights: Rights): boolean }['check'];

/** The state that permissions depend on. */
export interface AuthState {
  readonly auth: Accounts;
  readonly leases: {
    all(): Iterable<{ readonly id: bigint }>;
    /** The first key of a lease from `from` on. Keys are strings with a character for each byte. */
    keyFrom(id: bigint, from: string): string | undefined;
  };
}

/** The error for a principal that does not meet the rule, or null. */
export function deny<Body>(state: AuthState, principal: Principal, rule: Rule<Body>, body: Body): ErrorName | null {
  const { auth } = state;
  if (!auth.enabled || rule === 'nothing' || principal.type === 'member') return null;
  if (principal.type !== 'user') return principal.type === 'anonymous' ? 'UserEmpty' : 'InvalidAuthToken';
  const user = auth.users.get(principal.name);
  // [safety] A new password invalidates a token, and so does a new user of the same name.
  if (principal.proof === 'password' && user?.password_revision !== principal.password_revision)
    return 'InvalidAuthToken';
  if (user === undefined) return 'PermissionDenied';
  const grants = grantsOf(auth, user);
  if (principal.proof === 'nats' && (!grants.isNatsUser || grants.isRoot)) return 'PermissionDenied';
  if (grants.isRoot || rule === 'user') return null;
  return rule !== 'root' && rule(body, rightsOf(state, user, grants)) ? null : 'PermissionDenied';
}

const rightsOf = ({ leases }: AuthState, user: User, grants: Grants): Rights => {
  /** Takes a step for each of the user's ranges that has keys of the lease, and not for each key. */
  const hasLease = (access: Access, id: bigint): boolean => {
    for (let key = leases.keyFrom(id, ''); key !== undefined;) {
      const span = spanWith(grants[access], key);
      if (span === undefined) return false;
      key = leases.keyFrom(id, span.to);
    }
    return true;
  };
  return {
    user,
    has: (access, range) => covers(grants[access], range),
    hasLease,
    hasAllLeases: (access) => Array.from(leases.all()).every(({ id }) => hasLease(access, id)),
  };
};

const readable = new WeakMap<Role, readonly Span[]>();

export function mayRoleRead(role: Role | undefined, range: KeyRange): boolean {
  if (role === undefined) return false;
  const spans = readable.getOrInsertComputed(role, () => spansOf([role], 'read'));
  return covers(spans, range);
}

/** A user's roles, merged. */
interface Grants extends Readonly<Record<Access, readonly Span[]>> {
  generation: object;
  readonly roles: readonly (Role | undefined)[];
  readonly isRoot: boolean;
  readonly isNatsUser: boolean;
}

const merged = new WeakMap<User, Grants>();

/** Merges again only if the user or one of its own roles has changed. */
function grantsOf({ generation, roles: all }: Accounts, user: User): Grants {
  const known = merged.get(user);
  if (known?.generation === generation) return known;
  const roles = user.roles.map((name) => all.get(name));
  if (known?.roles.every((role, at) => role === roles[at])) return Object.assign(known, { generation });
  const isRoot = user.roles.includes(ROOT);
  const isNatsUser = user.roles.includes(NATS_ROLE);
  const read = isRoot ? [] : spansOf(roles, 'read');
  const write = isRoot ? [] : spansOf(roles, 'write');
  const grants = { generation, roles, isRoot, isNatsUser, read, write };
  merged.set(user, grants);
  return grants;
}

/** In order. Ranges that overlap or touch become one, so together they cover a request that spans them (B-82). */
function spansOf(roles: readonly (Role | undefined)[], access: Access): readonly Span[] {
  const granted = roles.flatMap((role) => role?.permissions.filter(({ type }) => type.includes(access)) ?? []);
  const spans: Span[] = [];
  for (const span of granted.map(spanOf).sort((a, b) => compareNames(a.from, b.from))) {
    const last = spans.at(-1);
    if (last === undefined || span.from > last.to) spans.push(span);
    else if (span.to > last.to) spans[spans.length - 1] = { from: last.from, to: span.to };
  }
  return spans;
}

/** [safety] The whole range must be covered, even a range without an end. */
function covers(spans: readonly Span[], range: KeyRange): boolean {
  const { from, to } = spanOf(range);
  const span = spanWith(spans, from);
  return span !== undefined && to <= span.to;
}

function spanWith(spans: readonly Span[], key: string): Span | undefined {
  const begun = countLeading(spans, ({ from }) => from <= key);
  const span = spans[begun - 1];
  return span !== undefined && key < span.to ? span : undefined;
}
