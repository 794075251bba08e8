/**
 * Thrifty replication. A commit or a read index needs only a quorum, so while rounds follow each other closely, the
 * leader sends each at once only to the voters that answered first. A spare voter gets several rounds in one message.
 *
 * [safety] Messages are only delayed, joined or dropped, as the network may do. Raft counts the answers as always.
 */
import type { Clock } from '../../machines/common/base/clock.js';
import { limits } from '../../machines/common/limits.js';
import type { AppendSent, Configuration, MemberId, PeerMessage } from '../../machines/common/raft-types.js';
import { entryBytes } from '../../machines/raft/context.js';
import { quorumSize } from '../../machines/raft/quorum.js';
import { type Outgoing, WATCHING_INTERVAL_MS } from './commit-notices.js';

type Send = (envelopes: readonly Outgoing[]) => void;

export class Thrift {
  readonly #appends: Rounds;
  readonly #heartbeats: Rounds;

  /** `send` takes the messages that have waited for long enough. */
  constructor(clock: Clock, send: Send) {
    this.#appends = new Rounds(clock, send);
    this.#heartbeats = new Rounds(clock, send);
  }

  /** Starts anew, at each change of role, term or membership. */
  reset(self: MemberId, { voters }: Configuration): void {
    const others = voters.map(({ id }) => id).filter((id) => id !== self);
    const needed = quorumSize(voters.length) - (voters.length - others.length);
    this.#appends.reset(others, needed);
    this.#heartbeats.reset(others, needed);
  }

  received(message: PeerMessage): void {
    if (message.type === 'append.accepted') this.#appends.noteAnswer(message.from, message.upTo);
    else if (message.type === 'heartbeat.answered') this.#heartbeats.noteAnswer(message.from, message.round);
    else if (message.type === 'readIndex.asked') this.#appends.noteReader(message.from);
  }

  /** Returns the messages to send now. */
  sift(envelopes: readonly Outgoing[]): readonly Outgoing[] {
    const leaving: Outgoing[] = [];
    for (const envelope of envelopes) {
      if (envelope.message.type === 'append.sent') this.#appends.add(envelope, leaving);
      else if (envelope.message.type === 'heartbeat.sent') this.#heartbeats.add(envelope, leaving);
      else leaving.push(envelope);
    }
    this.#appends.takeDue(leaving);
    this.#heartbeats.takeDue(leaving);
    return leaving;
  }

  close(): void {
    this.#appends.close();
    this.#heartbeats.close();
  }
}

interface Voter {
  readonly id: MemberId;
  /** The highest index or round that it has answered. */
  answered: number;
  sent_ms: number;
  held: PeerMessage | null;
  held_bytes: number;
  /** Until then nothing is held, because the voter's own clients wait for it. */
  awaitedUntil_ms: number;
}

/** The messages of one kind, appends or heartbeats, to the other voters. */
class Rounds {
  /** Ranked: the voter that was the first to answer the latest message comes first. */
  #voters: Voter[] = [];
  /** So many of them make a quorum with the leader. */
  #needed = 0;
  #hasNewRound = false;
  #timer: unknown = null;

  constructor(
    private readonly clock: Clock,
    private readonly send: Send,
  ) {}

  reset(others: readonly MemberId[], needed: number): void {
    this.#release(this.#voters);
    this.#needed = needed;
    this.#voters = others.map((id) => ({
      id,
      answered: 0,
      sent_ms: -Infinity,
      held: null,
      held_bytes: 0,
      awaitedUntil_ms: -Infinity,
    }));
  }

  noteAnswer(from: MemberId, answered: number): void {
    const voter = this.#find(from);
    if (voter === undefined || answered <= voter.answered) return;
    voter.answered = answered;
    // The sort is stable, so of two voters that have answered the same message, the earlier stays ahead.
    if (voter !== this.#voters[0]) this.#voters.sort((a, b) => b.answered - a.answered);
  }

  noteReader(from: MemberId): void {
    const voter = this.#find(from);
    if (voter === undefined) return;
    voter.awaitedUntil_ms = this.clock.now_ms() + 2 * WATCHING_INTERVAL_MS;
    if (voter.held !== null) this.#release([voter]);
  }

  /** Holds a message to a voter until `takeDue`. A heartbeat replaces the one before; an append is joined to it. */
  add(envelope: Outgoing, leaving: Outgoing[]): void {
    const { message } = envelope;
    const voter = this.#find(envelope.to);
    if (voter === undefined) return void leaving.push(envelope);
    if (message.type === 'append.sent') {
      const bytes = message.entries.reduce((sum, entry) => sum + entryBytes(entry), 0);
      const fits = voter.held_bytes + bytes <= limits.bytes_per_append_max;
      const earlier = fits && voter.held?.type === 'append.sent' && canJoin(voter.held, message) ? voter.held : null;
      if (earlier === null) take(voter, leaving);
      // A commit notice begins no round, and commit-notices.ts decides when it leaves.
      if (earlier === null && message.entries.length === 0) return void leaving.push(envelope);
      voter.held = earlier === null ? message : joined(earlier, message);
      voter.held_bytes += bytes;
      this.#hasNewRound ||= message.entries.length > 0;
    } else {
      voter.held = message;
      this.#hasNewRound = true;
    }
  }

  /** After a new round, takes all that may not wait. */
  takeDue(leaving: Outgoing[]): void {
    if (!this.#hasNewRound) return;
    this.#hasNewRound = false;
    const now_ms = this.clock.now_ms();
    for (const [place, voter] of this.#voters.entries()) {
      const mayWait =
        place >= this.#needed &&
        now_ms - voter.sent_ms < limits.spare_interval_ms &&
        now_ms >= voter.awaitedUntil_ms &&
        voter.held_bytes < limits.spare_bytes_max;
      if (mayWait || voter.held === null) continue;
      voter.sent_ms = now_ms;
      take(voter, leaving);
    }
    this.close();
    if (this.#voters.every(({ held }) => held === null)) return;
    // If no round follows, the clients are done or a chosen voter is late. Either way the spare ones are due.
    this.#timer = this.clock.setTimeout(() => this.#release(this.#voters), limits.spare_patience_ms);
  }

  close(): void {
    if (this.#timer !== null) this.clock.clearTimeout(this.#timer);
    this.#timer = null;
  }

  #find(member: MemberId): Voter | undefined {
    return this.#voters.find(({ id }) => id === member);
  }

  #release(voters: readonly Voter[]): void {
    const due: Outgoing[] = [];
    for (const voter of voters) take(voter, due);
    if (due.length > 0) this.send(due);
  }
}

function take(voter: Voter, leaving: Outgoing[]): void {
  if (voter.held !== null) leaving.push({ to: voter.id, message: voter.held });
  voter.held = null;
  voter.held_bytes = 0;
}

/** [safety] Within a term a leader's log only grows, so two appends that meet are one run of its entries. */
const canJoin = (first: AppendSent, second: AppendSent): boolean =>
  second.term === first.term &&
  second.previous.index === first.previous.index + first.entries.length &&
  first.entries.length + second.entries.length <= limits.entries_per_append_max;

const joined = (first: AppendSent, second: AppendSent): AppendSent => ({
  ...second,
  previous: first.previous,
  entries: first.entries.concat(second.entries),
});
