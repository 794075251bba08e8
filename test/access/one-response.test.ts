/** Clients behind a real NATS server that passes on only one response for each request. */
import assert from 'node:assert/strict';
import { describe, test, type TestContext } from 'node:test';
import { connect as connectRaw } from 'nats';
import { exclusively } from '../../client/index.js';
import { toNatsHeaders } from '../../transport/nats/headers.js';
import { startNatsServer } from '../process/support/nats-server.js';
import { withCluster } from '../process/support/with-cluster.js';
import { quoratectlPath } from '../support/programs.js';
import { until } from '../support/until.js';
import { ctl } from './people.js';

const exported = (type: string): string => `accounts {
  store { users: [{ user: node, password: p }], exports: [{ service: "quorate.>", response_type: ${type} }] }
  shop { users: [{ user: app, password: p }], imports: [{ service: { account: store, subject: "quorate.>" } }] }
}`;
const permitted = `authorization { users: [
  { user: app, password: p }
  { user: node, password: p, permissions: { publish: ["_quorate.>", "$SRV.>"], allow_responses: true } }
] }`;
const NAMED = { code: 'FailedPrecondition', message: /response_type.*allow_responses/ };

async function start(t: TestContext, config: string) {
  const nats = await startNatsServer({ config });
  const flags = { 'nats-user': 'node', 'nats-password': 'p' };
  const cluster = await withCluster({ nodes: 1, clusterName: 'quorate', servers: [nats.url], flags }, t);
  t.after(() => nats.stop());
  return {
    url: nats.url,
    connect: () => cluster.connect({ user: 'app', password: 'p', timeoutMs: 30_000 }),
    doctor: async () => (await ctl([`--servers=${nats.url}`, '--nats-user=app', '--nats-password=p', 'doctor'])).stdout,
  };
}

describe('where NATS passes on only one response', { concurrency: true }, () => {
  for (const [name, config] of Object.entries({ 'an export': exported('singleton'), allow_responses: permitted })) {
    test(`for ${name}, calls and locks work, and what cannot work names the setting`, async (t) => {
      const { connect, doctor } = await start(t, config);
      const [holder, waiter, reader] = await Promise.all([connect(), connect(), connect()]);
      for (const key of ['big/a', 'big/b']) await holder.kv.put(key, Buffer.alloc(700_000));
      assert.equal((await reader.kv.get('big/a')).kvs[0]?.value.length, 700_000);
      await assert.rejects(reader.kv.get('big/', { prefix: true }), NAMED);

      const keys = Array.from({ length: 1_000 }, (_, n) => `k/${n}`);
      const { header } = await holder.kv.put('before', '');
      await Promise.all(keys.map((key) => holder.kv.put(key, '')));
      assert.equal((await holder.kv.put('after', '')).header.revision, header.revision + keys.length + 1);

      let waiting: Promise<string> | undefined;
      await exclusively(holder, 'job', async () => {
        waiting = exclusively(waiter, 'job', () => 'ran');
        await assert.rejects(waiter.watch('key')[Symbol.asyncIterator]().next(), NAMED);
      });
      assert.equal(await waiting, 'ran');
      assert.match(await doctor(), /\[one-response\][^]*response_type: stream/);
    });
  }

  test("quoratectl lock ends its command when the lock's key is deleted", async (t) => {
    const { url } = await start(t, exported('singleton'));
    const login = [`--servers=${url}`, '--nats-user=app', '--nats-password=p'];
    const deleteKey = [process.execPath, quoratectlPath, ...login, 'del', '--prefix', 'job/'];
    const { stderr } = await ctl([
      ...login,
      'lock',
      'job',
      '--',
      'sh',
      '-c',
      '"$@" && exec sleep 30',
      'sh',
      ...deleteKey,
    ]);
    assert.match(stderr, /^Warning: job\/\w+ was deleted\nError: session expired\n$/);
  });

  test('a member that was denied a piece sends later responses whole, for clients that cannot adapt', async (t) => {
    const { connect, url } = await start(t, permitted);
    await (await connect()).kv.put('key', Buffer.alloc(200_000, 'x'));
    const raw = await connectRaw({ servers: url, user: 'app', pass: 'p', inboxPrefix: 'plain' });
    t.after(() => raw.close());
    const headers = toNatsHeaders(
      new Map([
        ['Quorate-Pieces', 'yes'],
        ['Quorate-Acknowledges', 'yes'],
      ]),
    );
    const isWhole = async (): Promise<boolean> => {
      const response = await raw.request('quorate.kv.range', '{"key":"key"}', { headers, timeout: 30_000 });
      return response.data.length > 200_000;
    };
    assert.equal(await isWhole(), false);
    await until('the response is whole', isWhole);
  });

  test('doctor finds nothing of the kind behind an export of streams', async (t) => {
    const { doctor } = await start(t, exported('stream'));
    assert.match(await doctor(), /^Cluster "quorate" is (?![^]*one-response)/);
  });
});
