/**
 * The leases that this leader times. machines/lease-timers.ts and lease-checkpoints.ts decide what is due; this class
 * proposes the checkpoints and revocations, and holds the renewals that wait for one of them.
 *
 * A *checkpoint* logs a lease's remaining time, from which the next leader continues. After a renewal that time is too
 * short, so the renewal is answered only after the checkpoint is *cleared*: logged again with 0.
 */
import { type LeaseTickerSummary, SUMMARY_ROWS_MAX } from '../../common/api/actor-summaries.js';
import { errorOf, type QuorateError } from '../../common/api/errors.js';
import type { LeaseCheckpoint } from '../../common/api/leases.js';
import type { Origin } from '../../common/api/origin.js';
import { fromName } from '../../common/api/ranges.js';
import { hex16 } from '../../common/base/bytes.js';
import { limits } from '../../common/limits.js';
import type { ResultBody } from '../../common/operations/registry.js';
import { handoverCheckpoints, STEADY, Sweeps, type Tenure } from '../../machines/lease-checkpoints.js';
import {
  addLease,
  confirmCleared,
  type Denial,
  dropLease,
  nextToExpire,
  remainingOf,
  renewLease,
  reviveLease,
  startTimers,
  ttlOf,
  turnWheel,
} from '../../machines/lease-timers.js';
import type { LeaseChange } from '../../store/ports.js';
import { keySummary } from '../shared/entry-summary.js';
import type { LeaseTimes, ResponseCallbacks } from '../shared/messages/lease-ticker.js';
import type { InternalProposal, ProposalResult } from '../shared/messages/proposals.js';
import type { NodePorts } from '../shared/ports.js';
import type { ExpiryLog } from './expiry-log.js';

/** Proposes operations in the term that this member serves. */
export type Propose = (proposals: readonly Omit<InternalProposal, 'term'>[]) => void;

/** How a renewal's wait ends: its lease was revoked, its lease's checkpoint was cleared, or the proposal failed. */
type WaitOutcome = 'gone' | 'cleared' | QuorateError;
type Resume = (outcome: WaitOutcome) => void;

/** More than a summary shows of a key. */
const KEY_BYTES_MAX = 512;
/** A handover that fails may be retried at each heartbeat. Its checkpoints are not repeated that often. */
const HANDOVER_PAUSE_MS = 1_000;
/** A member that stops waits for its proposals. Without a quorum, these would keep it for a whole request timeout. */
const HANDOVER_TIMEOUT_MS = 900;

export class TimedLeases {
  /** Replaced by `start` and `discard`, so a proposal's callback can tell that its timers are stale. */
  #timers = startTimers([], 0);
  #sweeps = new Sweeps(this.#timers, 0, STEADY);
  #started_ms = 0;
  #handover_ms = -Infinity;
  /** The renewals that wait, by lease. */
  readonly #waiting = new Map<bigint, Resume[]>();
  /** The last renewers of the leases that have just ended. A revocation is reported only after its timer is gone. */
  readonly #ended = new Map<bigint, Origin | undefined>();

  constructor(
    private readonly ports: Pick<NodePorts, 'kv' | 'clock' | 'vitals'>,
    private readonly propose: Propose,
    private readonly log: Pick<ExpiryLog, 'expired'>,
  ) {}

  /** `predecessor` sets the pace of the first sweeps. */
  start(predecessor: Tenure): void {
    this.#started_ms = this.ports.clock.now_ms();
    this.#handover_ms = -Infinity;
    this.#timers = startTimers(this.ports.kv.leases.all(), this.#started_ms);
    this.#sweeps = new Sweeps(this.#timers, this.#started_ms, predecessor);
  }

