/** Random requests with every option, on few keys and few lease ids, so that they meet. */
import { defaultCompare, defaultPut, defaultRange, defaultWatch } from '../../../common/api/default-requests.js';
import type {
  Compare,
  DeleteRequest,
  PutRequest,
  RangeRequest,
  TxnOperation,
  TxnRequest,
} from '../../../common/api/store-types.js';
import { type KeyRange, WATCH_FILTERS, type WatchCreate } from '../../../common/api/watch-types.js';
import { EMPTY, fromText, NUL, prefixEnd } from '../../../common/base/bytes.js';
import type { Chance } from '../../../test-kit/testing/simulated/random.js';
import type { Request } from '../../../transport/ports/client-api.js';
import { pairAt } from '../../model/kv-model.js';
import type { StoreModel } from '../checks/store-model.js';

/** A replica holds the first and the last. */
export const PREFIXES = ['p/', 'q/', 'r/'] as const;
/** One key begins with another, and the prefix itself is a key. */
const NAMES = ['', '1', '1\0', '10', '2', '3', '4', '5'];
const LEASE_IDS = [1n, 2n, 3n, 4n, 5n, 6n, 7n, 8n];

/** Looks at the model, to aim at the values and revisions where an answer changes. */
export class Draws {
  #written = 0;
  #lastWatch: WatchCreate | null = null;

  constructor(
    private readonly chance: Chance,
    private readonly model: StoreModel,
    private readonly name: string,
  ) {}

