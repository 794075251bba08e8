/**
 * The time by which tokens expire and tasks are due. One member tells it and another checks it, so it is the median of
 * all members' wall clocks. A minority of wrong clocks then changes nothing.
 */
import type { Clock } from '../../../common/base/clock.js';
import type { MemberId } from '../../../common/raft-types.js';

/** A smaller difference may be only the delay of a message. */
const TOLERANCE_MS = 1_000;

export class ClusterTime {
  /** Each other member's wall clock, less the monotonic clock here. It is kept while that member is down. */
  readonly #offsets_ms = new Map<MemberId, number>();

  constructor(private readonly clock: Pick<Clock, 'now_ms' | 'wall_ms'>) {}

  /** [safety] Of two clocks in the middle, the nearer one counts, so that no single other member can move the time. */
  wall_ms(): number {
    const [earlier_ms, later_ms] = this.middle();
    return Math.min(Math.max(this.clock.wall_ms(), earlier_ms), later_ms);
  }

  /** The two clocks in the middle, which are one for an odd number. This member's stands for those close to it. */
  middle(): readonly [earlier_ms: number, later_ms: number] {
    const local_ms = this.clock.wall_ms();
    const now_ms = this.clock.now_ms();
    const others = [...this.#offsets_ms.values()].map((offset_ms) => now_ms + offset_ms);
    const times = [local_ms, ...others].map((each) => (Math.abs(each - local_ms) < TOLERANCE_MS ? local_ms : each));
    times.sort((a, b) => a - b);
    return [times[Math.floor((times.length - 1) / 2)] as number, times[Math.floor(times.length / 2)] as number];
  }

  receive(from: MemberId, wall_ms: number): void {
    this.#offsets_ms.set(from, wall_ms - this.clock.now_ms());
  }

  keepOnly(members: ReadonlySet<MemberId>): void {
    for (const member of this.#offsets_ms.keys()) if (!members.has(member)) this.#offsets_ms.delete(member);
  }
}
