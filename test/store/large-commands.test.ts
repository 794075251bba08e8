/** Commands that change or read many keys: they are applied in slices, bounded, and seen whole. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { TxnOperation } from '../../common/api/store-types.js';
import type { CommandBody } from '../../common/operations/commands.js';
import { limits } from '../../common/limits.js';
import { MemoryEngineFactory } from '../../store/engine/memory-engine.js';
import { MvccStore } from '../../store/mvcc.js';
import {
  ALL,
  compare,
  deleteRequest,
  Driver,
  eagerClock,
  entryOf,
  put,
  putRequest,
  rangeRequest,
  remove,
  txn,
} from './kv-steps.js';
import { makeRandom, randomOperation } from './random-operations.js';

const MiB = 1024 * 1024;
const LEASE = 7n;
const prefix = { range_end: 'k0' };
const keyOf = (n: number): string => `k/${String(n).padStart(6, '0')}`;
const times = <T>(count: number, make: (n: number) => T): T[] => Array.from({ length: count }, (_, n) => make(n));
const turn = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));
const requestOf = (number: number) => ({ client: new Uint8Array(16), number, since: 0 });

/** The keys have one lease. Reopened, the store has none of their values in memory. */
async function filled(count: number, value = 'v', memory_bytes_max?: number) {
  const store = new MvccStore(new MemoryEngineFactory(), eagerClock, memory_bytes_max);
  await store.open('store/0');
  const driver = new Driver(store);
  const puts = times(count, (n) => ({ put: putRequest(keyOf(n), value, { lease: LEASE }) }));
  await driver.run({ type: 'lease.grant', id: LEASE, ttl_ms: 60_000 }, txn([], puts));
  const reopen = (): Promise<unknown> => store.close().then(() => store.open('store/0'));
  return { store, driver, reopen };
}

const deletions: Record<string, CommandBody> = {
  'a prefix': remove('k/', prefix),
  'a lease': { type: 'lease.revoke', id: LEASE, expired: true },
};

for (const [what, operation] of Object.entries(deletions)) {
  test(`[safety] deleting the keys of ${what} takes many turns, and every reader sees all or none`, async () => {
    const count = 20_000;
    const { store, driver } = await filled(count);
    const before = store.status.revision;
    const expected = (revision: number, all: number): number => (revision === before ? all : 0);
    const look = async (): Promise<void> => {
      const { revision } = store.applied;
      const attached = store.leaseKeys(LEASE);
      const short = rangeRequest('k/', { range_end: keyOf(10) });
      const requests = [rangeRequest(keyOf(0)), rangeRequest(keyOf(count - 1)), short];
      const results = await Promise.all(requests.map(async (request) => store.range(request)));
      assert.deepEqual(
        results.map(({ kvs }) => kvs.length),
        [1, 1, 10].map((all) => expected(revision, all)),
      );
      const first = await store.range(rangeRequest('k/', { ...prefix, limit: 3, keys_only: true }));
      assert.deepEqual(
        first.kvs.map(({ lease }) => lease),
        times(expected(first.revision, 3), () => LEASE),
      );
      assert.equal(first.count, expected(first.revision, count));
      const read = await store.read(txn([compare(keyOf(0), 'version', 'equal', { version: 1 })], []).txn);
      assert.equal(read.succeeded, read.revision === before);
      assert.ok([0, count].includes((await attached).length));
    };
    const turnsOf = async (work: Promise<unknown>): Promise<number> => {
      let [turns, isDone] = [0, false];
      void work.then(() => (isDone = true));
      const looks: Promise<void>[] = [];
      for (; !isDone; turns++) await turn().then(() => void looks.push(look()));
      await Promise.all(looks);
      return turns;
    };
    assert.ok((await turnsOf(driver.apply(operation))) >= 5, 'applying');
    const flushing = store.flush();
    assert.ok((await turnsOf(flushing)) >= 10, 'flushing');
    assert.deepEqual(
      driver.changes.events.map(({ revision, events }) => [revision, events.length]),
      [[before + 1, count]],
    );
    assert.equal(store.status.keys, 0);
  });
}

