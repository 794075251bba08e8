/** What a node can serve for its etcd clients never reaches the NATS server. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { test } from 'node:test';
import { Etcd3, type IKeyValue } from 'etcd3';
import { freePorts } from '../support/ports.js';
import { headerNames } from '../../../transport/wire/codec.js';
import { leaderOf } from '../support/cluster.js';
import { withCluster } from '../support/with-cluster.js';
import { until } from '../../support/until.js';

const ports = await freePorts(3);
const urlOf = (name: string) => `http://127.0.0.1:${ports[Number(name.slice(1)) - 1]}`;
// A busy machine must not change the leader.
const cluster = await withCluster({
  steadyLeader: true,
  flags: (name) => ({ 'listen-client-urls': urlOf(name) }),
});
const nats = await cluster.connectNats();
const leader = await leaderOf(await cluster.connect(), cluster.names);
const follower = cluster.names.find((name) => name !== leader) ?? '';

/** The subjects of the clients' messages that NATS sees during `work`, but for probes and status requests. */
async function subjectsOf(member: string, work: (client: Etcd3) => Promise<void>): Promise<readonly string[]> {
  const seen = new Set<string>();
  const subscription = nats.subscribe(`${cluster.clusterName}.>`, {
    callback: (_error, { subject, headers }) => {
      if (!headers?.has(headerNames.probe) && !subject.endsWith('maintenance.status'))
        seen.add(subject.slice(cluster.clusterName.length + 1));
    },
  });
  await nats.flush();
  const client = new Etcd3({ hosts: urlOf(member) });
  await work(client).finally(() => client.close());
  await subscription.drain();
  return [...seen];
}

async function putAndWatch(client: Etcd3): Promise<void> {
  const watcher = await client.watch().key('k').create();
  const event = once(watcher, 'put') as Promise<[IKeyValue]>;
  await client.put('k').value('v');
  assert.equal((await event)[0].value.toString(), 'v');
  assert.equal(await client.get('k').string(), 'v');
  await watcher.cancel();
}

test('at the leader: writes, reads, watches, leases and contended locks', async () => {
  const post = async (path: string, body: object) =>
    (await fetch(`${urlOf(leader)}/v3/${path}`, { method: 'POST', body: JSON.stringify(body) })).json();
  const subjects = await subjectsOf(leader, async (client) => {
    await putAndWatch(client);
    const lease = client.lease(60, { autoKeepAlive: false });
    await lease.put('leased').value('');
    await lease.keepaliveOnce();
    await lease.revoke();
    const queue = await client.watch().prefix('l/').create();
    const held = (await post('lock/lock', { name: 'bA==' })) as { key: string };
    const waiting = post('lock/lock', { name: 'bA==' });
    await until('two are queued', async () => (await client.getAll().prefix('l/').count()) >= 2);
    await post('lock/unlock', { key: held.key });
    assert.notEqual(((await waiting) as { key?: string }).key ?? held.key, held.key);
    await queue.cancel();
  });
  assert.deepEqual(subjects, []);
});

test('at a follower only the write leaves the process', async () => {
  assert.deepEqual(await subjectsOf(follower, putAndWatch), ['batch']);
});
