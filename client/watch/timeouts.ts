/**
 * How long a watch stream waits: for its member before it counts as lost, and before the next opening. An *opening* is
 * the request that attaches the stream to a member, and the *attachment* lasts until the stream leaves that member.
 */
import { limits } from '../../common/limits.js';
import { backoffPause } from '../connection/send/backoff.js';
import type { ConnectionState } from '../connection/state.js';
import type { HistoryGate } from './history-gate.js';
import type { Attachment } from './attachment.js';
import type { StreamWatchers } from './stream-watchers.js';

/** The time for a member to respond to an opening, or to a request that creates a watcher. */
export const OPENING_MS = 1_500;
/** A replica may have to pass a watcher on over a slow link. */
const REPLICA_CREATING_MS = 15_000;
/** See `#openingTimeout`. */
const QUICK_OPENING_MS = 400;
const QUICK_OPENINGS = 8;
/** A heartbeat this late suggests that the NATS server may be frozen. */
const LATE_MS = 50;
/** After this long without a message, the member counts as lost. */
const SILENCE_MS = 3 * limits.watch_heartbeat_ms;
/** The interval at which an open stream looks for silence. */
export const CHECK_MS = 250;
const BACKOFF_MAX_MS = 500;

export class StreamTimeouts {
  /** Attachments in a row that were lost or did not open. */
  #failures = 0;
  #hasOpened = false;
  /** When an attachment last ended with the connection to NATS. */
  #disconnected_ms = -Infinity;

  constructor(
    private readonly connection: Pick<
      ConnectionState,
      'clock' | 'random' | 'members' | 'queues' | 'replica' | 'slack_ms'
    >,
    private readonly attachment: Pick<
      Attachment,
      'current' | 'session' | 'member' | 'received_ms' | 'delayedHeartbeats'
    >,
    private readonly watchers: Pick<StreamWatchers, 'responseDueSince_ms'>,
    private readonly gate: Pick<HistoryGate, 'isHolding'>,
  ) {}

  noteOpened(): void {
    this.#failures = 0;
    this.#hasOpened = true;
  }

  noteDisconnected(): void {
    this.#disconnected_ms = this.connection.clock.now_ms();
  }

  /** Counts a failed attachment, and returns the milliseconds to wait before the next. */
  nextBackoff(): number {
    const delay_ms = backoffPause(this.#failures, BACKOFF_MAX_MS, this.connection.random);
    this.#failures++;
    return delay_ms;
  }

  /** Whether the member's next message is overdue. */
  isLate(): boolean {
    return this.#untilLate() <= 0;
  }

  /** About CHECK_MS, and such that a check falls on the moment at which the next message is late. */
  checkDelay(): number {
    const left_ms = this.#untilLate();
    if (left_ms <= 0) return CHECK_MS;
    const checks = Math.max(1, Math.round(left_ms / CHECK_MS));
    return Math.ceil(left_ms / checks);
  }

  /** Why the member counts as lost by now, or null if it does not. */
  lossReason(): string | null {
    const { connection, attachment } = this;
    if (attachment.current === null) return null;
    // The estimate includes slow commits, so it is capped. It would otherwise delay the move to another member.
    const slack_ms = connection.slack_ms?.() ?? Math.min(OPENING_MS, connection.queues.round_trip_timeout_ms);
    const now = connection.clock.now_ms() - slack_ms;
    const silence_ms = attachment.session === null ? this.#openingTimeout() : SILENCE_MS;
    if (now - attachment.received_ms > silence_ms) return 'the member is not responding';
    // The member's responses may be among the messages that wait for a check of the history.
    if (this.gate.isHolding) return null;
    const since_ms = this.watchers.responseDueSince_ms;
    if (since_ms === null) return null;
    const creating_ms = connection.replica === undefined ? OPENING_MS : REPLICA_CREATING_MS;
    const backlog_ms = attachment.delayedHeartbeats * limits.watch_heartbeat_ms;
    return now - since_ms > creating_ms + backlog_ms ? 'timed out waiting for the member to create a watcher' : null;
  }

  /** The milliseconds until the member's next message is late. Negative once it is. */
  #untilLate(): number {
    const { session, received_ms } = this.attachment;
    const allowed_ms = session === null ? CHECK_MS : limits.watch_heartbeat_ms + LATE_MS;
    return received_ms + allowed_ms - this.connection.clock.now_ms();
  }

  /**
   * How long an opening may go without a response. It is short where a frozen member or NATS server may have swallowed
   * it: just after a disconnection, when the member may still be at that server, and when it went to the members' queue
   * group. While the members are unknown, the first opening gets the full time, because the network may be slow.
   */
  #openingTimeout(): number {
    const { member, received_ms } = this.attachment;
    const { members, replica } = this.connection;
    const failedOpenings = this.#hasOpened ? this.#failures - 1 : this.#failures;
    const mayHaveChoice = members.names.length > 0 || (replica === undefined && failedOpenings > 0);
    const wentToQueueGroup = member === undefined && mayHaveChoice && this.#failures < QUICK_OPENINGS;
    const followsDisconnect = received_ms - this.#disconnected_ms < OPENING_MS;
    return wentToQueueGroup || followsDisconnect ? QUICK_OPENING_MS : OPENING_MS;
  }
}
