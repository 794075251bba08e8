/**
 * A watch stream, shared by many watchers. It connects to one member, and moves to another when the member, NATS or a
 * message is lost. This file runs its chart, opens its links and times them out. protocol.ts explains the terms, and
 * handles the messages.
 */
import { createActor } from 'xstate';
import { watchSessionMachine } from '../../machines/client/watch-session.machine.js';
import { stallMeter } from '../../common/base/clock.js';
import { errorOf, QuorateError } from '../../common/api/errors.js';
import type { Principal } from '../../common/api/principal.js';
import { limits } from '../../common/limits.js';
import type { WatchOpening } from '../../transport/ports/client-api.js';
import type { LinkError, LinkStream } from '../../transport/ports/link.js';
import { clusterSubject, memberSubject } from '../../transport/subjects.js';
import { headerNames } from '../../transport/wire/codec.js';
import { encodeOpening } from '../../transport/wire/watch-requests.js';
import { subjectPrefixOf } from '../connection/destination.js';
import { openStream, rejectionIn } from '../connection/send/large-request.js';
import { backoffPause } from '../connection/send/send-queue.js';
import type { LocalMember } from '../connection/server-options.js';
import type { ConnectionState } from '../connection/state.js';
import { tokenToSend } from '../connection/login.js';
import { memberFor, retryWaiting } from './full-member.js';
import { checkMember } from './member-check.js';
import { checkSecondMessage, rejectWatchers } from './one-response.js';
import {
  receive,
  receiveEncoded,
  handleRejectedOpening,
  sendCreate,
  endAbandoned,
  endAll,
  detach,
  loseMember,
  sendRequest,
} from './protocol.js';
import { newStream, type StreamState } from './stream-state.js';
import type { StreamSource, WatchStream } from './subscription.js';
import { writeOrigins } from '../../transport/wire/origins.js';

/** The member sends at most this much beyond the last acknowledgement. */
const WINDOW_BYTES = 8 * 1024 * 1024;
/** The time for a member to respond to an opening, or to a request that creates a watcher. */
const OPENING_MS = 1_500;
/** A replica may have to pass a watcher on over a slow link. */
const REPLICA_CREATING_MS = 15_000;
/** See `openingTimeout`. */
const QUICK_OPENING_MS = 400;
const QUICK_OPENINGS = 4;
/** A heartbeat this late suggests that the NATS server may be frozen. */
const LATE_MS = 50;
/** After this long without a message, the member counts as lost. */
const SILENCE_MS = 3 * limits.watch_heartbeat_ms;
/** The interval at which an open stream looks for silence. */
const CHECK_MS = 250;
const BACKOFF_MAX_MS = 500;

export function openWatchStream(connection: ConnectionState, requireLeader: boolean, pool: StreamSource): WatchStream {
  const stream = newStream(connection, requireLeader, pool, (event) => {
    // XState's development build warns of each event to a chart that has ended.
    if (actor.getSnapshot().status === 'active') actor.send(event);
  });
  const actor = createActor(
    watchSessionMachine.provide({
      actions: {
        request: () => open(stream),
        createWatchers: () => createRemaining(stream),
        wait: () => backOff(stream),
        detach: () => detach(stream),
      },
    }),
  );
  actor.start();
  return {
    requireLeader,
    get hasCapacity() {
      return stream.subscriptions.size < limits.watchers_per_session_max;
    },
    get isEmpty() {
      return isEmpty(stream);
    },
    get member() {
      return stream.link === null ? undefined : stream.member;
    },
    add: (subscription) => {
      if (stream.subscriptions.size === 0) stream.leader_seen_ms = connection.clock.now_ms();
      stream.lastId++;
      subscription.id = stream.lastId;
      stream.subscriptions.set(subscription.id, subscription);
      if (stream.session !== null) sendCreate(stream, subscription);
      else stream.send({ type: 'wanted' });
    },
    remove: (subscription, paused) => {
      const isAtMember = stream.accepted.has(subscription.id) || stream.creating.has(subscription.id);
      stream.subscriptions.delete(subscription.id);
      // [safety] Later progress marks for the whole stream must not advance this watcher.
      stream.accepted.delete(subscription.id);
      stream.unsent.delete(subscription);
      stream.waiting.delete(subscription);
      if (isAtMember) sendRequest(stream, { type: 'cancel', watch_id: subscription.id, paused });
      if (paused && stream.session !== null) stream.paused.add(subscription.id);
      if (isEmpty(stream)) stream.send({ type: 'emptied' });
    },
    endPause: (watch_id) => {
      const isListed = stream.paused.delete(watch_id);
      if (!isListed) return;
      if (isEmpty(stream)) stream.send({ type: 'emptied' });
      else sendRequest(stream, { type: 'cancel', watch_id });
    },
    // Calls in one turn of the event loop share a request.
    requestProgress: () => {
      if (stream.progressScheduled) return;
      stream.progressScheduled = true;
      connection.clock.soon(() => {
        stream.progressScheduled = false;
        sendRequest(stream, { type: 'progress' });
      });
    },
    retryWaiting: (count) => retryWaiting(stream, count),
    endAll: (error) => endAll(stream, error),
    close: () => {
      stream.send({ type: 'closed' });
      endAll(stream, null);
    },
  };
}

