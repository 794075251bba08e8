/** etcd's Auth service: users, roles and logins. */
import { errorOf, QuorateError } from '../../../machines/common/api/errors.js';
import type { CallerChecks } from '../auth/caller-checks.js';
import type { Service, UnaryMethod } from '../service-types.js';
import { type ServiceContext, withoutDetails } from '../service-context.js';
import { declaredMethods } from './declared-methods.js';

/** etcd's auth revision before any user or role is changed. */
const UNCHANGED = 1;

/** The leader runs a version without users. */
const isUnknownOperation = (error: unknown): boolean =>
  error instanceof QuorateError && error.message.includes('unknown op "');

export function authService(context: ServiceContext, checks: CallerChecks): Service {
  const declared = declaredMethods(withoutDetails(context), 'Auth');
  const Authenticate: UnaryMethod = async (message, caller) => {
    // A client that brings a name and a password learns that none is wanted, and goes on without.
    if (await checks.isOpenToAll(caller)) throw errorOf('AuthNotEnabled');
    return (declared['Authenticate'] as UnaryMethod)(message, caller);
  };
  const AuthStatus: UnaryMethod = (message, caller) =>
    (declared['AuthStatus'] as UnaryMethod)(message, caller).catch((error: unknown) => {
      if (!isUnknownOperation(error)) throw error;
      return { header: context.header(context.latest.header), authRevision: UNCHANGED };
    });
  return { name: 'etcdserverpb.Auth', unary: { ...declared, Authenticate, AuthStatus }, streams: {} };
}
