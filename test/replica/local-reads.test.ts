/** When a replica's copy answers a read or a first page, when it refuses, and when it leaves it to the cluster. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { errorOf } from '../../common/api/errors.js';
import type { ReplicaState } from '../../common/api/replica-status.js';
import { EMPTY, fromText } from '../../common/base/bytes.js';
import type { Cursor } from '../../common/fields/follow-fields.js';
import { readLanes } from '../../common/overload/read-lanes.js';
import { RequestQueue } from '../../common/overload/request-queue.js';
import { type ClusterId, revision } from '../../common/raft-types.js';
import { followLocally } from '../../replica/core/local-follow.js';
import { type ReadParts, readLocally, readsOnlyHeldKeys } from '../../replica/core/local-reads.js';
import { Waiters } from '../../replica/core/waiters.js';
import type { ReplicaStore } from '../../store/replica/replica-store.js';
import { manualClock } from '../client/manual-clock.js';
import { only } from '../model/replace.js';
import { compare, plain, put, rangeRequest, txnRequest } from '../store/kv-steps.js';

const COPIED = revision(7);
const STALE_READS_MS = 1_000;

interface Situation {
  readonly state?: ReplicaState;
  /** The highest revision that a client has seen, and the cluster's. */
  readonly floor?: number;
  readonly latest?: number;
  readonly checked?: number;
  readonly age_ms?: number | null;
  readonly hasCopy?: boolean;
  /** Thrown by each read of the store. */
  readonly error?: Error;
}

function partsOf(situation: Situation, failures: unknown[] = []): ReadParts {
  const { state = 'following', floor = COPIED, latest = floor, checked = COPIED, age_ms = 0 } = situation;
  const { hasCopy = true, error } = situation;
  const clock = manualClock();
  const queue = new RequestQueue(clock);
  const read = () => (error ? Promise.reject(error) : Promise.resolve({ revision: COPIED, kvs: [], more: false }));
  const kv = { range: read, page: read } as unknown as ReplicaStore['kv'];
  const file = only<ReplicaStore['file']>({ positions: [] });
  return only<ReadParts>({
    ...{ clock, queue, laneOf: readLanes(clock, queue), waiters: new Waiters(clock), stale_reads_ms: STALE_READS_MS },
    store: only({ hasCopy, kv, file, cluster: 1n as ClusterId, timeline: 3, revision: COPIED }),
    tracker: only({
      ...{ state, floor, revision: COPIED, checkedRevision: checked },
      isConnected: state === 'following' || state === 'copying',
      age: only({ ms: age_ms }),
      currentRevision: async () => latest,
      probes: only({ catchUpDeadline: () => 0 }),
      fail: (failure) => void failures.push(failure),
    }),
    header: () => only({}),
  });
}

const outcomeOf = (answer: Promise<unknown>): Promise<string> =>
  answer.then(
    (given) => (given === null ? 'cluster' : 'copy'),
    (error: Error) => (error.message.includes('no leader') ? 'refused' : error.message),
  );
const range = (parts: ReadParts, serializable: boolean) =>
  readLocally(parts, { op: 'kv.range', body: rangeRequest('k', { serializable }) }, {});
const follow = (parts: ReadParts, cursor: Cursor | null = null) =>
  followLocally(
    parts,
    'edge',
    { ranges: [{ key: fromText('k'), range_end: EMPTY }], cursor, wait_ms: 0, max_bytes: 1 },
    {},
  );

test('[safety] the copy answers only what it can vouch for', async () => {
  const damage = new Error('a record is missing');
  const cases: readonly (readonly [Situation, serializable: string, linearizable: string])[] = [
    [{}, 'copy', 'copy'],
    [{ latest: 8 }, 'copy', 'cluster'],
    [{ floor: 8 }, 'cluster', 'cluster'],
    [{ checked: 0 }, 'copy', 'cluster'],
    [{ state: 'copying' }, 'copy', 'cluster'],
    [{ state: 'copying', floor: 8 }, 'cluster', 'cluster'],
    [{ state: 'cutOff', floor: 8, age_ms: STALE_READS_MS - 1 }, 'copy', 'copy'],
    [{ state: 'cutOff', floor: 8, age_ms: STALE_READS_MS }, 'copy', 'refused'],
    [{ state: 'halted', age_ms: null }, 'copy', 'refused'],
    [{ state: 'cutOff', hasCopy: false }, 'refused', 'refused'],
    [{ error: errorOf('Compacted') }, 'cluster', 'cluster'],
    [{ error: errorOf('FutureRev') }, 'cluster', 'cluster'],
    [{ error: damage }, 'cluster', 'cluster'],
    [{ state: 'cutOff', error: errorOf('FutureRev') }, 'refused', 'refused'],
  ];
  for (const [situation, serializable, linearizable] of cases) {
    const failures: unknown[] = [];
    const parts = partsOf(situation, failures);
    const outcomes = await Promise.all([range(parts, true), range(parts, false), follow(parts)].map(outcomeOf));
    assert.deepEqual(outcomes, [serializable, linearizable, linearizable], JSON.stringify(situation));
    assert.equal(failures.length, situation.error === damage ? 3 : 0);
  }
});

test('[safety] while cut off, an unknown cursor starts over, but never at an older revision', async () => {
  const parts = partsOf({ state: 'cutOff' });
  const own = (await follow(parts))?.result.body.cursor ?? assert.fail('no first page');
  assert.equal((await follow(parts, { ...own, timeline: 4 }))?.result.body.reset, true);
  assert.equal(await outcomeOf(follow(parts, { ...own, revision: COPIED + 1 })), 'refused');
  assert.equal(await outcomeOf(follow(partsOf({ state: 'cutOff', age_ms: null }), { ...own, timeline: 4 })), 'refused');
});

test('[safety] a transaction is local only if each of its parts reads a held key', () => {
  const isLocal = (...given: Parameters<typeof txnRequest>) =>
    readsOnlyHeldKeys({ op: 'kv.txn', body: txnRequest(...given) }, ({ key }) => plain(key) === 'held');
  const [held, other] = [{ range: rangeRequest('held') }, { range: rangeRequest('other') }];
  const [ifHeld, ifOther] = [compare('held', 'version', 'less'), compare('other', 'version', 'less')];
  assert.ok(isLocal([ifHeld], [held], [held]));
  assert.ok(!isLocal([ifHeld, ifOther], [held]));
  for (const part of [other, put('held')]) assert.ok(!isLocal([], [held, part]) && !isLocal([], [held], [part]));
});
