/**
 * A watch stream, shared by many watchers. It connects to one member, and moves to another member when the member, NATS
 * or a message is lost. This file runs its statechart, opens its attachments and times them out. protocol.ts handles
 * the messages.
 *
 * An *attachment* is one opening of the stream at a member. Its *session* is the subject for further requests, and is
 * null until the member has responded. A *subscription* is one watcher with the revision that it has reached.
 */
import { createActor } from 'xstate';
import { type WatchSessionEvent, watchSessionMachine } from '../../machines/client/watch-session.machine.js';
import { stallMeter } from '../../common/base/clock.js';
import { errorOf, QuorateError } from '../../common/api/errors.js';
import { oneResponseError } from '../../common/api/one-response.js';
import type { Principal } from '../../common/api/principal.js';
import { limits } from '../../common/limits.js';
import type { WatchOpening } from '../../transport/ports/client-api.js';
import { type LinkError, type LinkStream, WithdrawnError } from '../../transport/ports/link.js';
import { clusterSubject, memberSubject } from '../../transport/subjects.js';
import { headerNames } from '../../transport/wire/codec.js';
import { encodeOpening } from '../../transport/wire/watch-requests.js';
import { warnOnce } from '../arguments/warnings.js';
import { subjectPrefixOf } from '../connection/destination.js';
import { openStream } from '../connection/send/large-request.js';
import type { LocalMember } from '../connection/server-options.js';
import type { ConnectionState } from '../connection/state.js';
import { tokenToSend } from '../connection/login.js';
import { memberFor, retryWaiting } from './full-member.js';
import { HistoryGate } from './history-gate.js';
import { LeaderReports } from './leader-reports.js';
import { MemberCheck } from './member-check.js';
import { Attachment } from './attachment.js';
import { NearMember } from './near-member.js';
import { SecondMessageCheck } from './one-response.js';
import { deliver, endAll, handleRejectedOpening, loseMember, receive, receiveEncoded, sendCreate } from './protocol.js';
import type { StreamState } from './stream-state.js';
import { StreamWatchers } from './stream-watchers.js';
import type { StreamSource, Subscription, SubscribedStream } from './subscription.js';
import { CHECK_MS, OPENING_MS, StreamTimeouts } from './timeouts.js';
import { writeOrigins } from '../../transport/wire/origins.js';

/** The member sends at most this much beyond the last acknowledgement. */
const WINDOW_BYTES = 8 * 1024 * 1024;

export const openWatchStream = (
  connection: ConnectionState,
  requireLeader: boolean,
  pool: StreamSource,
): SubscribedStream => new Stream(connection, requireLeader, pool);

class Stream implements SubscribedStream {
  readonly #stream: StreamState;
  readonly #memberCheck: MemberCheck;
  /** Set while NATS permissions forbid opening the stream at a named member. */
  #nameDenial: LinkError | undefined;
  /** The timer that looks for silence is set. */
  #isCheckScheduled = false;
  /** A progress request is scheduled for this turn of the event loop. */
  #isProgressScheduled = false;

