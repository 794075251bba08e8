/**
 * The actor that times leases. A *lease* has a time to live (TTL), and its keys are deleted unless it is renewed in
 * time. Only the leader measures that time, and an expiry is a revocation in the log, so all members delete the same
 * keys whatever their clocks say.
 *
 * While this member leads, it renews leases, revokes the expired ones, and *checkpoints* the others: it logs their
 * remaining time for the next leader. Its modes are in machines/lease-ticker.machine.ts.
 */
import type { AnyActorScope } from 'xstate';
import { errorOf } from '../../common/api/errors.js';
import type { Clock } from '../../common/base/clock.js';
import { unreachable } from '../../common/base/invariant.js';
import { limits } from '../../common/limits.js';
import type { EffectOf } from '../../common/raft-types.js';
import { STEADY, type Tenure } from '../../machines/lease-checkpoints.js';
import { leaseTickerMachine } from '../../machines/lease-ticker.machine.js';
import { holdsBack, type Pulse } from '../../machines/lease-timers.js';
import { type Actor, Chart, fromClass } from '../shared/actor.js';
import { post, postIfOpen, type System } from '../shared/messages/dispatch.js';
import type { LeaseTickerMessage } from '../shared/messages/lease-ticker.js';
import type { ProposalResult } from '../shared/messages/proposals.js';
import type { NodePorts, NodeSettings } from '../shared/ports.js';
import type { NodeServices } from '../shared/services/services.js';
import { ExpiryLog } from './expiry-log.js';
import { LockLog } from './lock-log.js';
import { type Propose, TimedLeases } from './timed-leases.js';

export interface LeaseTickerInput {
  readonly ports: Pick<NodePorts, 'kv' | 'clock' | 'vitals' | 'logger'>;
  readonly services: Pick<NodeServices, 'nats'>;
  readonly settings: Pick<NodeSettings, 'tick_ms'>;
}

class LeaseTicker implements Actor<LeaseTickerMessage> {
  readonly chart: Chart<typeof leaseTickerMachine>;
  readonly #leases: TimedLeases;
  readonly #awaited: AwaitedLeases;
  readonly #expiries: ExpiryLog;
  readonly #locks: LockLog;
  readonly #predecessor: Predecessor;
  #pulse: Pulse = { ticked_ms: 0, held_ms: null };

