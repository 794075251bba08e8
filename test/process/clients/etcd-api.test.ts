/** Starting and stopping the etcd API: on a node, with TLS, and as a gateway. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { type IncomingMessage, request as requestPlainly } from 'node:http';
import { connect as connectHttp2 } from 'node:http2';
import { request } from 'node:https';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { after, before, describe, test } from 'node:test';
import { connect as connectTls, type TLSSocket } from 'node:tls';
import { Client, credentials, status } from '@grpc/grpc-js';
import { Etcd3 } from 'etcd3';
import { connect } from '../../../client/index.js';
import { limits } from '../../../common/limits.js';
import { freePorts, freeUrl } from '../support/ports.js';
import { newAuthority } from '../../access/certificates.js';
import { messageType } from '../../../transport/etcd-api/schema.js';
import { gatewayBefore, startGateway } from '../../transport/etcd-api/gateway-process.js';
import { answerOf, framed, openSession } from '../../transport/etcd-api/raw-client.js';
import { startTestCluster } from '../support/cluster.js';
import type { ProcessCluster } from '../support/cluster.js';
import { withCluster } from '../support/with-cluster.js';
import { temporaryFile } from '../../support/directories.js';
import { quorate } from '../../support/programs.js';

const authority = newAuthority('authority');
const own = authority.issue('client', []);
const server = authority.issue('server', ['127.0.0.1', 'localhost']);
const tlsFlags = {
  'cert-file': temporaryFile('cert.pem', server.certificate),
  'key-file': temporaryFile('key.pem', server.key),
  'trusted-ca-file': temporaryFile('ca.pem', authority.certificate),
};

const [one, two] = await freePorts(2);
const [secure, plain] = [`https://127.0.0.1:${one}`, `http://127.0.0.1:${two}`];
const cluster = await withCluster({
  flags: (name) => {
    if (name === 'n1') return { 'listen-client-urls': secure, ...tlsFlags };
    return name === 'n2' ? { 'listen-client-urls': plain } : {};
  },
});

/** A request to the TLS listener with these credentials; the server chooses one of the `offered` protocols. */
const refusedByTls = { code: /^(ERR_SSL_|ECONNRESET|EPIPE)/ };

async function askSecurely(
  path: string,
  identity: { readonly cert?: string; readonly key?: string },
  offered: readonly string[],
  body?: string,
): Promise<string> {
  const { port } = new URL(secure);
  const how = { ca: authority.certificate, ...identity, ALPNProtocols: [...offered] };
  const socket = connectTls({ port: Number(port), host: '127.0.0.1', ...how });
  await once(socket, 'secureConnect');
  return socket.alpnProtocol === 'h2'
    ? `h2 ${await askByHttp2(secure, path, body, socket)}`
    : askByHttp(path, body, socket);
}

async function askByHttp2(url: string, path: string, body?: string, socket?: TLSSocket): Promise<string> {
  const session = connectHttp2(url, socket === undefined ? {} : { createConnection: () => socket });
  const asked = session.request({ ':path': path, ':method': body === undefined ? 'GET' : 'POST' });
  try {
    return await text(asked.end(body));
  } finally {
    session.destroy();
  }
}

async function askByHttp(path: string, body: string | undefined, socket: TLSSocket): Promise<string> {
  const how = { method: body === undefined ? 'GET' : 'POST', createConnection: () => socket };
  const asked = request(`${secure}${path}`, how).end(body);
  const [response] = (await once(asked, 'response')) as [IncomingMessage];
  return `http/1.1 ${await text(response)}`;
}