  constructor(
    connection: ConnectionState,
    readonly requireLeader: boolean,
    pool: StreamSource,
  ) {
    const actor = createActor(
      watchSessionMachine.provide({
        actions: {
          request: () => this.#open(),
          createWatchers: () => createRemaining(stream),
          wait: () => backOff(stream),
          detach: () => this.#detach(),
        },
      }),
    );
    const stream = createParts(connection, requireLeader, pool, (event) => {
      // XState's development build warns of each event that is sent to a stopped chart.
      if (actor.getSnapshot().status === 'active') actor.send(event);
    });
    this.#stream = stream;
    this.#memberCheck = new MemberCheck(connection, stream.attachment, () =>
      loseMember(stream, "the member's connection closed"),
    );
    actor.start();
  }

  get hasCapacity(): boolean {
    return this.#stream.watchers.all.size < limits.watchers_per_session_max;
  }

  get isEmpty(): boolean {
    return this.#stream.watchers.isEmpty;
  }

  get member(): string | undefined {
    const { attachment } = this.#stream;
    return attachment.current === null ? undefined : attachment.member;
  }

  add(subscription: Subscription): void {
    const stream = this.#stream;
    if (stream.watchers.all.size === 0) stream.leader.restartWait(stream.connection.clock.now_ms());
    stream.watchers.add(subscription);
    if (stream.attachment.session !== null) sendCreate(stream, subscription);
    else stream.send({ type: 'wanted' });
  }

  remove(subscription: Subscription, paused: boolean): void {
    const { watchers, attachment } = this.#stream;
    const isAtMember = watchers.remove(subscription);
    if (isAtMember) attachment.send({ type: 'cancel', watch_id: subscription.id, paused });
    if (paused && attachment.session !== null) watchers.notePaused(subscription.id);
    if (watchers.isEmpty) this.#stream.send({ type: 'emptied' });
  }

  endPause(watch_id: number): void {
    const { watchers, attachment } = this.#stream;
    const wasListed = watchers.endPause(watch_id);
    if (!wasListed) return;
    if (watchers.isEmpty) this.#stream.send({ type: 'emptied' });
    else attachment.send({ type: 'cancel', watch_id });
  }

  /** Calls in one turn of the event loop share a request. */
  requestProgress(): void {
    if (this.#isProgressScheduled) return;
    this.#isProgressScheduled = true;
    const { connection, attachment } = this.#stream;
    connection.clock.soon(() => {
      this.#isProgressScheduled = false;
      attachment.send({ type: 'progress' });
    });
  }

  retryWaiting(count: number): void {
    retryWaiting(this.#stream, count);
  }

  endAll(error: QuorateError): void {
    endAll(this.#stream.watchers, error);
  }

  close(): void {
    this.#stream.send({ type: 'closed' });
    endAll(this.#stream.watchers, null);
  }

  /* ---- finding a member ---- */

  /** Opens an attachment at the next member. The opening request creates the first watcher. */
  #open(): void {
    const { connection, watchers, attachment, nearMember } = this.#stream;
    const [first] = watchers.all.values();
    if (first === undefined) return;
    const now = connection.clock.now_ms();
    const { localMember } = connection;
    const { principal } = first;
    const opening = { create: first.request(), window_bytes: WINDOW_BYTES };
    attachment.endAbandoned();
    const mayName = this.#nameDenial === undefined;
    if (this.#nameDenial instanceof WithdrawnError) this.#nameDenial = undefined;
    const member = mayName ? memberFor(connection.members, first, now) : undefined;
    nearMember.noteOpening(mayName && first.fullMembers === null);
    watchers.noteOpening(first, now);
    attachment.open(member, now, () =>
      localMember && localMember.name === member
        ? this.#openLocally(localMember, opening, principal)
        : this.#openOverNats(opening, principal),
    );
    this.#scheduleCheck();
  }

  #openLocally(member: LocalMember, opening: WatchOpening, principal: Principal): LinkStream {
    const stream = this.#stream;
    const opened: LinkStream = member.openStream(opening, principal, {
      message: (...received) => {
        if (stream.attachment.current === opened) receive(stream, ...received);
      },
      rejected: (error) => {
        if (stream.attachment.current === opened) handleRejectedOpening(stream, error);
      },
      ended: (error) => {
        if (stream.attachment.current === opened) this.#handleLinkError(error);
      },
    });
    return opened;
  }

  #openOverNats(opening: WatchOpening, principal: Principal): LinkStream {
    const stream = this.#stream;
    const { connection } = stream;
    const { member } = stream.attachment;
    const now_ms = connection.clock.now_ms();
    if (connection.watchResponseLimit.applies(now_ms)) return rejectSoon(stream);
    connection.discovery.refresh(now_ms, principal);
    const subject =
      member === undefined ? anyMemberSubject(connection) : memberSubject(connection.cluster, member, 'watch.create');
    stream.secondMessage.noteOpening(subject);
    const headers = new Map<string, string>([
      [headerNames.pieces, 'yes'],
      [headerNames.answersHeartbeats, 'yes'],
      [headerNames.marks, 'yes'],
      [headerNames.marksDeclines, 'yes'],
    ]);
    connection.identity.addTo(headers);
    if (opening.create.origin !== undefined) headers.set(headerNames.origins, writeOrigins([opening.create]));
    const body = encodeOpening(opening, 'msgpack', tokenToSend(principal));
    const opened: LinkStream = openStream(connection, { subject, body, headers }, OPENING_MS, {
      message: (message) => {
        if (stream.attachment.current === opened) receiveEncoded(stream, message);
      },
      ended: (error) => {
        if (error.reason === 'noResponders' && member === undefined)
          connection.link.unserved?.(subject, connection.identity.header);
        if (stream.attachment.current === opened) this.#handleLinkError(error);
      },
    });
    return opened;
  }

  /** Drops the attachment, and all that belongs to it. The subscriptions stay. */
  #detach(): void {
    const { attachment, secondMessage, watchers, gate } = this.#stream;
    attachment.close();
    this.#memberCheck.stop();
    secondMessage.cancel();
    watchers.reset();
    gate.clear();
  }

  /* ---- noticing silence and failures ---- */

  /** One timer runs while the stream is open, because most losses show only as silence. */
  #scheduleCheck(): void {
    if (this.#isCheckScheduled) return;
    this.#isCheckScheduled = true;
    const stream = this.#stream;
    const { connection, attachment, timeouts } = stream;
    const { clock } = connection;
    const stalled_ms = stallMeter(clock, 2 * CHECK_MS);
    const check = (): void => {
      this.#isCheckScheduled = false;
      if (attachment.current === null) return;
      discountStall(stream, stalled_ms());
      if (timeouts.isLate()) connection.link.suspect?.();
      void stream.secondMessage.run(clock.now_ms());
      // Messages may be waiting: read them before giving up on the member.
      if (timeouts.lossReason() !== null) clock.soon(() => checkTimeout(stream));
      else this.#memberCheck.run(clock.now_ms(), timeouts.isLate());
      this.#scheduleCheck();
    };
    connection.lifecycle.setTimer(check, timeouts.checkDelay());
  }

  #handleLinkError(error: LinkError): void {
    if (error.reason === 'denied') return this.#handleDenial(error);
    if (error.reason === 'tooLarge') return this.endAll(errorOf('RequestTooLarge'));
    if (error.reason === 'disconnected') this.#stream.timeouts.noteDisconnected();
    loseMember(this.#stream, error.message);
  }

  /** Without permission for the member's own subject, NATS chooses the member. */
  #handleDenial(error: LinkError): void {
    const { connection, attachment, watchers } = this.#stream;
    if (attachment.member !== undefined && attachment.session === null && connection.localMember === undefined) {
      this.#nameDenial = error;
      return this.#stream.send({ type: 'lost' });
    }
    const denied = new QuorateError('PermissionDenied', error.message, false, { cause: error });
    if (!(error instanceof WithdrawnError)) return this.endAll(denied);
    // NATS has withdrawn a permission. Watchers that were accepted before wait for its return, as in an outage.
    this.#nameDenial = undefined;
    for (const each of [...watchers.all.values()]) if (!each.wasAccepted) each.end(denied);
    if (watchers.all.size > 0) warnOnce('withdrawn', `watchers are paused: ${error.message.replace('quorate: ', '')}`);
    loseMember(this.#stream, error.message);
  }
}

