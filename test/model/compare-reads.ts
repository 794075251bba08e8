/** Each kind of read of the store, page by page, against the naive model. */
import assert from 'node:assert/strict';
import { QuorateError, errors } from '../../common/api/errors.js';
import type { KeyValue, RangeRequest, StoreEvent } from '../../common/api/store-types.js';
import type { KeyRange, WatchEvent } from '../../common/api/watch-types.js';
import type { MvccStore } from '../../store/mvcc.js';
import { isInRange, type KvModel, pairAt, range, step } from './kv-model.js';
import { ALL, bytesOf, plain, rangeRequest, txn, txnRequest } from '../store/kv-steps.js';
import { LEASES, oneOf, type Random, randomCompare, randomRange } from '../store/random-operations.js';

/** What a store must show. */
export interface Expected {
  readonly model: KvModel;
  readonly events: readonly StoreEvent[];
}

const span = (key: string, end: string): KeyRange => ({ key: Buffer.from(key, 'latin1'), range_end: bytesOf(end) });
const RANGES = [
  [span('\0', '\0')],
  [span('c', 'd')],
  [span('c', '')],
  [span('a', 'b'), span('c\xfe', '\0')],
  // A scan for these takes the first changes of a transaction, and skips its others.
  [span('a', 'c')],
  [span('a', ''), span('c\xff', '')],
];
const HISTORY_REVISIONS = 12;
const isInAny = (key: Uint8Array, ranges: readonly KeyRange[]): boolean => ranges.some((each) => isInRange(key, each));
const recentRevision = ({ revision, compact_revision }: KvModel, random: Random): number =>
  Math.max(1, compact_revision, revision - random(13));

/** Most keys and no filter, so that the store counts them, or reads only as many as it needs from one end. */
const wideRange = (random: Random): RangeRequest =>
  rangeRequest(oneOf(random, ['a', 'b']), {
    range_end: oneOf(random, [ALL, 'e']),
    limit: random(6),
    sort_order: oneOf(random, ['none', 'descend'] as const),
    sort_target: oneOf(random, ['key', 'key', 'create', 'value'] as const),
    keys_only: random(3) === 0,
  });

async function compareRange(store: MvccStore, model: KvModel, request: RangeRequest): Promise<void> {
  const expected = range(model, request);
  if (typeof expected === 'string') {
    await assert.rejects(
      async () => store.range(request),
      (error) => {
        assert.ok(error instanceof QuorateError);
        assert.equal(error.message, errors[expected].message);
        return true;
      },
    );
    return;
  }
  const [alone, inTxn] = await Promise.all([store.range(request), store.read(txnRequest([], [{ range: request }]))]);
  assert.deepEqual(plain([alone, inTxn.responses]), plain([expected, [{ range: expected }]]));
}

/** The operand is a field of one of the first keys, so that a later key often decides. */
async function compareComparison(store: MvccStore, model: KvModel, random: Random): Promise<void> {
  const { kvs } = range(model, rangeRequest(ALL, { range_end: ALL })) as { kvs: readonly KeyValue[] };
  const command = txn([{ ...randomCompare(random, model.revision), ...kvs[random(3)], range_end: ALL }], []);
  const { decision } = step(model, command);
  assert.deepEqual(plain({ type: 'txn', body: await store.read(command.txn) }), plain(decision));
}

/** For a store at rest: reads beside these would share their work, and the keys of a lease have no revision. */
export async function compareLoneReads(store: MvccStore, { model }: Expected): Promise<void> {
  const all = rangeRequest(ALL, { range_end: ALL, keys_only: true });
  assert.deepEqual(plain(await store.range(all)), plain(range(model, all)));
  const { kvs } = range(model, all) as { kvs: readonly KeyValue[] };
  for (const id of LEASES) {
    const attached = kvs.filter(({ lease }) => lease === id).map(({ key }) => key);
    assert.deepEqual(plain(await store.leaseKeys(id)), plain(attached));
  }
}

async function comparePages(store: MvccStore, { model }: Expected, random: Random): Promise<void> {
  const revision = recentRevision(model, random);
  const request = { ranges: oneOf(random, RANGES), revision, bytes_max: oneOf(random, [1, 10, Infinity]) };
  const found: KeyValue[] = [];
  for (let more = true; more;) {
    const page = await store.page({ ...request, after: found.at(-1)?.key ?? bytesOf('') });
    found.push(...page.kvs);
    more = page.more;
  }
  const { kvs } = range(model, rangeRequest(ALL, { range_end: ALL, revision })) as { kvs: readonly KeyValue[] };
  assert.deepEqual(plain(found), plain(kvs.filter(({ key }) => isInAny(key, request.ranges))));
}

