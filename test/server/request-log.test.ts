/** Real members, gateways and replicas log the requests of both APIs. With the threshold here, each one is slow. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { ReplicaProcess } from '../process/edge/replica-process.js';
import { freeUrls } from '../process/support/ports.js';
import { shortLivedFlags, withCluster } from '../process/support/with-cluster.js';
import { until } from '../support/until.js';
import { gatewayBefore, startGateway } from '../transport/etcd-api/gateway-process.js';

const SECRET = 'hunter22';
const flags = { 'log-format': 'json', 'log-level': 'debug', 'warning-unary-request-duration': '1ns' };
const [memberUrl = '', replicaUrl = ''] = await freeUrls(2);
const cluster = await withCluster({
  nodes: 1,
  flags: { ...flags, 'listen-client-urls': memberUrl, 'max-request-bytes': '1024' },
});
const client = await cluster.connect({ name: 'billing', timeoutMs: 30_000 });
const nats = await cluster.connectNats();

const logged = (wanted: RegExp) => cluster.logged('n1', wanted);
const post = (url: string, path: string, body: object) =>
  fetch(`${url}/v3/${path}`, { method: 'POST', body: JSON.stringify(body) }).then((response) => response.text());
const send = (op: string, body: string) => nats.request(`${cluster.clusterName}.${op}`, body, { timeout: 30_000 });

test('a call of the etcd API has one line at each level', async () => {
  await post(memberUrl, 'kv/put', { key: btoa('once'), value: btoa(SECRET) });
  await logged(/"slow-request","op":"kv.put","key":"once"/);
  assert.equal(cluster.output('n1').match(/"key":"once"/g)?.length, 2);
  await post(memberUrl, 'lock/lock', { name: btoa('job'), lease: '99' });
  await logged(/"op":"Lock","key":"job".*lease not found/);
});

test('each request over NATS is logged with its outcome, and without its value', async () => {
  await Promise.allSettled([
    client.kv.put('a', SECRET),
    client.kv.put('b', SECRET, { lease: 99n }),
    client.kv.put('c', SECRET.repeat(200)),
  ]);
  await logged(/"key":"a","client":"billing.*"outcome":"ok"/);
  await logged(/"key":"b".*lease not found/);
  await logged(/"key":"c".*request is too large/);
  await send('kv.put', `{"key":"d","value":${SECRET}}`);
  await logged(/"op":"kv.put".*"outcome":"InvalidArgument"/);
  await client.watch('w').created;
  await logged(/"op":"watch.create","key":"w"/);
  assert.ok(!cluster.output('n1').includes(SECRET));
});

test('a gateway logs what it forwards', async (t) => {
  const gateway = await startGateway({ ...gatewayBefore(cluster), ...flags });
  t.after(() => gateway.stop());
  await post(gateway.url, 'kv/put', { key: btoa('g') });
  await until('the gateway logs the put', () =>
    /"slow-request".*"key":"g".*"forward_ms"/.test(gateway.said.join('\n')),
  );
});

test('a replica logs what it reads from its copy, on both APIs', async (t) => {
  const own = { ...flags, name: 'edge', servers: cluster.servers.join(), 'cluster-name': cluster.clusterName };
  const words = Object.entries(own).map(([flag, value]) => `--${flag}=${value}`);
  const replica = new ReplicaProcess(replicaUrl, join(cluster.directory, 'edge'), words, shortLivedFlags);
  t.after(() => replica.kill());
  await client.kv.put('r', SECRET);
  await replica.start();
  await replica.get('r', { serializable: true });
  await replica.logged(/"slow-request","op":"kv.range","key":"r".*"response_count":1/);
  await send('replica.edge.kv.range', '{"key":"over-nats"}');
  await replica.logged(/"op":"kv.range","key":"over-nats"/);
});
