/** What it costs that leases end on time: log entries, and the time of a handover. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { putRequest } from '../../store/kv-steps.js';
import { DAY, HOUR, leaseCluster, MINUTE, pending } from './lease-cluster.js';

test('a lease that is renewed at each third of its TTL logs nothing, also when the leader changes', async (t) => {
  const cluster = await leaseCluster(t, 3);
  await cluster.memory.advance(MINUTE);
  await cluster.ask('lease.grant', { id: 1n, ttl_ms: 9_000 });
  const { entries } = cluster;
  const { term } = cluster.leader.status();
  for (const change of ['moveLeader', 'restart', 'crash', 'moveLeader'] as const) {
    for (let renewal = 0; renewal < 4; renewal++) {
      await cluster.memory.advance(3_000);
      await cluster.ask('lease.keepalive', { ids: [1n] });
    }
    await cluster.memory.advance(1_000);
    await cluster[change]();
  }
  const terms = cluster.leader.status().term - term;
  assert.equal(cluster.entries - entries, 2 * terms, 'only the empty entry and the timeline of each term');
});

for (const members of [1, 3]) {
  test(`a lease that is renewed logs nothing after all members were restarted: ${members} members`, async (t) => {
    const cluster = await leaseCluster(t, members);
    await cluster.ask('lease.grant', { id: 1n, ttl_ms: MINUTE });
    for (const change of ['restart', 'crash'] as const) {
      await cluster.memory.advance(20_000);
      await cluster.ask('lease.keepalive', { ids: [1n] });
      await cluster[change](cluster.memory.members);
      await cluster.memory.advance(1_000);
      const { entries } = cluster;
      await cluster.memory.advance(19_000);
      await cluster.ask('lease.keepalive', { ids: [1n] });
      assert.equal(cluster.entries, entries, change);
    }
  });
}

test('a leader checkpoints in a hurry only if its predecessor crashed after a short time', async (t) => {
  const cluster = await leaseCluster(t, 3);
  await cluster.ask('lease.grant', { id: 1n, ttl_ms: DAY });
  const hurriesAfter = async (change: 'moveLeader' | 'failOver'): Promise<boolean> => {
    await cluster[change]();
    await cluster.memory.advance(1_000);
    const { entries } = cluster;
    await cluster.memory.advance(15_000);
    return cluster.entries > entries;
  };
  assert.equal(await hurriesAfter('moveLeader'), false);
  assert.equal(await hurriesAfter('failOver'), true);
  await cluster.memory.advance(MINUTE);
  assert.equal(await hurriesAfter('failOver'), false);
});

test('a long lease that is renewed rarely logs nothing after its first renewal', async (t) => {
  const cluster = await leaseCluster(t, 1);
  await cluster.ask('lease.grant', { id: 1n, ttl_ms: 3 * HOUR });
  const entries = new Set<number>();
  for (let hour = 0; hour < 4; hour++) {
    await cluster.memory.advance(HOUR);
    await cluster.ask('lease.keepalive', { ids: [1n] });
    entries.add(cluster.entries);
  }
  assert.equal(entries.size, 1);
});

test('leases that were granted at different times share the entries of their checkpoints', async (t) => {
  const cluster = await leaseCluster(t, 1);
  await cluster.memory.advance(HOUR);
  for (let id = 1n; id <= 100n; id++) {
    await cluster.ask('lease.grant', { id, ttl_ms: 30 * DAY });
    await cluster.memory.advance(1_000);
  }
  const { entries } = cluster;
  await cluster.memory.advance(HOUR);
  assert.ok([7, 8].includes(cluster.entries - entries), 'one entry every eight minutes');
});

test('a leader serves while it checkpoints for a handover, and waits for no slow disk', async (t) => {
  const cluster = await leaseCluster(t, 3);
  const { memory, leader } = cluster;
  await cluster.ask('lease.grant', { id: 1n, ttl_ms: DAY });
  for (const member of memory.members) member.slowDisk(20);
  cluster.submit(pending('maintenance.moveleader', cluster.moveRequest(), () => undefined));
  await memory.advance(10);
  await cluster.ask('kv.put', putRequest('key', 'value'));
  await memory.advance(1_000);
  assert.notEqual(cluster.leader, leader);

  const next = cluster.leader;
  for (const member of memory.members) member.slowDisk(0);
  next.slowDisk(MINUTE);
  cluster.submit(pending('maintenance.moveleader', cluster.moveRequest(), () => undefined));
  await memory.advance(200);
  assert.notEqual(cluster.leader, next);
});

test('a leader without a quorum stops in about a second, although its checkpoints are pending', async (t) => {
  const cluster = await leaseCluster(t, 3);
  const { memory, leader } = cluster;
  await cluster.ask('lease.grant', { id: 1n, ttl_ms: DAY });
  for (const member of memory.members) if (member !== leader) member.kill();
  void leader.node?.stop();
  assert.ok(await memory.until(() => leader.node === null, 1_200));
});

test('writes go on through a handover between distant members', { timeout: 60_000 }, async (t) => {
  const cluster = await leaseCluster(t, 3);
  const { memory, leader } = cluster;
  await cluster.ask('lease.grant', { id: 1n, ttl_ms: DAY });
  for (const member of memory.members) member.latency_ms = 5;
  let written_ms = memory.now_ms;
  const put = pending('kv.put', putRequest('key', 'value'), ({ ok }) => {
    if (ok) written_ms = memory.now_ms;
  });
  for (let step = 0; step < 300; step++) {
    if (step === 150) cluster.submit(pending('maintenance.moveleader', cluster.moveRequest(), () => undefined));
    if (memory.leader() !== undefined) cluster.submit(put);
    await memory.advance(2);
    assert.ok(memory.now_ms - written_ms <= 5 * 20, 'the transfer takes fewer than five round trips');
  }
  assert.notEqual(cluster.leader, leader);
});

test('a lease that expires under a new leader is not logged as a loss', async (t) => {
  const cluster = await leaseCluster(t, 3);
  for (const change of ['moveLeader', 'crash'] as const) {
    await cluster.ask('kv.put', { ...putRequest('code', '4711'), ttl_ms: 20_000 });
    await cluster[change]();
    await cluster.memory.advance(40_000);
  }
  const expiries = cluster.lines.filter((line) => line.startsWith('lease expired'));
  assert.deepEqual(expiries, ['lease expired after its first TTL', 'lease expired after its first TTL']);
});
