/** The common name of a client's certificate as its user, at the etcd API of a node. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import type { IncomingMessage } from 'node:http';
import { request } from 'node:https';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { credentials } from '@grpc/grpc-js';
import { newAuthority } from '../../access/certificates.js';
import { startEtcdApis } from '../served.js';
import { directoryOnDisk } from '../../support/directories.js';
import { below, bytes, Caller, DENIED, enableAuth, INVALID, NOBODY } from './calls.js';

const directory = directoryOnDisk();
const authority = newAuthority('authority');
const key = bytes('app/a');

async function start(t: TestContext, nodes: number, flags: Readonly<Record<string, string>>) {
  const server = authority.issue('node', ['localhost', '127.0.0.1']);
  const files = { 'cert-file': server.certificate, 'key-file': server.key, 'trusted-ca-file': authority.certificate };
  for (const [flag, pem] of Object.entries(files)) writeFileSync(join(directory, flag), pem);
  const paths = Object.fromEntries(Object.keys(files).map((flag) => [flag, join(directory, flag)]));
  const served = await startEtcdApis({ ...paths, ...flags, 'bcrypt-cost': '4' }, { nodes, steadyLeader: true });
  t.after(() => served.stop());
  const named = (name: string): Caller => {
    const own = authority.issue(name, []);
    const tls = credentials.createSsl(bytes(authority.certificate), bytes(own.key), bytes(own.certificate));
    return new Caller(served.endpoints[0] ?? '', {}, tls);
  };
  return { endpoints: served.endpoints, named };
}

async function statusOfJson(endpoint: string, headers: Readonly<Record<string, string>>): Promise<number | undefined> {
  const own = authority.issue('app', []);
  const options = {
    method: 'POST',
    headers,
    agent: false,
    ca: authority.certificate,
    cert: own.certificate,
    key: own.key,
  };
  const call = request(`https://${endpoint}/v3/kv/put`, options).end(JSON.stringify({ key: key.toString('base64') }));
  const [response] = (await once(call, 'response')) as [IncomingMessage];
  return response.resume().statusCode;
}

test('with --client-cert-auth the common name is the user of gRPC calls without a token', async (t) => {
  const { endpoints, named } = await start(t, 2, { 'client-cert-auth': 'true' });
  const [app, stranger] = [named('app'), named('stranger')];
  const early = endpoints.map((at) => app.at(at).open('Watch', { create_request: below('app/early') }));
  t.after(() => early.forEach((stream) => stream.close()));
  for (const stream of early) await stream.next();
  await enableAuth(stranger, { app: 'app/', other: 'other/' });
  await app.call('Put', { key: bytes('app/early') });
  for (const stream of early) assert.equal((await stream.next()).events.length, 1);
  for (const at of endpoints) {
    const user = app.at(at);
    for (const method of ['Put', 'Range']) {
      assert.equal(await user.outcome(method, { key }), 'ok');
      assert.equal(await user.outcome(method, { key: bytes('other/a') }), DENIED);
      assert.equal(await stranger.at(at).outcome(method, { key }), DENIED);
      assert.equal(await (await user.logIn('other')).outcome(method, { key }), DENIED);
      assert.equal(await new Caller(at, { token: 'stale' }, app.tls).outcome(method, { key }), INVALID);
    }
    for (const probe of [stranger.at(at), named('').at(at)]) {
      assert.equal(await probe.outcome('Range', { key: bytes('health') }), DENIED);
      for (const method of ['Alarm', 'Status', 'MemberList'])
        assert.equal(await probe.outcome(method, { linearizable: true }), 'ok', method);
    }
    assert.equal(await named('').at(at).outcome('Range', { key }), NOBODY);
    const name = bytes('app/lock');
    const held = await user.call('Lock', { name });
    const queue = user.open('Watch', { create_request: below('app/lock/') });
    await queue.next();
    const waiting = user.call('Lock', { name });
    await queue.next();
    queue.close();
    await user.call('Unlock', held);
    await user.call('Unlock', await waiting);
    assert.equal(await statusOfJson(at, {}), 400);
    assert.equal(await statusOfJson(at, { authorization: (await user.logIn('app')).metadata['token'] ?? '' }), 200);
  }
});

test('with --trusted-ca-file alone it is no user', async (t) => {
  const root = (await start(t, 1, {})).named('root');
  await enableAuth(root, {});
  assert.equal(await root.outcome('Range', { key }), NOBODY);
});
