/** When a test cluster's time moves, and when it stands still. */
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { createQueue, openSession, type WatchResponse } from '../../../client/index.js';
import { testCluster } from '../../../test-kit/testing/index.js';
import { doSomethingElse, mutexOf, valueOf } from './support.js';

describe('time stands still', () => {
  test('for calls, and for events to many watchers at every member', async () => {
    await using cluster = await testCluster();
    const client = await cluster.client();
    let events = 0;
    for (let clients = 0; clients < 6; clients++) {
      const other = await cluster.client();
      for (let each = 0; each < 20; each++) await other.watch('key').on('put', () => events++).created;
    }
    for (const value of ['1', '2', '3']) await client.kv.put('key', value);
    await cluster.settle();
    assert.equal(events, 360);
    await client.kv.compact(4, { physical: true });
    await doSomethingElse();
    assert.equal(cluster.now, 0);
  });

  test('for a revision that comes in fragments', async () => {
    await using cluster = await testCluster({ members: 1 });
    const client = await cluster.client();
    await Promise.all(Array.from({ length: 2_001 }, (_, n) => client.kv.put(`key/${n}`, '')));
    const watcher = client.watch('key/', { prefix: true });
    const response = new Promise<WatchResponse>((resolve) => watcher.on('response', resolve));
    await watcher.created;
    const before = cluster.now;
    await client.kv.delete('key/', { prefix: true });
    assert.deepEqual([(await response).events.length, cluster.now], [2_001, before]);
  });

  test('while every member learns of a write', async () => {
    await using cluster = await testCluster();
    const client = await cluster.client();
    const { header } = await client.kv.put('key', 'x'.repeat(1_000_000));
    await cluster.settle();
    for (const { name: member, revision } of cluster.members) {
      assert.equal(revision, header.revision);
      assert.equal((await client.maintenance.status(member)).header.revision, header.revision);
      assert.equal((await client.kv.get('key', { member, serializable: true })).count, 1);
    }
    assert.equal(cluster.now, 0);
  });

  test('for a blocked lock, a watch, and renewals that get no answer', async () => {
    await using cluster = await testCluster();
    const [a, b] = [await cluster.client(), await cluster.client()];
    const [first, second] = [await mutexOf(a), await mutexOf(b)];
    await first.lock();
    const waiting = second.lock();
    await a.watch('key').created;
    await doSomethingElse();
    cluster.cutOff(a);
    await cluster.advance('4s');
    await b.kv.put('key', 'value');
    await doSomethingElse();
    assert.deepEqual([cluster.now, first.held, second.held], [4_000, true, false]);
    await cluster.until(waiting);
    assert.ok(cluster.now >= 10_000 && cluster.now <= 10_100, String(cluster.now));
  });
});

describe('an awaited call ends', () => {
  for (const fault of ['kill', 'cutOff', 'pause', 'restart', 'slowDisk'] as const) {
    test(`after ${fault} of any member, and a lock passes on`, async () => {
      for (const member of ['n1', 'n2', 'n3']) {
        await using cluster = await testCluster();
        const [a, b] = [await cluster.client({ timeoutMs: 60_000 }), await cluster.client()];
        const [first, second] = [await mutexOf(a, 60_000), await mutexOf(b, 60_000)];
        await first.lock();
        const waiting = second.lock();
        await cluster.settle();
        cluster[fault](member);
        await a.watch('key').created;
        await first.unlock();
        await waiting;
      }
    });
  }

  test('and so does the wait for an event that only the killed leader knew to be committed', async () => {
    await using cluster = await testCluster();
    const client = await cluster.client();
    const { header } = await client.kv.put('key', 'value');
    cluster.kill('leader');
    const reader = await cluster.client();
    await new Promise((resolve) => reader.watch('key', { startRevision: header.revision }).on('put', resolve));
  });

  test('and so does the wait for an event, when most of the first members are removed', async () => {
    await using cluster = await testCluster();
    const [writer, reader] = [await cluster.client(), await cluster.client()];
    await writer.cluster.memberRemove(cluster.kill('follower'));
    await writer.cluster.memberRemove(cluster.leader ?? '');
    await cluster.advance('5s');
    const watcher = reader.watch('key');
    await watcher.created;
    cluster.cutOff(reader);
    await writer.kv.put('key', 'value');
    await cluster.settle();
    cluster.heal(reader);
    await new Promise((resolve) => watcher.on('put', resolve));
  });

  test('with an error without a quorum, and with its timeout when cut off', async () => {
    await using cluster = await testCluster();
    const client = await cluster.client();
    const { id } = await client.lease.grant(60_000);
    cluster.cutOff(client);
    await assert.rejects(client.lease.keepAliveOnce(id, { timeoutMs: 700 }), /timed out/);
    assert.equal(cluster.now, 700);
    cluster.heal();
    cluster.kill('leader');
    cluster.kill('follower');
    await assert.rejects(client.kv.put('key', 'value'), /no leader/);
  });

  test("with a recipe's timeout, also on a copy of the client", async () => {
    await using cluster = await testCluster();
    const queue = createQueue({ ...(await cluster.client()) }, 'queue');
    await assert.rejects(queue.dequeue({ timeoutMs: 1_500 }), { code: 'DeadlineExceeded' });
    assert.equal(cluster.now, 1_500);
  });

  test('beside an endless loop of calls, and so does advance', async () => {
    await using cluster = await testCluster({ members: 1 });
    const [busy, other] = [await cluster.client(), await cluster.client()];
    void (async () => {
      for (;;) await busy.kv.get('key').catch(() => undefined);
    })();
    await cluster.advance('1s');
    cluster.cutOff(other);
    await assert.rejects(other.kv.put('key', 'value', { timeoutMs: 500 }), /timed out/);
  });
});

