/** A test cluster's faults, its end, and the arguments that it refuses. */
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { openSession } from '../../../client/index.js';
import { testCluster } from '../../../test-kit/testing/index.js';
import { valueOf } from './support.js';

describe('faults', () => {
  test('a restart keeps what was answered, and loses what was not synced', async () => {
    await using cluster = await testCluster();
    const [writer, reader] = [await cluster.client(), await cluster.client({ timeoutMs: 60_000 })];
    await writer.kv.put('key', 'answered');
    await cluster.advance('100ms');
    for (const { name } of cluster.members) cluster.slowDisk(name, '10s');
    await assert.rejects(writer.kv.put('key', 'unsynced', { timeoutMs: 500 }), { maybe_applied: true });
    for (const { name } of cluster.members) cluster.restart(name);
    cluster.heal();
    assert.equal(await valueOf(reader, 'key'), 'answered');
  });

  test('a slow disk delays a write and its event, and heal ends the sync under way', async () => {
    await using cluster = await testCluster({ members: 1 });
    const client = await cluster.client();
    const event = new Promise((resolve) => client.watch('key').on('put', resolve));
    cluster.slowDisk('n1');
    await client.kv.put('key', 'slow');
    assert.ok(cluster.now >= 250);
    await event;
    cluster.slowDisk('n1', '1h');
    const put = client.kv.put('key', 'slower');
    await cluster.settle();
    const before = cluster.now;
    cluster.heal('n1');
    await put;
    assert.equal(cluster.now, before);
  });

  test('a leader that is cut off is replaced, and catches up when healed', async () => {
    await using cluster = await testCluster({ members: 5 });
    const client = await cluster.client();
    const old = cluster.cutOff('leader');
    assert.throws(() => cluster.kill('leader'), /no leader now.*cut off/);
    assert.notEqual(await cluster.until(() => cluster.leader), old);
    await client.kv.put('key', 'value');
    await cluster.settle();
    const behind = () => cluster.members.filter(({ revision }) => revision < 2).map(({ name }) => name);
    assert.deepEqual(behind(), [old]);
    cluster.heal();
    await cluster.until(() => behind().length === 0);
  });

  test('a paused client gets its events late, and in order', async () => {
    await using cluster = await testCluster();
    const [writer, reader] = [await cluster.client(), (await cluster.client()).namespace('app/')];
    const seen: number[] = [];
    await reader.watch('key').on('put', ({ kv }) => seen.push(kv.version)).created;
    const name = cluster.pause(reader);
    for (const value of 'abc') await writer.kv.put('app/key', value);
    await cluster.advance('1s');
    assert.equal(seen.length, 0);
    cluster.resume(name);
    await cluster.settle();
    assert.deepEqual(seen, [1, 2, 3]);
  });
});

test('close ends calls, sessions and watches, and may be repeated', async () => {
  const cluster = await testCluster();
  const client = await cluster.client();
  const session = await openSession(client);
  const ended = new Promise<void>((resolve) => client.watch('key').on('end', resolve));
  cluster.pause(client);
  const put = assert.rejects(client.kv.put('key', 'value'), /client is closed/);
  const advance = assert.rejects(cluster.advance('1h'), /closed during advance/);
  await Promise.all([cluster.close(), cluster.close(), put, advance, ended, session.lost]);
  await assert.rejects(cluster.client(), /cluster is closed/);
  assert.throws(() => cluster.heal(), /cluster is closed/);
});

test('bad arguments are refused, and change nothing', async () => {
  await using cluster = await testCluster();
  await using other = await testCluster({ members: 1 });
  const [own, foreign] = [await cluster.client(), await other.client()];
  const refused: readonly (readonly [() => unknown, RegExp])[] = [
    [() => testCluster({ members: 0 }), /members is 0; it must be a whole number from 1 to 9/],
    [() => testCluster({ seed: 1.5 }), /seed is 1.5/],
    [() => testCluster({ nodes: 3 } as never), /'nodes'; it must be one of: members, seed/],
    [() => testCluster(3 as never), /is 3; it must be an object/],
    [() => testCluster({ log: true } as never), /log is true; it must be a function/],
    [() => cluster.client({ servers: '' } as never), /'servers'; it must be one of/],
    [() => cluster.client({ name: 'n1' }), /not in use/],
    [() => cluster.client({ timeoutMs: 0 }), /timeoutMs is 0/],
    [() => cluster.cutOff(...(['n1', 'n2'] as unknown as ['n1'])), /'n2'; it must be omitted/],
    ...['15', 'soon', -1, NaN, Infinity].map((bad) => [() => cluster.advance(bad), /such as '500ms'/] as const),
    [() => cluster.until(false as never), /is false; it must be a function/],
    [() => cluster.until(() => true, '5s' as never), /an object with any of: within/],
    [() => cluster.kill('n4'), /'n4'; it must be n1, n2, n3, client 1, .*leader or follower/],
    [() => cluster.kill(undefined as never), /is undefined/],
    [() => cluster.cutOff(foreign), /a client of this cluster/],
    [() => cluster.restart(own as never), /it must be n1/],
    [() => cluster.resume('n1'), /a paused target/],
    [() => cluster.slowDisk('n1', 'very'), /'very'/],
    [() => other.kill('follower'), /no healthy follower/],
  ];
  const code = /^(InvalidArgument|FailedPrecondition)$/;
  for (const [call, message] of refused) await assert.rejects(async () => await call(), { message, code });
  assert.throws(() => cluster.kill('n4'), TypeError);
  assert.deepEqual([cluster.now, cluster.members.flatMap(({ faults }) => faults)], [0, []]);
});
