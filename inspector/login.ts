/** The inspector's user, for the requests that it sends without the client: inspections, drills and its put. */
import type { ConnectionState } from '../client/connection/state.js';
import { refusalByText } from '../common/api/errors.js';
import type { ClientLink } from '../transport/ports/link.js';
import { headerNames } from '../transport/wire/codec.js';
import type { Caller, Trouble } from './feed.js';

/** The pause after a rejected login. Each attempt costs a member a run of bcrypt. */
const LOGIN_PAUSE_MS = 10_000;

export interface UserLink extends Pick<ClientLink, 'request' | 'requestMany' | 'stream'> {
  readonly caller: Caller;
  /**
   * Handles the error that rejected or ended an inspection, and gets a fresh token if that may help. Returns a notice
   * for the page, or null if the error is not about permissions.
   */
  refused(message: string): Trouble | null;
}

/** Shares the token of the client's connection. */
export function userLink(state: ConnectionState, natsUser: string | undefined): UserLink {
  const { link, login, clock } = state;
  let failure = { message: '', at_ms: -Infinity };
  const withToken = (headers: ReadonlyMap<string, string>): ReadonlyMap<string, string> =>
    login?.principal.token ? new Map([...headers, [headerNames.token, login.principal.token]]) : headers;
  return {
    caller: { user: login?.name, natsUser },
    request: (subject, body, headers, timeout_ms) => link.request(subject, body, withToken(headers), timeout_ms),
    stream: (subject, body, headers, handlers) => link.stream(subject, body, withToken(headers), handlers),
    // Service discovery reaches other clusters too, so it carries no token.
    requestMany: (...given) => link.requestMany(...given),
    refused: (message) => {
      const reason = refusalByText(message);
      if (reason === undefined) return null;
      const remedy =
        'Restart quorate inspect with --user NAME for a user with the root role, and set QUORATE_PASSWORD.';
      const needs = `${message}: the Cluster view and drills require the root role`;
      if (login === null) return { text: `${needs}. Restart quorate inspect with --user`, remedy };
      if (reason === 'PermissionDenied') {
        return {
          text: `${needs}, which user ${JSON.stringify(login.name)} lacks. The Keys view still works`,
          remedy,
        };
      }
      if (clock.now_ms() - failure.at_ms > LOGIN_PAUSE_MS) {
        void login.logIn().then((refusal) => {
          failure = { message: refusal?.message ?? '', at_ms: refusal === null ? -Infinity : clock.now_ms() };
        });
      }
      if (failure.message === '') return { text: `${message}: logging in again` };
      return { text: `${failure.message}. Restart quorate inspect with the current password`, remedy };
    },
  };
}
