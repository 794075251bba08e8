/**
 * The protocol of a watch stream: requests to the member, and dispatch of the member's messages.
 *
 * - A *subscription* holds the revision that one watcher has reached, its position.
 * - A *stream* carries many subscriptions, and moves to another member when its member fails.
 * - An *attachment* is one opening of the stream at a member. Its request creates the first watcher, and all messages
 *   of the member are responses to that request. They are numbered from 1.
 * - The *session* is the subject for the stream's further requests. The member's first message names it.
 * - A *heartbeat* repeats the last number. It also reports the revision that all watchers have reached, except the
 *   watchers that it lists as behind.
 *
 * Invariants:
 * - Messages are handled once and in order. A lost message is not requested again: the stream drops the attachment,
 *   and creates each watcher anew from its position. So a member keeps nothing that a client needs to resume.
 * - A position advances only by whole revisions and progress marks, and only while the member has accepted the watcher.
 * - A message from another timeline waits until the history is checked (history-gate.ts).
 * - A message never affects a later attachment. A program's listener can replace the attachment in the middle of a
 *   message, by cancelling the last watcher and creating another. So `attachment.current` is compared again after each
 *   step that may call a listener. Only `loseMember` does not compare it: losing the new attachment too costs a pause,
 *   but no event.
 *
 * Example: a watcher has revision 40. Message 8 has the first fragment of revision 41, and message 9 with the rest is
 * lost. The next heartbeat has the number 9 where 8 was expected. So `loseMember` drops the fragment and the
 * attachment, and skips that member for a while. After a pause the stream opens at another member, and creates the
 * watcher from revision 41. The program sees `disconnected`, `connected`, and revision 41 once and whole.
 */
import { messageOf } from '../../common/base/realms.js';
import {
  errorOf,
  errors,
  isNoMemoryForWatcher,
  isOverRate,
  needsLogin,
  noMemoryForWatcher,
  QuorateError,
  refusalByText,
} from '../../common/api/errors.js';
import { ANONYMOUS } from '../../common/api/principal.js';
import type { Header } from '../../common/api/store-types.js';
import { NO_WATCH_ID, type WatchMessage, type WatchRequest, type WatchResponse } from '../../common/api/watch-types.js';
import type { LinkMessage } from '../../transport/ports/link.js';
import { memberOfWatch } from '../../transport/subjects.js';
import { encodeWatchRequest } from '../../transport/wire/watch-requests.js';
import { decodeWatchMessage } from '../../transport/wire/watch-responses.js';
import { followReplacement } from '../connection/lost-history.js';
import { isForeign } from '../connection/errors.js';
import type { WatchSession } from '../connection/server-options.js';
import type { ConnectionState } from '../connection/state.js';
import { errorFor, tokenToSend } from '../connection/login.js';
import { isLimitedForNow } from '../connection/wait.js';
import { handleFullMember, retryWaiting } from './full-member.js';
import type { HistoryGate } from './history-gate.js';
import type { StreamState } from './stream-state.js';
import type { StreamWatchers } from './stream-watchers.js';
import type { SharedResponse, Subscription } from './subscription.js';
import { writeOrigins } from '../../transport/wire/origins.js';
import { headerNames } from '../../transport/wire/codec.js';
import { CompactedWatchError } from './watcher.js';

export function sendCreate(stream: StreamState, subscription: Subscription): void {
  const { watchers, attachment } = stream;
  if (watchers.deferIfBusy(subscription)) return;
  const sent = attachment.send({ type: 'create', create: subscription.request() }, subscription.principal);
  if (sent) watchers.noteCreateSent(subscription);
  // A lost connection is reported separately. Any other failure means that the request is too large.
  else if (stream.connection.link.connected) subscription.end(errorOf('RequestTooLarge'));
}

function resumeUnsent(stream: StreamState): void {
  const { watchers } = stream;
  for (let next = watchers.takeUnsent(); next !== undefined; next = watchers.takeUnsent()) sendCreate(stream, next);
}