test('[safety] a write finds the same keys while a flush moves them from the overlay to the index', async () => {
  const count = 12_000;
  const { store, driver } = await filled(count);
  await driver.apply(
    txn(
      [],
      times(count, (n) => (n % 3 === 0 ? { delete: deleteRequest(keyOf(n)) } : { put: putRequest(`${keyOf(n)}+`) })),
    ),
  );
  const reads = [{ count_only: true }, { limit: 9_000, sort_order: 'descend' }, { keys_only: true }] as const;
  const ranges = reads.map((each) => ({ range: rangeRequest('k/', { ...prefix, ...each }) }));
  const [[decision]] = await Promise.all([
    driver.apply(txn([], [...ranges, { delete: deleteRequest('k/', prefix) }])),
    store.flush(),
  ]);
  assert.ok(decision?.type === 'txn');
  const keys = times(count, (n) => (n % 3 === 0 ? [] : [keyOf(n), `${keyOf(n)}+`])).flat();
  const found = decision.body.responses.map((each) =>
    'range' in each ? [each.range.count, each.range.kvs.map(({ key }) => Buffer.from(key).toString())] : each,
  );
  assert.deepEqual(found, [
    [keys.length, []],
    [keys.length, keys.toReversed().slice(0, 9_000)],
    [keys.length, keys],
    { delete: { revision: decision.body.revision, deleted: keys.length, prev_kvs: [] } },
  ]);
});

test('a logged write whose ranges read too much is applied, and answered with its revision', async () => {
  const { store, driver, reopen } = await filled(100, 'v'.repeat(100_000));
  await reopen();
  const newest = rangeRequest('k/', { ...prefix, limit: 1, sort_target: 'mod', keys_only: true });
  const byValue: TxnOperation = { range: { ...newest, sort_target: 'value' } };
  const few = await driver.run(txn([], [...times(20, () => byValue), { put: putRequest('x', '1') }]));
  assert.equal(few.type, 'txn');
  const many = await driver.run(txn([], [...times(127, () => byValue), { put: putRequest('x', '2') }]));
  assert.deepEqual(many, { type: 'truncated', revision: store.status.revision, succeeded: true });
  assert.equal((await store.range(rangeRequest('x'))).kvs[0]?.version, 2);
});

test('[safety] a member where nobody awaits the answers reads less, and records the same outcomes', async () => {
  const random = makeRandom(5);
  const [leader, follower] = [await filled(300, 'v'.repeat(90)), await filled(300, 'v'.repeat(90))];
  let skipped = 0;
  for (let number = 1; number <= 600; number++) {
    // Some 30 of these keys are what an outcome may hold.
    const around = rangeRequest(keyOf(random(200)), {
      range_end: keyOf(200 + random(100)),
      limit: random(140),
      keys_only: random(2) === 0,
      sort_target: (['key', 'key', 'mod', 'value'] as const)[random(4)] ?? 'key',
      min_mod_revision: random(8) === 0 ? 3 : 0,
    });
    const operation =
      number % 3 === 0
        ? randomOperation(random, leader.store.applied_revision)
        : txn([], [{ range: around }, { put: putRequest(keyOf(random(300)), 'w', { prev_kv: true }) }]);
    const entry = entryOf(leader.driver.index + number, operation, requestOf(number));
    const [[answered], [applied]] = [
      await leader.store.apply([entry]),
      await follower.store.apply([entry], () => false),
    ];
    skipped += Number(answered?.result?.type !== applied?.result?.type);
    if (random(3) === 0) await follower.store.flush().then(follower.reopen);
  }
  await Promise.all([leader.store.flush(), follower.store.flush()]);
  assert.deepEqual(await follower.store.hashState(), await leader.store.hashState());
  assert.ok(skipped > 10, `${skipped} answers were not read`);
});

