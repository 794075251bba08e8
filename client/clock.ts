/** The client's default clock and random numbers. Only this file and server/system/clock.ts use the real ones. */
import { type Clock, type Random, withAnyDelay } from '../common/base/clock.js';

export interface ClientClock extends Clock {
  /**
   * Like `setTimeout`, for a timer that a caller waits for. A test cluster's clock moves its time on for such a timer.
   */
  setAwaitedTimeout?(run: () => void, delay_ms: number): unknown;
}

export const setAwaitedTimeout = (clock: ClientClock, run: () => void, delay_ms: number): unknown =>
  clock.setAwaitedTimeout?.(run, delay_ms) ?? clock.setTimeout(run, delay_ms);

/** A wall clock that loses more than this was set back. A smaller loss is the rounding of a browser's clocks. */
const SET_BACK_MS = 1_000;

/**
 * Returns a monotonic clock that also counts the time for which the device slept. [safety] In most browsers
 * `performance.now()` stops during sleep, and a lease runs out meanwhile. So this adds whatever the wall clock gains. A
 * wall clock that is set forward only makes a lease count as lost early.
 */
export function countingSleep(monotonic_ms: () => number, wall_ms: () => number): () => number {
  // The wall clock's time at which the monotonic clock was 0.
  let origin_ms = wall_ms() - monotonic_ms();
  let slept_ms = 0;
  return () => {
    const now_ms = monotonic_ms();
    const gained_ms = wall_ms() - now_ms - origin_ms - slept_ms;
    if (gained_ms > 0) slept_ms += gained_ms;
    else if (gained_ms < -SET_BACK_MS) origin_ms += gained_ms;
    return now_ms + slept_ms;
  };
}

/** A smaller change between two clocks is their rounding. */
const JUMP_MS = 20;

/**
 * Like `countingSleep`, for a system with an uptime that counts its sleep, as Linux's does. Unlike the wall clock, that
 * cannot be set forward. Reading it costs a system call, so it is read only after the wall clock has jumped.
 */
function countingSleepByUptime(
  monotonic_ms: () => number,
  wall_ms: () => number,
  uptime_ms: () => number,
): () => number {
  let compared_ms = monotonic_ms();
  let origin_ms = wall_ms() - compared_ms;
  let uptime_origin_ms = uptime_ms() - compared_ms;
  let slept_ms = 0;
  return () => {
    const now_ms = monotonic_ms();
    const awake_ms = now_ms - compared_ms;
    // Falling asleep and waking up take longer than this.
    if (Math.abs(awake_ms) < 1) return now_ms + slept_ms;
    compared_ms = now_ms;
    const jump_ms = wall_ms() - now_ms - origin_ms;
    if (Math.abs(jump_ms) < JUMP_MS) return now_ms + slept_ms;
    origin_ms += jump_ms;
    const gained_ms = uptime_ms() - now_ms - uptime_origin_ms;
    if (Math.abs(gained_ms) < JUMP_MS) return now_ms + slept_ms;
    uptime_origin_ms += gained_ms;
    // A test's fake timers set the monotonic clock back, which is no sleep.
    if (awake_ms > 0 && gained_ms > 0) slept_ms += gained_ms;
    return now_ms + slept_ms;
  };
}

/** A browser delays timers in a background tab by up to a minute, but not messages. */
function soonByMessage(run: () => void): void {
  const { port1, port2 } = new MessageChannel();
  const receiver = port1 as unknown as { onmessage: () => void };
  receiver.onmessage = () => {
    port1.close();
    run();
  };
  port2.postMessage(null);
}

const initialSetImmediate = globalThis.setImmediate;

/** If a test has mocked or restored the timers since this module was loaded, either function may be the real one. */
function soonByImmediate(run: () => void): void {
  if (setImmediate === initialSetImmediate) {
    setImmediate(run);
    return;
  }
  let hasRun = false;
  const runOnce = (): void => {
    if (hasRun) return;
    hasRun = true;
    run();
  };
  setImmediate(runOnce);
  initialSetImmediate(runOnce);
}

/** In a page or one of its workers. */
const isInBrowser = 'isSecureContext' in globalThis;
const monotonic_ms = (): number => performance.now();
const wall_ms = (): number => Date.now();

function sleepProofClock(): () => number {
  if (isInBrowser) return countingSleep(monotonic_ms, wall_ms);
  // An import would keep bundlers for browsers from taking this file.
  const os = (globalThis as Partial<typeof globalThis>).process?.getBuiltinModule?.('os');
  // Deno would ask the user for a permission.
  if (os?.platform() !== 'linux' || 'Deno' in globalThis) return monotonic_ms;
  try {
    return countingSleepByUptime(monotonic_ms, wall_ms, () => 1_000 * os.uptime());
  } catch {
    // A sandbox may refuse the uptime.
    return monotonic_ms;
  }
}

export const clientClock: Clock = {
  now_ms: sleepProofClock(),
  wall_ms,
  ...withAnyDelay({
    setTimeout: (run, delay_ms) => setTimeout(run, delay_ms),
    clearTimeout: (id) => clearTimeout(id as NodeJS.Timeout),
  }),
  soon: typeof setImmediate === 'function' ? soonByImmediate : soonByMessage,
};

export const clientRandom: Random = {
  below: (from, to) => {
    const [word = 0] = crypto.getRandomValues(new Uint32Array(1));
    return from + (word % (to - from));
  },
  bytes: (count) => crypto.getRandomValues(new Uint8Array(count)),
};
