/** What watchers read while changes and compactions are applied, but not flushed. */
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { limits } from '../../../common/limits.js';
import { MemoryEngineFactory } from '../../../store/engine/memory-engine.js';
import { MvccStore } from '../../../store/mvcc.js';
import { bytesOf, compact, Driver, eagerClock, plain, put } from '../kv-steps.js';

async function open(t: TestContext) {
  const clock = { ...eagerClock };
  const engines = new MemoryEngineFactory();
  const opened = t.mock.method(engines, 'open');
  const store = new MvccStore(engines, clock);
  await store.open('store/0');
  const engine = await opened.mock.calls[0]?.result;
  assert.ok(engine);
  t.after(() => store.close());
  const history = async (key: string, range_end: string, from: number) => {
    const ranges = [{ key: bytesOf(key), range_end: bytesOf(range_end) }];
    const { revisions } = await store.history({ ranges, from, prev_kv: true, bytes_max: 1e6, revisions_max: 1e6 });
    return revisions.flatMap(({ events }) => events);
  };
  return { clock, engine, store, driver: new Driver(store), history };
}

const puts = (count: number) => Array.from({ length: count }, (_, n) => put(`busy/${n}`));

test('a live event keeps its previous pair when a compaction is applied right after it', async (t) => {
  const { store, driver, history } = await open(t);
  await driver.run(put('k', 'old'));
  await driver.apply(put('k', 'new'), compact(3));
  const [live] = await store.previous(driver.changes.events.flatMap(({ events }) => events));
  assert.equal(plain(live?.prev_kv?.value), 'old');
  const [past] = await history('k', '', 3);
  assert.equal(past?.prev_kv, null, 'a watcher that starts after the compaction gets none, as in etcd');
});

test('watchers of unchanged keys do not each scan the unflushed changes', async (t) => {
  const { clock, driver, history } = await open(t);
  await driver.apply(...puts(limits.keys_per_turn_max / 10));
  const turns = t.mock.method(clock, 'soon');
  for (let n = 0; n < 100; n++) assert.deepEqual(await history(`idle/${n}/`, `idle/${n}0`, 2), []);
  assert.ok(turns.mock.callCount() <= 1, `${turns.mock.callCount()} turns of the event loop`);
  assert.equal((await history('busy/7', '', 2)).length, 1);
});

test('[safety] a flush during a read of the history hides no change', async (t) => {
  const { engine, store, driver, history } = await open(t);
  await driver.run(put('k'));
  await driver.apply(...puts(1_000), put('k'));
  t.mock.method(engine, 'getMany').mock.mockImplementationOnce(async (keys) => {
    await store.flush();
    return engine.getMany(keys);
  });
  const revisions = (await history('k', '', 2)).map(({ event }) => event.kv.mod_revision);
  assert.deepEqual(revisions, [2, 1_003]);
});