/** A paused watcher keeps the link open, so that the member notices when its program exits. */
const isEmpty = ({ subscriptions, paused }: StreamState): boolean => subscriptions.size === 0 && paused.size === 0;

/* ---- finding a member ------------------------------------------------------------------------------------------ */

/** Opens a link at the next member. The opening request creates the first watcher. */
function open(stream: StreamState): void {
  const { connection } = stream;
  const [first] = stream.subscriptions.values();
  if (first === undefined) return;
  const now = connection.clock.now_ms();
  const { localMember } = connection;
  const { principal } = first;
  const opening = { create: first.request(), window_bytes: WINDOW_BYTES };
  endAbandoned(stream);
  stream.member = stream.isNameDenied ? undefined : memberFor(connection.members, first, now);
  stream.mayMove = !stream.isNameDenied && first.fullMembers === null;
  stream.creating.clear();
  stream.creating.set(first.id, { subscription: first, sent_ms: now });
  stream.number = 0;
  stream.received_ms = now;
  stream.link =
    localMember && localMember.name === stream.member
      ? openLocally(stream, localMember, opening, principal)
      : openOverNats(stream, opening, principal);
  scheduleCheck(stream);
}

function openLocally(
  stream: StreamState,
  member: LocalMember,
  opening: WatchOpening,
  principal: Principal,
): LinkStream {
  const link: LinkStream = member.openStream(opening, principal, {
    message: (...received) => {
      if (stream.link === link) receive(stream, ...received);
    },
    rejected: (error) => {
      if (stream.link === link) handleRejectedOpening(stream, error);
    },
    ended: (error) => {
      if (stream.link === link) handleLinkError(stream, error);
    },
  });
  return link;
}

function openOverNats(stream: StreamState, opening: WatchOpening, principal: Principal): LinkStream {
  const { connection, member } = stream;
  const now_ms = connection.clock.now_ms();
  if (connection.watchResponseLimit.applies(now_ms)) return rejectSoon(stream);
  connection.discovery.refresh(now_ms, principal);
  const subject =
    member === undefined
      ? clusterSubject(subjectPrefixOf(connection, { type: 'anyMember' }), 'watch.create')
      : memberSubject(connection.cluster, member, 'watch.create');
  stream.unprovenSubject = subject;
  const headers = new Map<string, string>([
    [headerNames.pieces, 'yes'],
    [headerNames.answersHeartbeats, 'yes'],
    [headerNames.marks, 'yes'],
  ]);
  connection.identity.addTo(headers);
  if (opening.create.origin !== undefined) headers.set(headerNames.origins, writeOrigins([opening.create]));
  const body = encodeOpening(opening, 'msgpack', tokenToSend(principal));
  const link: LinkStream = openStream(connection, { subject, body, headers }, OPENING_MS, {
    message: (message) => {
      if (stream.link === link) receiveEncoded(stream, message);
    },
    ended: (error) => {
      if (error.reason === 'noResponders' && member === undefined)
        connection.link.unserved?.(subject, connection.identity.header);
      if (stream.link === link) handleLinkError(stream, error);
    },
  });
  return link;
}

/** Stands in for a link while NATS is known to pass on only one response. */
function rejectSoon(stream: StreamState): LinkStream {
  const link: LinkStream = { close: () => undefined };
  stream.connection.clock.soon(() => {
    if (stream.link === link) rejectWatchers(stream);
  });
  return link;
}

/* ---- noticing silence and failures ----------------------------------------------------------------------------- */

/** One timer runs while the stream is open, because most losses show only as silence. */
function scheduleCheck(stream: StreamState): void {
  if (stream.checkScheduled) return;
  stream.checkScheduled = true;
  const { clock } = stream.connection;
  const stalled_ms = stallMeter(clock, 2 * CHECK_MS);
  const check = (): void => {
    stream.checkScheduled = false;
    if (stream.link === null) return;
    discountStall(stream, stalled_ms());
    if (untilLate(stream) <= 0) stream.connection.link.suspect?.();
    void checkSecondMessage(stream, clock.now_ms());
    // Messages may be waiting: read them before giving up on the member.
    if (timeoutReason(stream) !== null) clock.soon(() => checkTimeout(stream));
    else checkMember(stream, clock.now_ms(), untilLate(stream) <= 0);
    scheduleCheck(stream);
  };
  stream.connection.lifecycle.setTimer(check, checkDelay(stream));
}

