/** The real clock and random numbers. All other code of a node receives them as arguments. */
import { randomBytes, randomInt } from 'node:crypto';
import { performance } from 'node:perf_hooks';
import { orTimeout, type ProcessClock, type Random, sleep, withAnyDelay } from '../../common/base/clock.js';
import { after, type Eventually } from '../../common/base/eventually.js';

export const realClock: ProcessClock = {
  now_ms: () => performance.now(),
  wall_ms: () => Date.now(),
  ...withAnyDelay({
    setTimeout: (run, delay_ms) => setTimeout(run, delay_ms),
    clearTimeout: (id) => clearTimeout(id as NodeJS.Timeout),
  }),
  soon: (run) => void setImmediate(run),
  idle_ms: () => performance.nodeTiming.idleTime,
};

export const realRandom: Random = {
  below: (from, to) => randomInt(from, to),
  bytes: (count) => new Uint8Array(randomBytes(count)),
};

/** Resolves after `delay_ms`. For command lines and tests; nodes wait through their Clock. */
export const pause = (delay_ms: number, clock = realClock): Promise<void> => sleep(clock, delay_ms);

export const nextTurn = (): Promise<void> => new Promise((resolve) => realClock.soon(resolve));

export const blockThread = (for_ms: number): void =>
  void Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, for_ms);

/** A timer that does not keep the process alive. */
export const later = (delay_ms: number, work: () => void): void => void setTimeout(work, delay_ms).unref();

/** Runs `work` again and again, for as long as something else keeps the process alive. Runs never overlap. */
export function every(delay_ms: number, work: () => Eventually<void>): void {
  later(delay_ms, () => void after(work(), () => every(delay_ms, work)));
}

/** `orTimeout`, by default on the real clock. */
export const within = <T>(delay_ms: number, work: Promise<T>, clock = realClock): Promise<T | undefined> =>
  orTimeout(clock, delay_ms, work);
