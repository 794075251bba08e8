/** Rates and watchers by prefix and user, on a cluster in memory and in its time. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { defaultPut } from '../../../../common/api/default-requests.js';
import { QuorateError } from '../../../../common/api/errors.js';
import { fromText, prefixEnd, toText } from '../../../../common/base/bytes.js';
import { Meters } from '../../../../machines/limits/meters.js';
import { rulesFrom, start } from './limited-cluster.js';
import { ANONYMOUS } from '../../../../common/api/principal.js';

test('writes over the rate wait, and the rest is refused with the rule and not applied', async (t) => {
  const { client, served, run } = await start(t, { '/t/*/': { 'writes-per-second': 5 } });
  const puts = Array.from({ length: 50 }, (_, n) => client.kv.put(`/t/a/${n}`, 'v'));
  assert.equal(await served(50, async (n) => puts[n]), 9);
  await assert.rejects(Promise.all(puts), {
    message: 'etcdserver: too many requests; the rule for prefix "/t/*/" allows 5 writes-per-second for "/t/a/"',
    maybe_applied: false,
  });
  assert.equal((await run(client.kv.get('/t/', { prefix: true }))).count, 9);
  assert.equal(await served(9, () => client.kv.put('/t/b/k', 'v')), 9);
});

test('a refusal has a stack for a program, but not for a member that forwards it', async (t) => {
  const { client, run, open } = await start(t, { '/a/': { 'writes-per-second': 0 } });
  const putOverRate = async ({ kv }: typeof client) => void (await kv.put('/a/1', 'v'));
  await assert.rejects(run(putOverRate(client)), { stack: /putOverRate/ });
  const member = await open(undefined, { forwardsErrors: true });
  await assert.rejects(run(putOverRate(member)), { stack: /^.*too many requests.*$/, maybe_applied: false });
});

test("a client's calls keep their order behind one that waits", async (t) => {
  const { client, run } = await start(t, { '/a/': { 'writes-per-second': 2 } });
  const puts = ['/a/1', '/a/2', '/a/3', '/b/1'].map((key) => client.kv.put(key, 'v'));
  const [read, ...written] = await run(Promise.all([client.kv.get('/a/3'), ...puts]));
  assert.deepEqual(
    written.map(({ header }) => header.revision),
    [2, 3, 4, 5],
  );
  assert.equal(read.count, 1);
});

test("an etcd API's connection neither waits for held calls, nor probes, nor sends them again", async (t) => {
  const { open, cluster, run } = await start(t, { '/t/*/': { 'writes-per-second': 0 } });
  const client = await open(undefined, { unordered: true });
  await run(client.kv.put('/b', 'v'));
  const [batches, probes] = [t.mock.method(client.link, 'requestMany'), t.mock.method(client.link, 'request')];
  const flood = Promise.allSettled(
    Array.from({ length: 40 }, (_, n) => client.kv.put(`/t/${n}/`, new Uint8Array(500_000))),
  );
  await cluster.advance(1);
  const began_ms = cluster.now_ms;
  await run(client.kv.put('/b', 'v'));
  assert.equal(cluster.now_ms, began_ms);
  // So far, pieces and probes have paced the upload.
  const sent = [batches.mock.callCount(), probes.mock.callCount()];
  await run(flood);
  assert.deepEqual([batches.mock.callCount(), probes.mock.callCount()], sent);
});

test('the retry of an applied write gets its outcome, and any other refused retry stays in doubt', async (t) => {
  const { client, run, setRules } = await start(t, {});
  const { state } = client.connection;
  const { header } = await run(client.kv.put('/b', 'v'));
  const request = { op: 'kv.put', body: defaultPut(fromText('/a/k')) } as const;
  const retry = (number: number) => {
    const first = { client: state.calls.clientId, number, since: 1 };
    return run(
      client.connection.request(request, true, { type: 'leader' }, {}, (answer) => answer.header.revision, first),
    );
  };
  await retry(100);
  setRules({ '/a/': { 'writes-per-second': 0 } });
  assert.equal(await retry(100), header.revision + 1);
  await assert.rejects(retry(101), { message: 'etcdserver: request timed out', maybe_applied: true });
});