  constructor(
    private readonly input: LeaseTickerInput,
    private readonly system: System,
    scope: AnyActorScope,
  ) {
    const propose: Propose = (proposals) => {
      const { term } = this.chart.snapshot.context;
      post(system, 'requests', { type: 'propose', proposals: proposals.map((each) => ({ ...each, term })) });
    };
    this.#predecessor = new Predecessor(input.ports.clock);
    this.#expiries = new ExpiryLog(input.ports, input.services.nats);
    this.#leases = new TimedLeases(input.ports, propose, this.#expiries);
    this.#locks = new LockLog(input.ports, (id) => this.#leases.renewerOf(id));
    this.#awaited = new AwaitedLeases(propose);
    const actions = { startTimers: () => this.#startTimers(), discardTimers: () => this.#leases.discard() };
    this.chart = new Chart(leaseTickerMachine.provide({ actions }), scope);
  }

  /** Sends to `requests`: `propose`, with checkpoints and revocations of expired leases; `leasesCheckpointed`. */
  handle(message: LeaseTickerMessage): void {
    const mode = this.chart.snapshot.value;
    switch (message.type) {
      case 'startServing': // from raft
      case 'stopServing':
        return this.chart.send(message);
      case 'reportStatus':
        return this.#predecessor.note(message);
      case 'applied': // from apply
        if (mode === 'timing') this.#leases.applied(message.leases);
        if (mode === 'awaitingFirstEntry') this.chart.send(message);
        return;
      case 'awaited': // from requests, like the next eight
        if (message.origin !== undefined) this.#leases.noteRenewer(message.ids, message.origin);
        return this.#awaited.add(message.ids);
      case 'denied':
        return this.#leases.noteDenial(message.ids, message.denial);
      case 'granted':
        return this.#leases.noteGrantee(message.id, message.origin);
      case 'deleted':
        return this.#locks.deleted(message);
      case 'answered':
        return message.mayBeLogged ? this.#releaseOnceApplied(message.ids) : this.#awaited.release(message.ids);
      case 'renew':
        if (mode !== 'timing') return message.reject(errorOf('LeaderChanged'));
        return this.#leases.renew(message.ids, message);
      case 'timeToLive':
        if (mode !== 'timing') return message.reject(errorOf('LeaderChanged'));
        return message.resolve(this.#leases.timeToLive(message.id));
      case 'times':
        if (mode !== 'timing') return message.reject(errorOf('LeaderChanged'));
        return message.resolve(this.#leases.times());
      case 'handingOver':
        return this.#handOver();
      case 'tick': // from beat
        return this.#tick(message.now_ms);
      default:
        return unreachable(message);
    }
  }

  isDormant(): boolean {
    return this.chart.snapshot.value === 'inactive';
  }

  summary() {
    return { queued: this.#awaited.size, ...this.#leases.summary() };
  }

  #startTimers(): void {
    this.#pulse = { ticked_ms: this.input.ports.clock.now_ms(), held_ms: null };
    const { wasPlanned, tenure } = this.#predecessor;
    const areCheckpointed = wasPlanned && this.input.ports.kv.leases.size <= limits.leases_noted_at_handover_max;
    this.#leases.start(areCheckpointed ? STEADY : tenure);
  }

  #handOver(): void {
    const done = (): void => postIfOpen(this.system, 'requests', { type: 'leasesCheckpointed' });
    this.#leases.handOver((id) => this.#awaited.has(id), done);
  }

  /** An inactive ticker releases the leases at once. It times them again only after all earlier entries are applied. */
  #releaseOnceApplied(ids: readonly bigint[]): void {
    if (this.chart.snapshot.value === 'inactive') this.#awaited.release(ids);
    else this.#awaited.releaseOnceApplied(ids);
  }

  /** No lease expires right after a stall of the event loop: renewals that arrived during it go first. */
  #tick(now_ms: number): void {
    const unsettled = this.#awaited.takeUnsettled();
    if (unsettled.length > 0) this.#releaseOnceApplied(unsettled);
    this.#expiries.tick();
    this.#locks.tick();
    this.#leases.forgetEnded();
    if (this.chart.snapshot.value !== 'timing') return;
    if (holdsBack(this.#pulse, now_ms, this.input.settings.tick_ms)) return;
    this.#leases.expire(now_ms, (id) => this.#awaited.has(id));
  }
}

export const leaseTickerActor = fromClass(LeaseTicker, leaseTickerMachine);

/** What this member has seen of the leader before the present one. */
class Predecessor {
  #tenure: Tenure = { lasted_ms: 0, isCertain: false };
  /** The term of the present leader, and since when this member knows of it. */
  #term = 0;
  #since_ms: number;
  /** The term with which this member started. Its leader may have led for long before that. */
  #firstTerm: number | undefined;
  /** The last term for which a leader has handed over to this member. */
  #plannedTerm = 0;

  constructor(private readonly clock: Clock) {
    this.#since_ms = clock.now_ms();
  }

  get tenure(): Tenure {
    return this.#tenure;
  }

  get wasPlanned(): boolean {
    return this.#plannedTerm === this.#term;
  }

  note({ term, leader, cause }: EffectOf<'reportStatus'>): void {
    this.#firstTerm ??= term;
    if (cause.why === 'timeoutNow') this.#plannedTerm = term;
    if (leader === null || term === this.#term) return;
    const now_ms = this.clock.now_ms();
    this.#tenure = { lasted_ms: now_ms - this.#since_ms, isCertain: this.#term > this.#firstTerm };
    this.#term = term;
    this.#since_ms = now_ms;
  }
}

/** The leases with a pending renewal or revocation. They do not expire until that request has an outcome. */
class AwaitedLeases {
  /** The number of pending requests, by lease. */
  readonly #requests = new Map<bigint, number>();
  /** Leases for which `releaseOnceApplied` has failed. */
  readonly #unsettled: (readonly bigint[])[] = [];

  constructor(private readonly propose: Propose) {}

  get size(): number {
    return this.#requests.size;
  }

  has(id: bigint): boolean {
    return this.#requests.has(id);
  }

  add(ids: readonly bigint[]): void {
    for (const id of ids) this.#requests.set(id, (this.#requests.get(id) ?? 0) + 1);
  }

  release(ids: readonly bigint[]): void {
    for (const id of ids) {
      const count = (this.#requests.get(id) ?? 0) - 1;
      if (count > 0) this.#requests.set(id, count);
      else this.#requests.delete(id);
    }
  }

  /**
   * For a revocation that timed out, and may still be in the log. An empty checkpoint is proposed behind it. Once the
   * checkpoint is applied, the revocation has been applied too, or never will be.
   */
  releaseOnceApplied(ids: readonly bigint[]): void {
    const done = (outcome: ProposalResult): void => {
      if (outcome.ok) this.release(ids);
      else this.#unsettled.push(ids);
    };
    this.propose([{ operation: { type: 'lease.checkpoint', leases: [] }, done }]);
  }

  /** The leases whose release must be tried again. */
  takeUnsettled(): readonly bigint[] {
    return this.#unsettled.splice(0).flat();
  }
}
