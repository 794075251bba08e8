/** What becomes of a watcher that a member has refused or cancelled: it ends, or goes on after a login. */
import { errorOf, errors, isOverRate, needsLogin, QuorateError, refusalByText } from '../../common/api/errors.js';
import type { WatchResponse } from '../../common/api/watch-types.js';
import { logIn, mayLogInAgain } from '../connection/login.js';
import type { ConnectionState } from '../connection/state.js';
import { setTimer } from '../connection/timers.js';
import { errorFor } from '../connection/tokens.js';
import type { Subscription } from './subscription.js';
import { CompactedWatchError } from './watcher.js';

/** The pause after a login that no member has answered, and after a replica could not pass the watcher on. */
const RETRY_MS = 200;

export function handleCancel(
  { connection }: { readonly connection: ConnectionState },
  subscription: Subscription,
  response: WatchResponse,
  createAgain: () => void,
): void {
  const { principal } = subscription;
  const error = errorFor(principal, errorIn(response));
  if (connection.replica !== undefined && response.cancel_reason === errors.NoLeader.message) {
    if (!response.created) subscription.disconnected(error.message);
    return void setTimer(connection, createAgain, RETRY_MS);
  }
  const { login } = connection;
  if (login?.principal !== principal || !needsLogin(error) || !mayLogInAgain(login, subscription))
    return subscription.end(error);
  if (!response.created) subscription.disconnected(error.message);
  const { completed } = login;
  void logIn(connection, login).then((refusal) => {
    if (refusal !== null) subscription.end(refusal);
    else if (login.completed > completed) createAgain();
    else setTimer(connection, createAgain, RETRY_MS);
  });
}

function errorIn({ compact_revision, cancel_reason }: WatchResponse): QuorateError {
  if (compact_revision > 0) return new CompactedWatchError(compact_revision);
  const denial = refusalByText(cancel_reason);
  if (denial !== undefined) return errorOf(denial);
  const overLimit = new QuorateError('ResourceExhausted', cancel_reason);
  if (isOverRate(overLimit)) return overLimit;
  return new QuorateError('Canceled', cancel_reason === '' ? errorOf('WatchCanceled').message : cancel_reason);
}
