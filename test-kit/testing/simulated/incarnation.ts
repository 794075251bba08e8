/**
 * One incarnation of a node: its clock, and the fence that keeps the world from reaching an incarnation that has ended
 * or is paused.
 */
import type { Clock } from '../../../common/base/clock.js';
import type { Timer, World } from './world.js';

export interface Incarnation {
  readonly clock: Clock;
  readonly state: 'running' | 'paused' | 'over';
  /** Lets something reach this incarnation: at once, when it resumes, or never. */
  reach(fn: () => void): void;
  /** Lets something reach this incarnation after a while of the world's time. */
  reachAfter(delay_ms: number, fn: () => void): Timer;
  pause(): void;
  /** Unless `inOrder`, chance decides in which order it finds what came during the pause. */
  resume(inOrder?: boolean): void;
  /** From now on nothing reaches it. */
  end(): void;
  /** How fast its clock runs against the world's. */
  drift(rate: number): void;
}

/** A shorter delay may be lost in rounding. Code that waits for the rest of its deadline would then never end. */
const DELAY_MS_MIN = 0.001;

export function createIncarnation(world: World): Incarnation {
  let state: Incarnation['state'] = 'running';
  const waiting: (() => void)[] = [];
  let rate = 1;
  let anchor = { world_ms: world.now_ms(), own_ms: 0 };
  const own_ms = (): number => anchor.own_ms + (world.now_ms() - anchor.world_ms) * rate;

  const reach = (fn: () => void): void => {
    if (state === 'running') fn();
    else if (state === 'paused') waiting.push(fn);
  };
  const reachAfter = (delay_ms: number, fn: () => void): Timer => {
    // A timer that fell due during a pause may be cancelled before its turn comes.
    const unlessCancelled = (): void => {
      if (!timer.cancelled) fn();
    };
    const timer = world.after(delay_ms, () => reach(unlessCancelled));
    return timer;
  };
  return {
    clock: {
      now_ms: own_ms,
      wall_ms: () => 1_700_000_000_000 + Math.floor(own_ms()),
      setTimeout: (fn, delay_ms) => reachAfter(delay_ms > 0 ? Math.max(DELAY_MS_MIN, delay_ms / rate) : 0, fn),
      clearTimeout: (id) => {
        if (id !== undefined && id !== null) (id as Timer).cancelled = true;
      },
      soon: (fn) => void reachAfter(0, fn),
    },
    get state() {
      return state;
    },
    reach,
    reachAfter,
    pause() {
      if (state === 'running') state = 'paused';
    },
    resume(inOrder = false) {
      if (state !== 'paused') return;
      state = 'running';
      const arrived = waiting.splice(0);
      for (const fn of inOrder || world.chance.happens(0.5) ? arrived : world.chance.shuffled(arrived)) {
        world.after(0, () => reach(fn));
      }
    },
    end() {
      state = 'over';
      waiting.length = 0;
    },
    drift(next) {
      anchor = { world_ms: world.now_ms(), own_ms: own_ms() };
      rate = next;
    },
  };
}
