/** Keys that other programs put below a recipe's prefix do not stop it. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { testCluster } from 'quorate/testing';
import * as quorate from '../../../../client/index.js';
import { toText } from '../../../../common/base/bytes.js';

async function withKeys(...keys: readonly string[]) {
  const cluster = await testCluster({ members: 1, seed: 1 });
  const client = await cluster.client();
  for (const key of keys) await client.kv.put(key, '\ufeffnotes\r\n');
  return { cluster, client, sessions: [await quorate.openSession(client), await quorate.openSession(client)] as const };
}

const soon = { timeoutMs: 5_000 };

test('an election passes over keys without a lease, but not over a leader’s key that was edited', async (t) => {
  const { cluster, client, sessions } = await withKeys('e/', 'e/README', 'e/1');
  t.after(() => cluster.close());
  const [a, b] = [quorate.createElection(sessions[0], 'e'), quorate.createElection(sessions[1], 'e')];
  await assert.rejects(a.leader(), /no leader/);
  await a.campaign('a', soon);
  for await (const { value } of b.observe()) {
    assert.equal(toText(value), 'a');
    break;
  }
  await client.kv.put(a.key ?? '', 'edited');
  await client.kv.put('e/notes.txt', '');
  await assert.rejects(b.campaign('b', soon), { code: 'DeadlineExceeded' });
  const second = b.campaign('b', soon);
  await a.resign();
  await second;
  assert.equal(toText((await a.leader()).value), 'b');
});

test('a priority queue keeps its order beside keys without a number', async (t) => {
  const { cluster, client } = await withKeys('q/00001/README', 'q/00001/9999999999999999', 'q/00001.bak');
  t.after(() => cluster.close());
  const queue = quorate.createPriorityQueue(client, 'q');
  for (const item of ['a', 'b']) await queue.enqueue(item, 1);
  for (const item of ['a', 'b']) assert.equal(toText(await queue.dequeue(soon)), item);
});

test('a double barrier counts only participants, and is left after a compaction', async (t) => {
  const { cluster, client, sessions } = await withKeys('b/waiters/README', 'b/waiters.bak', 'b/ready');
  t.after(() => cluster.close());
  const [a, b] = [1, 2].map(() => quorate.createDoubleBarrier(sessions[0], 'b', 2));
  assert.ok(a && b);
  await assert.rejects(a.enter(soon), { code: 'DeadlineExceeded' });
  await cluster.settle();
  await Promise.all([a.enter(soon), b.enter(soon)]);
  await client.kv.compact((await client.kv.put('x', '')).header.revision);
  const reads = t.mock.method(client.kv, 'get');
  await assert.rejects(a.leave(soon), { code: 'DeadlineExceeded' });
  assert.equal(reads.mock.callCount(), 1);
  await Promise.all([a.leave(soon), b.leave(soon)]);
});
