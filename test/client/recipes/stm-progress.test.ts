/** `transact` gets through beside programs that never give way. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Client, compare, op, type Stm, transact } from '../../../client/index.js';
import { pause } from '../../../client/connection/wait.js';
import { numbers, startCrowd } from './crowd.js';
import { clockOf } from '../../../client/hidden.js';

const WORK_MS = 30;

/** A function that records when it runs. `disturb` changes the key that it has read. */
function slowCopy(client: Client, from: string, disturb: (runs: number) => unknown) {
  const times_ms: number[] = [];
  const apply = async (stm: Stm): Promise<void> => {
    times_ms.push(clockOf(client).now_ms());
    stm.put('k', (await stm.get(from)) ?? '');
    await Promise.all([pause(clockOf(client), WORK_MS), disturb(times_ms.length)]);
  };
  const paused = () => times_ms.flatMap((time_ms, at) => (time_ms - (times_ms[at - 1] ?? time_ms) > 45 ? at : []));
  return { apply, paused };
}

/** A write that wins, and others that lose. */
function race(client: Client, key: string, losers = 20): Promise<unknown> {
  const lose = () => client.kv.txn().if(compare.version(key).equals(-1)).then(op.put(key, '')).commit();
  return Promise.all([client.kv.put(key, ''), ...numbers(losers).map(lose)]);
}

for (const key of ['k', 'other']) {
  test(`a call never pauses for a plain writer of the key "${key}"`, async (t) => {
    const { client, run } = await startCrowd(t, 0);
    const write = (runs: number) => runs < 40 && Promise.all(numbers(20).map(() => client.kv.put(key, '')));
    const { apply, paused } = slowCopy(client, key, write);
    await run(transact(client, apply));
    assert.deepEqual(paused(), []);
  });
}

test('a call never pauses for a race at a key that it only reads', async (t) => {
  const { client, run } = await startCrowd(t, 0);
  const { apply, paused } = slowCopy(client, 'other', (runs) => runs < 40 && race(client, 'other'));
  await run(transact(client, apply));
  assert.deepEqual(paused(), []);
});

test('a call gives way to many rivals only at first', async (t) => {
  const { client, run } = await startCrowd(t, 0);
  const { apply, paused } = slowCopy(client, 'k', (runs) => runs < 60 && race(client, 'k'));
  await run(transact(client, apply));
  assert.ok(paused().length >= 8 && Math.max(...paused()) <= 25, `it paused after the runs ${paused().join(', ')}`);
});

test('a call gives way to a few rivals, until it has lost as often as they are many', async (t) => {
  const { client, run } = await startCrowd(t, 0);
  const { apply, paused } = slowCopy(client, 'k', (runs) => runs < 30 && race(client, 'k', 6));
  await run(transact(client, apply));
  assert.ok(paused().length > 0 && Math.max(...paused()) <= 7, `it paused after the runs ${paused().join(', ')}`);
});

test("beside a plain writer, a client's calls do not wait for each other", async (t) => {
  const { client, cluster, run } = await startCrowd(t, 0);
  let isWriting = true;
  const running = new Set<number>();
  const calls = numbers(3).map((n) => {
    const disturb = (runs: number) => {
      if (runs > 1) running.add(n);
      return isWriting && client.kv.put('k', '');
    };
    return transact(client, slowCopy(client, 'k', disturb).apply);
  });
  await cluster.advance(500);
  assert.equal(running.size, 3);
  isWriting = false;
  await run(Promise.all(calls));
});
