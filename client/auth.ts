/** The client's methods for users and roles. */
import type { RequestBody } from '../common/operations/registry.js';
import type { Operation, Request } from '../transport/ports/client-api.js';
import { stringOf } from './arguments/kinds.js';
import { checkChoice } from './arguments/options.js';
import type { Auth, PermissionType } from './auth-types.js';
import type { Connection } from './connection/connection.js';
import { rangeOf } from './convert/requests.js';
import { call, readHeader, rejectOnThrow, send } from './operation-call.js';
import type { CallOptions } from './types.js';

const TEXTS = ['name', 'user', 'role', 'password'];

const PERMISSION_TYPES: readonly PermissionType[] = ['read', 'write', 'readwrite'];

function checked<Body extends object>(body: Body): Body {
  for (const [field, value] of Object.entries(body)) if (TEXTS.includes(field)) stringOf(`the ${field}`, value);
  return body;
}

export function createAuthApi(connection: Connection): Auth {
  const read = <Op extends Operation>(op: Op, body: RequestBody<Op>, options?: CallOptions) =>
    rejectOnThrow(() => call(connection, op, checked(body), options));
  const change = <Op extends Operation>(op: Op, body: RequestBody<Op>, options?: CallOptions) =>
    rejectOnThrow(() => send(connection, { op, body: checked(body) } as Request, options, readHeader));
  return {
    enable: (options) => change('auth.enable', {}, options),
    disable: (options) => change('auth.disable', {}, options),
    status: (options) => read('auth.status', {}, options),
    authenticate: (name, password, options) => read('auth.authenticate', { name, password }, options),
    userAdd: (name, password, options) => {
      const no_password = options?.noPassword === true;
      const secret = { password: no_password ? '' : password, hashed_password: '' };
      return change('auth.useradd', { name, ...secret, options: { no_password } }, options);
    },
    userGet: (name, options) => read('auth.userget', { name }, options),
    userList: (options) => read('auth.userlist', {}, options),
    userDelete: (name, options) => change('auth.userdelete', { name }, options),
    userChangePassword: (name, password, options) =>
      change('auth.userchangepassword', { name, password, hashed_password: '' }, options),
    userGrantRole: (user, role, options) => change('auth.usergrantrole', { user, role }, options),
    userRevokeRole: (name, role, options) => change('auth.userrevokerole', { name, role }, options),
    roleAdd: (name, options) => change('auth.roleadd', { name }, options),
    roleGet: (role, options) => read('auth.roleget', { role }, options),
    roleList: (options) => read('auth.rolelist', {}, options),
    roleDelete: (role, options) => change('auth.roledelete', { role }, options),
    roleGrantPermission: async (name, key, type, options) => {
      checkChoice('the type of the permission', type, PERMISSION_TYPES);
      return change('auth.rolegrantpermission', { name, perm: { type, ...rangeOf(key, options ?? {}) } }, options);
    },
    roleRevokePermission: async (role, key, options) =>
      change('auth.rolerevokepermission', { role, ...rangeOf(key, options ?? {}) }, options),
  };
}
