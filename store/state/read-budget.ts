/** Limits the memory that all reads of a store hold together. Above the limit, only the oldest read continues. */
import { QuorateError } from '../../common/api/errors.js';
import type { Clock } from '../../common/base/clock.js';
import { limits } from '../../common/limits.js';
import { makePace, type Pace } from '../../common/base/time-slices.js';
import { sliceSizes } from '../../common/slice-sizes.js';

export interface ReadBudget {
  enter(): Share & { leave(): void };
  /** Shared by all reads. */
  readonly pace: Pace;
}

/**
 * One read's share of the budget. A read waits while `isBlocked`, and must then take or reserve in the same tick.
 * Otherwise all reads that were woken together would pass the check.
 */
export interface Share {
  readonly isBlocked: boolean;
  /** Resolves when `isBlocked` may have changed. */
  released(): Promise<void>;
  /** Counts keys that were found, and their bytes. Throws when this read alone holds too much. */
  takeKeys(count: number, bytes: number): void;
  takeValues(bytes: number): void;
  /** Reserves space for the result of a fetch, until the next call. */
  reserve(bytes: number): void;
}

/** For reads that keep nothing, or no more than their request names. */
export const UNCOUNTED: Share = {
  isBlocked: false,
  released: () => Promise.resolve(),
  takeKeys: () => undefined,
  takeValues: () => undefined,
  reserve: () => undefined,
};

export interface ReadLimits {
  readonly read_bytes_max: number;
  readonly reads_bytes_max: number;
  readonly request_memory_bytes_max: number;
}

const MiB = 1024 * 1024;
const WOKEN_AT_ONCE = 32;

/** What the shares of a budget have in common. */
interface Pool {
  readonly bounds: ReadLimits;
  /** In the order in which the reads began. */
  readonly shares: Set<CountedShare>;
  readonly waiting: Map<CountedShare, () => void>;
  bytes: number;
}

export function makeReadBudget(clock: Clock, bounds: ReadLimits): ReadBudget {
  const pool: Pool = { bounds, shares: new Set(), waiting: new Map(), bytes: 0 };
  return { enter: () => new CountedShare(pool), pace: makePace(clock) };
}

const oldestIn = ({ shares }: Pool): CountedShare | undefined => shares.values().next().value;

/** Waking all reads would take quadratic time. Each read that continues wakes others later. */
function wakeSome(pool: Pool): void {
  const woken = [oldestIn(pool)];
  for (const share of pool.waiting.keys()) {
    woken.push(share);
    if (woken.length > WOKEN_AT_ONCE) break;
  }
  for (const share of woken as CountedShare[]) {
    pool.waiting.get(share)?.();
    pool.waiting.delete(share);
  }
}

class CountedShare implements Share {
  #keys = 0;
  #key_bytes = 0;
  #value_bytes = 0;
  #reserved_bytes = 0;
  /** The bytes that the pool currently counts for this share. */
  #bytes = 0;

  constructor(private readonly pool: Pool) {
    pool.shares.add(this);
  }

  get isBlocked(): boolean {
    const { bytes, bounds } = this.pool;
    if (bytes <= bounds.reads_bytes_max) return false;
    const oldest = oldestIn(this.pool) ?? this;
    return (
      oldest !== this && (this.#keys > sliceSizes.first_keys || bytes - oldest.#bytes > 2 * bounds.reads_bytes_max)
    );
  }

  released(): Promise<void> {
    return new Promise((resolve) => this.pool.waiting.set(this, resolve));
  }

  takeKeys(count: number, bytes: number): void {
    this.#keys += count;
    this.#key_bytes += bytes;
    this.takeValues(0);
  }

  takeValues(bytes: number): void {
    const { read_bytes_max, request_memory_bytes_max } = this.pool.bounds;
    this.#value_bytes += bytes;
    const memory = this.#key_bytes + this.#keys * limits.key_memory_bytes;
    if (this.#key_bytes + this.#value_bytes > read_bytes_max) throw tooMuch(read_bytes_max);
    if (memory > request_memory_bytes_max) throw tooMany(request_memory_bytes_max);
    this.#hold(memory + this.#value_bytes + this.#reserved_bytes);
  }

  reserve(bytes: number): void {
    this.#hold(this.#bytes - this.#reserved_bytes + bytes);
    this.#reserved_bytes = bytes;
    if (bytes === 0 && this.pool.waiting.size > 0) wakeSome(this.pool);
  }

  leave(): void {
    this.#hold(0);
    this.pool.shares.delete(this);
    if (this.pool.waiting.size > 0) wakeSome(this.pool);
  }

  #hold(bytes: number): void {
    this.pool.bytes += bytes - this.#bytes;
    this.#bytes = bytes;
  }
}

const tooMuch = (bytes_max: number): QuorateError =>
  new QuorateError(
    'ResourceExhausted',
    `quorate: the request would read more than ${bytes_max / MiB} MiB of keys and values at once; ` +
      'use limit, a narrower range, keys_only or count_only',
  );

const tooMany = (bytes_max: number): QuorateError =>
  new QuorateError(
    'ResourceExhausted',
    `quorate: the keys to be read would take more than ${Math.round(bytes_max / MiB)} MiB of memory; ` +
      'use limit, a narrower range or count_only',
  );