describe('advance', () => {
  test('an hour keeps the leader, sessions and watches, and ends leases', async () => {
    await using cluster = await testCluster();
    const client = await cluster.client();
    const session = await openSession(client);
    const ttls = [1_800_000, 3_599_800, 3_600_200];
    for (const ttl of ttls) await client.kv.put(`key/${ttl}`, '', { lease: (await client.lease.grant(ttl)).id });
    const late: number[] = [];
    const watcher = client.watch('key/', { prefix: true }).on('disconnected', assert.fail);
    watcher.on('delete', () => late.push(cluster.now - (ttls[late.length] ?? 0)));
    const terms = () => cluster.members.map(({ term }) => term);
    const before = terms();
    await cluster.advance('1h');
    assert.deepEqual([cluster.now, session.alive, terms(), late.length], [3_600_000, true, before, 2]);
    assert.ok(
      late.every((late_ms) => late_ms >= 0 && late_ms <= 3_600),
      late.join(),
    );
  });

  test('rejects with what a listener throws', async () => {
    await using cluster = await testCluster();
    const client = await cluster.client();
    await client.kv.put('key', '', { lease: (await client.lease.grant(2_000)).id });
    client.watch('key').on('delete', () => assert.fail('from the listener'));
    await assert.rejects(cluster.advance('3s'), /from the listener/);
  });
});

describe('until', () => {
  test('takes async conditions and promises, and passes on values and errors', async () => {
    await using cluster = await testCluster();
    const client = await cluster.client();
    await client.kv.put('key', 'value', { lease: (await client.lease.grant(2_000)).id });
    assert.equal(await cluster.until(() => valueOf(client, 'key')), 'value');
    assert.equal(await cluster.until(Promise.resolve(0)), 0);
    assert.equal(cluster.now, 0);
    await cluster.until(async () => (await valueOf(client, 'key')) === undefined);
    assert.ok(cluster.now >= 2_000 && cluster.now <= 2_200);
    await assert.rejects(
      cluster.until(() => assert.fail('thrown')),
      /thrown/,
    );
    await assert.rejects(cluster.until(Promise.reject(new Error('rejected'))), /rejected/);
  });

  test('fails with the condition, the seed, the faults and the open calls', async () => {
    await using cluster = await testCluster({ seed: 7 });
    const client = await cluster.client({ name: 'worker' });
    cluster.cutOff(client);
    cluster.kill('n2');
    await assert.rejects(
      cluster.until(() => valueOf(client, 'key'), { within: '1s' }),
      /'key'\) did not become true within 1000 ms.*seed 7.*n2: killed.*worker: cut off.*kv.range of worker/s,
    );
    await assert.rejects(cluster.until(new Promise(() => undefined), { within: 0 }), /the promise did not settle/);
  });
});