/** [safety] Each watcher resumes after its last whole revision or progress mark. Fragments of the next are dropped. */
export function loseMember(stream: StreamState, reason: string): void {
  const { connection, watchers, nearMember } = stream;
  const { member } = stream.attachment;
  const now = connection.clock.now_ms();
  if (member !== undefined) connection.members.markSilent(member, now);
  const affected = nearMember.isMoving ? watchers.all : watchers.accepted;
  nearMember.endMove();
  for (const subscription of [...affected.values()]) if (subscription.wasAccepted) subscription.disconnected(reason);
  stream.send({ type: 'lost' });
  if (stream.requireLeader && stream.leader.hasWaitedTooLong(now)) endAll(watchers, errorOf('NoLeader'));
}

export function endAll(watchers: StreamWatchers, error: QuorateError | null): void {
  for (const subscription of [...watchers.all.values()]) subscription.end(error);
}

/* ---- messages from the member ----------------------------------------------------------------------------------- */

/** Codes of errors about the watcher itself, which every member would give. */
const FINAL_CODES: ReadonlySet<string> = new Set(['InvalidArgument', 'PermissionDenied', 'Unauthenticated']);

/** Handles a message that came over NATS. */
export function receiveEncoded(stream: StreamState, { reply, body, headers }: LinkMessage): void {
  const { connection, attachment } = stream;
  const { session } = attachment;
  if (session !== null) stream.secondMessage.cancel();
  // [safety] An opening request delivered twice creates two streams, each with its own numbering: use only one.
  if (reply !== undefined && session !== null && reply !== session.subject) {
    sessionAt(connection, reply).send({ type: 'end' }, ANONYMOUS);
    return;
  }
  // A flow-control mark is sent back, to show the member that all earlier messages have arrived.
  const mark = headers.get(headerNames.mark);
  if (mark !== undefined && reply !== undefined) {
    connection.link.publish(reply, body, new Map([[headerNames.mark, mark]]));
    if (session !== null) attachment.noteReceived(connection.clock.now_ms());
    if (headers.has(headerNames.delayed)) attachment.noteDelayedHeartbeat();
    return;
  }
  let message: WatchMessage;
  try {
    message = decodeWatchMessage(body);
  } catch (error) {
    // Without the error header, the message came from another program and is not a rejection.
    if (headers.has(headerNames.error)) handleRejectedOpening(stream, error, headers);
    return;
  }
  const sender = session ?? (reply === undefined ? null : sessionAt(connection, reply));
  receive(stream, message, body.length, sender);
}

const sessionAt = (connection: Pick<ConnectionState, 'link'>, subject: string): WatchSession => ({
  subject,
  member: memberOfWatch(subject),
  send: (request, principal) => {
    const body = encodeWatchRequest(request, 'msgpack', tokenToSend(principal));
    return connection.link.publish(subject, body, headersOf(request));
  },
});

function headersOf(request: WatchRequest): ReadonlyMap<string, string> | undefined {
  if (request.type === 'cancel' && request.paused === true) return new Map([[headerNames.paused, 'yes']]);
  const origins = request.type === 'create' ? writeOrigins([request.create]) : '';
  return origins === '' ? undefined : new Map([[headerNames.origins, origins]]);
}

/** Handles a message from NATS or from the local member. */
export function receive(stream: StreamState, message: WatchMessage, bytes: number, session: WatchSession | null): void {
  const { attachment, gate, nearMember } = stream;
  attachment.noteReceived(stream.connection.clock.now_ms());
  if (message.ended !== '') return loseMember(stream, message.ended);
  const order = attachment.advance(message);
  // [safety] A message that is delivered again is not handled again.
  if (order === 'repeated') return;
  // [safety] A gap in the numbers is a lost response. It is not requested again: the stream resumes at another member.
  if (order === 'gap') return loseMember(stream, 'a watch response was lost');
  const { current } = attachment;
  if (attachment.session === null && session !== null) handleOpened(stream, session, message.header);
  if (attachment.current !== current) return;
  gate.pass(message, bytes);
  if (attachment.current !== current) return;
  // This includes heartbeats that wait for the history check, because that check needs a leader.
  if (message.heartbeat !== null) noteLeader(stream, message.heartbeat.leader);
  if (attachment.current !== current) return;
  if (!areAllUpToDate(gate, message)) return;
  const isLeaving = nearMember.considerMove(attachment.member, message.header);
  if (isLeaving) stream.send({ type: 'lost' });
}

