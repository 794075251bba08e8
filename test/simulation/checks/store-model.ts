/** The naive store, fed with the committed commands. It forgets nothing, so it can judge a read of any revision. */
import { defaultRange } from '../../../common/api/default-requests.js';
import type { KeyValue, RangeResult, StoreEvent } from '../../../common/api/store-types.js';
import type { KeyRange } from '../../../common/api/watch-types.js';
import { NUL } from '../../../common/base/bytes.js';
import type { CommandBody } from '../../../common/operations/commands.js';
import { emptyModel, isInRange, type KvModel, range, step, type Step } from '../../model/kv-model.js';

export class StoreModel {
  #now = emptyModel;
  readonly #events = new Map<number, readonly StoreEvent[]>();

  get now(): KvModel {
    return this.#now;
  }

  knows({ type }: CommandBody): boolean {
    return !type.includes('.') || type.startsWith('lease.');
  }

  apply(operation: CommandBody): Step {
    const next = step(this.#now, operation);
    this.#now = next.model;
    if (next.events.length > 0) this.#events.set(next.model.revision, next.events);
    return next;
  }

  /** The keys as they were, with nothing compacted. */
  at(revision: number): KvModel {
    return { ...this.#now, revision, compact_revision: -1 };
  }

  pairs(ranges: readonly KeyRange[], revision: number): readonly KeyValue[] {
    const { kvs } = range(this.at(revision), { ...defaultRange(NUL), range_end: NUL }) as RangeResult;
    return kvs.filter(({ key }) => ranges.some((each) => isInRange(key, each)));
  }

  /** The changes in these ranges after one revision and up to another, in order. */
  events(ranges: readonly KeyRange[], after: number, upTo: number): readonly StoreEvent[] {
    const events: StoreEvent[] = [];
    for (let revision = after + 1; revision <= upTo; revision++) events.push(...(this.#events.get(revision) ?? []));
    return events.filter(({ kv }) => ranges.some((each) => isInRange(kv.key, each)));
  }
}

/** Whether `actual` has all that `expected` has. It may have further fields, and bytes of any class. */
export function isSame(actual: unknown, expected: unknown): boolean {
  if (typeof expected !== 'object' || expected === null) return actual === expected;
  if (typeof actual !== 'object' || actual === null) return false;
  if (expected instanceof Uint8Array) return actual instanceof Uint8Array && Buffer.compare(actual, expected) === 0;
  if (Array.isArray(expected) && (actual as unknown[]).length !== expected.length) return false;
  return Object.entries(expected).every(([name, value]) => isSame(Reflect.get(actual, name), value));
}
