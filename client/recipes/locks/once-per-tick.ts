/**
 * A periodic job that runs in one process of many, and at most once for each tick of the wall clock.
 *
 * Where two clocks differ, nothing tells a process which is wrong. So the holder of the lock runs any tick of its own
 * clock that has not run yet (tick-record.ts), but gives way to a waiting process if its clock disagrees with the
 * record. A process whose clock agrees keeps the lock.
 */
import { leaseKeyRule } from '../../../common/api/lock-keys.js';
import { logFailure, warnIfSlow } from '../../arguments/callbacks.js';
import { checkClient, checkFunction } from '../../arguments/kinds.js';
import { type OptionKinds, optionsOf } from '../../arguments/options.js';
import type { Client } from '../../types.js';
import { type Exclusive, exclusively } from './exclusively.js';
import { isAbortOf } from './guard.js';
import { judgeBelow } from './members.js';
import { claimTick, hasBegun, readRecord } from './tick-record.js';
import { positiveMs } from '../../arguments/numbers.js';
import { clockOf } from '../../hidden.js';
import { Scope } from '../../scope/scope.js';

/** What the work of `oncePerTick` is given. */
export interface Tick extends Exclusive {
  /** When the tick began, in milliseconds since 1970: a multiple of `everyMs`. */
  readonly startMs: number;
}

/** Options of `oncePerTick`. */
export interface TickOptions {
  /** The length of a tick. Ticks count from 1970 in UTC, so those of 3,600,000 begin at each full hour. */
  readonly everyMs: number;
  /** How long the job stays with a process that died; default 15,000. */
  readonly ttlMs?: number | undefined;
  /** Ends the job in this process, and aborts the work's signal. */
  readonly signal?: AbortSignal | undefined;
  /** Gets what the work throws before its signal aborts; default `console.error`. The job ends only if this throws. */
  readonly onError?: ((error: unknown) => unknown) | undefined;
}

const OPTIONS: OptionKinds<TickOptions> = { everyMs: 'number', ttlMs: 'number', signal: 'signal', onError: 'function' };

/** The wall clock may be set during a long pause. */
const PAUSE_MAX_MS = 60_000;
/** How often a holder whose clock is behind the record looks for a process that waits. */
const BEHIND_PAUSE_MS = 5_000;
/** Behind a future record every clock is suspect, so a holder that has ticks to run gives way only this often. */
const GIVE_WAY_AGAIN_MS = 300_000;
/** A clock that is further than this from the record is suspect: more than a change of the holder would explain. */
const TOLERANCE_MS = 60_000;

/**
 * Runs `work` once per tick among all processes that call this with the same `name`, beginning with the current tick,
 * and resolves when `signal` aborts. A tick is recorded before its work begins, so it is not repeated after a failure.
 * Ticks that pass during an outage or during earlier work are skipped. Its keys are below `<name>/`.
 */
export async function oncePerTick(
  client: Client,
  name: string,
  work: (tick: Tick) => unknown,
  options: TickOptions,
): Promise<void> {
  checkClient('oncePerTick', client, name);
  checkFunction('the callback of oncePerTick', work);
  const logError = (error: unknown): void => logFailure(`a tick of ${name}`, error);
  options = optionsOf('oncePerTick', options, OPTIONS);
  const { everyMs, ttlMs, signal } = options;
  const onError = options.onError ?? logError;
  positiveMs('everyMs', everyMs);
  const clock = clockOf(client);
  const currentTick = (): number => Math.floor(clock.wall_ms() / everyMs) * everyMs;
  const run = async (lock: Exclusive, startMs: number): Promise<void> => {
    try {
      await work({ ...lock, startMs });
    } catch (error) {
      if (!lock.signal.aborted) await warnIfSlow(`the onError of ${name}`, onError, onError(error));
      else if (!isAbortOf(lock.signal, error)) logError(error);
    }
  };
  /** When this process last gave way, and the latest recorded tick then. */
  let gaveWay: { readonly at_ms: number; readonly last_ms: number } | undefined;
  const giveWay = (last_ms: number): void => {
    gaveWay = { at_ms: clock.now_ms(), last_ms };
  };
  /** If the record has not moved, no other process did better. */
  const gaveWayInVain = (last_ms: number): boolean =>
    gaveWay?.last_ms === last_ms && clock.now_ms() - gaveWay.at_ms < GIVE_WAY_AGAIN_MS;
  let hasLogged = false;
  const lead = async (lock: Exclusive): Promise<void> => {
    const scope = Scope.until(client, lock.signal);
    const isAwaited = (): Promise<boolean> => hasWaiter(scope, `${name}/lock/`);
    while (!lock.signal.aborted) {
      const record = await readRecord(scope, name, everyMs);
      const startMs = currentTick();
      const { last_ms = startMs } = record;
      const isBehind = startMs < last_ms;
      const isFarBehind = last_ms - clock.wall_ms() > TOLERANCE_MS;
      if (isFarBehind && !hasLogged) logFutureRecord(name, last_ms - clock.wall_ms());
      hasLogged = isFarBehind;
      const isSuspect = isBehind || startMs > last_ms + everyMs + TOLERANCE_MS;
      if (isSuspect && !gaveWayInVain(last_ms) && (await isAwaited())) return giveWay(last_ms);
      const outcome = await claimTick(scope, record, startMs, lock.isOwner());
      if (outcome === 'deposed') return;
      if (outcome === 'claimed') await run(lock, startMs);
      // A process with a better clock may come at any time.
      const isOutOfStep = isBehind || (outcome === 'taken' && startMs !== last_ms);
      const mayGiveWay = isOutOfStep && (hasBegun(record, startMs + everyMs) || !gaveWayInVain(last_ms));
      const pause_max_ms = mayGiveWay ? BEHIND_PAUSE_MS : PAUSE_MAX_MS;
      do {
        const left_ms = currentTick() === startMs ? Math.ceil(startMs + everyMs - clock.wall_ms()) : 0;
        if (left_ms > 0) await scope.pause(Math.min(pause_max_ms, left_ms), 'background');
        if (mayGiveWay && (await isAwaited())) return giveWay(last_ms);
      } while (currentTick() === startMs);
    }
  };
  await exclusively(client, `${name}/lock`, lead, { ttlMs, signal, repeat: true });
}

async function hasWaiter(scope: Scope, queue: string): Promise<boolean> {
  const { kvs } = await scope.get(queue, { prefix: true, keysOnly: true });
  const judge = judgeBelow(queue, leaseKeyRule);
  return kvs.filter((kv) => judge(kv) === true).length > 1;
}

function logFutureRecord(name: string, ahead_ms: number): void {
  const problem = `the job ${name} has recorded a tick that is ${Math.round(ahead_ms / 1_000)} s ahead of this clock`;
  const advice = `if this clock is right, correct the one that recorded it, and delete the key ${name}/last`;
  console.error('quorate: %s; %s', problem, advice);
}
