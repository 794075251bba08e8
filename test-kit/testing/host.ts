/** A process on the simulated network, a member's or a client's, and the faults that both can have. */
import type { Clock } from '../../common/base/clock.js';
import type { Scheduler } from './scheduler.js';
import { createIncarnation, type Incarnation } from './simulated/incarnation.js';
import type { Fault } from './types.js';

/** Fixed, so that keys with a timestamp in their name repeat with the seed. */
const WALL_START_MS = 1_700_000_000_000;

export class Host {
  incarnation: Incarnation;
  isCutOff = false;
  /** How long its messages take to the NATS server, and from there. */
  latency_ms = 0;
  /** How far its wall clock is ahead. */
  skipped_ms = 0;
  /** How often a fault began or ended, and when last. */
  changes = 0;
  changed_ms = 0;

  constructor(
    readonly name: string,
    protected readonly scheduler: Scheduler,
  ) {
    this.incarnation = createIncarnation(scheduler.world);
  }

  get isReachable(): boolean {
    return !this.isCutOff && this.incarnation.state === 'running';
  }

  /** The timers of the current incarnation. All hosts read the same time. */
  newClock(): Clock {
    const { world } = this.scheduler;
    return {
      ...this.incarnation.clock,
      now_ms: () => world.now_ms(),
      wall_ms: () => WALL_START_MS + Math.floor(world.now_ms() + this.skipped_ms),
    };
  }

  faults(): Fault[] {
    const faults: Fault[] = this.isCutOff ? ['cut off'] : [];
    if (this.incarnation.state === 'over') faults.push('killed');
    if (this.incarnation.state === 'paused') faults.push('paused');
    return faults;
  }

  cutOff(): void {
    this.isCutOff = true;
    this.noteChange();
  }

  pause(): void {
    this.incarnation.pause();
    this.noteChange();
  }

  resume(): void {
    this.incarnation.resume(true);
    this.noteChange();
  }

  kill(): void {
    this.incarnation.end();
    this.noteChange();
  }

  heal(): void {
    if (this.faults().length === 0) return;
    this.isCutOff = false;
    this.resume();
  }

  protected noteChange(): void {
    this.changes++;
    this.changed_ms = this.scheduler.world.now_ms();
    this.scheduler.wake();
  }
}
