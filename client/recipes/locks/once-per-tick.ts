/** A periodic job that runs in one process of many, and at most once for each tick of the wall clock. */
import { logFailure, warnIfSlow } from '../../arguments/callbacks.js';
import { checkClient, checkFunction } from '../../arguments/kinds.js';
import { type OptionKinds, optionsOf } from '../../arguments/options.js';
import { clockOf } from '../../clock.js';
import { compare, op } from '../../txn.js';
import type { Client } from '../../types.js';
import { getWithRetry, textOf } from '../reads.js';
import { pause, retryUntilDone } from '../../connection/wait.js';
import { type Exclusive, exclusively } from './exclusively.js';
import { isAbortOf } from './guard.js';
import { positiveMs } from '../../arguments/numbers.js';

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
  const { everyMs, ttlMs, signal, onError = logError } = optionsOf('oncePerTick', options, OPTIONS);
  checkFunction('the option onError of oncePerTick', onError);
  positiveMs('everyMs', everyMs);
  const clock = clockOf(client);
  let due_ms = 0;
  const lead = async (lock: Exclusive): Promise<void> => {
    while (!lock.signal.aborted) {
      while (clock.wall_ms() < due_ms)
        await pause(clock, Math.min(PAUSE_MAX_MS, Math.ceil(due_ms - clock.wall_ms())), lock.signal, 'background');
      const startMs = Math.floor(clock.wall_ms() / everyMs) * everyMs;
      const outcome = await claimTick(client, `${name}/last`, startMs, lock);
      if (outcome === 'deposed') return;
      due_ms = startMs + everyMs;
      try {
        if (outcome === 'claimed') await work({ ...lock, startMs });
      } catch (error) {
        if (!lock.signal.aborted) await warnIfSlow(`the onError of ${name}`, onError, onError(error));
        else if (!isAbortOf(lock.signal, error)) logError(error);
      }
    }
  };
  await exclusively(client, `${name}/lock`, lead, { ttlMs, signal, repeat: true });
}

/**
 * Records the tick as begun. Returns `claimed`, `taken` if it was recorded before, or `deposed` if the lock is lost.
 * [safety] The lock guards the record, because a process that was paused may still believe that it leads.
 */
async function claimTick(client: Client, key: string, start_ms: number, { signal, isOwner }: Exclusive) {
  const [last] = (await getWithRetry(client, key, {}, signal)).kvs;
  if (last !== undefined && Number(textOf(last.value)) >= start_ms) return 'taken';
  // An attempt that timed out must not overwrite the record of a later tick.
  const record = op.txn([compare.modRevision(key).equals(last?.modRevision ?? 0)], [op.put(key, String(start_ms))]);
  const commit = () => client.kv.txn().if(isOwner()).then(record).commit({ signal });
  const { succeeded } = await retryUntilDone(clockOf(client), signal, commit);
  return succeeded ? 'claimed' : 'deposed';
}