describe('a node', () => {
  test('answers an etcd client that has a certificate, and nobody else, where it trusts an authority', async () => {
    const rootCertificate = Buffer.from(authority.certificate);
    const identity = { certChain: Buffer.from(own.certificate), privateKey: Buffer.from(own.key) };
    // grpc-js would send the IP address as the server's name, which Node 26 refuses.
    const grpcOptions = { 'grpc.ssl_target_name_override': 'localhost' };
    const client = new Etcd3({ hosts: secure, grpcOptions, credentials: { rootCertificate, ...identity } });
    try {
      await client.put('secure').value('yes');
      assert.equal(await client.get('secure').string(), 'yes');
    } finally {
      client.close();
    }
    const known = { cert: own.certificate, key: own.key };
    assert.match(await askSecurely('/health', known, ['http/1.1']), /^http\/1.1 {"health":"true"/);
    await assert.rejects(askSecurely('/health', {}, ['http/1.1']), refusedByTls);
    const stranger = newAuthority('another').issue('client', []);
    await assert.rejects(
      askSecurely('/health', { cert: stranger.certificate, key: stranger.key }, ['http/1.1']),
      refusedByTls,
    );
    await assert.rejects(fetch(secure.replace('https:', 'http:')), /fetch failed/, 'plain HTTP at a TLS listener');
  });

  test('speaks HTTP/2 with clients that can, as etcd does, also where the first call is not gRPC', async () => {
    const known = { cert: own.certificate, key: own.key };
    const range = '{"key":"bm90aGluZw=="}';
    for (const [offered, spoken] of [
      [['http/1.1', 'h2'], 'h2'],
      [['h2'], 'h2'],
      [['http/1.1'], 'http/1.1'],
      [[], 'http/1.1'],
    ] as const) {
      assert.match(await askSecurely('/health', known, offered), new RegExp(`^${spoken} {"health":"true"`));
      assert.match(await askSecurely('/v3/kv/range', known, offered, range), new RegExp(`^${spoken} {"header":{`));
    }
    assert.match(await askByHttp2(plain, '/v3/kv/range', range), /^{"header":{/);
    assert.equal(await askByHttp2(plain, '/v3/nothing', range), 'Not Found');
    assert.match(await askByHttp2(plain, '/v3/kv/range', '{"key":5}'), /^{"error":"quorate: key is 5;/);
    const large = Buffer.alloc(1024 * 1024).toString('base64');
    assert.match(await askByHttp2(plain, '/v3/kv/put', `{"key":"bGFyZ2U=","value":"${large}"}`), /^{"header":{/);
    assert.ok((await askByHttp2(plain, '/v3/kv/range', '{"key":"bGFyZ2U="}')).includes(large));
  });

  test('takes paths with a slash too many, and leaves connections open', async () => {
    const answer = await fetch(`${plain}//v3/kv//range`, { method: 'POST', body: '{"key":"YQ=="}', redirect: 'error' });
    assert.equal(answer.status, 200, await answer.text());
    assert.equal(answer.headers.get('keep-alive'), null, 'a client is not told that its connection will be closed');
    assert.equal(await (await fetch(`${plain}//health`)).text(), '{"health":"true","reason":""}');
  });

  test('takes the largest numbers of 64 bits for what clients mean by them', async () => {
    const ask = async (path: string, body: string) => {
      const answer = await fetch(`${plain}/v3/kv/${path}`, {
        method: 'POST',
        body: body.replaceAll('most', '9223372036854775807'),
      });
      return answer.text();
    };
    assert.match(await ask('put', '{"key":"bW9zdA==","value":"YQ=="}'), /^{"header"/);
    const all = '{"key":"bW9zdA==","limit":"most","max_mod_revision":"most","max_create_revision":most}';
    assert.match(await ask('range', all), /"count":"1"/);
    const compare = '{"compare":[{"key":"bW9zdA==","target":"MOD","result":"LESS","mod_revision":"most"}]}';
    assert.match(await ask('txn', compare), /"succeeded":true/);
    assert.match(await ask('range', '{"key":"bW9zdA==","revision":"most"}'), /is a future revision/);
    assert.match(await ask('compaction', '{"revision":"most"}'), /is a future revision/);
  });

  test('reports a call’s deadline and the end of a stream by JSON', async () => {
    const ask = (path: string, body: string, timeout: string) =>
      fetch(`${plain}/v3/${path}`, { method: 'POST', body, headers: { 'grpc-timeout': timeout } });
    const reported = await (await ask('kv/range', '{"key":"YQ=="}', 'soon')).json();
    assert.match((reported as { readonly message: string }).message, /^quorate: Grpc-Timeout is "soon"; it must be /);

    const watch = requestPlainly(`${plain}/v3/watch`, { method: 'POST' });
    watch.write('{"create_request":{"key":"YQ=="}}');
    const [response] = (await once(watch, 'response')) as [IncomingMessage];
    watch.end('{"create_request":{"key":5}}');
    const message = 'quorate: create_request.key is 5; it must be bytes in base64';
    const older = { grpc_code: 3, http_code: 400, http_status: 'Bad Request' };
    const last = (await text(response)).trimEnd().split('\n').at(-1) ?? '';
    assert.deepEqual(JSON.parse(last), { error: { code: 3, message, ...older } });
  });

  test('has its own pages beside etcd’s services, with the version that etcd clients compare', async () => {
    assert.equal(await (await fetch(`${plain}/health`)).text(), '{"health":"true","reason":""}');
    assert.match(
      await (await fetch(`${plain}/version`)).text(),
      /^{"etcdserver":"3\.\d+\.\d+","etcdcluster":"3\.\d+\.0"/,
    );
    assert.match(await (await fetch(`${plain}/metrics`)).text(), /^etcd_server_has_leader 1$/m);
    // etcd 3.4's older name of the gateway's paths.
    assert.equal((await fetch(`${plain}/v3beta/kv/range`, { method: 'POST', body: '{"key":"YQ=="}' })).status, 200);
    assert.equal((await fetch(`${plain}/nope`)).status, 404);
  });

  test('counts gRPC calls under etcd’s names', async (t) => {
    const session = await openSession(Number(new URL(plain).port));
    t.after(() => session.close());
    await session.say('/etcdserverpb.Maintenance/Hash', framed(Buffer.alloc(0)));
    const page = await (await fetch(`${plain}/metrics`)).text();
    const labels = 'grpc_method="Hash",grpc_service="etcdserverpb.Maintenance",grpc_type="unary"';
    for (const start of ['started_total{', 'handled_total{grpc_code="OK",', 'handling_seconds_count{']) {
      assert.ok(page.includes(`\ngrpc_server_${start}${labels}} 1\n`), start);
    }
    assert.match(page, /^etcd_network_client_grpc_sent_bytes_total [1-9]/m);
  });

  test('reports the alarm NOSPACE while there is no space for a put, and no longer', async (t) => {
    const url = await freeUrl();
    const flags = { 'listen-client-urls': url, 'quota-backend-bytes': String(1024 * 1024) };
    await withCluster({ nodes: 1, flags }, t);
    const ask = async (path: string, body: object) => {
      const answer = await fetch(`${url}/v3/${path}`, { method: 'POST', body: JSON.stringify(body) });
      return (await answer.json()) as { readonly error?: string; readonly alarms?: readonly object[] };
    };
    const alarms = async () => (await ask('maintenance/alarm', {})).alarms ?? [];
    const put = { key: 'a2V5', value: Buffer.alloc(64 * 1024).toString('base64') };
    assert.deepEqual(await alarms(), []);
    let refused: string | undefined;
    while (refused === undefined) refused = (await ask('kv/put', put)).error;
    assert.equal(refused, 'etcdserver: mvcc: database space exceeded');
    const [{ header }] = [await ask('maintenance/status', {})] as [
      { header?: { member_id: string; revision: string } },
    ];
    assert.deepEqual(await alarms(), [{ memberID: header?.member_id, alarm: 'NOSPACE' }]);
    const raised = { memberID: header?.member_id, alarm: 'NOSPACE' };
    const disarm = async (other = {}) => (await ask('maintenance/alarm', { action: 2, ...raised, ...other })).alarms;
    for (const other of [{ memberID: undefined }, { alarm: 'CORRUPT' }]) assert.equal(await disarm(other), undefined);
    assert.deepEqual([await disarm(), await alarms()], [[raised], [raised]]);
    assert.match(await (await fetch(`${url}/health`)).text(), /ALARM NOSPACE/);
    await ask('kv/compaction', { revision: header?.revision, physical: true });
    assert.deepEqual(await alarms(), []);
    assert.equal((await ask('kv/put', put)).error, undefined);
    assert.deepEqual(await ask('maintenance/defragment', {}), {});
    const { dbSize, dbSizeInUse } = (await ask('maintenance/status', {})) as Record<string, string>;
    assert.ok(128 * 1024 < Number(dbSizeInUse) && Number(dbSizeInUse) <= Number(dbSize) && Number(dbSize) < 140_000);
  });

  test('ends with code 2 where its port is taken, before it has opened its data', async () => {
    const flags = { 'data-dir': join(cluster.directory, 'second'), 'listen-client-urls': plain };
    cluster.launch('n3', 'second', { ...flags, 'cluster-name': 'second', 'initial-members': 'n3' });
    assert.equal((await cluster.ended('second')).code, 2);
    const reported = /--listen-client-urls: http:\S+ is unavailable: address already in use; choose another/;
    assert.match(cluster.output('second'), reported);
    assert.doesNotMatch(cluster.output('second'), /cluster created/);
  });

  test('closes its etcd API and ends with 0, also while somebody watches through it', async () => {
    const client = new Etcd3({ hosts: plain });
    const watcher = await client.watch().key('watched').create();
    const lost = new Promise((resolve) => watcher.once('disconnected', resolve));
    await cluster.kill('n2', 'SIGTERM');
    assert.deepEqual(await cluster.ended('n2'), { code: 0, signal: null }, cluster.output('n2'));
    await lost;
    await assert.rejects(fetch(`${plain}/health`), /fetch failed/);
    const received = new Promise((resolve) =>
      watcher.once('put', (reported: { value: Buffer }) => resolve(reported.value.toString())),
    );
    const back = new Promise((resolve) => watcher.once('connected', resolve));
    await cluster.start('n2');
    await back;
    await client.put('watched').value('again');
    assert.equal(await received, 'again', 'the watch goes on once the node serves again');
    await watcher.cancel();
    client.close();
  });
});

describe('the only node', () => {
  let only: ProcessCluster;
  let port = 0;
  before(async () => {
    [port = 0] = await freePorts(1);
    only = await startTestCluster({ nodes: 1, flags: { 'listen-client-urls': `http://127.0.0.1:${port}` } });
  });
  after(() => only.stop());

  const WATCH = '/etcdserverpb.Watch/Watch';
  const asked = { create_request: { key: Buffer.from('k') } };
  const create = framed(Buffer.from(messageType('etcdserverpb.WatchRequest').encode(asked).finish()));

  /** Makes a call over gRPC, and resolves with its error's text, which is empty for a success. */
  async function call(path: string, type: string, request: object): Promise<string> {
    const client = new Client(`127.0.0.1:${port}`, credentials.createInsecure());
    const same = (bytes: Buffer): Buffer => bytes;
    const bytes = Buffer.from(messageType(type).encode(request).finish());
    return new Promise<string>((resolve) =>
      client.makeUnaryRequest(path, same, same, bytes, (error) => resolve(error?.details ?? '')),
    ).finally(() => client.close());
  }

  test('has the same limits over gRPC as over NATS', async () => {
    const key = Buffer.from('deep');
    const nested = (depth: number): object => ({
      success: [depth === 1 ? { request_put: { key, prev_kv: true } } : { request_txn: nested(depth - 1) }],
    });
    const txn = (depth: number) => call('/etcdserverpb.KV/Txn', 'etcdserverpb.TxnRequest', nested(depth));
    assert.deepEqual([await txn(64), await txn(64)], ['', '']);
    const range = { key: Buffer.alloc(limits.request_bytes_max + 1, 'k') };
    assert.match(await call('/etcdserverpb.KV/Range', 'etcdserverpb.RangeRequest', range), /request is too large/);
    const reads = { success: [{ request_range: range }] };
    assert.match(await call('/etcdserverpb.KV/Txn', 'etcdserverpb.TxnRequest', reads), /request is too large/);
  });

  test("[safety] unlocks only a lock's key", async () => {
    await using client = await connect({ servers: only.servers, clusterName: only.clusterName });
    const { text } = client;
    await text.put('orders/42', 'data');
    const unlock = (key: string) => call('/v3lockpb.Lock/Unlock', 'v3lockpb.UnlockRequest', { key: Buffer.from(key) });
    assert.match(await unlock('orders/42'), /nothing was deleted/);
    assert.equal(await unlock('orders/43'), '');
    assert.equal(await text.get('orders/42'), 'data');
  });

  test('ends what is open as Unavailable when it stops: clients come back from that alone', async () => {
    const session = await openSession(port);
    const stream = session.open(WATCH);
    const ended = answerOf(stream);
    stream.write(create);
    const client = new Client(`127.0.0.1:${port}`, credentials.createInsecure());
    const name = Buffer.from(
      messageType('v3lockpb.LockRequest')
        .encode({ name: Buffer.from('held') })
        .finish(),
    );
    const same = (bytes: Buffer): Buffer => bytes;
    const lock = (): Promise<number> =>
      new Promise((resolve) =>
        client.makeUnaryRequest('/v3lockpb.Lock/Lock', same, same, name, (error) => resolve(error?.code ?? status.OK)),
      );
    assert.equal(await lock(), status.OK);
    const waiting = lock();
    const json = await fetch(`http://127.0.0.1:${port}/v3/watch`, {
      method: 'POST',
      body: '{"create_request":{"key":"aw=="}}',
    });
    await only.kill('n1', 'SIGTERM');
    const { status: code, message } = await ended;
    assert.deepEqual([code, message], [status.UNAVAILABLE, 'etcdserver: server stopped']);
    assert.equal(await waiting, status.UNAVAILABLE, 'also where there is no time left for an answer');
    client.close();
    const last = (await json.text()).trim().split('\n').at(-1) ?? '';
    const { error } = JSON.parse(last) as { readonly error?: { readonly grpc_code: number; readonly message: string } };
    assert.deepEqual([error?.grpc_code, error?.message], [status.UNAVAILABLE, 'etcdserver: server stopped']);
    session.close();
  });

  test('lets a watch that wants a leader wait until there is one', async () => {
    only.launch('n1');
    await only.logged('n1', /listening for etcd clients[^]*listening for etcd clients/);
    const session = await openSession(port);
    const stream = session.open(WATCH, { hasleader: 'true' });
    const outcome = answerOf(stream);
    stream.write(create);
    const first = await Promise.race([once(stream, 'data').then(() => 'created'), outcome]);
    assert.equal(first, 'created');
    session.close();
  });
});

describe('a gateway', () => {
  const run = (...args: readonly string[]) => quorate(['gateway', ...args]);

  test('answers etcd clients from a process of its own, and exits with 0 on SIGTERM', async (t) => {
    const gateway = await startGateway(gatewayBefore(cluster));
    const { url } = gateway;
    t.after(() => gateway.stop());
    assert.equal(gateway.ready, `ready: gateway, cluster ${cluster.clusterName}, ${url}`);
    const client = new Etcd3({ hosts: url });
    await client.put('through').value('the gateway');
    client.close();
    const direct = await connect({ servers: cluster.servers, clusterName: cluster.clusterName });
    assert.equal(Buffer.from((await direct.kv.get('through')).kvs[0]?.value ?? []).toString(), 'the gateway');
    await direct.close();
    assert.equal(await (await fetch(`${url}/health`)).text(), '{"health":"true","reason":""}');
    assert.match(await (await fetch(`${url}/version`)).text(), /^{"etcdserver":"3\./);
    assert.equal((await fetch(`${url}/metrics`)).status, 404);
    assert.equal((await fetch(`${url}/health`, { method: 'PUT' })).status, 405);
    assert.deepEqual(await gateway.terminate(), { code: 0, signal: null });
  });

  const cases: readonly (readonly [readonly string[], RegExp, number])[] = [
    [[], /--listen-client-urls is required \(or set QUORATE_LISTEN_CLIENT_URLS\): expected/, 2],
    [
      ['--listen-client-urls', 'http://192.0.2.1:2379'],
      /has no TLS and is not a loopback address.*--insecure-listen/,
      2,
    ],
    [['--listen-client-urls', 'http://127.0.0.1:2379', '--nats-user', 'x'], /--nats-user/, 2],
    [['--listen-client-urls', 'http://127.0.0.1:2379', '--name', 'n1'], /unknown option '--name'/, 2],
    [
      ['--listen-client-urls', 'http://127.0.0.1:2379', '--servers', 'nats://127.0.0.1:1'],
      /cannot connect to NATS at nats:\/\/127.0.0.1:1: /,
      1,
    ],
  ];
  for (const [args, output, code] of cases) {
    test(`refuses ${args.join(' ')}`, async () => {
      const reported = await run(...args);
      assert.match(reported.stderr, output);
      assert.equal(reported.code, code);
    });
  }

  test('ends with code 2 where its port is taken', async () => {
    const where = ['--servers', cluster.servers.join(','), '--cluster-name', cluster.clusterName];
    const { code, stderr } = await run(...where, '--listen-client-urls', plain);
    assert.match(stderr, /--listen-client-urls: http:\S+ is unavailable: address already in use; choose another/);
    assert.equal(code, 2);
  });
});
