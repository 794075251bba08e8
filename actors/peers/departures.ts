/** Records each loss of a leader and its likely cause, for the member's report and `quoratectl doctor`. */
import type { Clock } from '../../common/base/clock.js';
import type { MemberReport } from '../../common/operations/status.js';
import type { EffectOf, MemberId, Term } from '../../common/raft-types.js';
import type { RaftContext } from '../../machines/raft/context.js';
import { nameOf } from '../shared/responses/member-list.js';

const KEPT_MS = 3_600_000;
const KEPT_MAX = 32;
/** A leader learns that it is deposed up to so many election timeouts after the fault that caused it. */
const CAUSE_TIMEOUTS = 2;

type Departure = MemberReport['departures'][number];
type Status = EffectOf<'reportStatus'>;

export class Departures {
  /** The recorded losses, oldest first. */
  #all: { readonly at_ms: number; readonly leader: string; readonly term: Term; why: Departure['why'] }[] = [];
  /** The leader that this member knows now. */
  #current: { readonly id: MemberId; readonly name: string; readonly term: Term } | null = null;
  /** When a leadership transfer was last seen, and when this member last lacked a NATS connection. */
  #handed_over_ms = -Infinity;
  #without_nats_ms = -Infinity;
  /** The recent times at which this process ran late. */
  #delays: readonly { readonly at_ms: number; readonly late_ms: number }[] = [];

  constructor(
    private readonly clock: Clock,
    private readonly self: MemberId,
    private readonly election_ms: number,
  ) {}

  /** The leader has asked a member to campaign, or a member campaigns at its request. */
  noteHandOver(): void {
    this.#handed_over_ms = this.clock.now_ms();
  }

  noteDelay(late_ms: number): void {
    this.#delays = [
      ...this.#delays.filter(({ at_ms }) => this.#isRecent(at_ms)),
      { at_ms: this.clock.now_ms(), late_ms },
    ];
  }

  /** A frozen NATS server is noticed only after the quorum is lost, so this corrects the reason that was recorded. */
  noteWithoutNats(): void {
    this.#without_nats_ms = this.clock.now_ms();
    const last = this.#all.at(-1);
    if (last?.why === 'lost its quorum' && this.#isRecent(last.at_ms)) last.why = 'lost NATS';
  }

  statusChanged(status: Status, raft: RaftContext | undefined): void {
    const { leader, term, configuration } = status;
    const previous = this.#current;
    if (previous?.id === leader && previous.term === term) return;
    if (previous !== null) {
      const why =
        previous.id === this.self ? this.#localReason(status, raft) : this.#remoteReason(status, previous.term);
      const departure = { at_ms: this.clock.now_ms(), leader: previous.name, term: previous.term, why };
      this.#all = [...this.#all, departure].slice(-KEPT_MAX);
    }
    this.#current = leader === null ? null : { id: leader, name: nameOf(leader, configuration), term };
    if (leader === null) return;
    this.#handed_over_ms = -Infinity;
    // A leader that is back in the same term was only unreachable, so its departure is withdrawn.
    this.#all = this.#all.filter((each) => each.term !== term);
  }

  report(): MemberReport['departures'] {
    const now_ms = this.clock.now_ms();
    return this.#all
      .map(({ at_ms, ...departure }) => ({ age_ms: now_ms - at_ms, ...departure }))
      .filter(({ age_ms }) => age_ms < KEPT_MS);
  }

  /** Why this member has stopped leading. */
  #localReason({ cause: { why } }: Status, raft: RaftContext | undefined): Departure['why'] {
    const hasResigned = why === 'stalled' || why === 'quorumLost';
    if (why === 'removalCommitted' || (!hasResigned && this.#isRecent(this.#handed_over_ms))) return 'handed over';
    if (why === 'stalled' && raft !== undefined) {
      if (raft.linksDown.size > 0) return 'lost NATS';
      const unpersisted_ticks = raft.ticks + 1 - raft.stallCheck.persisted_tick;
      if (unpersisted_ticks >= raft.settings.election_ticks) return 'disk stood still';
    }
    if (this.#wasLate()) return 'event loop late';
    if (this.#isRecent(this.#without_nats_ms)) return 'lost NATS';
    return hasResigned ? 'lost its quorum' : 'unknown';
  }

  /** Why another member has stopped leading. */
  #remoteReason({ cause: { why }, term }: Status, goneTerm: Term): Departure['why'] {
    if (why === 'leaderGone') return 'connection closed';
    if (this.#isRecent(this.#handed_over_ms)) return 'handed over';
    // A member that was cut off or paused itself cannot tell what became of the leader.
    if (this.#isRecent(this.#without_nats_ms) || this.#wasLate()) return 'unknown';
    return term === goneTerm ? 'fell silent' : 'unknown';
  }

  /** Whether this process's recent delays add up to half an election timeout. */
  #wasLate(): boolean {
    const recent = this.#delays.filter(({ at_ms }) => this.#isRecent(at_ms));
    return recent.reduce((sum, { late_ms }) => sum + late_ms, 0) > this.election_ms / 2;
  }

  #isRecent(at_ms: number): boolean {
    return this.clock.now_ms() - at_ms < CAUSE_TIMEOUTS * this.election_ms;
  }
}