function createParts(
  connection: ConnectionState,
  requireLeader: boolean,
  pool: StreamSource,
  send: (event: WatchSessionEvent) => void,
): StreamState {
  const watchers = new StreamWatchers(connection.clock);
  const attachment = new Attachment();
  const gate = new HistoryGate(connection, (message, bytes) => deliver(stream, message, bytes));
  const stream: StreamState = {
    connection,
    requireLeader,
    pool,
    watchers,
    attachment,
    gate,
    leader: new LeaderReports(connection.clock.now_ms()),
    nearMember: new NearMember(connection, watchers),
    timeouts: new StreamTimeouts(connection, attachment, watchers, gate),
    secondMessage: new SecondMessageCheck(connection, attachment, () => rejectWatchers(watchers)),
    send,
  };
  return stream;
}

const rejectWatchers = (watchers: StreamWatchers): void => endAll(watchers, oneResponseError('a watch'));

/** A dummy attachment that fails the watchers. Used while NATS is known to deliver only one response per request. */
function rejectSoon(stream: StreamState): LinkStream {
  const opened: LinkStream = { close: () => undefined };
  stream.connection.clock.soon(() => {
    if (stream.attachment.current === opened) rejectWatchers(stream.watchers);
  });
  return opened;
}

/** A stall of this process does not count as the member's silence: the member may run in the same process. */
function discountStall({ connection, attachment, leader, watchers }: StreamState, stalled_ms: number): void {
  if (stalled_ms === 0) return;
  const later = (at_ms: number): number => Math.min(connection.clock.now_ms(), at_ms + stalled_ms);
  attachment.discountStall(later);
  leader.discountStall(later);
  watchers.discountStall(later);
}

function checkTimeout(stream: StreamState): void {
  const { connection, watchers, timeouts } = stream;
  const reason = timeouts.lossReason();
  if (reason === null) return;
  // A member holds a new watcher back until it has the client's log index, which may be of an abandoned history.
  if (watchers.oldestCreating !== undefined && connection.replica === undefined) connection.history.verify();
  const { attachment } = stream;
  void connection.routeCheck.report({
    subject: anyMemberSubject(connection),
    since_ms: attachment.received_ms + (attachment.session === null ? 0 : limits.watch_heartbeat_ms),
    lasts: () => attachment.session === null && !watchers.isEmpty,
  });
  loseMember(stream, reason);
}

const anyMemberSubject = (connection: ConnectionState): string =>
  clusterSubject(subjectPrefixOf(connection, { type: 'anyMember' }), 'watch.create');

function backOff({ connection, watchers, timeouts, send }: StreamState): void {
  // The lost attachment had only paused watchers, which need no new attachment.
  if (watchers.isEmpty) return send({ type: 'emptied' });
  connection.lifecycle.setTimer(() => send({ type: 'due' }), timeouts.nextBackoff());
}

/** Creates all watchers but the first, which was part of the opening request. */
function createRemaining(stream: StreamState): void {
  const { watchers } = stream;
  for (const [id, subscription] of [...watchers.all]) if (!watchers.isCreating(id)) sendCreate(stream, subscription);
}