test('a batch ends where its answers are large, so that they can leave', async () => {
  const { store, driver } = await filled(3, 'v'.repeat(MiB));
  const read = txn([], [{ put: putRequest('x') }, { range: rangeRequest('k/', prefix) }]);
  const entries = times(50, (n) => entryOf(driver.index + 1 + n, read));
  assert.equal((await store.apply(entries)).length, 2);
});

test('what a write would cost is estimated before it is logged', async () => {
  const count = 5_000;
  const { store, driver } = await filled(count, 'v'.repeat(2_000), 4 * MiB);
  const textOf = (operation: CommandBody): string => store.errorInCost(operation)?.message ?? 'admitted';
  const ranges = (n: number, given: object = {}): CommandBody =>
    txn(
      [],
      times(n, () => ({ range: rangeRequest('k/', { ...prefix, ...given }) })),
    );
  const compares = (n: number): CommandBody =>
    txn(
      times(n, () => compare('k/', 'mod', 'greater', prefix)),
      [],
    );
  const kept = (n: number): CommandBody =>
    txn(
      [],
      times(n, (at) => ({ put: putRequest(keyOf(at), '', { ignore_value: true }) })),
    );
  for (const cheap of [
    remove(ALL, { range_end: ALL }),
    ranges(1),
    ranges(128, { limit: 10 }),
    ranges(128, { count_only: true }),
    compares(1_000),
    kept(2),
  ]) {
    assert.equal(textOf(cheap), 'admitted');
  }
  assert.match(
    textOf(ranges(4, { limit: 1, sort_target: 'mod' })),
    /^quorate: nothing was changed, .* more than 7 MiB of memory/,
  );
  assert.match(textOf(compares(limits.write_keys_max / count + 1)), /look at more than 10000000 keys/);
  assert.match(textOf(kept(6)), /ignore_value/);
  const puts = times(4_000, (n) => ({ put: putRequest(`new/${n}`) }));
  const counts = times(4_000, () => ({ range: rangeRequest('new/', { range_end: 'new0', count_only: true }) }));
  assert.match(textOf(txn([], [...puts, ...counts])), /look at more than/, 'its own puts count');

  assert.equal(textOf(put('more', '', { lease: LEASE })), 'admitted');
  await driver.run(
    txn(
      [],
      times(count, (n) => ({ put: putRequest(keyOf(count + n), '', { lease: LEASE }) })),
    ),
  );
  const withPrevious = remove('k/', { ...prefix, prev_kv: true });
  assert.match(textOf(withPrevious), /more than 7 MiB of memory/);
  assert.match(textOf(put('more', '', { lease: LEASE })), /attach a key to lease 7/);
  assert.equal(textOf(put(keyOf(0), '', { lease: LEASE })), 'admitted');
  await driver.run(remove('k/', { range_end: keyOf(count) }));
  assert.equal(textOf(withPrevious), 'admitted', 'deleted keys take no memory');
});

test('each entry of a batch reports its own changes of leases, and no later one', async () => {
  const { store, driver } = await filled(1);
  const operations: CommandBody[] = [put('a'), put('b'), { type: 'lease.revoke', id: LEASE, expired: false }];
  const applied = await store.apply(operations.map((operation, n) => entryOf(driver.index + 1 + n, operation)));
  assert.deepEqual(
    applied.map(({ leases }) => leases.length),
    [0, 0, 1],
  );
});

test('a put and a compare-and-swap of a key that is not in memory read nothing from disk', async (t) => {
  const { store, driver, reopen } = await filled(2);
  const opening = t.mock.method(MemoryEngineFactory.prototype, 'open');
  await reopen();
  const engine = await opening.mock.calls[0]?.result;
  assert.ok(engine);
  const { mock } = t.mock.method(engine, 'getMany');
  const revision = store.applied_revision;
  const unchanged = compare(keyOf(1), 'mod', 'equal', { mod_revision: revision });
  await driver.apply(put(keyOf(0), 'w'), txn([unchanged], [{ put: putRequest(keyOf(1), 'w') }]));
  assert.deepEqual([store.applied_revision, mock.callCount()], [revision + 2, 0]);
});
