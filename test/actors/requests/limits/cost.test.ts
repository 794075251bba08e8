/** Limits and `top` count what a call makes a member examine and send, and teams never share a meter. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Client, compare, type GetOptions, op, type WatchOptions } from '../../../../client/index.js';
import { fetchTop } from '../../../../client/maintenance.js';
import { send } from '../../../../client/operation-call.js';
import { fromText, toText } from '../../../../common/base/bytes.js';
import { start } from './limited-cluster.js';

const fill = (client: Client, prefix: string, keys: number, bytes: number) =>
  Promise.all(Array.from({ length: keys }, (_, n) => client.kv.put(`${prefix}${n}`, 'x'.repeat(bytes))));

/** Resolves when a new watcher has got so many events. */
async function receive(client: Client, prefix: string, count: number, options: WatchOptions): Promise<void> {
  let left = count;
  for await (const { events } of client.watch(prefix, { prefix: true, ...options })) {
    left -= events.length;
    if (left <= 0) return;
  }
}

const RATE = { '/t/*/': { 'read-bytes-per-second': 10_000 } };
const prefix = true;
const oldest: GetOptions = { prefix, sortTarget: 'mod', limit: 1 };

const costlyCalls: Record<string, (client: Client) => Promise<unknown>> = {
  'a sorted read of one key': ({ kv }) => kv.get('/t/a/', oldest),
  'a read that filters all keys out': ({ kv }) => kv.get('/t/a/', { prefix, minModRevision: 1e6, keysOnly: true }),
  'a wider read of one key': ({ kv }) => kv.get('/t/', oldest),
  'a read within a write': ({ kv }) => kv.txn().then(op.put('/x', ''), op.get('/t/a/', oldest)).commit(),
  'the comparison of a range': ({ kv }) =>
    kv.txn().if(compare.version('/t/a/').greater(0).withPrefix()).then(op.put('/x', '')).commit(),
  'a put that returns the old value': ({ kv }) => kv.put('/t/a/large', '', { ignoreValue: true, prevKv: true }),
};

for (const [name, call] of Object.entries(costlyCalls)) {
  test(`${name} pays for what the member examines`, async (t) => {
    const { client, run } = await start(t, RATE);
    await run(Promise.all([fill(client, '/t/a/', 400, 1), client.kv.put('/t/a/large', 'x'.repeat(30_000))]));
    await run(call(client));
    await assert.rejects(run(call(client)), /10000 read-bytes-per-second/);
    await run(client.kv.get('/t/b/', oldest));
  });
}

test('a count at an old revision pays for the keys that it visits', async (t) => {
  const { client, run, setRules } = await start(t, {});
  await run(fill(client, '/t/a/', 1_000, 1));
  const { header } = await run(client.kv.delete('/t/a/', { prefix }));
  setRules({ '/t/*/': { 'read-bytes-per-second': 500 } });
  const count = () => run(client.kv.get('/t/a/', { prefix, countOnly: true, revision: header.revision - 1 }));
  assert.equal((await count()).count, 1_000);
  await assert.rejects(count(), /500 read-bytes-per-second/);
});

test('a put that keeps the value pays for storing it again', async (t) => {
  const { client, run, setRules } = await start(t, {});
  await run(client.kv.put('/t/a/k', 'x'.repeat(30_000)));
  setRules({ '/t/*/': { 'write-bytes-per-second': 10_000 } });
  const touch = () => run(client.kv.put('/t/a/k', '', { ignoreValue: true }));
  await touch();
  await assert.rejects(touch(), /10000 write-bytes-per-second/);
});

test('a read of the oldest key does not pay for the values of the others', async (t) => {
  const { client, run, served } = await start(t, RATE);
  await run(client.kv.put('/t/a/first', 'small'));
  await run(fill(client, '/t/a/', 10, 10_000));
  assert.equal(await served(5, () => client.kv.get('/t/a/', oldest)), 5);
});

for (const options of [{ initialState: true }, { startRevision: 1 }]) {
  test(`watchers with ${Object.keys(options).join()} get all of the past, at the rate`, async (t) => {
    const { client, cluster, run, setRules } = await start(t, RATE);
    await run(fill(client, '/t/a/', 30, 1_000));
    const secondsFor = async (lists: number): Promise<number> => {
      const began_ms = cluster.now_ms;
      for (let list = 0; list < lists; list++) await run(receive(client, '/t/a/', 30, options));
      return Math.round((cluster.now_ms - began_ms) / 1_000);
    };
    assert.equal(await secondsFor(2), 5);
    setRules({ '/t/*/': { 'reads-per-second': 1 } });
    assert.equal(await secondsFor(4), 3);
    setRules({ '/t/*/': { 'reads-per-second': 0 } });
    await assert.rejects(secondsFor(1), /allows 0 reads-per-second/);
  });
}

