/** What a page of a key's history reads from the engine, and what it does when records go missing. */
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { MemoryEngineFactory } from '../../store/engine/memory-engine.js';
import { DamagedStateError } from '../../store/errors.js';
import { revisionKey } from '../../store/state/revision-record.js';
import { memoryStore } from '../support/memory-store.js';
import { ALL, bytesOf, compact, Driver, put, remove, txn } from './kv-steps.js';

async function open(t: TestContext) {
  const engines = new MemoryEngineFactory();
  const opened = t.mock.method(engines, 'open');
  const store = await memoryStore(engines);
  const engine = await opened.mock.calls[0]?.result;
  assert.ok(engine);
  t.after(() => store.close());
  const page = async (revision = 0, limit = 0) => {
    const { events, next_revision } = await store.keyChanges({ key: bytesOf('k'), revision, limit });
    return { revisions: events.map(({ kv }) => kv.mod_revision), next_revision };
  };
  return { engine, driver: new Driver(store), page };
}

test('a page reads only its own records, and is bounded in rows and bytes', async (t) => {
  const { engine, driver, page } = await open(t);
  await driver.run(...Array.from({ length: 2_200 }, (_, n) => put(n % 2 === 0 ? 'k' : 'other')));
  assert.equal((await page(0, 5_000)).revisions.length, 1_000);
  await driver.run(put('k', 'x'.repeat(600_000)), put('k', 'y'.repeat(600_000)));
  const { mock } = t.mock.method(engine, 'getMany');
  assert.deepEqual(await page(1_001, 3), { revisions: [1_000, 998, 996], next_revision: 994 });
  assert.deepEqual(await page(), { revisions: [2_203], next_revision: 2_202 });
  assert.equal(mock.calls.flatMap((call) => call.arguments[0]).length, 4);
});

test('a revision is listed once, whether or not it is flushed', async (t) => {
  const { driver, page } = await open(t);
  await driver.run(put('k'), txn([], [remove('a', { range_end: ALL }), put('k')]));
  await driver.apply(txn([], [remove('a', { range_end: ALL }), put('k')]));
  assert.deepEqual((await page()).revisions, [4, 3, 2]);
});

test('compacted changes are left out before they are swept', async (t) => {
  const { engine, driver, page } = await open(t);
  await driver.run(put('k'), remove('k'), put('other'), put('k'));
  const write = engine.write.bind(engine);
  let release = (): void => undefined;
  const held = new Promise<void>((resolve) => (release = resolve));
  engine.write = (writes, sync) => (sync ? write(writes, sync) : held.then(() => write(writes, sync)));
  await driver.run(compact(4));
  assert.deepEqual((await page().finally(release)).revisions, [5]);
});

test('a record that is missing is damage, unless a compaction overtook the read', async (t) => {
  const { engine, driver, page } = await open(t);
  await driver.run(put('k'), put('k'), put('k'));
  t.mock.method(engine, 'getMany').mock.mockImplementationOnce(async (keys) => {
    await driver.run(compact(3));
    await driver.store.compacted(3);
    return engine.getMany(keys);
  });
  assert.deepEqual((await page()).revisions, [4, 3]);
  await engine.write([{ type: 'delete', key: revisionKey(3, 0) }], true);
  await assert.rejects(page(), DamagedStateError);
});
