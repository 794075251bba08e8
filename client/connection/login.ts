/** Logs a client in with its name and password: when it connects, and whenever a member rejects its token. */
import { errorOf, isError, type QuorateError } from '../../common/api/errors.js';
import { ANONYMOUS, type Principal } from '../../common/api/principal.js';
import { isJwt, isOwnToken } from '../../common/auth/tokens.js';
import type { Call, Submit, Succeeded } from './call.js';
import type { OpenCalls } from './open-calls.js';
import { causedBy, isForeign, isOutcome, noOutcomeError, OutdatedUsersError } from './errors.js';
import type { ServerOptions } from './server-options.js';

/** The calls' timeout may be shorter than bcrypt takes. */
const LOGIN_TIMEOUT_MS_MIN = 5_000;
/** A call or a watcher that is still rejected after this many logins fails. */
const LOGINS_MAX = 3;

export interface Credentials {
  readonly name: string;
  readonly password: string;
}

interface LoginParts extends Pick<ServerOptions, 'currentPassword'> {
  readonly timeout_ms: number;
  readonly calls: OpenCalls;
  readonly submit: Submit;
  readonly wake: () => void;
}

export class Login {
  readonly #credentials: Credentials;
  readonly #parts: LoginParts;
  readonly #principal = { type: 'token' as const, token: '' };
  #pending: Promise<QuorateError | null> | null = null;
  #call: Call | undefined;
  #completed = 0;
  /** The cluster was replaced, and has not accepted a login yet. */
  #isAfterRestore = false;

  constructor(credentials: Credentials, parts: LoginParts) {
    this.#credentials = credentials;
    this.#parts = parts;
  }

  get name(): string {
    return this.#credentials.name;
  }

  /** Always the same object. Its token is empty before the first login, and while auth is disabled. */
  get principal(): { readonly type: 'token'; readonly token: string } {
    return this.#principal;
  }

  /** While a login is under way, the calls of `principal` wait. */
  get isPending(): boolean {
    return this.#pending !== null;
  }

  /** The call of the latest login. */
  get call(): Call | undefined {
    return this.#call;
  }

  /** The number of logins that gave a token, or showed that none is needed. */
  get completed(): number {
    return this.#completed;
  }

  /**
   * Starts a login, unless one is under way. If the cluster rejects it, the waiting calls fail, and this resolves with
   * the error. Otherwise it resolves with null, and the calls continue. They have no token if auth is disabled or the
   * cluster is unreachable.
   */
  logIn(): Promise<QuorateError | null> {
    this.#pending ??= this.#fetchToken().then((rejection) => {
      this.#pending = null;
      if (rejection !== null) this.#failWaiting(rejection);
      this.#parts.wake();
      return rejection;
    });
    return this.#pending;
  }

  /**
   * Whether a further login may help a call or a watcher whose token is rejected. `loginsBefore` is the number of
   * completed logins at the first rejection, or -1 if this is the first.
   */
  mayHelp(loginsBefore: number): boolean {
    return loginsBefore < 0 || this.#completed - loginsBefore < LOGINS_MAX;
  }

  /** A backup may have an earlier password, or lack the user. Recipes then wait until an operator has mended that. */
  noteReplacement(): void {
    this.#principal.token = '';
    this.#isAfterRestore = true;
  }

  /** Resolves with the cluster's rejection of the credentials, or with null. */
  async #fetchToken(): Promise<QuorateError | null> {
    try {
      const answer = await this.#authenticate();
      if (!('result' in answer) || answer.result.op !== 'auth.authenticate') return null;
      this.#principal.token = answer.result.body.token;
      this.#isAfterRestore = false;
    } catch (thrown) {
      const error = thrown as QuorateError;
      if (!isError(error, 'AuthNotEnabled')) {
        const isRejected = isOutcome(error) && !isForeign(error);
        if (!isRejected) return null;
        return this.#isAfterRestore ? causedBy(error, new OutdatedUsersError()) : error;
      }
      this.#principal.token = '';
    }
    this.#completed++;
    return null;
  }

  #authenticate(): Promise<Succeeded> {
    const { submit, currentPassword, timeout_ms } = this.#parts;
    return new Promise((succeed, fail) => {
      const password = currentPassword?.() ?? this.#credentials.password;
      this.#call = submit({
        request: { op: 'auth.authenticate', body: { name: this.name, password } },
        write: false,
        isInternal: true,
        destination: { type: 'single', op: 'auth.authenticate', member: undefined },
        options: { timeoutMs: Math.max(LOGIN_TIMEOUT_MS_MIN, timeout_ms), principal: ANONYMOUS },
        succeed,
        fail,
      });
    });
  }

  #failWaiting(rejection: QuorateError): void {
    const { calls } = this.#parts;
    for (const call of calls.values()) {
      if (call.principal === this.#principal && call.isQueued) call.fail(noOutcomeError(call, rejection));
    }
  }
}

/* ---- tokens ------------------------------------------------------------------------------------------------------ */

/** Empty if there is none. A malformed token is not sent, so it fails only the calls that need a user. */
export function tokenToSend(principal: Principal): string {
  const token = principal.type === 'token' ? principal.token : '';
  return token !== '' && (isOwnToken(token) || isJwt(token)) ? token : '';
}

const hasMalformedToken = (principal: Principal): boolean =>
  principal.type === 'token' && principal.token !== '' && tokenToSend(principal) === '';

/** The error for the caller. A malformed token was not sent, so the member saw an anonymous caller. */
export const errorFor = (principal: Principal, error: QuorateError): QuorateError =>
  isError(error, 'UserEmpty') && hasMalformedToken(principal) ? errorOf('InvalidAuthToken') : error;
