/** The protocol of a watch stream: requests to the member, and dispatch of the member's messages. */
import { messageOf } from '../../common/base/realms.js';
import {
  errorOf,
  errors,
  isNoMemoryForWatcher,
  isOverRate,
  needsLogin,
  QuorateError,
  refusalByText,
} from '../../common/api/errors.js';
import { ANONYMOUS } from '../../common/api/principal.js';
import { NO_WATCH_ID, type WatchMessage, type WatchRequest, type WatchResponse } from '../../common/api/watch-types.js';
import type { LinkMessage } from '../../transport/ports/link.js';
import { memberOfWatch } from '../../transport/subjects.js';
import { encodeWatchRequest } from '../../transport/wire/watch-requests.js';
import { decodeWatchMessage } from '../../transport/wire/watch-responses.js';
import { followReplacement } from '../connection/lost-history.js';
import { isSilent, markSilent } from '../connection/members/known.js';
import { isForeign } from '../connection/retry-policy.js';
import type { WatchSession } from '../connection/server-options.js';
import { errorFor, logIn, mayLogInAgain, noteRefusedToken, tokenToSend } from '../connection/login.js';
import { continuesHistory, doubtHistory, goesOnUnchecked } from '../connection/timelines.js';
import { isLimitedForNow } from '../connection/wait.js';
import { handleFullMember, retryWaiting } from './full-member.js';
import { hasNearerMember, moveNearer } from './near-member.js';
import type { StreamState } from './stream-state.js';
import { SharedResponse, type Subscription } from './subscription.js';
import { writeOrigins } from '../../transport/wire/origins.js';
import { headerNames } from '../../transport/wire/codec.js';
import { setTimer } from '../connection/state.js';
import { CompactedWatchError } from './watcher.js';

/** How long a watcher that requires a leader waits for one. */
const LEADERLESS_MS = 5_000;
/** Watchers resume this many at a time. A flood would delay the member's heartbeats, so clients would start over. */
const RESUMING_MAX = 512;

/** Returns false if the request was not sent, as when the stream has no member. */
export const sendRequest = (stream: StreamState, request: WatchRequest, principal = ANONYMOUS): boolean =>
  stream.session?.send(request, principal) ?? false;

export function sendCreate(stream: StreamState, subscription: Subscription): void {
  if (subscription.wasAccepted && stream.creating.size >= RESUMING_MAX) {
    stream.unsent.add(subscription);
    return;
  }
  const sent = sendRequest(stream, { type: 'create', create: subscription.request() }, subscription.principal);
  if (sent) stream.creating.set(subscription.id, { subscription, sent_ms: stream.connection.clock.now_ms() });
  // A lost connection is reported separately. Any other failure means that the request is too large.
  else if (stream.connection.link.connected) subscription.end(errorOf('RequestTooLarge'));
}

function resumeUnsent(stream: StreamState): void {
  for (const subscription of stream.unsent) {
    if (stream.creating.size >= RESUMING_MAX) return;
    stream.unsent.delete(subscription);
    sendCreate(stream, subscription);
  }
}

/** [safety] Each watcher resumes after its last whole revision or progress mark. Fragments of the next are dropped. */
export function loseMember(stream: StreamState, reason: string): void {
  const { connection, member } = stream;
  const now = connection.clock.now_ms();
  if (member !== undefined) markSilent(connection.members, member, now);
  const affected = stream.isMoving ? stream.subscriptions : stream.accepted;
  stream.isMoving = false;
  for (const subscription of [...affected.values()]) if (subscription.wasAccepted) subscription.disconnected(reason);
  stream.send({ type: 'lost' });
  if (stream.requireLeader && now - stream.leader_seen_ms > LEADERLESS_MS) endAll(stream, errorOf('NoLeader'));
}

export function endAll(stream: StreamState, error: QuorateError | null): void {
  for (const subscription of [...stream.subscriptions.values()]) subscription.end(error);
}

