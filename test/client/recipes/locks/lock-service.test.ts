/** The rounds that the leader's lock service takes, and what it leaves behind when it loses its quorum. */
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import type { NodePorts } from '../../../../actors/shared/ports.js';
import { call } from '../../../../client/operation-call.js';
import { fromText, toText } from '../../../../common/base/bytes.js';
import { routeOf } from '../../../../common/operations/registry.js';
import { start } from '../../../actors/requests/limits/limited-cluster.js';

async function lockService(t: TestContext, members: number) {
  /** How each read-only transaction was served. */
  const routes = new Set<string>();
  const morePorts = ({ kv }: NodePorts) => {
    const read = kv.read.bind(kv);
    kv.read = (body, tally) => {
      routes.add(routeOf({ op: 'kv.txn', body }));
      return read(body, tally);
    };
    return {};
  };
  const { client, cluster, run } = await start(t, {}, { members, morePorts });
  const lock = (name: string, lease: bigint) =>
    call(client.connection, 'lock.lock', { name: fromText(name), lease, ttl_ms: 600_000 }, { timeoutMs: 3_000 });
  /** A plain request, which nobody repeats. Resolves with whether it was granted. */
  const lockOnce = async (name: string, lease: bigint): Promise<boolean> => {
    const body = fromText(JSON.stringify({ name, lease: String(lease), ttl: 600 }));
    const headers = new Map([['Quorate-Timeout-Ms', '500']]);
    const answer = await client.link.request(`${client.connection.state.cluster}.lock.lock`, body, headers, 60_000);
    return !toText(answer.body)?.includes('"error"');
  };
  return {
    client,
    cluster,
    run,
    routes,
    lock,
    lockOnce,
    grant: async () => (await run(client.lease.grant(600_000))).id,
    unlock: (key: Uint8Array) => call(client.connection, 'lock.unlock', { key }, {}),
  };
}

test('a free lock takes one log entry, and a handover two, without a read that needs a quorum', async (t) => {
  const { client, cluster, run, routes, lock, unlock, grant } = await lockService(t, 3);
  const lastIndex = async () => (await run(client.kv.get('job'))).header.raftIndex;
  for (const lease of [0n, await grant()]) {
    const before = await lastIndex();
    const first = await run(lock('job', lease));
    assert.equal(await lastIndex(), before + 1);
    const [kv] = (await run(client.kv.get(first.key))).kvs;
    assert.deepEqual([kv?.lease, kv?.createRevision], [first.lease, first.rev]);
    assert.equal((await run(client.lease.timeToLive(first.lease))).grantedTtlMs, 600_000);

    const waiting = lock('job', 0n);
    await cluster.advance(500);
    const queued = await lastIndex();
    await run(unlock(first.key));
    const second = await run(waiting);
    assert.equal(second.header.raftIndex, queued + 2);
    assert.ok(second.rev > first.rev);
    await run(unlock(second.key));
  }
  assert.deepEqual([...routes], ['local']);
});

test('[safety] a lease that has ended takes no free lock', async (t) => {
  const { client, run, lock, grant } = await lockService(t, 1);
  const lease = await grant();
  await run(client.lease.revoke(lease));
  await assert.rejects(run(lock('job', lease)), /requested lease not found/);
  assert.equal((await run(client.kv.get('job/', { prefix: true }))).count, 0);
});

test('[safety] requests that fail without a quorum give back what they win later, and nothing else', async (t) => {
  const { client, cluster, run, lock, lockOnce, grant } = await lockService(t, 2);
  const lease = await grant();
  const held = await run(lock('job/held', lease));
  cluster.member('follower').kill();
  const requests = [lockOnce('job/own', lease), lockOnce('job/made', 0n), lockOnce('job/held', lease)];
  assert.deepEqual(await run(Promise.all(requests)), [false, false, false]);
  await cluster.advance(20_000);
  cluster.heal();
  await cluster.advance(10_000);
  const { kvs, header } = await run(client.kv.get('job/', { prefix: true }));
  assert.deepEqual(
    kvs.map(({ createRevision }) => createRevision),
    [held.rev],
  );
  assert.equal(header.revision, held.rev + 4, 'both free locks were taken and released');
});