/** A stall of this process does not count as the member's silence: the member may run in the same process. */
function discountStall(stream: StreamState, stalled_ms: number): void {
  if (stalled_ms === 0) return;
  const later = (at_ms: number): number => Math.min(stream.connection.clock.now_ms(), at_ms + stalled_ms);
  stream.received_ms = later(stream.received_ms);
  stream.leader_seen_ms = later(stream.leader_seen_ms);
  stream.responded_ms = later(stream.responded_ms);
  for (const [id, each] of stream.creating) stream.creating.set(id, { ...each, sent_ms: later(each.sent_ms) });
}

/** The milliseconds until the member's next message is late. Negative once it is. */
function untilLate({ connection, session, received_ms }: StreamState): number {
  const allowed_ms = session === null ? CHECK_MS : limits.watch_heartbeat_ms + LATE_MS;
  return received_ms + allowed_ms - connection.clock.now_ms();
}

/** About CHECK_MS, and such that a check falls on the moment at which the next message is late. */
function checkDelay(stream: StreamState): number {
  const left_ms = untilLate(stream);
  if (left_ms <= 0) return CHECK_MS;
  const checks = Math.max(1, Math.round(left_ms / CHECK_MS));
  return Math.ceil(left_ms / checks);
}

/**
 * How long an opening may go without a response. It is short where a frozen NATS server may have swallowed it: just
 * after a disconnection, when the member may still be at that server, and when it went to the members' queue group,
 * which keeps its subscriptions there for longer.
 */
function openingTimeout({ connection, member, failures, received_ms, disconnected_ms }: StreamState): number {
  const wentToQueueGroup = member === undefined && connection.members.names.length > 0 && failures < QUICK_OPENINGS;
  const followsDisconnect = received_ms - disconnected_ms < OPENING_MS;
  return wentToQueueGroup || followsDisconnect ? QUICK_OPENING_MS : OPENING_MS;
}

/** Why the member counts as lost by now, or null if it does not. */
function timeoutReason(stream: StreamState): string | null {
  if (stream.link === null) return null;
  const { connection } = stream;
  // The estimate includes slow commits, so only a part of it may delay the move to another member.
  const slack_ms = connection.slack_ms?.() ?? Math.min(OPENING_MS, connection.queues.round_trip_timeout_ms);
  const now = connection.clock.now_ms() - slack_ms;
  const silence_ms = stream.session === null ? openingTimeout(stream) : SILENCE_MS;
  if (now - stream.received_ms > silence_ms) return 'the member is not responding';
  // The member's responses may be among the messages that wait for a check of the history.
  if (stream.unchecked.length > 0) return null;
  const [first] = stream.creating.values();
  if (first === undefined) return null;
  const creating_ms = connection.replica === undefined ? OPENING_MS : REPLICA_CREATING_MS;
  const backlog_ms = stream.delayedHeartbeats * limits.watch_heartbeat_ms;
  // A busy member takes longer than that for many watchers, so the time counts from the previous response.
  const waited_ms = now - Math.max(first.sent_ms, stream.responded_ms);
  return waited_ms > creating_ms + backlog_ms ? 'timed out waiting for the member to create a watcher' : null;
}

function checkTimeout(stream: StreamState): void {
  const reason = timeoutReason(stream);
  if (reason === null) return;
  // A member holds a new watcher back until it has the client's log index, which may be of an abandoned history.
  if (stream.creating.size > 0 && stream.connection.replica === undefined) stream.connection.history.verify();
  loseMember(stream, reason);
}

function handleLinkError(stream: StreamState, error: LinkError): void {
  if (error.reason === 'denied') return handleDenial(stream, error);
  if (error.reason === 'tooLarge') return endAll(stream, rejectionIn(error) ?? errorOf('RequestTooLarge'));
  if (error.reason === 'disconnected') stream.disconnected_ms = stream.connection.clock.now_ms();
  loseMember(stream, error.message);
}

/** Without permission for the member's own subject, NATS chooses the member from now on. */
function handleDenial(stream: StreamState, error: LinkError): void {
  if (stream.member === undefined || stream.session !== null || stream.connection.localMember !== undefined)
    return endAll(stream, new QuorateError('PermissionDenied', error.message));
  stream.isNameDenied = true;
  stream.send({ type: 'lost' });
}

function backOff(stream: StreamState): void {
  // The lost link had only paused watchers, and they need no other.
  if (isEmpty(stream)) return stream.send({ type: 'emptied' });
  const delay_ms = backoffPause(stream.failures, BACKOFF_MAX_MS, stream.connection.random);
  stream.failures++;
  stream.connection.lifecycle.setTimer(() => stream.send({ type: 'due' }), delay_ms);
}

/** Creates all watchers but the first, which was part of the opening request. */
function createRemaining(stream: StreamState): void {
  for (const [id, subscription] of [...stream.subscriptions])
    if (!stream.creating.has(id)) sendCreate(stream, subscription);
}