export function endAbandoned(stream: StreamState): void {
  const isSent = stream.abandoned?.send({ type: 'end' }, ANONYMOUS);
  if (isSent) stream.abandoned = null;
}

export function detach(stream: StreamState): void {
  stream.abandoned = stream.session ?? stream.abandoned;
  endAbandoned(stream);
  stream.link?.close();
  stream.leaderWait.request?.close();
  stream.leaderWait.renew_ms = 0;
  stream.link = null;
  stream.session = null;
  stream.unprovenSubject = null;
  stream.creating.clear();
  stream.accepted.clear();
  stream.unsent.clear();
  stream.waiting.clear();
  stream.unacknowledged_bytes = 0;
  stream.unchecked = [];
  stream.lastHeartbeat = null;
  stream.delayedHeartbeats = 0;
}

/* ---- messages from the member ----------------------------------------------------------------------------------- */

const FINAL: ReadonlySet<string> = new Set(['InvalidArgument', 'PermissionDenied', 'Unauthenticated']);
/** Messages are acknowledged after this many bytes, and on every heartbeat. */
const ACKNOWLEDGE_BYTES = 1024 * 1024;
/** After this many consecutive heartbeats without a leader, the stream tries another member. */
const LEADERLESS_MAX = 2;

/** Handles a message that came over NATS. */
export function receiveEncoded(stream: StreamState, { reply, body, headers }: LinkMessage): void {
  const { session } = stream;
  if (session !== null) stream.unprovenSubject = null;
  // [safety] An opening request delivered twice creates two streams, each with its own numbering: use only one.
  if (reply !== undefined && session !== null && reply !== session.subject) {
    sessionAt(stream, reply).send({ type: 'end' }, ANONYMOUS);
    return;
  }
  const mark = headers.get(headerNames.mark);
  if (mark !== undefined && reply !== undefined) {
    stream.connection.link.publish(reply, body, new Map([[headerNames.mark, mark]]));
    if (session !== null) stream.received_ms = stream.connection.clock.now_ms();
    if (headers.has(headerNames.delayed)) stream.delayedHeartbeats++;
    return;
  }
  let message: WatchMessage;
  try {
    message = decodeWatchMessage(body);
  } catch (error) {
    // Without the error header, the message came from another program and is not a refusal.
    if (headers.has(headerNames.error)) refused(stream, error);
    return;
  }
  receive(stream, message, body.length, session ?? (reply === undefined ? null : sessionAt(stream, reply)));
}

const sessionAt = ({ connection }: StreamState, subject: string): WatchSession => ({
  subject,
  member: memberOfWatch(subject),
  send: (request, principal) => {
    const origins = request.type === 'create' ? writeOrigins([request.create]) : '';
    const headers = origins === '' ? undefined : new Map([[headerNames.origins, origins]]);
    return connection.link.publish(subject, encodeWatchRequest(request, 'msgpack', tokenToSend(principal)), headers);
  },
});

export function receive(stream: StreamState, message: WatchMessage, bytes: number, session: WatchSession | null): void {
  stream.received_ms = stream.connection.clock.now_ms();
  if (message.ended !== '') return loseMember(stream, message.ended);
  if (message.heartbeat !== null) stream.delayedHeartbeats = Math.max(0, stream.delayedHeartbeats - 1);
  const expected = stream.number + (message.heartbeat === null ? 1 : 0);
  // [safety] A message that is delivered again is not handled again.
  if (message.number < expected) return;
  // [safety] A gap in the numbers is a lost response. It is not requested again: the stream resumes at another member.
  if (message.number > expected) return loseMember(stream, 'a watch response was lost');
  stream.number = message.number;
  stream.term = message.header.raft_term;
  const { link } = stream;
  if (stream.session === null && session !== null) opened(stream, session, message.header);
  if (stream.link !== link) return;
  if (message.heartbeat !== null) stream.lastHeartbeat = message;
  stream.unchecked.push({ message, bytes });
  deliverChecked(stream);
  // This includes heartbeats that wait for the history check, because that check needs a leader.
  if (stream.link === link && message.heartbeat !== null) noteLeader(stream, message.heartbeat.leader);
  if (stream.link === link && isAtRest(stream, message) && hasNearerMember(stream, message.header)) moveNearer(stream);
}

