/** A copy of several prefixes meets each kind of trouble at each of its steps, and must end as the cluster is. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { op } from '../../client/index.js';
import { fromText } from '../../common/base/bytes.js';
import { ALL, plain, rangeRequest } from '../store/kv-steps.js';
import { makeRandom, oneOf } from '../store/random-operations.js';
import { memoryDirectory } from '../store/replica/replica-directory.js';
import { edge } from './memory-replica.js';

/** `/a/` and `/d/` take two pages each, and `/b/` has no keys. `/c/` is not copied. */
const PREFIXES = ['/a/', '/b/', '/d/'];
const KEYS = ['/a/', '/c/', '/d/'].flatMap((prefix) => ['', ...Array(40).keys()].map((name) => `${prefix}${name}`));
/** A request takes this long, so each page is one step. */
const STEP_MS = 100;
const STEPS_MAX = 20;

const TROUBLES = ['compaction', 'outage', 'outage and compaction', 'full disk', 'restart'] as const;

for (const trouble of TROUBLES) {
  test(`[safety] a copy has every key after trouble at any step: ${trouble}`, async (t) => {
    const { client, cluster, faults, log, put, run, start, until } = await edge(t);
    const random = makeRandom(1);
    const prefixes = PREFIXES.map(fromText);
    const change = async (): Promise<number> => {
      const keys = KEYS.filter(() => random(4) === 0);
      const writes = keys.map((key) => (random(8) === 0 ? op.delete(key) : op.put(key, oneOf(random, ['x', 'y']))));
      await run(
        client.kv
          .txn()
          .then(...writes)
          .commit(),
      );
      return put('/other');
    };
    await run(Promise.all(KEYS.map((key) => client.kv.put(key, 'first'))));

    /** Resolves with false if the copy was complete before that step. */
    const copyWithTrouble = async (step: number): Promise<boolean> => {
      const directory = memoryDirectory();
      const begin = async () => start('copying', { prefixes, store: await directory.open({ prefixes }) });
      faults.delay_ms = STEP_MS;
      let site = await begin();
      await cluster.advance(step * STEP_MS);
      const wasCopying = !site.store.hasCopy;

      faults.isDown = trouble.includes('outage');
      if (trouble === 'full disk') directory.engines.beforeWrite = () => Promise.reject(new Error('no space left'));
      if (trouble === 'restart' && wasCopying) await site.stop();
      const changed = await change();
      if (trouble.includes('compaction')) await run(client.kv.compact(changed));
      if (faults.isDown || trouble === 'full disk') await site.becomes('cutOff');
      faults.isDown = false;
      directory.engines.beforeWrite = null;
      if (trouble === 'restart' && wasCopying) site = await begin();

      const { replica, store } = site;
      const latest = await change();
      await until(() => replica.status().state === 'following' && store.revision >= latest);
      const pages = await run(Promise.all(PREFIXES.map((prefix) => client.kv.get(prefix, { prefix: true }))));
      const kvs = pages.flatMap((page) => page.kvs);
      const copied = await store.kv.range(rangeRequest(ALL, { range_end: ALL }));
      assert.deepEqual(
        plain(copied.kvs.map((kv) => [kv.key, kv.value, kv.create_revision, kv.mod_revision, kv.version])),
        plain(kvs.map((kv) => [kv.key, kv.value, kv.createRevision, kv.modRevision, kv.version])),
        `after step ${step}`,
      );
      await store.kv.verify();
      await site.stop();
      return wasCopying;
    };

    let step = 0;
    while (await copyWithTrouble(step)) assert.ok(++step < STEPS_MAX, 'the copy ends');
    assert.ok(step > PREFIXES.length, `only ${step} steps`);
    if (trouble === 'outage') assert.doesNotMatch(log.join(), /restarting the copy/);
    if (trouble === 'outage and compaction') assert.match(log.join(), /restarting the copy/);
  });
}

test('[safety] a write whose response waits for the disk until a new copy is complete is in that copy', async (t) => {
  const { cluster, faults, run, start, until } = await edge(t);
  faults.delay_ms = STEP_MS;
  const { store, site, becomes } = await start('copying');
  const hold = (owner: object, name: string) => {
    const { promise, resolve: release } = Promise.withResolvers<void>();
    const methods = owner as Record<string, (...given: unknown[]) => unknown>;
    const real = methods[name]?.bind(owner);
    const { mock } = t.mock.method(methods, name, (...given: unknown[]) => promise.then(() => real?.(...given)));
    return { release, isReached: () => mock.callCount() > 0 };
  };
  const copy = hold(store, 'beginCopy');
  const contact = hold(store.file, 'forgetContact');
  const changes = hold(store, 'apply');
  await until(copy.isReached);
  const missing = site.put('/a/x').then(({ header }) => header.revision - store.revision);
  await until(contact.isReached);
  copy.release();
  await becomes('following');
  contact.release();
  await cluster.advance(STEP_MS);
  changes.release();
  assert.equal(await run(missing), 0);
});
