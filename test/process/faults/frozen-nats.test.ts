/** One of three NATS servers is frozen: it keeps its sockets, and the others keep routing to its subscriptions. */
import assert from 'node:assert/strict';
import { after, test, type TestContext } from 'node:test';
import { connect as connectNats } from 'nats';
import type { Client } from '../../../client/index.js';
import { leaderOf } from '../support/cluster.js';
import { startNatsCluster } from '../support/nats-server.js';
import { withCluster } from '../support/with-cluster.js';
import { until } from '../../support/until.js';

const nats = await startNatsCluster(3);
// Each is given one server, and learns of the others from it. No election may hide what a moved leader loses.
const cluster = await withCluster({
  servers: nats.urls,
  flags: (name) => ({ servers: nats.urls[Number(name.slice(1)) - 1] ?? '', 'election-timeout': '5000' }),
});
after(() => nats.stop());
const leader = await leaderOf(await cluster.connect(), cluster.names);

/** Waits until the member is on one server only: a thawed one lists closed connections for a moment. */
async function serverOf(member: string): Promise<number> {
  const { place } = await until(`${member} is at one server`, async () => {
    const [place, ...others] = new Set(await nats.placesOf(`${cluster.clusterName} ${member} `));
    return place !== undefined && others.length === 0 && { place };
  });
  return place;
}

async function clientAt(t: TestContext, server: number): Promise<Client> {
  const client = await cluster.connect({ servers: nats.urls.slice(server, server + 1) });
  t.after(() => client.close());
  return client;
}

/** Clients at `frozen` and elsewhere go on writing, watching and renewing. `meanwhile` runs before the thaw. */
async function freeze(t: TestContext, frozen: number, meanwhile?: (other: number) => Promise<void>): Promise<void> {
  const other = (frozen + 1) % 3;
  const key = t.name;
  const [near, far, watching] = await Promise.all([clientAt(t, frozen), clientAt(t, other), clientAt(t, frozen)]);
  const lease = await near.lease.grant(600);
  const watcher = watching.watch(key);
  await watcher.created;
  const { header } = await near.kv.put(key, 'before');
  await nats.whileFrozen(frozen, async () => {
    await Promise.all([near.kv.put(key, 'near'), far.kv.put(key, 'far'), near.lease.keepAliveOnce(lease.id)]);
    const late = await cluster.connect();
    t.after(() => late.close());
    const last = await late.kv.put(key, 'late');
    assert.equal(last.header.revision, header.revision + 3, 'each write is applied once');
    const revisions: number[] = [];
    for await (const { events } of watcher) {
      revisions.push(...events.map(({ kv }) => kv.modRevision - header.revision));
      if (revisions.length >= 4) break;
    }
    assert.deepEqual(revisions, [0, 1, 2, 3]);
    for (const name of cluster.names) await late.maintenance.status(name);
    await meanwhile?.(other);
  });
}

test('the server of the leader: it moves, stays the leader, and gets every request', async (t) => {
  const frozen = await serverOf(leader);
  await freeze(t, frozen, async (other) => {
    // A plain client repeats nothing, so it notices each request that the old subscription swallows.
    const plain = await connectNats({ servers: nats.urls[other] as string });
    t.after(() => plain.close());
    const read = () => plain.request(`${cluster.clusterName}.kv.range`, '{"key":"a"}', { timeout: 20_000 });
    await Promise.all(Array.from({ length: 30 }, read));
  });
  assert.notEqual(await serverOf(leader), frozen);
  assert.equal(await leaderOf(await clientAt(t, frozen), cluster.names), leader);
});

test('the server of a follower', async (t) => {
  const follower = cluster.names.find((name) => name !== leader) as string;
  const frozen = await serverOf(follower);
  await freeze(t, frozen);
  assert.notEqual(await serverOf(follower), frozen);
});

test('the server of clients only', async (t) => {
  const used = await Promise.all(cluster.names.map(serverOf));
  await freeze(t, [0, 1, 2].find((server) => !used.includes(server)) ?? assert.fail('every server has a member'));
});