  write(): Request {
    const { chance } = this;
    const drawn = chance.fraction();
    if (drawn < 0.01) return { op: 'maintenance.defragment', body: {} };
    if (drawn < 0.4) return { op: 'kv.put', body: this.#put(this.#key()) };
    if (drawn < 0.55) return { op: 'kv.delete', body: this.#delete(this.#rangeIn(chance.pick(PREFIXES))) };
    return { op: 'kv.txn', body: this.#txn(chance.shuffled(PREFIXES)) };
  }

  read(): Request {
    const { chance } = this;
    const drawn = chance.fraction();
    if (drawn < 0.6) return { op: 'kv.range', body: this.#get(chance.happens(0.5)) };
    if (drawn < 0.75) {
      const serializable = chance.happens(0.5);
      const gets = () => this.#some(3, () => ({ range: this.#get(serializable) }));
      return { op: 'kv.txn', body: { compare: this.#compares(), success: gets(), failure: gets() } };
    }
    const limit = chance.pick([0, 1, 3]);
    if (drawn < 0.85) return { op: 'kv.history', body: { key: this.#key(), revision: this.#maybeRevision(), limit } };
    const start_revision = this.#revision();
    return {
      op: 'watch.history',
      body: { ranges: this.ranges(), start_revision, prev_kv: chance.happens(0.5), limit },
    };
  }

  /** Reads the oldest history that is kept, in several steps. A compaction may remove it between any two. */
  readOfPast(): Request {
    const { chance } = this;
    const oldest = Math.max(1, this.model.now.compact_revision);
    const drawn = chance.fraction();
    if (drawn < 0.25) return { op: 'kv.history', body: { key: this.#key(), revision: 0, limit: 0 } };
    const all = { key: this.#key('p/'), range_end: NUL };
    const history = { ranges: [all], start_revision: oldest, prev_kv: chance.happens(0.5), limit: 0 };
    if (drawn < 0.5) return { op: 'watch.history', body: history };
    const get = () => ({ range: { ...this.#get(true), revision: chance.pick([oldest, this.#revision()]) } });
    return { op: 'kv.txn', body: { compare: [], success: [get(), get(), get()], failure: [] } };
  }

  putMany(prefix: string, count: number, value_bytes: number): Request {
    const success = Array.from({ length: count }, (_, n) => ({
      put: { ...defaultPut(fromText(prefix + n)), value: this.#value(value_bytes) },
    }));
    return { op: 'kv.txn', body: { compare: [], success, failure: [] } };
  }

  watch(): WatchCreate {
    const { chance } = this;
    // Watchers that differ only in their start share their responses and reads.
    if (this.#lastWatch?.initial_state === false && chance.happens(0.6)) {
      return {
        ...this.#lastWatch,
        start_revision: chance.pick([0, this.#revision(), this.model.now.revision + chance.below(2, 6)]),
      };
    }
    const ranges = this.ranges();
    const initial_state = chance.happens(0.25);
    this.#lastWatch = {
      ...defaultWatch(ranges[0] as KeyRange),
      ranges,
      start_revision: initial_state ? 0 : this.#maybeRevision(0.6),
      initial_state,
      prev_kv: chance.happens(0.5),
      filters: !initial_state && chance.happens(0.2) ? [chance.pick(WATCH_FILTERS)] : [],
      progress_notify: chance.happens(0.3),
      fragment: chance.happens(0.5),
    };
    return this.#lastWatch;
  }

  ranges(): readonly KeyRange[] {
    return [this.#range(), ...this.#some(2, () => this.#rangeIn(this.chance.pick(PREFIXES)))];
  }

  /** A key of the lease's own, which no other put takes from it. */
  attach(lease: bigint): Request {
    const key = fromText(`${this.chance.pick(PREFIXES)}lease ${lease}`);
    return { op: 'kv.put', body: { ...defaultPut(key), lease } };
  }

  leaseId(): bigint {
    return this.chance.pick(LEASE_IDS);
  }

  #some<T>(most: number, draw: () => T): T[] {
    return Array.from({ length: this.chance.below(0, most + 1) }, draw);
  }

  #key(prefix: string = this.chance.pick(PREFIXES)): Uint8Array {
    return fromText(prefix + this.chance.pick(NAMES));
  }

  #range(): KeyRange {
    const { chance } = this;
    if (chance.happens(0.8)) return this.#rangeIn(chance.pick(PREFIXES));
    return { key: this.#key('p/'), range_end: chance.pick([this.#key('r/'), NUL]) };
  }

  #rangeIn(prefix: string): KeyRange {
    const { chance } = this;
    const start = fromText(prefix);
    if (chance.happens(0.3)) return { key: this.#key(prefix), range_end: EMPTY };
    if (chance.happens(0.6)) return { key: start, range_end: prefixEnd(start) };
    const [from, to] = chance.shuffled(NAMES).slice(0, 2).sort();
    return { key: fromText(prefix + from), range_end: fromText(prefix + to) };
  }

  /** Mostly at an edge of the history that is kept. */
  #revision(): number {
    const { chance } = this;
    const { revision, compact_revision } = this.model.now;
    const near = chance.pick([revision, compact_revision, chance.below(Math.max(1, compact_revision), revision + 1)]);
    return Math.max(1, near + chance.pick([-1, 0, 0, 1]));
  }

  #maybeRevision(probability = 0.4): number {
    return this.chance.happens(probability) ? this.#revision() : 0;
  }

  #get(serializable: boolean): RangeRequest {
    const { chance } = this;
    const plain = { ...defaultRange(NUL), ...this.#range(), serializable, revision: this.#maybeRevision() };
    if (chance.happens(0.4)) return plain;
    const isSorted = chance.happens(0.4);
    return {
      ...plain,
      limit: chance.pick([0, 1, 2, 5]),
      sort_order: isSorted ? chance.pick(['ascend', 'descend'] as const) : 'none',
      sort_target: isSorted ? chance.pick(['key', 'version', 'create', 'mod', 'value'] as const) : 'key',
      keys_only: chance.happens(0.2),
      count_only: chance.happens(0.1),
      min_mod_revision: this.#maybeRevision(0.1),
      max_mod_revision: this.#maybeRevision(0.1),
      min_create_revision: this.#maybeRevision(0.1),
      max_create_revision: this.#maybeRevision(0.1),
    };
  }

  #value(bytes: number): Uint8Array {
    return fromText(`${this.name} ${++this.#written}`.padEnd(bytes));
  }

  #put(key: Uint8Array): PutRequest {
    const { chance } = this;
    const value = this.#value(chance.pick([0, 0, 0, 150, 1_500]));
    const plain = { ...defaultPut(key), value, prev_kv: chance.happens(0.3) };
    const drawn = chance.fraction();
    if (drawn < 0.6) return plain;
    if (drawn < 0.85) return { ...plain, lease: chance.pick([0n, ...this.model.now.leases.keys()]) };
    if (drawn < 0.88) return { ...plain, ttl_ms: 600 };
    if (drawn < 0.94) return { ...plain, ignore_lease: true };
    return { ...plain, value: EMPTY, ignore_value: true, lease: chance.pick([0n, this.leaseId()]) };
  }

  #delete(range: KeyRange): DeleteRequest {
    return { ...range, prev_kv: this.chance.happens(0.5) };
  }

  #compares(): readonly Compare[] {
    const { chance, model } = this;
    return this.#some(2, () => {
      const range = this.#rangeIn(chance.pick(PREFIXES));
      const pair = pairAt(model.now, this.chance.happens(0.7) ? range.key : this.#key(), model.now.revision);
      const target = chance.pick(['version', 'create', 'mod', 'value', 'lease'] as const);
      const field = (
        { version: 'version', create: 'create_revision', mod: 'mod_revision', value: 'value', lease: 'lease' } as const
      )[target];
      const result = chance.pick(['equal', 'equal', 'not_equal', 'greater', 'less'] as const);
      return { ...defaultCompare(NUL), ...range, target, result, ...(pair && { [field]: pair[field] }) };
    });
  }

  /** A transaction may change a key only once, so each of its steps has a prefix of its own. */
  #txn(prefixes: readonly string[]): TxnRequest {
    const branch = () => prefixes.flatMap((prefix) => this.#steps(prefix));
    return { compare: this.#compares(), success: branch(), failure: branch() };
  }

  #steps(prefix: string): readonly TxnOperation[] {
    const { chance } = this;
    const drawn = chance.fraction();
    if (drawn < 0.25) return [];
    if (drawn < 0.4) return [{ range: { ...this.#get(false), revision: this.#maybeRevision(0.1) } }];
    if (drawn < 0.5) return [{ delete: this.#delete(this.#rangeIn(prefix)) }];
    if (drawn < 0.6) return [{ txn: this.#txn([prefix]) }];
    const names = chance.shuffled(NAMES).slice(0, chance.pick([1, 1, 2, 6]));
    const put = (key: Uint8Array) => (names.length > 2 ? { ...defaultPut(key), value: key } : this.#put(key));
    return names.map((name) => ({ put: put(fromText(prefix + name)) }));
  }
}
