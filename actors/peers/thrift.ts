/**
 * Thrifty replication. A commit or a read index needs only a quorum, so while rounds follow each other closely, the
 * leader sends each at once only to the voters that answered first. A spare voter gets several rounds in one message.
 *
 * [safety] Messages are only delayed, joined or dropped, as the network may do. Raft counts the answers as always.
 */
import type { Clock } from '../../machines/common/clock.js';
import { limits } from '../../machines/common/limits.js';
import type { AppendSent, Configuration, MemberId, PeerMessage } from '../../machines/common/raft-types.js';
import { entryBytes } from '../../machines/raft/context.js';
import { quorumSize } from '../../machines/raft/quorum.js';
import { type Outgoing, WATCHING_INTERVAL_MS } from './commit-notices.js';

/** One kind of message to one voter. */
interface Lane {
  readonly to: MemberId;
  /** The highest index or round that the voter has answered. */
  answered: number;
  sent_ms: number;
  held: PeerMessage | null;
  held_bytes: number;
  /** Until then nothing is held, because the voter's own clients wait for it. */
  awaitedUntil_ms: number;
}

const newLane = (to: MemberId): Lane => ({
  to,
  answered: 0,
  sent_ms: -Infinity,
  held: null,
  held_bytes: 0,
  awaitedUntil_ms: -Infinity,
});

export class Thrift {
  /** Both lists are ranked: the voter that was the first to answer the latest message comes first. */
  #appends: Lane[] = [];
  #heartbeats: Lane[] = [];
  /** The number of other voters that make a quorum with the leader. */
  #needed = 0;
  #timer: unknown = null;

  /** `send` takes the messages that have waited for long enough. */
  constructor(
    private readonly clock: Clock,
    private readonly send: (envelopes: readonly Outgoing[]) => void,
  ) {}

  /** Starts anew, at each change of role, term or membership. */
  reset(self: MemberId, { voters }: Configuration): void {
    this.#release();
    const others = voters.map(({ id }) => id).filter((id) => id !== self);
    this.#appends = others.map(newLane);
    this.#heartbeats = others.map(newLane);
    this.#needed = quorumSize(voters.length) - (voters.length - others.length);
  }

  received(message: PeerMessage): void {
    if (message.type === 'append.accepted') rank(this.#appends, message.from, message.upTo);
    else if (message.type === 'heartbeat.answered') rank(this.#heartbeats, message.from, message.round);
    else if (message.type === 'readIndex.asked') this.#noteReader(message.from);
  }

  /** Returns the messages to send now. */
  sift(envelopes: readonly Outgoing[]): readonly Outgoing[] {
    const leaving: Outgoing[] = [];
    let isRound = false;
    for (const envelope of envelopes) {
      const { type } = envelope.message;
      const lanes = type === 'append.sent' ? this.#appends : type === 'heartbeat.sent' ? this.#heartbeats : null;
      const place = lanes === null ? -1 : lanes.findIndex(({ to }) => to === envelope.to);
      const lane = lanes?.[place];
      if (lane === undefined) leaving.push(envelope);
      else isRound = this.#pass(lane, place >= this.#needed, envelope.message, leaving) || isRound;
    }
    if (isRound) this.#restartTimer();
    return leaving;
  }

  close(): void {
    this.clock.clearTimeout(this.#timer);
  }

  /** Holds the message, or adds it to `leaving`. False for a commit notice, which begins no round. */
  #pass(lane: Lane, isSpare: boolean, message: PeerMessage, leaving: Outgoing[]): boolean {
    const isNotice = message.type === 'append.sent' && message.entries.length === 0;
    if (lane.held?.type === 'append.sent' && message.type === 'append.sent') {
      if (continues(lane.held, message)) lane.held = joined(lane.held, message);
      else leaving.push(take(lane, lane.held));
    }
    if (isNotice && lane.held === null) leaving.push({ to: lane.to, message });
    if (isNotice) return false;
    if (message.type === 'append.sent') for (const entry of message.entries) lane.held_bytes += entryBytes(entry);
    if (lane.held?.type !== 'append.sent') lane.held = message;
    const now_ms = this.clock.now_ms();
    const mayWait =
      isSpare &&
      now_ms - lane.sent_ms < limits.spare_interval_ms &&
      now_ms >= lane.awaitedUntil_ms &&
      lane.held_bytes < limits.spare_bytes_max;
    if (mayWait) return true;
    lane.sent_ms = now_ms;
    leaving.push(take(lane, lane.held));
    return true;
  }

  #noteReader(member: MemberId): void {
    const lane = this.#appends.find(({ to }) => to === member);
    if (lane === undefined) return;
    lane.awaitedUntil_ms = this.clock.now_ms() + 2 * WATCHING_INTERVAL_MS;
    if (lane.held !== null) this.send([take(lane, lane.held)]);
  }

  /** If no round follows, the writers are done or a chosen voter is late. Either way the spare ones are due. */
  #restartTimer(): void {
    this.close();
    const isHolding = this.#appends.some(holds) || this.#heartbeats.some(holds);
    this.#timer = isHolding ? this.clock.setTimeout(() => this.#release(), limits.spare_patience_ms) : null;
  }

  #release(): void {
    const lanes = [...this.#appends, ...this.#heartbeats];
    const due = lanes.flatMap((lane) => (lane.held === null ? [] : [take(lane, lane.held)]));
    if (due.length > 0) this.send(due);
  }
}

const holds = (lane: Lane): boolean => lane.held !== null;

function take(lane: Lane, message: PeerMessage): Outgoing {
  lane.held = null;
  lane.held_bytes = 0;
  return { to: lane.to, message };
}

/** The sort is stable, so of two voters that have answered the same message, the earlier stays ahead. */
function rank(lanes: Lane[], member: MemberId, answered: number): void {
  const lane = lanes.find(({ to }) => to === member);
  if (lane === undefined || answered <= lane.answered) return;
  lane.answered = answered;
  if (lane !== lanes[0]) lanes.sort((a, b) => b.answered - a.answered);
}

/** [safety] Within a term a leader's log only grows, so two appends that meet are one run of its entries. */
const continues = (first: AppendSent, second: AppendSent): boolean =>
  second.term === first.term && second.previous.index === first.previous.index + first.entries.length;

const joined = (first: AppendSent, second: AppendSent): AppendSent => ({
  ...second,
  previous: first.previous,
  entries: first.entries.concat(second.entries),
});
