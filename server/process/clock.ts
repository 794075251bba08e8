/** The real clock and random numbers. All other code of a node receives them as arguments. */
import { randomBytes, randomInt } from 'node:crypto';
import { type Clock, type Random, withAnyDelay } from '../../common/base/clock.js';

export const realClock: Clock = {
  now_ms: () => performance.now(),
  wall_ms: () => Date.now(),
  ...withAnyDelay({
    setTimeout: (run, delay_ms) => setTimeout(run, delay_ms),
    clearTimeout: (id) => clearTimeout(id as NodeJS.Timeout),
  }),
  soon: (run) => void setImmediate(run),
};

export const realRandom: Random = {
  below: (from, to) => randomInt(from, to),
  bytes: (count) => new Uint8Array(randomBytes(count)),
};

/** Resolves after `delay_ms`. For command lines and tests; nodes wait through their Clock. */
export const pause = (delay_ms: number, clock = realClock): Promise<void> =>
  new Promise((resolve) => {
    clock.setTimeout(resolve, delay_ms);
  });

/** Runs `work` again and again, for as long as something else keeps the process alive. */
export function every(delay_ms: number, work: () => void): void {
  const again = (): void => {
    work();
    setTimeout(again, delay_ms).unref();
  };
  setTimeout(again, delay_ms).unref();
}

/** The result of `promise`, or undefined if it takes longer than `delay_ms`. */
export async function within<T>(delay_ms: number, promise: Promise<T>, clock = realClock): Promise<T | undefined> {
  let timer: unknown;
  const late = new Promise<undefined>((resolve) => {
    timer = clock.setTimeout(() => resolve(undefined), delay_ms);
  });
  try {
    return await Promise.race([promise, late]);
  } finally {
    clock.clearTimeout(timer);
  }
}
