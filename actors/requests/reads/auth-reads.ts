/** Logins, and the reads of users and roles. */
import { errorOf, QuorateError } from '../../../common/api/errors.js';
import { membersOf } from '../../../common/api/members.js';
import type { RequestBody, ResultBody } from '../../../common/operations/registry.js';
import type { Principal } from '../../../common/api/principal.js';
import { type Accounts, ROOT } from '../../../common/auth/accounts.js';
import { isUsableHash } from '../../../common/auth/passwords.js';
import { EMPTY, NUL } from '../../../common/base/bytes.js';
import { limits } from '../../../common/limits.js';
import type { NodePorts } from '../../shared/ports.js';
import { type Tokens, withoutPeerKey } from '../../shared/services/tokens.js';
import type { MemberState } from '../status/member-state.js';

interface Node {
  readonly ports: Pick<NodePorts, 'kv' | 'secrets'>;
  readonly services: { readonly tokens: Tokens };
  readonly memberState: Pick<MemberState, 'raftStatus' | 'reports'>;
}

/** Until then, as in a rolling upgrade, a JWT would be refused by some, and etcd's clients get our own token. */
const allVerifyJwts = ({ raftStatus, reports }: Node['memberState']): boolean =>
  raftStatus !== null &&
  membersOf(raftStatus.configuration).every(({ id }) => reports.some(({ member, jwt }) => member === id && jwt));

/** `index` is one at which the state has the user. */
export async function authenticate(
  { name, password }: RequestBody<'auth.authenticate'>,
  { ports, services: { tokens }, memberState }: Node,
  index: number,
): Promise<ResultBody<'auth.authenticate'>> {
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
  return tokens.logIn(principal, revision, allVerifyJwts(memberState));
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
