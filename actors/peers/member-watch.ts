/**
 * Tracks which other members are silent, behind, slow to respond or restarting, for the log and the member's report. It
 * only observes Raft's messages, and sends none. It has nothing to do with watches of keys.
 *
 * A member is *silent* if a message is expected from it and none comes. It is *late* if its messages are delayed
 * although it runs, which points to NATS or the network. Its *epoch* changes with each of its starts.
 */
import { hasVoter, membersOf } from '../../common/api/members.js';
import { hex16 } from '../../common/base/bytes.js';
import type { MemberReport } from '../../common/operations/status.js';
import type { EffectOf, Member, MemberId, PeerMessage, Round } from '../../common/raft-types.js';
import type { RaftContext } from '../../machines/raft/context.js';
import { stateOf } from '../shared/responses/member-list.js';
import type { NodePorts } from '../shared/ports.js';

/** A member is logged as silent after this many election timeouts. */
const SILENT_TIMEOUTS = 3;
const ROUND_TRIPS_KEPT = 9;
const RESTARTS_WITHIN_MS = 600_000;
const RESTARTS_KEPT = 1_000;

interface Watched {
  member: Member;
  /** When the last message arrived, on the clock `#awake_ms`. It follows that clock while no message is expected. */
  received_ms: number;
  /** The same by the real clock, and only for a message that has arrived. */
  heard_ms: number;
  isLoggedSilent: boolean;
  /**
   * A commit index that the member has not reached, and when that index was the latest. The member's lag is measured
   * from then, because under load no member ever has the latest index.
   */
  awaitedCommit: { readonly index: number; readonly since_ms: number } | null;
  /** The heartbeat whose round trip is being measured, or `due` if the next heartbeat is to be measured. */
  timed: { readonly round: Round; readonly sent_ms: number } | 'due' | null;
  round_trips_ms: number[];
  /** The shortest round trip ever. */
  least_ms: number;
  /** Its boot epoch, or 0 if unknown. Each change is a restart. */
  epoch: number;
  restarts_ms: number[];
}

export class MemberWatch {
  #status: EffectOf<'reportStatus'> | null = null;
  #watched = new Map<MemberId, Watched>();
  /** A clock that stops while this process is paused, so that such a pause does not make the others look silent. */
  #awake_ms = 0;
  /** When this process last ran again after a pause. The messages that it read then may be of any age. */
  #resumed_ms = -Infinity;
  #hasLoggedContact = false;
  readonly #late = new Set<string>();

  constructor(
    private readonly ports: Pick<NodePorts, 'clock' | 'logger' | 'peers'>,
    private readonly self: MemberId,
    private readonly election_ms: number,
  ) {}

