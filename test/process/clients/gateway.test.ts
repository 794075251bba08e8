/** `quorate gateway` before nodes that etcd clients cannot dial: it names itself, and goes on with a restored one. */
import assert from 'node:assert/strict';
import { rmSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { Etcd3 } from 'etcd3';
import { outputOf, quorate } from '../../support/programs.js';
import { gatewayBefore, startGateway } from '../../transport/etcd-api/gateway-process.js';
import { withCluster } from '../support/with-cluster.js';

const cluster = await withCluster({ nodes: 2, steadyLeader: true });
const client = await cluster.connect();
const gateway = await startGateway(gatewayBefore(cluster));
cluster.beforeStop(() => gateway.stop());

interface MemberList {
  readonly members: readonly { readonly ID: string; readonly name: string; readonly clientURLs?: readonly string[] }[];
}

async function membersAt(url: string): Promise<MemberList['members']> {
  const answer = await fetch(`${url}/v3/cluster/member/list`, { method: 'POST', body: '{}' });
  return ((await answer.json()) as MemberList).members;
}

test('the member list has the URL where the gateway listens, or those that it advertises', async (t) => {
  const members = await membersAt(gateway.url);
  assert.deepEqual(members.map(({ name }) => name).sort(), cluster.names);
  assert.equal(new Set(members.map(({ ID }) => ID)).size, 2);
  for (const { clientURLs } of members) assert.deepEqual(clientURLs, [gateway.url]);

  const given = 'http://balancer.example:2379,http://other.example:2379';
  const second = await startGateway({ ...gatewayBefore(cluster), 'advertise-client-urls': given });
  t.after(() => second.stop());
  for (const { clientURLs } of await membersAt(second.url)) assert.deepEqual(clientURLs, given.split(','));
});

test('an empty cluster is refused and a restored one is followed, and the old work ends with the reason', async () => {
  const etcd = new Etcd3({ hosts: gateway.url });
  await etcd.put('old').value('1');
  for (let times = 0; times < 50; times++) await client.kv.put('old', String(times));
  const watcher = client.watch('old');
  const { clusterId } = await watcher.created;
  const watchEnded = new Promise<Error>((resolve) => watcher.on('error', resolve));
  const kept = client.lease.keepAlive((await client.lease.grant(600_000)).id);

  const backup = join(cluster.directory, 'backup.db');
  await writeFile(backup, await client.maintenance.snapshot());
  const replace = async (fill: (name: string) => unknown): Promise<void> => {
    for (const name of cluster.names) await cluster.kill(name);
    for (const name of cluster.names) rmSync(cluster.dataDirectory(name), { recursive: true });
    await Promise.all(cluster.names.map(fill));
    await Promise.all(cluster.names.map((name) => cluster.start(name)));
  };

  await replace(() => undefined);
  const mismatch = /cluster ID mismatch/;
  for (const _ of [1, 2]) await assert.rejects(etcd.put('k').value('under way').exec(), mismatch);
  assert.match(gateway.said.join('\n'), /lacks the data of the earlier one/);

  const flags = [`--initial-members=${cluster.names.join()}`, `--cluster-name=${cluster.clusterName}`];
  await replace((name) =>
    outputOf(quorate(['restore', backup, `--name=${name}`, `--data-dir=${cluster.dataDirectory(name)}`, ...flags])),
  );
  await assert.rejects(etcd.put('k').value('under way').exec(), mismatch);
  await client.kv.get('k').catch(() => undefined);
  await etcd.put('k').value('new');
  assert.equal(await etcd.get('k').string(), 'new');
  etcd.close();

  assert.match((await watchEnded).message, mismatch);
  assert.match((await kept.lost).message, mismatch);
  const { header, kvs } = await client.kv.get('k');
  assert.notEqual(header.clusterId, clusterId);
  assert.equal(Buffer.from(kvs[0]?.value ?? []).toString(), 'new');
  const { header: written } = await client.kv.put('k', 'newer');
  assert.equal(written.revision, header.revision + 1);
});
