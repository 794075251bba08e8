/** Logins, and the reads of users and roles. */
import { errorOf, QuorateError } from '../../../common/api/errors.js';
import { membersOf } from '../../../common/api/members.js';
import type { RequestBody, ResultBody } from '../../../common/operations/registry.js';
import type { Principal } from '../../../common/api/principal.js';
import { type Accounts, ROOT } from '../../../common/auth/accounts.js';
import { isUsableHash } from '../../../common/auth/passwords.js';
import { EMPTY, NUL } from '../../../common/base/bytes.js';
import { limits } from '../../../common/limits.js';
import { withoutPeerKey } from '../../shared/services/tokens.js';
import type { Context } from '../context.js';

type Node = Pick<Context, 'ports' | 'services' | 'status'>;

/** In a rolling upgrade some members would reject a JWT. Until all verify them, etcd's clients get our own token. */
function allVerifyJwts({ status: { configuration, reports } }: Node): boolean {
  if (configuration === null) return false;
  return membersOf(configuration).every(({ id }) => reports.some(({ member, jwt }) => member === id && jwt));
}

/** `index` is one at which the state has the user. */
export async function authenticate(
  { name, password }: RequestBody<'auth.authenticate'>,
  node: Node,
  index: number,
): Promise<ResultBody<'auth.authenticate'>> {
  const { ports } = node;
  const { tokens } = node.services;
  const { enabled, users, revision } = ports.kv.auth;
  if (!enabled) throw errorOf('AuthNotEnabled');
  if (!tokens.canSign) throw withoutPeerKey();
  const user = users.get(name);
  if (user?.no_password)
    throw new QuorateError('Unknown', 'auth: authentication failed, password was given for no password user');
  // [safety] etcd hashes an empty password too, and a restore brings that hash.
  if (password === '') throw errorOf('AuthFailed');
  const isPossible = user !== undefined && isUsableHash(user.hash) && password.length <= limits.auth_name_bytes_max;
  if (!isPossible || !(await ports.secrets.compare(password, user.hash))) throw errorOf('AuthFailed');
  // If the password has changed meanwhile, the token is void from the start.
  const { password_revision } = user;
  const principal = { type: 'user', name, proof: 'password', password_revision, index } as const;
  return tokens.logIn(principal, revision, allVerifyJwts(node));
}

/** [safety] A NATS user gets no token, with which it could leave its subject. */
export function renew({ ports, services: { tokens } }: Node, principal: Principal): ResultBody<'auth.renew'> {
  const hasToken = ports.kv.auth.enabled && principal.type === 'user' && principal.proof !== 'nats';
  return { token: hasToken && tokens.canExtend ? tokens.issue(principal) : '', ttl_ms: tokens.ttl_ms };
}

export function rolesOf({ users }: Accounts, name: string): ResultBody<'auth.userget'> {
  const user = users.get(name);
  if (user === undefined) throw errorOf('UserNotFound');
  return { roles: user.roles };
}

/** As in etcd, the role root shows all keys. */
export function permissionsOf({ roles }: Accounts, name: string): ResultBody<'auth.roleget'> {
  const role = roles.get(name);
  if (role === undefined) throw errorOf('RoleNotFound');
  return { perm: name === ROOT ? [{ type: 'readwrite', key: EMPTY, range_end: NUL }] : role.permissions };
}
