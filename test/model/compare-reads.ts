/** Each kind of read of the store, page by page, against the naive model. */
import assert from 'node:assert/strict';
import { QuorateError, errors } from '../../common/api/errors.js';
import type { KeyValue, RangeRequest, StoreEvent } from '../../common/api/store-types.js';
import type { KeyRange, WatchEvent } from '../../common/api/watch-types.js';
import type { MvccStore } from '../../store/mvcc.js';
import { isInRange, type KvModel, pairAt, range } from './kv-model.js';
import { ALL, bytesOf, plain, rangeRequest, txnRequest } from '../store/kv-steps.js';
import { oneOf, type Random, randomRange } from '../store/random-operations.js';

/** What a store must show. */
export interface Expected {
  readonly model: KvModel;
  readonly events: readonly StoreEvent[];
}

const span = (key: string, end: string): KeyRange => ({ key: bytesOf(key), range_end: bytesOf(end) });
const RANGES = [[span('\0', '\0')], [span('c', 'd')], [span('c', '')], [span('a', 'b'), span('ca', '\0')]];
const isInAny = (key: Uint8Array, ranges: readonly KeyRange[]): boolean => ranges.some((each) => isInRange(key, each));
const recentRevision = ({ revision, compact_revision }: KvModel, random: Random): number =>
  Math.max(1, compact_revision, revision - random(13));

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
  const ranges = [1, 2, 3].map(() => compareRange(store, model, randomRange(random, model.revision)));
  const searches = [comparePages, compareHistory, compareKeyChanges].map((compare) =>
    compare(store, expected, random).catch((error: unknown) => {
      // A search of the history gives up if a compaction overtakes it.
      const isOvertaken = store.applied.compact_revision > model.compact_revision;
      if (!(isOvertaken && error instanceof QuorateError)) throw error;
    }),
  );
  return Promise.all([...ranges, ...searches]);
}
