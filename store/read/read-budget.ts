/** Limits what all reads of a store hold together. Above the limit, only the oldest read continues. */
import { QuorateError } from '../../machines/common/errors.js';
import type { Clock } from '../../machines/common/clock.js';
import { limits } from '../../machines/common/limits.js';
import { makePace, type Pace } from '../../machines/common/time-slices.js';

export interface ReadBudget {
  enter(): Share & { leave(): void };
  /** Shared by all reads. */
  readonly pace: Pace;
}

/** One read's share of the budget. */
export interface Share {
  /** Counts keys that were found, and their bytes. Resolves when it may go on. Throws when it alone holds too much. */
  takeKeys(count: number, bytes: number): Promise<void> | undefined;
  takeValues(bytes: number): Promise<void> | undefined;
}

/** For reads that keep nothing, or no more than their request names. */
export const UNCOUNTED: Share = { takeKeys: () => undefined, takeValues: () => undefined };

export interface ReadLimits {
  readonly read_bytes_max: number;
  readonly reads_bytes_max: number;
  readonly request_memory_bytes_max: number;
}

/** A read of up to this many keys never waits for others. */
export const FEW_KEYS = 16;

const MiB = 1024 * 1024;

export function makeReadBudget(clock: Clock, bounds: ReadLimits): ReadBudget {
  /** In the order in which they came. */
  const held = new Map<Share, number>();
  let total = 0;
  let waiting: (() => void)[] = [];
  const mayGoOn = (share: Share): boolean => total <= bounds.reads_bytes_max || held.keys().next().value === share;
  const hold = async (share: Share, bytes: number): Promise<void> => {
    total += bytes - (held.get(share) ?? 0);
    held.set(share, bytes);
    while (!mayGoOn(share)) await new Promise<void>((resolve) => waiting.push(resolve));
  };
  const enter: ReadBudget['enter'] = () => {
    let [keys, key_bytes, value_bytes] = [0, 0, 0];
    const check = (): Promise<void> | undefined => {
      const memory = key_bytes + keys * limits.key_memory_bytes;
      if (key_bytes + value_bytes > bounds.read_bytes_max) throw tooMuch(bounds.read_bytes_max);
      if (memory > bounds.request_memory_bytes_max) throw tooMany(bounds.request_memory_bytes_max);
      return keys > FEW_KEYS ? hold(share, memory + value_bytes) : undefined;
    };
    const share: ReturnType<ReadBudget['enter']> = {
      takeKeys(count, bytes) {
        keys += count;
        key_bytes += bytes;
        return check();
      },
      takeValues(bytes) {
        value_bytes += bytes;
        return check();
      },
      leave() {
        if (!held.has(share)) return;
        total -= held.get(share) ?? 0;
        held.delete(share);
        const woken = waiting;
        waiting = [];
        for (const wake of woken) wake();
      },
    };
    return share;
  };
  return { enter, pace: makePace(clock) };
}

const tooMuch = (bytes_max: number): QuorateError =>
  new QuorateError(
    'ResourceExhausted',
    `quorate: more than ${bytes_max / MiB} MiB of keys and values would have to be read at once; ` +
      'use limit, a narrower range, keys_only or count_only',
  );

const tooMany = (bytes_max: number): QuorateError =>
  new QuorateError(
    'ResourceExhausted',
    `quorate: the keys to be read would take more than ${Math.round(bytes_max / MiB)} MiB of memory; ` +
      'use limit, a narrower range or count_only',
  );
