/** The state of a watch stream. protocol.ts explains the terms. */
import type { WatchSessionEvent } from '../../machines/client/watch-session.machine.js';
import type { WatchMessage } from '../../common/api/watch-types.js';
import type { LinkStream } from '../../transport/ports/link.js';
import type { WatchSession } from '../connection/server-options.js';
import type { ConnectionState } from '../connection/state.js';
import type { StreamSource, Subscription } from './subscription.js';

export interface StreamState {
  readonly connection: ConnectionState;
  /** Its watchers end when no member has a leader, instead of waiting for one. */
  readonly requireLeader: boolean;
  readonly pool: StreamSource;

  /* ---- the watchers ---- */

  /** All of them, by id. */
  readonly subscriptions: Map<number, Subscription>;
  /** The subscriptions that the member has accepted. */
  readonly accepted: Map<number, Subscription>;
  /** Create requests without a response, by id, oldest first. */
  readonly creating: Map<number, { readonly subscription: Subscription; readonly sent_ms: number }>;
  /** When the member last responded to the oldest of them. */
  responded_ms: number;
  /** The subscriptions that resume once fewer of those requests are open. */
  readonly unsent: Set<Subscription>;
  /** The subscriptions for which no member had memory, oldest first. Each heartbeat retries one. */
  readonly waiting: Set<Subscription>;

  /* ---- the current link ---- */

  /** Null while the stream is at no member. Each opening has a new object. */
  link: LinkStream | null;
  /** Null before the member's first response. */
  session: WatchSession | null;
  /** The previous session, if its `end` could not be sent. The member still counts its watchers. */
  abandoned: WatchSession | null;
  /** The ids of the watchers that left with a full buffer. The member lists them for as long as the link lasts. */
  readonly paused: Set<number>;
  member: string | undefined;
  /** The subject of the opening request, until a second message has come or NATS is tested (one-response.ts). */
  unprovenSubject: string | null;
  /** The number of the member's last message. */
  number: number;
  unacknowledged_bytes: number;
  /** Messages that wait for a check of the history. They are not acknowledged, so the window limits them. */
  unchecked: { readonly message: WatchMessage; readonly bytes: number }[];
  /** The check after which those messages are tried again. */
  awaitedCheck: Promise<void> | null;
  lastHeartbeat: WatchMessage | null;
  /** Heartbeats that wait at the member for a slow link. The response to a request waits as long. */
  delayedHeartbeats: number;
  /** How many heartbeats in a row have reported no leader. */
  leaderlessHeartbeats: number;
  /** When the last message came, or the link was opened. */
  received_ms: number;
  /** When a member last reported having a leader. */
  leader_seen_ms: number;
  /** The term in the member's last message. */
  term: number;

  /* ---- changing the member ---- */

  /** The request that another member responds to when it has a new leader (member-check.ts). */
  readonly leaderWait: {
    request?: LinkStream;
    /** The round-robin counter that chooses that member. */
    turn?: number;
    /** The stream's term when the request was sent. */
    term: number;
    /** When to send the next request. */
    renew_ms: number;
  };
  /** Links in a row that were lost or did not open. */
  failures: number;
  /** It may move to a nearer member (near-member.ts): not if it avoids a full member, or if `isNameDenied`. */
  mayMove: boolean;
  /** NATS permissions forbid opening the stream at a named member. */
  isNameDenied: boolean;
  /** How often, and when last, it has moved to a nearer member. */
  moves: number;
  moved_ms: number;
  /** It has left for a nearer member, and not all watchers have been created there yet. */
  isMoving: boolean;
  /** When the stream last ended with the connection to NATS. */
  disconnected_ms: number;

  /* ---- bookkeeping ---- */

  /** The last id that a subscription got. */
  lastId: number;
  /** The timer that looks for silence is set (`scheduleCheck` in stream.ts). */
  checkScheduled: boolean;
  /** A progress request is scheduled for this turn of the event loop. */
  progressScheduled: boolean;
  /** Sends an event to the stream's chart. */
  send(event: WatchSessionEvent): void;
}

export const newStream = (
  connection: ConnectionState,
  requireLeader: boolean,
  pool: StreamSource,
  send: StreamState['send'],
): StreamState => ({
  connection,
  requireLeader,
  pool,
  subscriptions: new Map(),
  accepted: new Map(),
  creating: new Map(),
  responded_ms: -Infinity,
  unsent: new Set(),
  waiting: new Set(),
  link: null,
  session: null,
  abandoned: null,
  paused: new Set(),
  member: undefined,
  unprovenSubject: null,
  number: 0,
  unacknowledged_bytes: 0,
  unchecked: [],
  lastHeartbeat: null,
  delayedHeartbeats: 0,
  awaitedCheck: null,
  leaderlessHeartbeats: 0,
  received_ms: 0,
  leader_seen_ms: connection.clock.now_ms(),
  term: 0,
  leaderWait: { term: 0, renew_ms: 0 },
  failures: 0,
  mayMove: true,
  isNameDenied: false,
  moves: 0,
  moved_ms: -Infinity,
  isMoving: false,
  disconnected_ms: -Infinity,
  lastId: 0,
  checkScheduled: false,
  progressScheduled: false,
  send,
});
