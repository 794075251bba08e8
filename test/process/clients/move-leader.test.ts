/** Choosing the leader of three real nodes: from a client, through their etcd API, and through a gateway. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { freePorts } from '../support/ports.js';
import { startTestEtcdApi } from '../support/etcd-api.js';
import { withCluster } from '../support/with-cluster.js';

const urlsByName = new Map<string, string>();

for (const [index, port] of (await freePorts(3)).entries()) urlsByName.set(`n${index + 1}`, `http://127.0.0.1:${port}`);
const cluster = await withCluster({ flags: (name) => ({ 'listen-client-urls': urlsByName.get(name) ?? '' }) });
const client = await cluster.connect({ timeoutMs: 30_000 });

const idOf = async (name: string): Promise<bigint> =>
  (await client.cluster.memberList()).members.find((member) => member.name === name)?.id ?? assert.fail(name);

/** As the member itself has it. */
async function assertLeads(name: string): Promise<void> {
  const { role, leader, header } = await client.maintenance.status(name);
  assert.deepEqual([role, leader], ['leader', header.memberId], name);
}

async function requestAt(url: string, target: bigint): Promise<readonly [number, string]> {
  const body = JSON.stringify({ targetID: String(target) });
  const answer = await fetch(`${url}/v3/maintenance/transfer-leadership`, { method: 'POST', body });
  return [answer.status, await answer.text()];
}

test('each member leads when it is told to, and what is written meanwhile is there', async () => {
  const writing: Promise<unknown>[] = [];
  for (const name of ['n1', 'n2', 'n3', 'n1']) {
    for (let n = 0; n < 20; n++) writing.push(client.kv.put(`moved/${writing.length}`, name));
    await client.maintenance.moveLeader(name);
    await assertLeads(name);
  }
  await Promise.all(writing);
  assert.equal((await client.kv.get('moved/', { prefix: true, countOnly: true })).count, writing.length);
  await client.maintenance.moveLeader(await idOf('n1'));
  await assertLeads('n1');
  await assert.rejects(client.maintenance.moveLeader(77n), { message: 'etcdserver: bad leader transferee' });
});

test('a member’s etcd API acts for that member alone, as with etcd; a gateway acts for the leader', async () => {
  await client.maintenance.moveLeader('n1');
  const [one, two, three] = [...urlsByName.values()] as [string, string, string];
  const [first, second] = [await idOf('n1'), await idOf('n2')];
  const [status, output] = await requestAt(two, second);
  assert.equal(status, 400);
  assert.match(output, /"message":"etcdserver: not leader"/);
  assert.match((await requestAt(one, 77n))[1], /"message":"etcdserver: bad leader transferee"/);
  await assertLeads('n1');
  assert.deepEqual(await requestAt(one, second), [200, '{}']);
  await assertLeads('n2');
  const gateway = await startTestEtcdApi(cluster);
  try {
    assert.deepEqual(await requestAt(gateway.url, first), [200, '{}']);
    await assertLeads('n1');
  } finally {
    await gateway.close();
  }
  assert.equal((await requestAt(three, first))[0], 400);
});

test('a stopped member does not take over: the call fails, and the leader serves on', async () => {
  await client.maintenance.moveLeader('n1');
  await cluster.kill('n3');
  const message = 'etcdserver: request timed out, leader transfer took too long';
  await assert.rejects(client.maintenance.moveLeader('n3'), { message, code: 'Unknown' });
  await client.kv.put('still', 'here');
  await cluster.start('n3');
  await client.maintenance.moveLeader('n3');
  await assertLeads('n3');
});
