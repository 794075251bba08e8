/** The etcd API at NATS servers with permissions: what a node and a gateway need, and what a client gets without it. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { after, test } from 'node:test';
import { freeUrls } from '../process/support/ports.js';
import { startGateway } from '../transport/etcd-api/gateway-process.js';
import { startNatsServer } from '../process/support/nats-server.js';
import { withCluster } from '../process/support/with-cluster.js';
import { until } from '../support/until.js';

const document = readFileSync(new URL('../../../docs/reference/access.md', import.meta.url), 'utf8');
const [, snippet = ''] = /^```\n(accounts \{[^]*?)^```$/m.exec(document) ?? [];
const passwords = ['NODE', 'APP', 'READER'].map((user) => `${user}_PASSWORD: "${user.toLowerCase()} password"`);
const withEtcdApi = [...passwords, snippet].join('\n');
/** The table under it says that only the etcd API needs this subject. */
const withoutEtcdApi = withEtcdApi.replace(
  'publish:   ["_quorate.quorate.>", "quorate.>", ',
  'publish:   ["_quorate.quorate.>", ',
);

const urls = await freeUrls(2);
const flags = () => ({
  'nats-user': 'node',
  'nats-password': 'node password',
  'listen-client-urls': urls[0] ?? '',
});

const nats = await startNatsServer({ config: withEtcdApi });
const cluster = await withCluster({ nodes: 1, clusterName: 'quorate', servers: [nats.url], flags: flags() });
after(() => nats.stop());

async function put(url: string | undefined): Promise<{ readonly status: number; readonly body: string }> {
  const response = await fetch(`${url}/v3/kv/put`, { method: 'POST', body: '{"key":"YQ==","value":"MQ=="}' });
  return { status: response.status, body: await response.text() };
}

test('a node with what the document lists for it answers etcd clients, and nothing is refused to it', async () => {
  const { status, body } = await put(urls[0]);
  assert.deepEqual([status, /"revision":"\d+"/.test(body)], [200, true], body);
  assert.doesNotMatch(cluster.output('n1'), /nats-refused/);
});

test('a gateway works with the NATS permissions of an application', async (t) => {
  const user = { 'nats-user': 'app', 'nats-password': 'app password', 'inbox-prefix': '_INBOX.app' };
  const gateway = await startGateway({ servers: nats.url, ...user });
  t.after(() => gateway.stop());
  assert.equal((await put(gateway.url)).status, 200);
});

test('a node that may not ask is a node all the same, and tells etcd clients what is missing', async (t) => {
  const strict = await startNatsServer({ config: withoutEtcdApi });
  const own = { ...flags(), 'listen-client-urls': urls[1] ?? '' };
  await withCluster({ nodes: 1, clusterName: 'quorate', servers: [strict.url], flags: own }, t);
  t.after(() => strict.stop());
  const { status, body } = await put(urls[1]);
  assert.equal(status, 403, body);
  assert.match(body, /quorate: the NATS server does not allow this user to publish to ."quorate\./);
});

test('while a permission is taken from a running node, its writes and new watches are refused', async () => {
  const watch = async (): Promise<string> => {
    const body = '{"create_request":{"key":"YQ=="}}';
    const response = await fetch(`${urls[0]}/v3/watch`, { method: 'POST', body });
    for await (const part of response.body ?? []) return Buffer.from(part as Uint8Array).toString();
    return '';
  };
  await nats.reload({ config: withoutEtcdApi });
  await until('a put is refused', async () => (await put(urls[0])).status === 403);
  assert.match(await watch(), /does not allow this user to publish to ."quorate\.member\.n1\.watch\.create/);
  await nats.reload({ config: withEtcdApi });
  await until('a put succeeds', async () => (await put(urls[0])).status === 200);
  await until('a watch is allowed', async () => !(await watch()).includes('does not allow'));
});
