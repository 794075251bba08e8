/**
 * Judges logins, requests and watchers that race with changes of users and roles. Each outcome must be right in one of
 * the states that the accounts had between the question and the answer. A token is judged by the password that its
 * login has shown, whatever the token itself claims.
 */
import { isError, isRefusal } from '../../../common/api/errors.js';
import { ANONYMOUS, type Principal, principalOf } from '../../../common/api/principal.js';
import { type RequestBody, routeOf } from '../../../common/operations/registry.js';
import type { Answer, Request } from '../../../transport/ports/client-api.js';
import { hashOf } from '../engine/secrets.js';
import { type Accounts, type AuthModel, type Caller, type Need, refusal } from './auth-model.js';
import { must } from './failure.js';

export interface Login {
  readonly principal: Principal;
  /** Whom the token may stand for. There are several if the accounts have changed during the login. */
  readonly callers: readonly Caller[];
  /** No member judges the token by a state before this entry. */
  readonly index: number;
}

export const NO_LOGIN: Login = { principal: ANONYMOUS, callers: [null], index: 0 };

const verdictsOf = (states: readonly Accounts[], callers: readonly Caller[], need: Need) =>
  states.flatMap((accounts) => callers.map((caller) => refusal(accounts, caller, need)));

export class RightsJudge {
  /** All that have succeeded, in order. */
  readonly logins: Login[] = [];
  /** The last entry that changed the accounts and was acknowledged. */
  #acknowledged = 0;

  constructor(private readonly model: AuthModel) {}

  acknowledged(index: number): void {
    this.#acknowledged = Math.max(this.#acknowledged, index);
  }

  /** Returns the check for the answer to a login that is asked now. It returns the login, if there is one. */
  expectLogin({ name, password }: RequestBody<'auth.authenticate'>): (answer: Answer) => Login | null {
    const from = this.#acknowledged;
    const fits = ({ enabled, users }: Accounts): boolean => enabled && users.get(name)?.hash === hashOf(password);
    return (answer) => {
      const states = this.model.sinceIndex(from);
      const facts = { name, password, from, answer };
      if (!answer.ok) {
        const isRefused = isError(answer.error, 'AuthFailed') || isError(answer.error, 'AuthNotEnabled');
        must(!isRefused || !states.every(fits), 'the right password logs in', facts);
      }
      if (!('result' in answer) || answer.result.op !== 'auth.authenticate') return null;
      const callers = states
        .filter(fits)
        .map(({ users, disables }) => ({ name, password_revision: users.get(name)?.password_revision ?? 0, disables }));
      must(callers.length > 0, 'only the right password logs in', facts);
      const login = { principal: principalOf(answer.result.body.token), callers, index: answer.header.raft_index };
      this.logins.push(login);
      return login;
    };
  }

  /** Returns the check for the answer to a request that is asked now. */
  expectAnswer({ callers, index }: Login, request: Request, need: Need): (answer: Answer) => void {
    const route = routeOf(request);
    const latest = Math.max(this.#acknowledged, index);
    return (answer) => {
      if (answer.ok) {
        // A local read may be old, but its permissions are those of the state that it shows.
        const from = route === 'local' ? answer.header.raft_index : latest;
        const verdicts = verdictsOf(this.model.sinceIndex(from), callers, need);
        must(verdicts.includes(null), 'nothing succeeds without its right', { request, callers, from, verdicts });
      } else if (isRefusal(answer.error)) {
        // A member that lags may refuse a local read, and a deposed leader a write.
        const from = route === 'readIndex' ? latest : index;
        const verdicts = verdictsOf(this.model.sinceIndex(from), callers, need);
        const facts = { request, callers, from, error: answer.error.message };
        must(verdicts.some(Boolean), 'nothing is refused to who has the right', facts);
      }
    };
  }

  watcherCreated({ callers }: Login, need: Need, revision: number): void {
    const verdicts = verdictsOf(this.model.sinceRevision(revision), callers, need);
    must(verdicts.includes(null), 'no watcher begins without its right', { callers, need, revision, verdicts });
  }

  eventDelivered({ callers }: Login, need: Need, revision: number): void {
    // As in etcd, an open watcher outlives `auth disable`.
    const lasting = callers.map((caller) => caller && { ...caller, disables: undefined });
    const verdicts = verdictsOf(this.model.sinceRevision(revision), lasting, need);
    must(verdicts.includes(null), 'no event is delivered without its right', { callers, need, revision, verdicts });
  }
}
