/** What reads hold together while they fetch, and what one of them may. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { limits } from '../../common/limits.js';
import { MemoryEngineFactory } from '../../store/engine/memory-engine.js';
import { MvccStore } from '../../store/mvcc.js';
import { sliceSizes } from '../../common/slice-sizes.js';
import { makeReadBudget, type Share } from '../../store/state/read-budget.js';
import type { Engine } from '../../store/engine/ports.js';
import { memoryStore } from '../support/memory-store.js';
import { withEngine } from './engine/with-engine.js';
import { replace } from '../model/replace.js';
import { ALL, Driver, eagerClock, put, rangeRequest } from './kv-steps.js';

/** Lets everything go on that can. */
const settle = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

const MiB = 1024 * 1024;

test('beyond the bound only the oldest read goes on, and the others once it has left', async () => {
  const budget = makeReadBudget(eagerClock, { ...limits, reads_bytes_max: 100 * MiB });
  const [first, second, third] = [budget.enter(), budget.enter(), budget.enter()];
  for (const share of [first, second, third]) share.takeKeys(sliceSizes.first_keys + 1, 0);
  const order: string[] = [];
  const take = async (name: string, share: Share, mebibytes: number): Promise<void> => {
    while (share.isBlocked) await share.released();
    share.takeValues(mebibytes * MiB);
    order.push(name);
  };
  await take('second', second, 110);
  void take('third', third, 30);
  await take('first', first, 90);
  await take('small', budget.enter(), 20);
  await settle();
  assert.deepEqual(order, ['second', 'first', 'small'], 'the third waits');
  first.leave();
  await settle();
  assert.equal(order.length, 3, 'the second is the oldest now, and holds too much for the third');
  second.leave();
  await settle();
  assert.equal(order.at(-1), 'third');
});

test('of many short ranges at once, only a few fetch at a time, and all are answered', async () => {
  const engines = new MemoryEngineFactory();
  let [fetching, most] = [0, 0];
  const counting = (engine: Engine): Engine =>
    replace(engine, {
      getMany: async (keys) => {
        most = Math.max(most, ++fetching);
        await settle();
        fetching--;
        return engine.getMany(keys);
      },
    });
  const store = new MvccStore(withEngine(engines, counting), eagerClock);
  await store.open('store/0');
  const keys = Array.from({ length: 16 * 300 }, (_, n) => `k${10_000 + n}`);
  await new Driver(store).run(...keys.map((key) => put(key)));
  await store.close().then(() => store.open('store/0'));
  const firsts = keys.filter((_, n) => n % 16 === 0);
  const found = await Promise.all(
    firsts.map(async (key) => store.range(rangeRequest(key, { range_end: ALL, limit: 16 }))),
  );
  assert.equal(found.flatMap(({ kvs }) => kvs).length, keys.length);
  assert.ok(most > 1 && most < 16, `${most} fetches at once`);
});

test('a read that alone would hold too much is refused, with what to do', async () => {
  const budget = makeReadBudget(eagerClock, { ...limits, read_bytes_max: MiB, request_memory_bytes_max: 2 * MiB });
  const [large, many] = [budget.enter(), budget.enter()];
  large.takeValues(MiB);
  assert.throws(
    () => large.takeValues(1),
    /^QuorateError: quorate: the request would read more than 1 MiB of keys and values .* use limit, /,
  );
  many.takeKeys(4_000, 4_000);
  assert.throws(() => many.takeKeys(1_000, 1_000), /would take more than 2 MiB of memory; use limit, /);
});

test('all reads together do one share of work in a turn of the event loop', async () => {
  const soon: (() => void)[] = [];
  const { pace } = makeReadBudget({ ...eagerClock, soon: (run) => void soon.push(run) }, limits);
  const order: number[] = [];
  for (const n of [1, 2, 3, 4, 5, 6])
    void Promise.resolve(pace(limits.keys_per_turn_max / 2)).then(() => order.push(n));
  for (const done of [2, 4, 6]) {
    await settle();
    assert.deepEqual(order, [1, 2, 3, 4, 5, 6].slice(0, done));
    soon.pop()?.();
  }
});

test('a range that is too large is refused, and what fits is read: with a limit, or without the values', async () => {
  const store = await memoryStore();
  const driver = new Driver(store);
  const count = Math.ceil(limits.read_bytes_max / limits.request_bytes_max) + 1;
  const value = 'x'.repeat(limits.request_bytes_max);
  for (let n = 0; n < count; n++) await driver.run(put(`k${n}`, value));
  const whole = { range_end: ALL };
  await assert.rejects(async () => store.range(rangeRequest(ALL, whole)), /more than 128 MiB of keys and values/);
  assert.equal((await store.range(rangeRequest(ALL, { ...whole, limit: 10 }))).kvs.length, 10);
  assert.equal((await store.range(rangeRequest(ALL, { ...whole, keys_only: true }))).kvs.length, count);
  assert.equal((await store.range(rangeRequest(ALL, { ...whole, count_only: true }))).count, count);
});
