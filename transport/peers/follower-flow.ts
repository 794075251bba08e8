/**
 * A leader's flow control towards one member, for appends and snapshots.
 *
 * A marker is an ordinary heartbeat, sent on the connection of the data. So each one tells the follower that its leader
 * lives, and each answer tells the leader the same, however long an entry takes. Members of every version answer it.
 *
 * [safety] A marker commits nothing, and its answer confirms no read: Raft gets it with round 0.
 */
import type { Clock } from '../../common/base/clock.js';
import { RoundTrip } from '../../common/network/round-trip.js';
import type { Heartbeat, HeartbeatResponse, MemberId, PeerMessage, Round, Term } from '../../common/raft-types.js';
import { index } from '../../common/raft-types.js';
import { type BulkFrame, type BulkPath, BulkSender } from './bulk-sender.js';

export type BulkChannel = 'bulk' | 'snapshot';

/** A marker's round is its number plus this. Raft's own rounds never get so high. */
const MARKER_ROUNDS: Readonly<Record<BulkChannel, number>> = { bulk: 2 ** 48, snapshot: 2 ** 49 };

export function markerOf(from: MemberId, term: Term, channel: BulkChannel, number: number): Heartbeat {
  const round = (MARKER_ROUNDS[channel] + number) as Round;
  return { type: 'heartbeat', from, term, leaderCommit: index(0), round };
}

export const isSnapshotMarker = (message: PeerMessage): boolean =>
  message.type === 'heartbeat' && message.round > MARKER_ROUNDS.snapshot;

export const withoutMarkerRound = (message: PeerMessage): PeerMessage =>
  message.type === 'heartbeatResponse' && message.round > MARKER_ROUNDS.bulk
    ? { ...message, round: 0 as Round }
    : message;

export class FollowerFlow {
  readonly #senders: Readonly<Record<BulkChannel, BulkSender>>;

  constructor(clock: Clock, pathOf: (channel: BulkChannel) => BulkPath) {
    const roundTrip = new RoundTrip(clock);
    this.#senders = {
      bulk: new BulkSender(clock, roundTrip, pathOf('bulk')),
      snapshot: new BulkSender(clock, roundTrip, pathOf('snapshot')),
    };
  }

  send(channel: BulkChannel, frame: BulkFrame): void {
    this.#senders[channel].send(frame);
  }

  /** Takes in a message that has left on the control connection. */
  sent(message: PeerMessage): void {
    const { bulk, snapshot } = this.#senders;
    if (message.type === 'installSnapshot') bulk.discard();
    if (message.type !== 'heartbeat') return;
    bulk.heartbeatSent(message.round);
    snapshot.heartbeatSent(message.round);
  }

  /** Takes in a message of the leader's term. A heartbeat response comes back with what is known of the appends. */
  received(message: PeerMessage): PeerMessage {
    if (message.type === 'appendEntriesResponse') this.#senders.bulk.stored(message.matchIndex);
    if (message.type !== 'heartbeatResponse') return message;
    const after = this.#answered(message);
    if (after === undefined || !this.#senders.bulk.isGettingThrough) return message;
    return { ...message, inTransitAfter: index(after) };
  }

  #answered({ round }: HeartbeatResponse): number | undefined {
    const { bulk, snapshot } = this.#senders;
    if (round > MARKER_ROUNDS.snapshot) {
      snapshot.markerAnswered(round - MARKER_ROUNDS.snapshot);
      return undefined;
    }
    if (round > MARKER_ROUNDS.bulk) return bulk.markerAnswered(round - MARKER_ROUNDS.bulk);
    snapshot.heartbeatAnswered(round);
    return bulk.heartbeatAnswered(round);
  }
}