test('large reads pay by their answers, and wider ranges pay apart', async (t) => {
  const { client, run, served } = await start(t, { '/a/': { 'read-bytes-per-second': 10_000 } });
  await run(Promise.all([client.kv.put('/a/small', 'v'), client.kv.put('/b', 'v'.repeat(50_000))]));
  assert.equal(await served(100, () => client.kv.get('/', { prefix: true })), 100);
  await run(client.kv.put('/a/large', 'v'.repeat(50_000)));
  assert.equal(await served(20, () => client.kv.get('/a/', { prefix: true })), 1);
  await run(client.kv.get('/a', { prefix: true }));
  await assert.rejects(
    run(client.kv.get('/a', { prefix: true })),
    /10000 read-bytes-per-second for "\(wider ranges\)"/,
  );
});

test('a transaction pays for each operation of its larger branch', async (t) => {
  const { client, run } = await start(t, { '/a/': { 'write-bytes-per-second': 100 } });
  const puts = ['/a/1', '/a/2', '/a/3'].map((key) => ({
    put: { ...defaultPut(fromText(key)), value: new Uint8Array(90) },
  }));
  const request = { op: 'kv.txn', body: { compare: [], success: [], failure: puts } } as const;
  await run(client.connection.request(request, true, { type: 'leader' }, {}, () => null));
  await assert.rejects(run(client.kv.put('/a/1', 'v')), /100 write-bytes-per-second$/);
});

test('a lock can be released and a lease revoked at any rate', async (t) => {
  const { client, run, setRules } = await start(t, {});
  const { id } = await run(client.lease.grant(60_000));
  const key = `/a/lock/${id.toString(16)}`;
  await run(client.kv.put(key, '', { lease: id }));
  setRules({ '/': { 'writes-per-second': 0 } });
  await run(client.kv.delete(key));
  await assert.rejects(run(client.kv.delete(key)), /too many requests/);
  await run(client.lease.revoke(id));
});

test("root is exempt from users' rules only, and denied requests cost a prefix nothing", async (t) => {
  const { client, run, open, served } = await start(t, {
    '*': { 'reads-per-second': 1 },
    '/a/': { 'writes-per-second': 1 },
  });
  const { auth } = client;
  for (const name of ['root', 'bob']) await run(auth.userAdd(name, 'secret'));
  await run(auth.userGrantRole('root', 'root'));
  await run(auth.enable());
  const [root, bob] = [await open('root'), await open('bob')];
  assert.equal(await served(5, () => bob.kv.put('/a/k', 'v')), 0);
  assert.equal(await served(5, () => root.kv.put('/a/k', 'v')), 1);
  assert.equal(await served(5, () => root.kv.get('/a/k')), 5);
  await assert.rejects(run(bob.kv.get('k')), /permission denied/);
  await assert.rejects(run(bob.kv.get('k')), /the rule for user "\*" allows 1 reads-per-second for "bob"/);
});

test('watchers from before a rule count, a refused one ends alone, and a cancelled one makes room', async (t) => {
  const { client, cluster, run, setRules } = await start(t, {});
  const seen: string[] = [];
  const watch = async (name: string) => {
    const watcher = client.watch('/a/k');
    watcher.on('put', () => seen.push(name));
    watcher.on('error', (error) => seen.push(`${name}: ${error instanceof QuorateError ? error.code : ''}`));
    await cluster.advance(100);
    return watcher;
  };
  const first = await watch('first');
  setRules({ '/a/': { watchers: 2 } });
  await watch('second');
  await watch('third');
  first.cancel();
  await watch('fourth');
  await run(client.kv.put('/a/k', 'v'));
  await cluster.advance(100);
  assert.deepEqual(seen, ['third: ResourceExhausted', 'second', 'fourth']);
});

test('a range counts for the prefixes that contain it, and as a wider range for those that it overlaps', () => {
  const meters = new Meters(rulesFrom({ '/a/': { watchers: 1 }, '/t/*/logs/': { watchers: 1 } }));
  const of = (from: string, to?: string): string[] =>
    meters
      .ofRange(
        { key: fromText(from), range_end: to === undefined ? prefixEnd(fromText(from)) : fromText(to) },
        ANONYMOUS,
      )
      .map(({ rule, name }) => `${rule.pattern} ${toText(name)}`);
  const wide = ['/a/ (wider ranges)', '/t/*/logs/ (wider ranges)'];
  assert.deepEqual(
    [of('/a/'), of('/a/x', '/a0'), of('/t/x/logs/')],
    [['/a/ /a/'], ['/a/ /a/'], ['/t/*/logs/ /t/x/logs/']],
  );
  assert.deepEqual([of('\0', '\0'), of('/a/x', '\0'), of('/t/x/')], [wide, wide, ['/t/*/logs/ /t/x/ (wider ranges)']]);
  assert.deepEqual([of('/b', '/c5'), of('/t/x/data/')], [[], []]);
});