async function compareHistory(store: MvccStore, { model, events }: Expected, random: Random): Promise<void> {
  const after = recentRevision(model, random);
  const request = {
    ranges: oneOf(random, RANGES),
    prev_kv: random(2) === 0,
    in_parts: random(2) === 0,
    bytes_max: oneOf(random, [10, Infinity]),
    revisions_max: oneOf(random, [2, Infinity]),
  };
  const found: WatchEvent[] = [];
  for (let from = after + 1, sub = 0; from <= model.revision;) {
    const { revisions, upTo, next_sub } = await store.history({ ...request, from, sub });
    assert.ok(upTo >= from || (request.in_parts && next_sub > sub), 'each part moves on');
    found.push(...revisions.filter(({ revision }) => revision <= model.revision).flatMap((each) => each.events));
    from = upTo + 1;
    sub = next_sub;
  }
  const wanted = events.filter(({ kv }) => kv.mod_revision > after && isInAny(kv.key, request.ranges));
  assert.deepEqual(plain(found.map(({ event }) => event)), plain(wanted));

  if (store.applied.compact_revision > after) return;
  const previous = ({ kv }: StoreEvent) =>
    request.prev_kv && kv.version !== 1 ? pairAt(model, kv.key, kv.mod_revision - 1) : null;
  assert.deepEqual(plain(found.map(({ prev_kv }) => prev_kv)), plain(wanted.map(previous)));
}

/** A later change of its key in the same revision has overwritten it, so a compaction there may remove it. */
const isOverwritten = ({ kv }: StoreEvent, at: number, events: readonly StoreEvent[]): boolean =>
  events
    .slice(at + 1)
    .some((later) => later.kv.mod_revision === kv.mod_revision && Buffer.compare(later.kv.key, kv.key) === 0);

/** For a store at rest: each watched range, from each recent revision, up to some change or to the end. */
export async function compareAllHistories(store: MvccStore, { model, events }: Expected, random: Random) {
  const { compact_revision, revision } = model;
  const subs = new Map<number, number>();
  const changes = events.map((event) => {
    const main = event.kv.mod_revision;
    const sub = subs.get(main) ?? 0;
    subs.set(main, sub + 1);
    return { event, main, sub };
  });
  const withoutLost = (some: readonly StoreEvent[]) =>
    plain(some.filter((event, at) => event.kv.mod_revision > compact_revision || !isOverwritten(event, at, some)));
  const request = { prev_kv: false, in_parts: true, bytes_max: Infinity, revisions_max: Infinity };
  for (const ranges of RANGES) {
    const all = changes.filter(({ event }) => isInAny(event.kv.key, ranges));
    if (compact_revision > 1) {
      await assert.rejects(store.history({ ...request, ranges, from: compact_revision - 1 }), /compacted/);
    }
    for (let first = Math.max(2, compact_revision, revision - HISTORY_REVISIONS); first <= revision; first++) {
      const before = { main: Math.min(revision + 1, first + 1 + random(HISTORY_REVISIONS)), sub: random(3) };
      const space = { bytes: oneOf(random, [1, 2, Infinity]), sizeOf: () => 1 };
      const found: StoreEvent[] = [];
      for (let from = first, sub = 0; from < before.main + Math.sign(before.sub) && from <= revision;) {
        const part = await store.history({ ...request, ranges, from, sub, before, space });
        const some = part.revisions.flatMap((each) => each.events);
        assert.ok(some.length <= space.bytes, 'a part fits its space');
        assert.ok(part.upTo >= from || part.next_sub > sub, 'each part moves on');
        found.push(...some.map(({ event }) => event));
        from = part.upTo + 1;
        sub = part.next_sub;
      }
      const wanted = all.filter(({ main, sub }) => main >= first && (main - before.main || sub - before.sub) < 0);
      assert.deepEqual(withoutLost(found), withoutLost(wanted.map(({ event }) => event)));
    }
  }
}

async function compareKeyChanges(store: MvccStore, { model, events }: Expected, random: Random): Promise<void> {
  const after = recentRevision(model, random);
  const request = { key: bytesOf(oneOf(random, ['a', 'c', 'd'])), limit: random(3) };
  const found: StoreEvent[] = [];
  for (let revision = model.revision; revision > after;) {
    const page = await store.keyChanges({ ...request, revision });
    found.push(...page.events.filter(({ kv }) => kv.mod_revision > after));
    revision = page.next_revision;
  }
  if (store.applied.compact_revision > after) return;
  const ofKey = events.filter(({ kv }) => kv.mod_revision > after && Buffer.compare(kv.key, request.key) === 0);
  const lastOfEachRevision = new Map(ofKey.map((event) => [event.kv.mod_revision, event]));
  assert.deepEqual(plain(found.toReversed()), plain([...lastOfEachRevision.values()]));
}

/** Starts each kind of read. All must show what is expected, whatever happens to the store before they finish. */
export function compareReads(store: MvccStore, expected: Expected, random: Random): Promise<unknown> {
  const { model } = expected;
  const requests = [randomRange(random, model.revision), randomRange(random, model.revision), wideRange(random)];
  const ranges = requests.map((request) => compareRange(store, model, request));
  const comparison = compareComparison(store, model, random);
  const searches = [comparePages, compareHistory, compareKeyChanges].map((compare) =>
    compare(store, expected, random).catch((error: unknown) => {
      // A search of the history gives up if a compaction overtakes it.
      const isOvertaken = store.applied.compact_revision > model.compact_revision;
      if (!(isOvertaken && error instanceof QuorateError)) throw error;
    }),
  );
  return Promise.all([...ranges, comparison, ...searches]);
}
