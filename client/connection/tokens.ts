/** The token that is sent for a principal, and the errors that ask for another one. */
import { errorOf, isError, type QuorateError } from '../../common/api/errors.js';
import type { Principal } from '../../common/api/principal.js';
import { isJwt, isOwnToken } from '../../common/auth/tokens.js';

/** Empty: none. A token that no member could accept is not sent, because versions without users refuse the field. */
export function tokenToSend(principal: Principal): string {
  const token = principal.type === 'token' ? principal.token : '';
  return token !== '' && (isOwnToken(token) || isJwt(token)) ? token : '';
}

/** A token of another form was not sent, so the node took its caller for anonymous. */
export const errorFor = (principal: Principal, error: QuorateError): QuorateError =>
  isError(error, 'UserEmpty') && principal.type === 'token' && principal.token !== '' && tokenToSend(principal) === ''
    ? errorOf('InvalidAuthToken')
    : error;
