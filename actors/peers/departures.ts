/**
 * Records each *departure*, the loss of a leader, and its likely cause, for the member's log and its report. Raft knows
 * only that a timeout has passed or a term has begun. The cause is inferred from what happened just before: a transfer
 * of leadership, a drill, a lost NATS connection, a pause of this process, or a stuck disk.
 */
import { totalLength } from '../../common/base/delay-history.js';
import type { MemberReport } from '../../common/operations/status.js';
import type { EffectOf, MemberId, Term } from '../../common/raft-types.js';
import { type Reason, REASONS } from '../../common/reasons.js';
import { durationText } from '../../common/text/durations.js';
import type { RaftContext } from '../../machines/raft/context.js';
import type { NodePorts } from '../shared/ports.js';
import { nameOf } from '../shared/responses/member-list.js';

const KEPT_MS = 3_600_000;
const KEPT_MAX = 32;
/** A leader learns that it is deposed up to this many election timeouts after the fault that caused it. */
const CAUSE_TIMEOUTS = 2;
/** Stalls shorter than this share of an election timeout are ignored, because they cost no heartbeat. */
const STALL_SHARE = 0.1;

type Departure = MemberReport['departures'][number];
type Status = EffectOf<'reportStatus'>;

interface Leader {
  readonly id: MemberId;
  readonly name: string;
  readonly term: Term;
}

interface Cause {
  readonly reason: Reason;
  /** The reason is the effect of a drill, and not of a fault. */
  readonly isDrill?: boolean;
  readonly silent_ms?: number;
  readonly stalled_ms?: number;
}

export interface Departed extends Cause {
  readonly leader: string;
}

/** What the log and a resignation say of a cause. */
export function causeFields({ reason, isDrill, silent_ms, stalled_ms }: Cause) {
  const length_ms = silent_ms ?? stalled_ms;
  return {
    why: `${REASONS[reason].why}${length_ms === undefined ? '' : ` for ${durationText(length_ms)}`}`,
    reason: isDrill ? 'drill' : reason,
    ...(silent_ms !== undefined && { silent_ms: Math.round(silent_ms) }),
    ...(stalled_ms !== undefined && { stalled_ms: Math.round(stalled_ms) }),
  };
}

export class Departures {
  /** The recorded losses, oldest first. */
  #all: ({ readonly at_ms: number } & Omit<Departure, 'age_ms'>)[] = [];
  /** The leader that this member knows now. */
  #current: Leader | null = null;
  /** When a leadership transfer was last seen, and when this member last lacked a NATS connection. */
  #handed_over_ms = -Infinity;
  #without_nats_ms = -Infinity;
  /** Why this leader was last asked to hand over. */
  #requested: Reason = 'handover';
  /** When this member's last drill ends. */
  #drill_until_ms = -Infinity;

  constructor(
    private readonly ports: Pick<NodePorts, 'clock' | 'vitals'>,
    private readonly self: MemberId,
    private readonly election_ms: number,
    private readonly silent_ms: (member: MemberId) => number,
  ) {}

  noteRequest(reason: Reason): void {
    this.#requested = reason;
  }

  noteDrill(for_ms: number): void {
    this.#drill_until_ms = Math.max(this.#drill_until_ms, this.ports.clock.now_ms() + for_ms);
  }

  /** The leader has asked a member to campaign, or a member campaigns at its request. */
  noteHandOver(): void {
    this.#handed_over_ms = this.ports.clock.now_ms();
  }

