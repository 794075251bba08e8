/** Replaces the password of a request by its hash, before the request is proposed. [safety] No password is logged. */
import { checkPassword } from '../../../common/auth/passwords.js';
import type { Request } from '../../../transport/ports/client-api.js';
import type { Secrets } from '../../shared/ports.js';

export type WithPassword = Request<'auth.useradd' | 'auth.userchangepassword'>;

/** Whether the request still lacks its hash. A new user with an empty password gets none, and cannot log in. */
export function setsPassword(request: Request): request is WithPassword {
  if (request.op === 'auth.useradd') return request.body.password !== '' && request.body.options?.no_password !== true;
  if (request.op !== 'auth.userchangepassword') return false;
  return request.body.password !== '' || request.body.hashed_password === '';
}

export async function withHash(secrets: Secrets, { op, body }: WithPassword): Promise<Request> {
  checkPassword(body.password);
  return { op, body: { ...body, password: '', hashed_password: btoa(await secrets.hash(body.password)) } } as Request;
}
