/** The client's default clock and random numbers. Only this file and deploy/clock.ts use the real ones. */
import { type Clock, type Random, withAnyDelay } from '../machines/common/base/clock.js';

export interface ClientClock extends Clock {
  /** Like `setTimeout`, for a timer that a caller waits for. Only a clock that stands still needs the difference. */
  setAwaitedTimeout?(run: () => void, delay_ms: number): unknown;
}

export const setAwaitedTimeout = (clock: ClientClock, run: () => void, delay_ms: number): unknown =>
  clock.setAwaitedTimeout?.(run, delay_ms) ?? clock.setTimeout(run, delay_ms);

export const clientClock: Clock = {
  now_ms: () => performance.now(),
  wall_ms: () => Date.now(),
  ...withAnyDelay({
    setTimeout: (run, delay_ms) => setTimeout(run, delay_ms),
    clearTimeout: (id) => clearTimeout(id as NodeJS.Timeout),
  }),
  soon: (run) => void setImmediate(run),
};

export const clientRandom: Random = {
  below: (from, to) => {
    const [word = 0] = crypto.getRandomValues(new Uint32Array(1));
    return from + (word % (to - from));
  },
  bytes: (count) => crypto.getRandomValues(new Uint8Array(count)),
};

/** A property survives a test's copy or proxy of a client, and both packages find it under the same symbol. */
const CLOCK = Symbol.for('quorate.clock');

/** Registers a client's clock, so that recipes built on the client use it too. */
export const keepClockOf = (client: object, clock: Clock): void => void Object.assign(client, { [CLOCK]: clock });

export const clockOf = (client: object): Clock => (client as { [CLOCK]?: Clock })[CLOCK] ?? clientClock;