const isAtRest = ({ unchecked }: StreamState, { heartbeat }: WatchMessage): boolean =>
  heartbeat?.leader === true && heartbeat.behind.length === 0 && unchecked.length === 0;

/** [safety] A message from another timeline waits until that timeline is known to continue the client's history. */
function deliverChecked(stream: StreamState): void {
  const { connection } = stream;
  for (let [next] = stream.unchecked; next !== undefined; [next] = stream.unchecked) {
    const isChecked = continuesHistory(connection, next.message.header);
    if (!isChecked && !goesOnUnchecked(connection, next.message, stream.lastHeartbeat)) return awaitCheck(stream);
    stream.unchecked.shift();
    deliver(stream, next.message, next.bytes);
  }
}

/** If the history check fails, the member's next heartbeat starts a new one. */
function awaitCheck(stream: StreamState): void {
  const { check } = stream.connection.history;
  if (check === stream.awaitedCheck) return;
  stream.awaitedCheck = check;
  void check?.then(() => deliverChecked(stream));
}

function deliver(stream: StreamState, message: WatchMessage, bytes: number): void {
  const { link } = stream;
  for (const response of message.responses) {
    receiveResponse(stream, message, response);
    if (stream.link !== link) return;
  }
  resumeUnsent(stream);
  stream.unacknowledged_bytes += bytes;
  if (message.heartbeat !== null) receiveHeartbeat(stream, message, message.heartbeat);
  else if (stream.unacknowledged_bytes >= ACKNOWLEDGE_BYTES) acknowledge(stream);
}

/** An error about the watcher itself ends it, since every member would refuse it. */
export function refused(stream: StreamState, error: unknown): void {
  if (isForeign(error)) {
    const isReplaced = followReplacement(stream.connection);
    if (isReplaced) return;
  }
  const final = error instanceof QuorateError && FINAL.has(error.code);
  const [first] = stream.creating.values();
  if (final) first?.subscription.end(error);
  loseMember(stream, messageOf(error));
}

function opened(stream: StreamState, session: WatchSession, { timeline, revision }: WatchMessage['header']): void {
  stream.connection.history.isWatched = true;
  if (timeline === undefined && revision < stream.connection.history.furthest.revision) doubtHistory(stream.connection);
  stream.session = session;
  stream.failures = 0;
  stream.leaderless = 0;
  stream.member = session.member;
  stream.send({ type: 'opened' });
}

function receiveResponse(stream: StreamState, { header }: WatchMessage, response: WatchResponse): void {
  if (response.created || response.asked_id !== 0) return receiveCreated(stream, header, response);
  const shared = new SharedResponse(header, response);
  for (const id of response.watch_ids) {
    if (id < 0) return markAll(stream, header, response.revision, [], true);
    const subscription = stream.accepted.get(id);
    if (subscription === undefined) continue;
    if (response.canceled) cancelled(stream, subscription, response);
    else subscription.response(shared);
  }
}

function receiveCreated(stream: StreamState, header: WatchMessage['header'], response: WatchResponse): void {
  // [safety] Matched by id, so that a watcher takes neither another's answer nor the refusal of a duplicate request.
  const [given = NO_WATCH_ID] = response.watch_ids;
  const id = given === NO_WATCH_ID ? response.asked_id : given;
  const subscription = stream.creating.get(id)?.subscription;
  const [oldest] = stream.creating.keys();
  if (id === oldest) stream.answered_ms = stream.connection.clock.now_ms();
  stream.creating.delete(id);
  if (subscription === undefined) return;
  if (stream.subscriptions.get(id) !== subscription) {
    sendRequest(stream, { type: 'cancel', watch_id: id });
    return;
  }
  if (response.canceled) return cancelled(stream, subscription, response);
  if (subscription.isExpired) return subscription.end(new CompactedWatchError(response.revision));
  stream.accepted.set(id, subscription);
  const wasRejected = subscription.fullMembers !== null;
  subscription.created(header, response.revision);
  subscription.connected(stream.member ?? '');
  if (wasRejected) stream.pool.noteFreeMemory();
}

