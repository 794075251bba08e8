/**
 * The actor that times leases. While this member leads, it renews them, revokes the expired ones and checkpoints the
 * remaining TTL of the others. Its modes are in machines/lease-ticker.machine.ts.
 */
import type { EventFromLogic, SnapshotFrom } from 'xstate';
import { errorOf } from '../../common/api/errors.js';
import { unreachable } from '../../common/base/invariant.js';
import { leaseTickerMachine } from '../../machines/lease-ticker.machine.js';
import { holdsBack, type Pulse } from '../../machines/lease-timers.js';
import { post, type System } from '../shared/messages/dispatch.js';
import type { LeaseTickerMessage } from '../shared/messages/lease-ticker.js';
import type { NodePorts, NodeSettings } from '../shared/ports.js';
import { type ChartedActor, withChart } from '../shared/views/with-chart.js';
import { AwaitedLeases } from './awaited-leases.js';
import { type Propose, TimedLeases } from './timed-leases.js';
import { dormantWhile } from '../shared/views/dormant.js';
import { offerSummary } from '../shared/views/summaries.js';
import { tickerSummary } from './ticker-summary.js';

export interface LeaseTickerInput {
  readonly ports: Pick<NodePorts, 'kv' | 'clock' | 'vitals'>;
  readonly settings: Pick<NodeSettings, 'tick_ms'>;
}

type Chart = typeof leaseTickerMachine;

class LeaseTicker implements ChartedActor<Chart, LeaseTickerMessage> {
  readonly chart: Chart;
  readonly #leases: TimedLeases;
  readonly #awaited: AwaitedLeases;
  #pulse: Pulse = { ticked_ms: 0, held_ms: null };
  readonly #tick_ms: number;

  constructor(
    { ports, settings }: LeaseTickerInput,
    system: System,
    private readonly mode: () => SnapshotFrom<Chart>,
  ) {
    const propose: Propose = (proposals) => {
      const { term } = this.mode().context;
      post(system, 'requests', { type: 'propose', proposals: proposals.map((each) => ({ ...each, term })) });
    };
    this.#leases = new TimedLeases(ports, propose);
    this.#awaited = new AwaitedLeases(propose);
    this.#tick_ms = settings.tick_ms;
    const startTimers = (): void => {
      this.#pulse = { ticked_ms: ports.clock.now_ms(), held_ms: null };
      this.#leases.start();
    };
    const actions = { startTimers, discardTimers: () => this.#leases.discard() };
    this.chart = leaseTickerMachine.provide({ actions });
    dormantWhile(system, 'leaseTicker', () => this.mode().value === 'inactive');
    offerSummary(system, 'leaseTicker', () => tickerSummary(ports, this.#leases.expiring(), this.#awaited.size));
  }

  handle(message: LeaseTickerMessage): void {
    const mode = this.mode().value;
    switch (message.type) {
      case 'startServing':
      case 'stopServing':
        return;
      case 'applied':
        if (mode === 'timing') this.#leases.applied(message.leases);
        return;
      case 'awaited':
        return this.#awaited.add(message.ids);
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
      case 'tick':
        return this.#tick(message.now_ms);
      default:
        return unreachable(message);
    }
  }

  eventFor(message: LeaseTickerMessage): EventFromLogic<Chart> | null {
    if (message.type === 'startServing' || message.type === 'stopServing') return message;
    return message.type === 'applied' && this.mode().value === 'awaitingFirstEntry' ? message : null;
  }

  /** An inactive ticker need not wait: it times leases again only after all earlier entries are applied. */
  #releaseOnceApplied(ids: readonly bigint[]): void {
    if (this.mode().value === 'inactive') this.#awaited.release(ids);
    else this.#awaited.releaseOnceApplied(ids);
  }

  /** No lease expires right after a stall of the event loop: renewals that arrived during it go first. */
  #tick(now_ms: number): void {
    const unsettled = this.#awaited.takeUnsettled();
    if (unsettled.length > 0) this.#releaseOnceApplied(unsettled);
    if (this.mode().value !== 'timing' || holdsBack(this.#pulse, now_ms, this.#tick_ms)) return;
    this.#leases.expire(now_ms, (id) => this.#awaited.has(id));
  }
}

export const leaseTickerActor = withChart<Chart, LeaseTickerInput, LeaseTickerMessage, undefined>(
  leaseTickerMachine,
  (input, system, mode) => new LeaseTicker(input, system, mode),
);