for (const rate of [10_000, 0]) {
  test(`a read rate of ${rate} holds back no new event`, async (t) => {
    const { client, cluster, run } = await start(t, { '/t/*/': { 'read-bytes-per-second': rate } });
    let seen = 0;
    await run(client.watch('/t/a/', { prefix }).on('put', () => seen++).created);
    for (let n = 0; n < 10; n++) {
      await run(client.kv.put(`/t/a/${n}`, 'x'.repeat(20_000)));
      await cluster.advance(10);
    }
    assert.equal(seen, 10);
  });
}

test('a watcher in the past gains on writes that are faster than the read rate, and misses none', async (t) => {
  const { client, cluster, run } = await start(t, RATE);
  const written: string[] = [];
  const writeForOneSecond = async (): Promise<void> => {
    for (let n = 0; n < 10; n++) {
      const key = `/t/a/${written.length}`;
      written.push(key);
      await run(client.kv.put(key, 'x'.repeat(10_000)));
      await cluster.advance(100);
    }
  };
  for (let second = 0; second < 3; second++) await writeForOneSecond();
  const seen: string[] = [];
  client.watch('/t/a/', { prefix, startRevision: 1 }).on('put', ({ kv }) => seen.push(toText(kv.key) ?? ''));
  await writeForOneSecond();
  assert.ok(seen.length < 15);
  for (let second = 0; second < 3; second++) await writeForOneSecond();
  assert.deepEqual(seen, written);
});

test('a flood of short watchers does not starve one that waits for the same rate', async (t) => {
  const { client, cluster, run, open } = await start(t, RATE);
  await run(fill(client, '/t/a/long/', 10, 1_000));
  await run(client.kv.put('/t/a/short', 'x'.repeat(1_000)));
  const flood = await open();
  const openAndClose = async (): Promise<void> => {
    const watcher = flood.watch('/t/a/short', { initialState: true });
    await run(watcher.created);
    await cluster.advance(12);
    await run(watcher.cancel());
  };
  for (let n = 0; n < 20; n++) await openAndClose();
  let seen = 0;
  client.watch('/t/a/long/', { prefix, initialState: true }).on('put', () => seen++);
  const until_ms = cluster.now_ms + 2_000;
  while (cluster.now_ms < until_ms) await openAndClose();
  assert.equal(seen, 10);
});

/** The index finds a few changes, and the store is scanned for many. */
for (const [changes, isScanned] of [
  [1, false],
  [300, true],
] as const) {
  test(`a search for ${changes} changes does not pay for a neighbour's, and top names it if it scans`, async (t) => {
    const { client, cluster, run } = await start(t, { '/t/*/': { 'read-bytes-per-second': 150_000 } });
    await run(fill(client, '/t/b/', 400, 10_000));
    await run(fill(client, '/t/a/', changes, 1));
    await cluster.advance(11_000);
    const began_ms = cluster.now_ms;
    const query = { ranges: [{ key: fromText('/t/a/'), range_end: fromText('/t/a0') }], start_revision: 1 };
    const request = { op: 'watch.history', body: { ...query, prev_kv: false, limit: 0 } } as const;
    for (let list = 0; list < 2; list++) {
      await run(receive(client, '/t/a/', changes, { startRevision: 1 }));
      await run(send(client.connection, request, undefined, () => undefined));
    }
    assert.equal(cluster.now_ms, began_ms);
    await run(client.kv.get('/t/b/', oldest));
    const top = await run(fetchTop(client.connection, ['n1'], 1_000));
    assert.equal(top.prefixes[0]?.prefix, isScanned ? '/t/a/' : '/t/b/');
  });
}

test("one team's wider reads and watchers use up nothing of another's", async (t) => {
  const { client, run, served, open } = await start(t, {
    '/t/*/jobs/': { 'reads-per-second': 1, watchers: 1 },
    '/t/big/jobs/': { 'reads-per-second': 10 },
  });
  const reads = async (range: string) => {
    const { kv } = await open();
    return served(5, () => kv.get(range, { prefix }));
  };
  const ranges = ['/t/', '/t/red/', '/t/blue/', '/t/blue', '/t/green', '/t/big/'];
  assert.deepEqual(await run(Promise.all(ranges.map(reads))), [1, 1, 1, 1, 1, 5]);
  await run(client.watch('/t/red/', { prefix }).created);
  await run(client.watch('/t/blue/', { prefix }).created);
  await assert.rejects(run(client.watch('/t/red/j', { prefix }).created), /for "\/t\/red\/ \(wider ranges\)"/);
});
