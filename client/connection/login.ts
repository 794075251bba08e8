/** Logs a client in with its name and password: when it connects, and whenever a member refuses its token. */
import { errorOf, isError, type QuorateError } from '../../common/api/errors.js';
import { ANONYMOUS, type Principal } from '../../common/api/principal.js';
import type { Succeeded } from './call.js';
import { isForeign, isOutcome, refusedUnsent } from './retry-policy.js';
import { type ConnectionState, fail, type Login } from './state.js';
import { submit } from './submit.js';
import { isJwt, isOwnToken } from '../../common/auth/tokens.js';

/** The calls' timeout may be shorter than bcrypt takes. */
const LOGIN_TIMEOUT_MS_MIN = 5_000;
/** A call or a watcher that is still refused after so many logins gets the refusal. */
const LOGINS_MAX = 3;

/** A call or a watcher. */
interface Refusable {
  /** How many logins were completed when its token was first refused; -1 until then. */
  loginsBefore: number;
}

export function noteRefusedToken(login: Login, refused: Refusable): void {
  if (refused.loginsBefore < 0) refused.loginsBefore = login.completed;
}

/** False: so many logins have not helped this call or watcher that a further one would not either. */
export const mayLogInAgain = (login: Login, refused: Refusable): boolean =>
  login.completed - refused.loginsBefore < LOGINS_MAX;

/**
 * Starts a login, unless one is under way. Resolves with the cluster's refusal, which has also failed the calls that
 * waited. Null: they go on, with a new token or, if auth is disabled or the cluster is away, without one.
 */
export function logIn(state: ConnectionState, login: Login): Promise<QuorateError | null> {
  login.pending ??= fetchToken(state, login).then((refusal) => {
    login.pending = null;
    if (refusal !== null) failWaiting(state, login, refusal);
    state.wake();
    return refusal;
  });
  return login.pending;
}

async function fetchToken(state: ConnectionState, login: Login): Promise<QuorateError | null> {
  try {
    const answer = await authenticate(state, login);
    if (!('result' in answer) || answer.result.op !== 'auth.authenticate') return null;
    login.principal.token = answer.result.body.token;
  } catch (thrown) {
    const error = thrown as QuorateError;
    if (!isError(error, 'AuthNotEnabled')) return isOutcome(error) && !isForeign(error) ? error : null;
    login.principal.token = '';
  }
  login.completed++;
  return null;
}

const authenticate = (state: ConnectionState, login: Login): Promise<Succeeded> =>
  new Promise((succeed, fail) => {
    login.call = submit(state, {
      request: {
        op: 'auth.authenticate',
        body: { name: login.name, password: state.currentPassword?.() ?? login.password },
      },
      write: false,
      isInternal: true,
      destination: { type: 'single', op: 'auth.authenticate', member: undefined },
      options: { timeoutMs: Math.max(LOGIN_TIMEOUT_MS_MIN, state.timeout_ms), principal: ANONYMOUS },
      succeed,
      fail,
    });
  });

function failWaiting(state: ConnectionState, login: Login, refusal: QuorateError): void {
  for (const call of state.calls.values()) {
    if (call.principal === login.principal && call.attempt === null) fail(state, call, refusedUnsent(call, refusal));
  }
}

/* ---- tokens ------------------------------------------------------------------------------------------------------ */

/** Empty if there is none. A malformed token is not sent, because versions without users refuse the field. */
export function tokenToSend(principal: Principal): string {
  const token = principal.type === 'token' ? principal.token : '';
  return token !== '' && (isOwnToken(token) || isJwt(token)) ? token : '';
}

/** The error for the caller. A malformed token was not sent, so the member took its caller for anonymous. */
export const errorFor = (principal: Principal, error: QuorateError): QuorateError =>
  isError(error, 'UserEmpty') && principal.type === 'token' && principal.token !== '' && tokenToSend(principal) === ''
    ? errorOf('InvalidAuthToken')
    : error;
