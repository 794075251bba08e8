/** etcd's Auth service: users, roles and logins. */
import { readRequest } from '../../wire/requests.js';
import { waitingLogin } from '../auth/login-wait.js';
import type { Service, UnaryMethod } from '../service-types.js';
import { resultOf, type ServiceContext, withoutDetails } from '../service-context.js';
import { declaredMethods } from './declared-methods.js';

export function authService(context: ServiceContext): Service {
  const plain = withoutDetails(context);
  const declared = declaredMethods(plain, 'Auth');
  const logIn: UnaryMethod = async (message, caller) => {
    const { name, password } = message as { readonly name: string; readonly password: string };
    const answered = await plain.request(readRequest('auth.authenticate', { name, password }), caller);
    const { jwt, token } = resultOf(answered, 'auth.authenticate');
    return { header: context.header(answered.header), token: jwt || token };
  };
  const Authenticate = waitingLogin(logIn, context, context.clock);
  return { name: 'etcdserverpb.Auth', unary: { ...declared, Authenticate }, streams: {} };
}
