/** Watches the other members: who is silent, behind, slow to answer or restarting. It sends nothing of its own. */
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
  /** By `#awake_ms`. It moves on by itself while nothing is expected of the member. */
  heard_ms: number;
  isLoggedSilent: boolean;
  /** The commit index that it has yet to reach, and when that was the latest. Under load no member is ever level. */
  goal: { readonly index: number; readonly since_ms: number } | null;
  /** The heartbeat that is being timed; `due`: the next one will be. */
  timed: { readonly round: Round; readonly sent_ms: number } | 'due' | null;
  round_trips_ms: number[];
  epoch: number;
  restarts_ms: number[];
}

export class MemberWatch {
  #status: EffectOf<'reportStatus'> | null = null;
  #watched = new Map<MemberId, Watched>();
  /** A clock that stands still with this process, whose own pauses are no silence of the others. */
  #awake_ms = 0;
  #hasHeardAnybody = false;

  constructor(
    private readonly ports: Pick<NodePorts, 'clock' | 'logger' | 'peers'>,
    private readonly self: MemberId,
    private readonly election_ms: number,
  ) {}

  statusChanged(status: EffectOf<'reportStatus'>): void {
    this.#status = status;
    const others = membersOf(status.configuration).filter(({ id }) => id !== this.self);
    this.#watched = new Map(
      others.map((member) => {
        const watched = this.#watched.get(member.id) ?? newWatched(member, this.#awake_ms);
        watched.member = member;
        if (status.role !== 'leader') Object.assign(watched, { goal: null, timed: null, round_trips_ms: [] });
        return [member.id, watched];
      }),
    );
  }

  heartbeatSent(to: MemberId, round: Round): void {
    const watched = this.#watched.get(to);
    if (watched?.timed === 'due') watched.timed = { round, sent_ms: this.ports.clock.now_ms() };
  }

  received(message: PeerMessage): void {
    const watched = this.#watched.get(message.from);
    if (watched === undefined) return;
    this.#logFirstContact(watched.member);
    // A member that asks a leader for pre-votes does not hear that leader, and is of no use to it.
    if (message.type === 'preVote' && this.#status?.role === 'leader') return;
    if (watched.isLoggedSilent) {
      watched.isLoggedSilent = false;
      this.ports.logger.info('member is reachable again', this.#logFields(watched));
    }
    watched.heard_ms = this.#awake_ms;
    const { timed } = watched;
    if (message.type !== 'heartbeatResponse' || timed === null || timed === 'due' || message.round < timed.round)
      return;
    watched.timed = null;
    if (message.round > timed.round) return;
    watched.round_trips_ms.push(this.ports.clock.now_ms() - timed.sent_ms);
    if (watched.round_trips_ms.length > ROUND_TRIPS_KEPT) watched.round_trips_ms.shift();
  }

  /** Called once a heartbeat, `passed_ms` after the last call. `leading` is Raft's state while this member leads. */
  check(passed_ms: number, hasNats: boolean, leading: RaftContext | undefined): void {
    this.#awake_ms += Math.min(passed_ms, this.election_ms / 2);
    for (const watched of this.#watched.values()) {
      this.#checkSilence(watched, hasNats);
      this.#checkEpoch(watched);
      if (leading === undefined) continue;
      watched.timed ??= 'due';
      const { commitIndex } = leading.hardState;
      const match = leading.progress.get(watched.member.id)?.matchIndex ?? 0;
      if (watched.goal !== null && match < watched.goal.index) continue;
      watched.goal = match < commitIndex ? { index: commitIndex, since_ms: this.#awake_ms } : null;
    }
  }

  report(leading: RaftContext | undefined): MemberReport['members'] {
    if (this.#status === null) return [];
    const { configuration } = this.#status;
    const now_ms = this.ports.clock.now_ms();
    return membersOf(configuration).map((member) => {
      const watched = this.#watched.get(member.id) ?? newWatched(member, this.#awake_ms);
      const match = leading?.progress.get(member.id)?.matchIndex ?? Infinity;
      const behind_entries = member.unstarted ? 0 : Math.max(0, (leading?.hardState.commitIndex ?? 0) - match);
      const trips_ms = watched.round_trips_ms.toSorted((a, b) => a - b);
      return {
        id: member.id,
        name: member.name,
        state: stateOf(configuration, member),
        silent_ms: this.#awake_ms - watched.heard_ms,
        behind_entries,
        behind_ms: behind_entries === 0 || watched.goal === null ? 0 : this.#awake_ms - watched.goal.since_ms,
        round_trip_ms: trips_ms[(trips_ms.length - 1) >> 1] ?? 0,
        restarts: watched.restarts_ms.filter((at_ms) => now_ms - at_ms < RESTARTS_WITHIN_MS).length,
      };
    });
  }

  /** Scripts that restart etcd wait for these words, to learn that the member still belongs to its cluster. */
  #logFirstContact({ name }: Member): void {
    if (this.#hasHeardAnybody) return;
    this.#hasHeardAnybody = true;
    this.ports.logger.info('established TCP streaming connection with remote peer', { member: name });
  }

  #checkSilence(watched: Watched, hasNats: boolean): void {
    if (!this.#expects(watched.member)) {
      // The member that leads now logs the silence, and its end.
      watched.isLoggedSilent = false;
      watched.heard_ms = this.#awake_ms;
    } else if (watched.isLoggedSilent) return;
    else if (!hasNats) watched.heard_ms = this.#awake_ms;
    else if (this.#awake_ms - watched.heard_ms >= SILENT_TIMEOUTS * this.election_ms) {
      watched.isLoggedSilent = true;
      this.ports.logger.warn('lost contact with a member', { ...this.#logFields(watched), code: 'member-silent' });
    }
  }

  /** A leader hears all members, a follower its leader, and a voter without a leader the voters that it asks. */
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

  #logFields({ member, heard_ms }: Watched): Record<string, unknown> {
    return { member: member.name || hex16(member.id), silent_ms: Math.round(this.#awake_ms - heard_ms) };
  }
}

const newWatched = (member: Member, heard_ms: number): Watched => ({
  member,
  heard_ms,
  isLoggedSilent: false,
  goal: null,
  timed: null,
  round_trips_ms: [],
  epoch: 0,
  restarts_ms: [],
});
