/** Applied and flushed changes: reads see both, and only the flushed ones survive a restart (B-10). */
import assert from 'node:assert/strict';
import type { Entry, Index, Term } from '../../common/raft-types.js';
import { MvccStore } from '../../store/mvcc.js';
import {
  ALL,
  clusterOf,
  compact,
  Driver,
  eagerClock,
  memberOf,
  plain,
  put,
  rangeRequest,
  remove,
  txn,
} from '../store/kv-steps.js';
import { DIRECTORY, kv, type KvTest } from './kv-fixture.js';

export function describeWritten(kvTest: KvTest): void {
  kvTest('reads see what is applied, and a flush takes what was applied when it began', async (fixture) => {
    const { driver, store, rows, run } = fixture;
    await run(put('a', '1'));
    const decisions = await driver.apply(
      put('a', '2'),
      put('b', '1'),
      txn([], [{ range: rangeRequest(ALL, { range_end: ALL }) }]),
    );
    const last = decisions[2];
    assert.ok(last?.type === 'txn');
    assert.equal(last.body.revision, 4, 'apply sees what was applied before it');
    assert.deepEqual(await rows(), ['a=2@3', 'b=1@4']);
    assert.deepEqual([store.status.revision, store.flushed.revision], [4, 2]);
    assert.deepEqual(
      plain(driver.changes.events.map(({ revision, events }) => [revision, events.map((event) => event.kv.key)])),
      [
        [3, ['a']],
        [4, ['b']],
      ],
    );
    assert.ok(store.unflushed_bytes > 0);
    const writing = store.flush();
    await driver.apply(put('a', '3'));
    const flushedRevision = store.whenFlushed().then(() => store.flushed.revision);
    const written = await writing;
    assert.deepEqual([written.index, written.revision], [4, 4]);
    assert.deepEqual(await rows(), ['a=3@5', 'b=1@4']);
    assert.equal((await store.flush()).revision, 5);
    assert.equal(await flushedRevision, 5);
    assert.deepEqual(await rows(), ['a=3@5', 'b=1@4']);
    assert.equal(store.unflushed_bytes, 0);
  });

  kvTest(
    'a write that comes while records are fetched takes what is applied by then, and nothing after it',
    async (fixture) => {
      await fixture.run(put('a', '1'));
      const { driver, store, rows, reopen } = await fixture.reopen();
      // The record of a is not in memory after a restart: applying waits for it with b applied.
      const applying = driver.apply(put('b', '1'), put('a', '2', { prev_kv: true }), put('c', '1'));
      while (store.applied_revision < 3) await Promise.resolve();
      assert.equal((await store.flush()).index, 2);
      await applying;
      assert.deepEqual(await rows(), ['a=2@4', 'b=1@3', 'c=1@5']);
      assert.equal(store.flushed.revision, 3);
      await driver.apply(put('d', '1'));
      assert.equal((await store.flush()).index, 5);
      const again = await reopen();
      assert.deepEqual(await again.rows(), ['a=2@4', 'b=1@3', 'c=1@5', 'd=1@6']);
      await again.store.close();
    },
  );

  kvTest('a delete is an event of its key and revision alone', async ({ driver, run }) => {
    await run(put('a', '1'));
    const written = await driver.runForWritten(remove('a'));
    assert.deepEqual(plain(written.events), [
      { revision: 3, events: [{ type: 'delete', kv: plain({ ...kv('a', ''), mod_revision: 3 }), cause: 'user' }] },
    ]);
  });

  kvTest('B-10 what is written is there after a restart, what was only applied is not', async (fixture) => {
    await fixture.run(put('a', '1'), put('b', '1'), remove('b'));
    await fixture.driver.apply(put('a', '2'));
    const again = await fixture.reopen();
    assert.equal(again.driver.index, 3);
    assert.deepEqual(await again.rows(), ['a=1@2']);
    assert.equal(again.store.status.revision, 4);
    assert.equal(again.store.status.keys, 1);
    assert.deepEqual(plain(await again.run(put('b', '2', { prev_kv: true }))), {
      type: 'put',
      body: { revision: 5, prev_kv: null, lease: '0n' },
    });
    await again.store.close();
  });

  kvTest('empty and configuration entries move applied; the membership is kept', async (fixture) => {
    const configuration = { voters: [memberOf(7n, 'n1')], learners: [] };
    const entries: Entry[] = [
      { index: 1 as Index, term: 1 as Term, kind: 'configuration', configuration },
      { index: 2 as Index, term: 3 as Term, kind: 'empty' },
    ];
    const applied = await fixture.store.apply(entries);
    assert.deepEqual(
      applied.map(({ index, term, result }) => [index, term, result]),
      [
        [1, 1, null],
        [2, 3, null],
      ],
    );
    assert.equal((await fixture.store.flush()).index, 2);
    const again = await fixture.reopen();
    const source = await again.store.snapshot(clusterOf(1n), 'test');
    assert.deepEqual(source.mark, { index: 2, term: 3, configuration });
    await source.close();
    await again.store.close();
  });

  kvTest('the state is opened as another engine from its own pairs, and hashes the same', async (fixture, factory) => {
    const id = { client: Uint8Array.of(1, 2), number: 1, since: 0 };
    await fixture.run(put('a', '1'), put('a', '2'), remove('a'), {
      operation: put('b', '1', { prev_kv: true }),
      request: id,
    });
    await fixture.run(compact(3));
    const copy = await factory.open('store/1');
    const original = await fixture.store.hashState();
    await fixture.store.close();
    const engine = await factory.open(DIRECTORY);
    for await (const page of engine.iterate(Uint8Array.of(0), Uint8Array.of(0xff))) {
      await copy.write(
        page.map(([key, value]) => ({ type: 'put', key, value })),
        true,
      );
    }
    await engine.close();
    await copy.close();
    const second = new MvccStore(factory, eagerClock);
    assert.deepEqual(await second.open('store/1'), { applied: 5 });
    assert.deepEqual(await second.hashState(), original);
    await second.close();
  });

  kvTest(
    'the state is switched under its readers: each is answered from the one or the other',
    async (fixture, factory) => {
      await fixture.run(put('a', '1'));
      const other = new MvccStore(factory, eagerClock);
      await other.open('store/1');
      await new Driver(other).run(put('a', '2'), put('b', '2'));
      await other.close();
      const { store, driver, rows } = await fixture.reopen();
      await driver.apply(put('lost', '1'));
      const early = rows();
      const switching = store.switchTo('store/1');
      const late = rows();
      assert.equal(store.status.revision, 3);
      const physical = store.compacted(2);
      assert.deepEqual(await switching, { applied: 2 });
      for (const read of [early, late]) assert.ok(['a=1@2,lost=1@3', 'a=2@2,b=2@3'].includes((await read).join()));
      assert.deepEqual(await rows(), ['a=2@2', 'b=2@3']);
      const next = new Driver(store, 2);
      await next.run(compact(2));
      await physical;
      assert.deepEqual(await factory.list('store'), ['0', '1']);
      await factory.destroy(DIRECTORY);
      await store.close();
    },
  );

  kvTest('reset discards a state', async ({ store, run }) => {
    await run(put('a', '1'));
    assert.deepEqual(await store.reset(DIRECTORY), { applied: 0 });
    assert.equal((await store.range(rangeRequest('a'))).count, 0);
    assert.equal(store.status.revision, 1);
  });
}
