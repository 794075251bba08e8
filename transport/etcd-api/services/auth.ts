/** etcd's Auth service. Users and roles are not implemented, and their methods answer with that error. */
import { errorOf } from '../../../machines/common/api/errors.js';
import type { Service } from '../service-types.js';
import { type ServiceContext, unbuilt } from '../service-context.js';
import { declaredMethods } from './declared-methods.js';

const users = unbuilt('authentication by users and roles');

/** etcd's auth revision before any user or role is changed. */
const UNCHANGED = 1;

const METHODS = [
  ...['AuthEnable', 'AuthDisable'],
  ...['UserAdd', 'UserGet', 'UserList', 'UserDelete', 'UserChangePassword', 'UserGrantRole', 'UserRevokeRole'],
  ...['RoleAdd', 'RoleGet', 'RoleList', 'RoleDelete', 'RoleGrantPermission', 'RoleRevokePermission'],
];

export const authService = (context: ServiceContext): Service => ({
  name: 'etcdserverpb.Auth',
  unary: {
    ...Object.fromEntries(METHODS.map((method) => [method, users])),
    AuthStatus: async (_message, caller) => {
      const answered = await context.request({ op: 'maintenance.status', body: {} }, caller);
      return { header: context.header(answered.header), authRevision: UNCHANGED };
    },
    // A client that brings a name and a password learns that none is wanted, and goes on without.
    Authenticate: () => Promise.reject(errorOf('AuthNotEnabled')),
    ...declaredMethods(context, 'Auth'),
  },
  streams: {},
});