  /**
   * A frozen NATS server is noticed only after it has cost the quorum. So this corrects the cause of a recent loss of
   * the quorum, and returns that departure.
   */
  noteWithoutNats(): Departed | null {
    this.#without_nats_ms = this.ports.clock.now_ms();
    const last = this.#all.at(-1);
    if (last?.why !== 'lost its quorum' || !this.#isRecent(last.at_ms)) return null;
    this.#all = this.#all.with(-1, { ...last, why: REASONS['nats-lost'].kind, reason: 'nats-lost' });
    return { leader: last.leader, reason: 'nats-lost' };
  }

  /** Returns the leader that was lost with this change of status, or null. */
  statusChanged(status: Status, raft: RaftContext | undefined): Departed | null {
    const { leader, term, configuration } = status;
    const previous = this.#current;
    if (previous?.id === leader && previous.term === term) return null;
    const departed = previous && this.#depart(previous, status, raft);
    this.#current = leader === null ? null : { id: leader, name: nameOf(leader, configuration), term };
    if (leader === null) return departed;
    this.#handed_over_ms = -Infinity;
    // A leader that is back in the same term was only unreachable, so its departure is withdrawn.
    this.#all = this.#all.filter((each) => each.term !== term);
    return departed;
  }

  report(): MemberReport['departures'] {
    const now_ms = this.ports.clock.now_ms();
    return this.#all
      .map(({ at_ms, ...departure }) => ({ age_ms: now_ms - at_ms, ...departure }))
      .filter(({ age_ms }) => age_ms < KEPT_MS);
  }

  #depart(gone: Leader, status: Status, raft: RaftContext | undefined): Departed {
    const isOwn = gone.id === this.self;
    const cause = isOwn ? this.#localCause(status, raft) : this.#remoteCause(status, gone);
    // A follower's drill ends no leadership, unless it is a campaign.
    const mayBeDrill = isOwn ? REASONS[cause.reason].mayBeDrill === true : cause.reason === 'handover';
    const departed = { leader: gone.name, ...cause, isDrill: mayBeDrill && this.#isRecent(this.#drill_until_ms) };
    // A member that was cut off or paused itself cannot tell what became of the leader.
    const isBlind = !isOwn && (cause.reason === 'paused' || cause.reason === 'nats-lost');
    const departure = {
      at_ms: this.ports.clock.now_ms(),
      leader: gone.name,
      term: gone.term,
      why: isBlind ? 'unknown' : REASONS[cause.reason].kind,
      reason: isBlind ? 'newer-term' : causeFields(departed).reason,
    } as const;
    this.#all = [...this.#all, departure].slice(-KEPT_MAX);
    this.#requested = 'handover';
    return departed;
  }

  /** Why this member has stopped leading. */
  #localCause({ cause: { why } }: Status, raft: RaftContext | undefined): Cause {
    if (why === 'removalCommitted') return { reason: 'removal' };
    if (why === 'stalled' && raft !== undefined) return this.#stallCause(raft);
    if (why === 'stalled' || why === 'quorumLost') return this.#localFault() ?? { reason: 'quorum-lost' };
    if (this.#isRecent(this.#handed_over_ms)) return { reason: this.#requested };
    return this.#localFault() ?? { reason: 'deposed' };
  }

  /** Why this member has resigned when its log made no progress. */
  #stallCause(raft: RaftContext): Cause {
    if (raft.linksDown.size > 0) return this.#longPause() ?? { reason: 'nats-lost' };
    if (isDiskStuck(raft)) return { reason: 'disk-stalled' };
    return this.#localFault() ?? { reason: raft.needsSnapshot ? 'store-lost' : 'followers-slow' };
  }

  /** Why this member has lost another as its leader. */
  #remoteCause({ cause: { why }, term }: Status, gone: Leader): Cause {
    if (why === 'leaderGone') return { reason: 'connection-closed' };
    if (why === 'timeoutNow' || this.#isRecent(this.#handed_over_ms)) return { reason: 'handover' };
    const silent_ms = this.silent_ms(gone.id);
    const isSilent = term === gone.term || silent_ms > this.election_ms / 2;
    const seen: Cause = isSilent ? { reason: 'leader-silent', silent_ms } : { reason: 'newer-term' };
    return this.#longPause() ?? this.#natsLoss() ?? seen;
  }

  /** NATS drops the connections of a paused process, so a long pause takes precedence over a lost connection. */
  #localFault(): Cause | null {
    return this.#longPause() ?? this.#natsLoss() ?? this.#delayOver(this.election_ms / 2);
  }

  #longPause(): Cause | null {
    return this.#delayOver(this.election_ms);
  }

  #natsLoss(): Cause | null {
    return this.#isRecent(this.#without_nats_ms) ? { reason: 'nats-lost' } : null;
  }

  /** Null unless this process's recent delays add up to more than `limit_ms`. */
  #delayOver(limit_ms: number): Cause | null {
    const { clock, vitals } = this.ports;
    const since_ms = clock.now_ms() - CAUSE_TIMEOUTS * this.election_ms;
    const late_ms = totalLength(vitals.delays.stallsSince(since_ms, STALL_SHARE * this.election_ms));
    return late_ms > limit_ms ? { reason: 'paused', stalled_ms: late_ms } : null;
  }

  #isRecent(at_ms: number): boolean {
    return this.ports.clock.now_ms() - at_ms < CAUSE_TIMEOUTS * this.election_ms;
  }
}

const isDiskStuck = ({ ticks, stallCheck, settings }: RaftContext): boolean =>
  ticks + 1 - stallCheck.persisted_tick >= settings.election_ticks;
