/**
 * Finds out that the leader's process has ended. Its sockets close then, and NATS answers "no responders" for its
 * subjects. So a follower whose leader falls silent sends it probes, which only NATS answers.
 */
import type { Clock } from '../../common/base/clock.js';
import { limits } from '../../common/limits.js';
import type { EffectOf, MemberId, PeerMessage, RaftEvent, Term } from '../../common/raft-types.js';
import type { PeerTransport } from '../../transport/ports/peers.js';
import type { NodeSettings } from '../shared/ports.js';

/**
 * Writes are a run while so many entries count. Each pause between probes takes one off the count, so slow single
 * writes are no run: probes after each would cost more than the write. The maximum lets a run outlast a short gap.
 */
const RUN_ENTRIES = 4;
const RUN_ENTRIES_MAX = 10;

export class LeaderProbe {
  /** Stays set while Raft is leaderless in that term: further hints count. */
  #target: { readonly leader: MemberId; readonly term: Term } | null = null;
  #heard_ms = 0;
  #heartbeat_ms = 0;
  #gone_ms = -Infinity;
  #run = 0;
  /** Probes by number: the last one sent, the last one answered, and the last one before the leader was heard. */
  #sent = 0;
  #answered = 0;
  #outdated = 0;
  #timer: unknown = null;
  /** Each voter's last request for a vote or pre-vote. Raft ignores them while it has a leader. */
  readonly #voteRequests = new Map<MemberId, { readonly message: PeerMessage; readonly at_ms: number }>();
  readonly #heartbeat_interval_ms: number;
  readonly #election_timeout_ms: number;

  constructor(
    private readonly clock: Clock,
    private readonly peers: Pick<PeerTransport, 'probeMember'>,
    { tick_ms, heartbeat_ticks, election_ticks }: Pick<NodeSettings, 'tick_ms' | 'heartbeat_ticks' | 'election_ticks'>,
    private readonly toRaft: (event: RaftEvent) => void,
  ) {
    this.#heartbeat_interval_ms = heartbeat_ticks * tick_ms;
    this.#election_timeout_ms = election_ticks * tick_ms;
  }

  statusChanged({ role, leader, term }: EffectOf<'reportStatus'>): void {
    if (term === this.#target?.term && role !== 'learner' && role !== 'removed') return;
    this.close();
    if (role !== 'follower' || leader === null) return;
    this.#target = { leader, term };
    this.#heard_ms = this.clock.now_ms();
    this.#heartbeat_ms = this.#heard_ms;
  }

  received(message: PeerMessage): void {
    if (this.#target === null) return;
    const now_ms = this.clock.now_ms();
    if (message.type === 'preVote' || message.type === 'requestVote') {
      this.#voteRequests.set(message.from, { message, at_ms: now_ms });
      if (this.#sent === this.#outdated) this.#probe();
    } else if (message.from === this.#target.leader && message.term === this.#target.term) this.#heard(message, now_ms);
  }

  /** A late heartbeat is noticed at a tick, because a timer of its own would wake an idle member. */
  tick(now_ms: number): void {
    const isLate = now_ms - this.#heartbeat_ms > this.#heartbeat_interval_ms + limits.leader_probe_ms;
    if (isLate && this.#timer === null) this.#probeIfSilent();
  }

  /** NATS has answered the probe of this number. It counts only if the leader was not heard since the probe left. */
  noResponders(number: number): void {
    if (this.#target === null || !(number > this.#outdated && number <= this.#sent)) return;
    this.#gone_ms = this.clock.now_ms();
    const isFirst = this.#answered <= this.#outdated;
    this.#answered = number;
    const recent = [...this.#voteRequests.values()].filter(({ at_ms }) => this.#isRecent(at_ms));
    this.toRaft({ type: 'leader.gone', ...this.#target });
    // Raft tolerates duplicates, and now heeds what it ignored a moment ago.
    if (isFirst) for (const { message } of recent) this.toRaft(message);
  }

  close(): void {
    this.clock.clearTimeout(this.#timer);
    this.#timer = null;
    this.#target = null;
    this.#outdated = this.#sent;
    this.#voteRequests.clear();
  }

  #heard(message: PeerMessage, now_ms: number): void {
    if (message.type === 'heartbeat') this.#heartbeat_ms = now_ms;
    const left = Math.max(0, this.#run - (now_ms - this.#heard_ms) / limits.leader_probe_ms);
    this.#run = Math.min(RUN_ENTRIES_MAX, left + (message.type === 'appendEntries' ? message.entries.length : 0));
    this.#heard_ms = now_ms;
    this.#outdated = this.#sent;
    if (this.#timer === null && this.#expectsMore()) this.#checkAfter(limits.leader_probe_ms);
  }

  /** A run of appends goes on; or what was heard may be the last messages of a leader that is gone. */
  #expectsMore(): boolean {
    return this.#run >= RUN_ENTRIES || this.#isRecent(this.#gone_ms);
  }

  #isRecent(at_ms: number): boolean {
    return this.clock.now_ms() - at_ms < this.#heartbeat_interval_ms;
  }

  #checkAfter(delay_ms: number): void {
    this.clock.clearTimeout(this.#timer);
    this.#timer = this.clock.setTimeout(() => {
      this.#timer = null;
      if (this.#sent > this.#outdated || this.#expectsMore()) this.#probeIfSilent();
    }, delay_ms);
  }

  #probeIfSilent(): void {
    const left_ms = this.#heard_ms + limits.leader_probe_ms - this.clock.now_ms();
    if (left_ms < 1) this.#probe();
    else if (this.#expectsMore()) this.#checkAfter(left_ms);
  }

  /** Probes repeat, as the first ones reach a process that is still ending. After an election timeout none helps. */
  #probe(): void {
    const silent_ms = this.clock.now_ms() - this.#heard_ms;
    if (this.#target === null || silent_ms > this.#election_timeout_ms) return;
    this.#sent++;
    this.peers.probeMember(this.#target.leader, this.#sent);
    this.#checkAfter((silent_ms < 2 * this.#heartbeat_interval_ms ? 1 : 2) * limits.leader_probe_ms);
  }
}