  /** Forgets all deadlines, and fails the renewals that wait. */
  discard(): void {
    this.#timers = startTimers([], 0);
    this.#sweeps = new Sweeps(this.#timers, 0, STEADY);
    for (const id of [...this.#waiting.keys()]) this.#resume(id, errorOf('LeaderChanged'));
  }

  /** Starts the timers of granted leases, and drops the timers of revoked leases. */
  applied(changes: readonly LeaseChange[]): void {
    const now_ms = this.ports.clock.now_ms();
    for (const { id, before, after } of changes) {
      if (after === null) {
        this.#ended.set(id, this.renewerOf(id));
        dropLease(this.#timers, id);
        this.#resume(id, 'gone');
      } else if (before === null) addLease(this.#timers, after, now_ms);
    }
  }

  noteRenewer(ids: readonly bigint[], renewer: Origin): void {
    for (const id of ids) {
      const timer = this.#timers.rows.get(id);
      if (timer !== undefined) timer.renewer = renewer;
    }
  }

  noteGrantee(id: bigint, grantee: Origin): void {
    const timer = this.#timers.rows.get(id);
    if (timer !== undefined) timer.grantee = grantee;
  }

  noteDenial(ids: readonly bigint[], denial: Denial): void {
    for (const id of ids) {
      const timer = this.#timers.rows.get(id);
      if (timer !== undefined) timer.denial = denial;
    }
  }

  renewerOf(id: bigint): Origin | undefined {
    return this.#timers.rows.get(id)?.renewer ?? this.#ended.get(id);
  }

  forgetEnded(): void {
    this.#ended.clear();
  }

  timeToLive(id: bigint): ResultBody<'lease.timetolive'> {
    const ttl_ms = Math.floor(remainingOf(this.#timers, id, this.ports.clock.now_ms()) ?? -1);
    return { id, ttl_ms, granted_ttl_ms: ttlOf(this.#timers, id), keys: [] };
  }

  /** For the inspector: the leases that expire next. */
  summary(): Omit<LeaseTickerSummary, 'queued'> {
    const { kv, clock, vitals } = this.ports;
    const { timers, isSample } = nextToExpire(this.#timers, SUMMARY_ROWS_MAX);
    const next = timers.map(({ id, ttl_ms, deadline_ms }) => ({
      id: hex16(id),
      ttl_ms,
      remaining_ms: Math.max(0, Math.floor(deadline_ms - clock.now_ms())),
      key: keySummary(fromName(kv.leases.keyFrom(id, '')?.slice(0, KEY_BYTES_MAX) ?? '')),
    }));
    const { leases_renewed, leases_expired } = vitals.counts;
    return { leases: kv.leases.size, next, sampled: isSample, renewed: leases_renewed, expired: leases_expired };
  }

  times(): LeaseTimes {
    const timers = this.#timers;
    return { since_ms: this.#started_ms, remaining_ms: (id) => remainingOf(timers, id, this.ports.clock.now_ms()) };
  }

  /** Responds once each of the leases is renewed or gone. A lease that is gone is reported with a TTL of 0. */
  renew(ids: readonly bigint[], response: ResponseCallbacks<'lease.keepalive'>): void {
    const timers = this.#timers;
    const now_ms = this.ports.clock.now_ms();
    const leases = ids.map((id) => ({ id, ttl_ms: 0 }));
    const toClear: bigint[] = [];
    // Counts the leases that wait. It starts at 1, so that no response is sent before the loop is done.
    let unfinished = 1;
    const finishOne = (): void => {
      unfinished--;
      if (unfinished === 0) response.resolve({ leases });
    };
    ids.forEach((id, n) => {
      const renewed = (): void => {
        this.ports.vitals.counts.leases_renewed++;
        leases[n] = { id, ttl_ms: ttlOf(timers, id) };
      };
      const renewal = renewLease(timers, id, now_ms);
      if (renewal === 'renewed') return renewed();
      if (renewal === 'gone') return;
      unfinished++;
      if (renewal === 'clear' && !this.#waiting.has(id)) toClear.push(id);
      this.#wait(id, (outcome) => {
        if (outcome === 'cleared') renewed();
        else if (outcome !== 'gone') response.reject(outcome);
        finishOne();
      });
    });
    if (toClear.length > 0) this.#clearCheckpoints(toClear);
    finishOne();
  }

  /** Proposes the checkpoints and revocations that are due. */
  expire(now_ms: number, isAwaited: (id: bigint) => boolean): void {
    const { expired, notes } = turnWheel(this.#timers, now_ms, isAwaited);
    if (notes.length > 0) this.#checkpoint(notes, () => undefined);
    if (expired.length > 0) this.propose(expired.map((id) => this.#revocationOf(id)));
    const sweeps = this.#sweeps;
    const swept = sweeps.next(now_ms, isAwaited);
    if (swept.length > 0) this.#checkpoint(swept, ({ ok }) => sweeps.settle(ok));
  }

  /** Proposes the checkpoints for a planned change of the leader, and calls `done` when they have an outcome. */
  handOver(isAwaited: (id: bigint) => boolean, done: () => void): void {
    const now_ms = this.ports.clock.now_ms();
    if (now_ms < this.#handover_ms + HANDOVER_PAUSE_MS) return done();
    this.#handover_ms = now_ms;
    const leases = handoverCheckpoints(this.#timers, now_ms, isAwaited);
    if (leases.length === 0) return done();
    while (leases.length > 0) {
      const batch = leases.splice(0, limits.leases_noted_per_tick_max);
      const operation = { type: 'lease.checkpoint', leases: batch } as const;
      this.propose([
        { operation, done: leases.length === 0 ? done : () => undefined, timeout_ms: HANDOVER_TIMEOUT_MS },
      ]);
    }
  }

  #revocationOf(id: bigint): Omit<InternalProposal, 'term'> {
    const timers = this.#timers;
    // Looked up now, because applying the revocation removes the timer.
    const timer = timers.rows.get(id);
    const proposed_ms = this.ports.clock.now_ms();
    const done = (outcome: ProposalResult): void => {
      if (outcome.ok) this.ports.vitals.counts.leases_expired++;
      if (outcome.ok && timer !== undefined) this.log.expired(timer, outcome.entry, proposed_ms);
      if (outcome.ok || this.#timers !== timers) return;
      // [safety] The revocation may still be applied, so renewals wait for it as long as this member leads.
      if (outcome.error.maybe_applied) return;
      reviveLease(timers, id);
      this.#resume(id, outcome.error);
    };
    return { operation: { type: 'lease.revoke', id, expired: true }, done };
  }

  /** [safety] The next leader would start from the checkpoint, so a renewal waits until the checkpoint is cleared. */
  #clearCheckpoints(ids: readonly bigint[]): void {
    const timers = this.#timers;
    const timersAtProposal = ids.map((id) => timers.rows.get(id));
    const cleared = ids.map((id) => ({ id, remaining_ms: 0 }));
    this.#checkpoint(cleared, (outcome) => {
      if (this.#timers !== timers) return;
      const now_ms = this.ports.clock.now_ms();
      // [safety] A lease that was granted again meanwhile has a new timer, and its own checkpoint to clear.
      for (const id of ids.filter((each, n) => timers.rows.get(each) === timersAtProposal[n])) {
        if (outcome.ok) this.#resume(id, confirmCleared(timers, id, now_ms) ? 'cleared' : 'gone');
        else {
          reviveLease(timers, id);
          this.#resume(id, outcome.error);
        }
      }
    });
  }

  #checkpoint(leases: readonly LeaseCheckpoint[], done: (outcome: ProposalResult) => void): void {
    this.propose([{ operation: { type: 'lease.checkpoint', leases }, done }]);
  }

  #wait(id: bigint, resume: Resume): void {
    this.#waiting.getOrInsert(id, []).push(resume);
  }

  #resume(id: bigint, outcome: WaitOutcome): void {
    const waiting = this.#waiting.get(id) ?? [];
    this.#waiting.delete(id);
    for (const resume of waiting) resume(outcome);
  }
}
