/** Listeners beyond loopback. An https:// etcd API without client certificates serves only while auth is enabled. */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import type { IncomingMessage } from 'node:http';
import { request } from 'node:https';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { test } from 'node:test';
import { Etcd3 } from 'etcd3';
import { inspect } from '../../inspector/inspect.js';
import { freePorts } from '../process/support/ports.js';
import { withCluster } from '../process/support/with-cluster.js';
import { temporaryDirectory } from '../support/directories.js';
import { gatewayBefore, startGateway } from '../transport/etcd-api/gateway-process.js';
import { newAuthority } from './certificates.js';

/** A spelling of 127.0.0.1 that counts as a public address. */
const PUBLIC = '[::ffff:127.0.0.1]';
const CLOSED = /authentication is disabled, so this URL serves nobody.*--insecure-listen/;

const authority = newAuthority('root');
const { certificate, key } = authority.issue('server', ['localhost']);
const directory = temporaryDirectory();
const files = { 'cert-file': join(directory, 'tls.crt'), 'key-file': join(directory, 'tls.key') };
writeFileSync(files['cert-file'], certificate);
writeFileSync(files['key-file'], key);

const [nodePort = 0, localPort = 0, gatewayPort = 0, openPort = 0] = await freePorts(4);
const at = (port: number, more = '') => ({ ...files, 'listen-client-urls': `https://${PUBLIC}:${port}${more}` });
const cluster = await withCluster({ nodes: 1, flags: () => at(nodePort, `,https://127.0.0.1:${localPort}`) });
for (const flags of [at(gatewayPort), { ...at(openPort), 'insecure-listen': 'true' }]) {
  const gateway = await startGateway({ ...gatewayBefore(cluster), ...flags });
  cluster.beforeStop(() => gateway.stop());
}
const guarded = [nodePort, gatewayPort];

function open(port: number, path: string, authorization = '') {
  const tls = { servername: 'localhost', ca: authority.certificate, agent: false };
  const call = request({ host: '127.0.0.1', port, path: `/v3/${path}`, method: 'POST', ...tls });
  call.setHeader('authorization', authorization);
  const answer = new Promise<IncomingMessage>((resolve, reject) => call.on('response', resolve).on('error', reject));
  return { call, response: answer.then(text) };
}

function post(port: number, path: string, body = {}, authorization = ''): Promise<string> {
  const { call, response } = open(port, path, authorization);
  call.end(JSON.stringify(body));
  return response;
}

const secret = { key: btoa('secret') };
const root = { name: 'root', password: 'sesame' };

test('without users, only loopback and --insecure-listen serve, and probes get their status', async (t) => {
  assert.match(await post(localPort, 'kv/put', { ...secret, value: btoa('swordfish') }), /revision/);
  assert.match(await post(openPort, 'kv/range', secret), /"count":"1"/);
  for (const port of guarded) {
    for (const path of ['kv/range', 'kv/deleterange', 'maintenance/snapshot', 'auth/enable', 'cluster/member/list']) {
      assert.match(await post(port, path, secret), CLOSED, path);
    }
    assert.match(await post(port, 'kv/range', secret, 'any token'), CLOSED);
    assert.match(await post(port, 'watch', { create_request: secret }), CLOSED);
    assert.match(await post(port, 'maintenance/status'), /"version"/);
    const credentials = { rootCertificate: Buffer.from(authority.certificate) };
    const grpcOptions = { 'grpc.ssl_target_name_override': 'localhost' };
    const etcd = new Etcd3({ hosts: `https://127.0.0.1:${port}`, credentials, grpcOptions });
    t.after(() => etcd.close());
    await assert.rejects(etcd.get('secret').string(), CLOSED);
  }
});

test('`auth enable` opens it to users, and `auth disable` closes it, also for a stream that is open', async () => {
  await post(localPort, 'auth/user/add', root);
  await post(localPort, 'auth/role/add', { name: 'root' });
  await post(localPort, 'auth/user/grant', { user: 'root', role: 'root' });
  await post(localPort, 'auth/enable');
  let token = '';
  for (const port of guarded) {
    ({ token } = JSON.parse(await post(port, 'auth/authenticate', root)) as { token: string });
    assert.match(await post(port, 'kv/range', secret, token), /"count":"1"/);
  }
  const streams = [];
  for (const port of guarded) {
    assert.match(await post(port, 'kv/range', secret), /user name is empty/);
    const stream = open(port, 'watch');
    stream.call.write(JSON.stringify({ create_request: secret }));
    await new Promise((resolve) => stream.call.once('response', resolve));
    streams.push(stream);
  }
  await post(localPort, 'auth/disable', {}, token);
  for (const { call, response } of streams) {
    call.write(JSON.stringify({ create_request: { ...secret, start_revision: 1 } }));
    assert.match(await response, CLOSED);
    assert.doesNotMatch(await response, /events/);
  }
  for (const port of guarded) assert.match(await post(port, 'kv/range', secret), CLOSED);
});

test("the inspector's page, which has no TLS, needs a flag beyond loopback", async () => {
  await assert.rejects(inspect({ flags: { host: PUBLIC }, environment: {} }), /not a loopback.*--insecure-listen/);
});