  statusChanged(status: EffectOf<'reportStatus'>): void {
    this.#status = status;
    const others = membersOf(status.configuration).filter(({ id }) => id !== this.self);
    const before = this.#watched;
    this.#watched = new Map();
    for (const member of others) {
      const watched = before.get(member.id) ?? newWatched(member, this.#awake_ms);
      watched.member = member;
      this.#watched.set(member.id, watched);
      if (status.role === 'leader') continue;
      // Only a leader measures lag and round trips.
      watched.awaitedCommit = null;
      watched.timed = null;
      watched.round_trips_ms = [];
    }
  }

  heartbeatSent(to: MemberId, round: Round): void {
    const watched = this.#watched.get(to);
    if (watched?.timed === 'due') watched.timed = { round, sent_ms: this.ports.clock.now_ms() };
  }

  received(message: PeerMessage): void {
    const watched = this.#watched.get(message.from);
    if (watched === undefined) return;
    this.#logFirstContact(watched.member);
    // A member that asks a leader for pre-votes does not receive that leader's messages, so it counts as silent.
    if (message.type === 'preVote' && this.#status?.role === 'leader') return;
    if (watched.isLoggedSilent) {
      watched.isLoggedSilent = false;
      const fields = this.#logFields(watched);
      this.ports.logger.info('member is reachable again', { ...fields, code: 'recovered', ends: 'member-silent' });
    }
    watched.received_ms = this.#awake_ms;
    watched.heard_ms = this.ports.clock.now_ms();
    if (message.type === 'heartbeatResponse') this.#measureRoundTrip(watched, message.round);
  }

  /** Called once a heartbeat, `passed_ms` after the last call. `leading` is Raft's state while this member leads. */
  check(passed_ms: number, hasNats: boolean, leading: RaftContext | undefined): void {
    this.#awake_ms += Math.min(passed_ms, this.election_ms / 2);
    if (passed_ms > this.election_ms) this.#resumed_ms = this.ports.clock.now_ms();
    for (const watched of this.#watched.values()) {
      this.#checkSilence(watched, hasNats);
      this.#checkEpoch(watched);
      if (leading === undefined) continue;
      watched.timed ??= 'due';
      this.#checkLag(watched, leading);
    }
  }

  get silentCount(): number {
    let count = 0;
    for (const { isLoggedSilent } of this.#watched.values()) if (isLoggedSilent) count++;
    return count;
  }

  /** How long an expected message from member `id` has been outstanding. */
  silent_ms(id: MemberId): number {
    return this.#awake_ms - (this.#watched.get(id)?.received_ms ?? this.#awake_ms);
  }

  /**
   * The members whose messages were delayed since the last call, while this member ran and was connected to NATS. A
   * member that is silent alone is not listed, because it may be paused.
   */
  takeLate(): readonly string[] {
    const names = [...this.#late];
    this.#late.clear();
    return names;
  }

  report(leading: RaftContext | undefined): MemberReport['members'] {
    if (this.#status === null) return [];
    const { configuration } = this.#status;
    const now_ms = this.ports.clock.now_ms();
    return membersOf(configuration).map((member) => {
      const watched = this.#watched.get(member.id) ?? newWatched(member, this.#awake_ms);
      const { awaitedCommit } = watched;
      const behind_entries = entriesBehind(member, leading);
      return {
        id: member.id,
        name: member.name,
        state: stateOf(configuration, member),
        silent_ms: this.silent_ms(member.id),
        behind_entries,
        behind_ms: behind_entries === 0 || awaitedCommit === null ? 0 : this.#awake_ms - awaitedCommit.since_ms,
        round_trip_ms: median(watched.round_trips_ms),
        restarts: watched.restarts_ms.filter((at_ms) => now_ms - at_ms < RESTARTS_WITHIN_MS).length,
      };
    });
  }

  #measureRoundTrip(watched: Watched, round: Round): void {
    const { timed } = watched;
    if (timed === null || timed === 'due' || round < timed.round) return;
    watched.timed = null;
    // The response to the timed heartbeat was lost.
    if (round > timed.round) return;
    const round_trip_ms = this.ports.clock.now_ms() - timed.sent_ms;
    watched.round_trips_ms.push(round_trip_ms);
    watched.least_ms = Math.min(watched.least_ms, round_trip_ms);
    // A single pause, of either member, delays only one of the timed heartbeats.
    const recent_ms = Math.min(round_trip_ms, watched.round_trips_ms.at(-2) ?? 0);
    // A leader that was elected during congestion has never measured a normal round trip.
    const normal_ms = Math.min(watched.least_ms, this.election_ms / 2);
    if (recent_ms - normal_ms > this.election_ms / 2) this.#late.add(watched.member.name);
    if (watched.round_trips_ms.length > ROUND_TRIPS_KEPT) watched.round_trips_ms.shift();
  }

  #checkLag(watched: Watched, leading: RaftContext): void {
    const { commitIndex } = leading.hardState;
    const matchIndex = leading.progress.get(watched.member.id)?.matchIndex ?? 0;
    if (watched.awaitedCommit !== null && matchIndex < watched.awaitedCommit.index) return;
    watched.awaitedCommit = matchIndex < commitIndex ? { index: commitIndex, since_ms: this.#awake_ms } : null;
  }

  /** Scripts that restart etcd wait for these words, to learn that the member still belongs to its cluster. */
  #logFirstContact({ name }: Member): void {
    if (this.#hasLoggedContact) return;
    this.#hasLoggedContact = true;
    this.ports.logger.info('established TCP streaming connection with remote peer', { member: name });
  }

  #checkSilence(watched: Watched, hasNats: boolean): void {
    if (!this.#expects(watched.member)) {
      // No message is expected from this member. If it is silent, the current leader logs that.
      watched.isLoggedSilent = false;
      watched.received_ms = this.#awake_ms;
      return;
    }
    if (watched.isLoggedSilent) return;
    if (!hasNats) {
      // This member has no NATS connection, so the silence says nothing about the other member.
      watched.received_ms = this.#awake_ms;
      return;
    }
    if (this.#awake_ms - watched.received_ms < SILENT_TIMEOUTS * this.election_ms) return;
    watched.isLoggedSilent = true;
    this.ports.logger.warn('lost contact with a member', { ...this.#logFields(watched), code: 'member-silent' });
    if (this.#watched.size < 2 || this.silentCount < this.#watched.size) return;
    for (const { member } of this.#watched.values()) this.#late.add(member.name);
  }

  /** A leader expects messages from all members, a follower from its leader, a leaderless voter from the voters. */
  #expects({ id, unstarted }: Member): boolean {
    if (this.#status === null || unstarted) return false;
    const { role, leader, configuration } = this.#status;
    if (leader !== null) return role === 'leader' || id === leader;
    return hasVoter(configuration, id) && hasVoter(configuration, this.self);
  }

  #checkEpoch(watched: Watched): void {
    const epoch = this.ports.peers.epochOf(watched.member.id);
    if (epoch === watched.epoch) return;
    if (watched.epoch > 0)
      watched.restarts_ms = [...watched.restarts_ms, this.ports.clock.now_ms()].slice(-RESTARTS_KEPT);
    watched.epoch = epoch;
  }

  /** The silence began between `unheard_ms` and `silent_ms` ago. */
  #logFields({ member, received_ms, heard_ms }: Watched): Record<string, unknown> {
    const isKnown = heard_ms > this.#resumed_ms + this.election_ms / 2;
    return {
      member: member.name || hex16(member.id),
      silent_ms: Math.round(this.#awake_ms - received_ms),
      ...(isKnown && { unheard_ms: Math.round(this.ports.clock.now_ms() - heard_ms) }),
      id: hex16(member.id),
    };
  }
}

/** Only a leader knows how far a member is behind. Any other member reports 0. */
function entriesBehind({ id, unstarted }: Member, leading: RaftContext | undefined): number {
  const progress = leading?.progress.get(id);
  if (leading === undefined || progress === undefined || unstarted) return 0;
  return Math.max(0, leading.hardState.commitIndex - progress.matchIndex);
}

function median(values: readonly number[]): number {
  const sorted = values.toSorted((a, b) => a - b);
  return sorted[Math.floor((sorted.length - 1) / 2)] ?? 0;
}

const newWatched = (member: Member, received_ms: number): Watched => ({
  member,
  received_ms,
  heard_ms: -Infinity,
  isLoggedSilent: false,
  awaitedCommit: null,
  timed: null,
  round_trips_ms: [],
  least_ms: Infinity,
  epoch: 0,
  restarts_ms: [],
});
