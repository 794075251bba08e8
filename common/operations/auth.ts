/** The operations on users and roles, with the fields of etcd's Auth service. auth-commands.ts has their commands. */
import { PERMISSION_TYPES } from '../auth/accounts.js';
import { checkNewName, hashIn } from '../auth/passwords.js';
import { checked, field } from '../fields/field.js';
import { keyRange } from '../fields/key-range.js';
import { administrative, linearizableRead, loggedWrite, operation } from './operation.js';

const { text, texts, bytes, headerRevision: revision } = field;
const newName = checked(text, checkNewName);
const permission = { type: field.oneOf(PERMISSION_TYPES), key: bytes, range_end: bytes };

const grpc = (method: string) => ({ service: 'Auth', method, names: { permType: 'type' } }) as const;
const read = { ...administrative, ...linearizableRead, needs: 'root' } as const;
const change = { ...administrative, ...loggedWrite, response: { revision } } as const;

/** The leader replaces a password by its hash before it makes the command. */
const secret = { password: text, hashed_password: text };
const hashOf = ({ hashed_password }: { readonly hashed_password: string }): string =>
  hashed_password === '' ? '' : hashIn(hashed_password);

const hashesPassword = { slow: true, attempt_ms: 5_000 } as const;

const token = {
  token: text,
  /** The token's lifetime. A member that receives the token restarts this time with each use. */
  ttl_ms: field.integer,
};

export const authOperations = [
  operation('auth.authenticate', {
    request: { name: text, password: text },
    // `jwt` is the same login as a JWT, or empty.
    response: { ...token, jwt: text },
    servedBy: 'member',
    route: 'readIndex',
    effect: 'read',
    needs: 'nothing',
    ...administrative,
    ...hashesPassword,
  }),
  // Returns a new token for a valid token. It is empty while auth is disabled, with JWTs, and for a NATS user.
  operation('auth.renew', {
    request: {},
    response: token,
    servedBy: 'member',
    route: 'local',
    effect: 'read',
    urgent: true,
    cheap: 'always',
    needs: 'user',
    ...administrative,
  }),
  operation('auth.status', {
    ...read,
    request: {},
    response: { enabled: field.flag, auth_revision: field.integer },
    needs: 'nothing',
    grpc: grpc('AuthStatus'),
  }),
  operation('auth.enable', {
    ...change,
    request: {},
    toCommand: () => ({ type: 'auth.enable' }),
    grpc: grpc('AuthEnable'),
  }),
  operation('auth.disable', {
    ...change,
    request: {},
    toCommand: () => ({ type: 'auth.disable' }),
    grpc: grpc('AuthDisable'),
  }),
  operation('auth.useradd', {
    ...change,
    request: { name: newName, ...secret, options: field.optionalMap('options', { no_password: field.flag }) },
    validate: ({ name }) => (name === '' ? 'UserEmpty' : null),
    toCommand: (body) => {
      const no_password = body.options?.no_password === true;
      return { type: 'auth.useradd', name: body.name, hash: no_password ? '' : hashOf(body), no_password };
    },
    ...hashesPassword,
    grpc: grpc('UserAdd'),
  }),
  operation('auth.userget', {
    ...read,
    request: { name: text },
    response: { roles: texts },
    needs: ({ name }, { user }) => name === user.name,
    grpc: grpc('UserGet'),
  }),
  operation('auth.userlist', { ...read, request: {}, response: { users: texts }, grpc: grpc('UserList') }),
  operation('auth.userdelete', {
    ...change,
    request: { name: text },
    toCommand: ({ name }) => ({ type: 'auth.userdelete', name }),
    grpc: grpc('UserDelete'),
  }),
  operation('auth.userchangepassword', {
    ...change,
    request: { name: text, ...secret },
    toCommand: (body) => ({ type: 'auth.userchangepassword', name: body.name, hash: hashOf(body) }),
    ...hashesPassword,
    grpc: grpc('UserChangePassword'),
  }),
  operation('auth.usergrantrole', {
    ...change,
    request: { user: text, role: text },
    toCommand: ({ user, role }) => ({ type: 'auth.usergrantrole', name: user, role }),
    grpc: grpc('UserGrantRole'),
  }),
  operation('auth.userrevokerole', {
    ...change,
    request: { name: text, role: text },
    toCommand: ({ name, role }) => ({ type: 'auth.userrevokerole', name, role }),
    grpc: grpc('UserRevokeRole'),
  }),
  operation('auth.roleadd', {
    ...change,
    request: { name: newName },
    validate: ({ name }) => (name === '' ? 'RoleEmpty' : null),
    toCommand: ({ name }) => ({ type: 'auth.roleadd', name }),
    grpc: grpc('RoleAdd'),
  }),
  operation('auth.roleget', {
    ...read,
    request: { role: text },
    response: { perm: field.list(field.map('perm', permission)) },
    needs: ({ role }, { user }) => user.roles.includes(role),
    grpc: grpc('RoleGet'),
  }),
  operation('auth.rolelist', { ...read, request: {}, response: { roles: texts }, grpc: grpc('RoleList') }),
  operation('auth.roledelete', {
    ...change,
    request: { role: text },
    toCommand: ({ role }) => ({ type: 'auth.roledelete', role }),
    grpc: grpc('RoleDelete'),
  }),
  operation('auth.rolegrantpermission', {
    ...change,
    request: { name: text, perm: field.optionalMap('perm', { ...permission, ...keyRange }) },
    validate: ({ perm }) => (perm === null ? 'PermissionNotGiven' : null),
    toCommand: ({ name, perm }) => {
      const { type: access, key, range_end } = perm as NonNullable<typeof perm>;
      return { type: 'auth.rolegrantpermission', role: name, access, key, range_end };
    },
    grpc: grpc('RoleGrantPermission'),
  }),
  operation('auth.rolerevokepermission', {
    ...change,
    request: { role: text, ...keyRange },
    toCommand: (body) => ({ type: 'auth.rolerevokepermission', ...body }),
    grpc: grpc('RoleRevokePermission'),
  }),
] as const;