/** The message is a heartbeat that has brought every watcher up to date. */
const areAllUpToDate = (gate: HistoryGate, { heartbeat }: WatchMessage): boolean =>
  heartbeat?.leader === true && heartbeat.behind.length === 0 && !gate.isHolding;

/** Handles a message that has passed the history gate. */
export function deliver(stream: StreamState, message: WatchMessage, bytes: number): void {
  const { attachment } = stream;
  const { current } = attachment;
  for (const response of message.responses) {
    receiveResponse(stream, message, response);
    if (attachment.current !== current) return;
  }
  resumeUnsent(stream);
  attachment.noteDelivered(bytes);
  if (message.heartbeat !== null) receiveHeartbeat(stream, message, message.heartbeat);
  else attachment.acknowledgeIfMany();
}

/**
 * The member has rejected the opening request, so the stream tries another member. The request also creates the first
 * watcher, which fails if the error is about that watcher.
 */
export function handleRejectedOpening(
  stream: StreamState,
  error: unknown,
  headers?: ReadonlyMap<string, string>,
): void {
  if (isForeign(error)) {
    const isReplaced = followReplacement(stream.connection, headers);
    if (isReplaced) return;
  }
  const isFinal = error instanceof QuorateError && FINAL_CODES.has(error.code);
  if (isFinal) stream.watchers.oldestCreating?.end(error);
  loseMember(stream, messageOf(error));
}

function handleOpened(stream: StreamState, session: WatchSession, header: Header): void {
  stream.connection.history.noteStreamOpened(header);
  stream.attachment.noteOpened(session);
  stream.timeouts.noteOpened();
  stream.leader.noteNewMember();
  stream.send({ type: 'opened' });
}

function receiveResponse(stream: StreamState, { header }: WatchMessage, response: WatchResponse): void {
  if (response.created || response.asked_id !== 0) return receiveCreated(stream, header, response);
  const { accepted } = stream.watchers;
  const shared: SharedResponse = { header, wire: response };
  for (const id of response.watch_ids) {
    // A negative id means all watchers, in the response to a progress request.
    if (id < 0) return markAll(accepted, header, response.revision, [], true);
    const subscription = accepted.get(id);
    if (subscription === undefined) continue;
    if (response.canceled) handleCancel(stream, subscription, response);
    else subscription.response(shared);
  }
}

/** Handles the response to a create request, which accepts or rejects the watcher. */
function receiveCreated(stream: StreamState, header: Header, response: WatchResponse): void {
  // [safety] Matched by id, so a watcher takes neither another's response nor the rejection of a duplicate request.
  const [given = NO_WATCH_ID] = response.watch_ids;
  const id = given === NO_WATCH_ID ? response.asked_id : given;
  const { watchers, attachment } = stream;
  const subscription = watchers.noteCreateResponse(id);
  if (subscription === undefined) return;
  // The watcher has left the stream while it was being created.
  if (watchers.all.get(id) !== subscription) {
    attachment.send({ type: 'cancel', watch_id: id });
    return;
  }
  if (response.canceled) return handleCancel(stream, subscription, response);
  if (subscription.isExpired) return subscription.end(new CompactedWatchError(response.revision));
  watchers.noteAccepted(id, subscription);
  const wasRejected = subscription.fullMembers !== null;
  subscription.created(header, response.revision);
  subscription.connected(attachment.member ?? '');
  if (wasRejected) stream.pool.noteFreeMemory();
}

/** Gives every accepted watcher a progress mark at `revision`, except those whose ids are in `behind`. */
function markAll(
  accepted: ReadonlyMap<number, Subscription>,
  header: Header,
  revision: number,
  behind: readonly number[],
  requested: boolean,
): void {
  const lagging = new Set(behind);
  for (const [id, subscription] of accepted) if (!lagging.has(id)) subscription.mark(header, revision, requested);
}