function markAll(
  stream: StreamState,
  header: WatchMessage['header'],
  revision: number,
  behind: readonly number[],
  requested: boolean,
): void {
  const lagging = new Set(behind);
  for (const [id, subscription] of stream.accepted)
    if (!lagging.has(id)) subscription.mark(header, revision, requested);
}

function receiveHeartbeat(
  stream: StreamState,
  { header }: WatchMessage,
  heartbeat: NonNullable<WatchMessage['heartbeat']>,
): void {
  // A member answers a request for progress only when no watcher of the stream is behind, and a limit may hold one
  // back for long. Until then the heartbeat answers for the others.
  markAll(stream, header, header.revision, heartbeat.behind, heartbeat.behind.length > 0);
  if (stream.unacknowledged_bytes > 0) acknowledge(stream);
  if (stream.creating.size === 0) stream.isMoving = false;
  retryWaiting(stream, 1);
}

function noteLeader(stream: StreamState, hasLeader: boolean): void {
  const { own, members, replica } = stream.connection;
  if (replica !== undefined && !stream.requireLeader)
    return stream.accepted.forEach((subscription) => subscription.noteReplica(replica, !hasLeader));
  stream.leaderless = hasLeader ? 0 : stream.leaderless + 1;
  if (hasLeader) stream.leader_seen_ms = stream.received_ms;
  if (stream.leaderless >= LEADERLESS_MAX) loseMember(stream, 'the member has no leader');
  else if (stream.session?.subject && own?.isReady() && !isSilent(members, own.name, stream.received_ms)) {
    stream.member = undefined;
    loseMember(stream, 'switching back to the local member');
  }
}

function acknowledge(stream: StreamState): void {
  stream.unacknowledged_bytes = 0;
  sendRequest(stream, { type: 'acknowledge', number: stream.number });
}

/* ---- watchers that a member has refused or cancelled ------------------------------------------------------------- */

/** The pause after a login that no member has answered, and after a replica could not pass the watcher on. */
const RETRY_MS = 200;

/** The watcher ends, or is created again after a login, after a pause or at another member. */
function cancelled(stream: StreamState, subscription: Subscription, response: WatchResponse): void {
  const { connection, session } = stream;
  const { id, principal } = subscription;
  stream.accepted.delete(id);
  const isDisplaced = subscription.wasAccepted && (stream.isMoving || subscription.fullMembers !== null);
  // The client's own choice of member must not cost a watcher its place under a limit.
  if (isNoMemoryForWatcher(response.cancel_reason) || (isDisplaced && isLimitedForNow(errorIn(response)))) {
    if (isDisplaced && stream.isMoving) subscription.disconnected(response.cancel_reason);
    return handleFullMember(stream, subscription);
  }
  const createAgain = (): void => {
    // A stream that has moved to another member has created all its watchers there.
    if (stream.session === session && stream.subscriptions.get(id) === subscription) sendCreate(stream, subscription);
  };
  const error = errorFor(principal, errorIn(response));
  if (connection.replica !== undefined && response.cancel_reason === errors.NoLeader.message) {
    if (!response.created) subscription.disconnected(error.message);
    return setTimer(connection, createAgain, RETRY_MS);
  }
  const { login } = connection;
  if (login?.principal !== principal || !needsLogin(error)) return subscription.end(error);
  noteRefusedToken(login, subscription);
  if (!mayLogInAgain(login, subscription)) return subscription.end(error);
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