function receiveHeartbeat(
  stream: StreamState,
  { header }: WatchMessage,
  heartbeat: NonNullable<WatchMessage['heartbeat']>,
): void {
  const { watchers, attachment, nearMember } = stream;
  // A member responds to a progress request only when no watcher of the stream is behind. A rate limit may keep a
  // watcher behind for long, so the other watchers take this heartbeat as the response.
  const countsAsResponse = heartbeat.behind.length > 0;
  markAll(watchers.accepted, header, header.revision, heartbeat.behind, countsAsResponse);
  attachment.acknowledge();
  if (watchers.oldestCreating === undefined) nearMember.endMove();
  retryWaiting(stream, 1);
}

/**
 * Acts on a heartbeat's report of whether the member has a leader. The stream leaves a member that keeps having none,
 * but stays at a replica unless it requires a leader. Inside a node, it returns to the local member once that is ready.
 */
function noteLeader(stream: StreamState, hasLeader: boolean): void {
  const { localMember, members, replica } = stream.connection;
  const { watchers, attachment, leader } = stream;
  if (replica !== undefined && !stream.requireLeader)
    return watchers.accepted.forEach((subscription) => subscription.noteReplica(replica, !hasLeader));
  leader.noteHeartbeat(hasLeader, attachment.received_ms);
  if (leader.isMemberLeaderless) return loseMember(stream, 'the member has no leader');
  const mayUseLocalMember = (): boolean =>
    localMember !== undefined && localMember.isReady() && !members.isSilent(localMember.name, attachment.received_ms);
  if (attachment.isOpenOverNats && mayUseLocalMember()) {
    // The remote member has not failed, so `loseMember` must not mark it as silent.
    attachment.forgetMember();
    loseMember(stream, 'switching back to the local member');
  }
}

/* ---- watchers that a member has rejected or cancelled ------------------------------------------------------------ */

/** The pause after a login that no member has responded to, and after a replica could not pass the watcher on. */
const RETRY_MS = 200;

/** The watcher ends, or is created again after a login, after a pause or at another member. */
function handleCancel(stream: StreamState, subscription: Subscription, response: WatchResponse): void {
  const { connection, watchers, attachment, nearMember } = stream;
  const { session } = attachment;
  const { id, principal } = subscription;
  watchers.noteCanceled(id);
  const wasMovedByClient = subscription.wasAccepted && (nearMember.isMoving || subscription.fullMembers !== null);
  const lacksMemory = isNoMemoryForWatcher(response.cancel_reason);
  const error = lacksMemory ? noMemoryForWatcher() : errorFor(principal, errorIn(response));
  // If the client chose this member, the member's limit must not fail the watcher: another member may accept it.
  const isAtChosenMember = wasMovedByClient || connection.discovery.seeksNearest;
  const isMemberFull = lacksMemory || (isAtChosenMember && isLimitedForNow(error));
  if (isMemberFull) {
    if (wasMovedByClient && nearMember.isMoving) subscription.disconnected(response.cancel_reason);
    return handleFullMember(stream, subscription, error);
  }
  const createAgain = (): void => {
    // A stream that has moved to another member has created all its watchers there.
    if (attachment.session === session && watchers.all.get(id) === subscription) sendCreate(stream, subscription);
  };
  const isReplicaCutOff = connection.replica !== undefined && response.cancel_reason === errors.NoLeader.message;
  if (isReplicaCutOff) {
    if (!response.created) subscription.disconnected(error.message);
    return connection.lifecycle.setTimer(createAgain, RETRY_MS);
  }
  const { login } = connection;
  const mayNewTokenHelp =
    login?.principal === principal && needsLogin(error) && login.mayHelp(subscription.loginsBefore);
  if (!mayNewTokenHelp) return subscription.end(error);
  if (subscription.loginsBefore < 0) subscription.loginsBefore = login.completed;
  if (!response.created) subscription.disconnected(error.message);
  const { completed } = login;
  void login.logIn().then((rejection) => {
    if (rejection !== null) subscription.end(rejection);
    else if (login.completed > completed) createAgain();
    else connection.lifecycle.setTimer(createAgain, RETRY_MS);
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
