/** The actors' summaries in the inspection feed of a cluster in memory. */
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import type { ActorSummaries } from '../../common/api/actor-summaries.js';
import type { InspectionFrame } from '../../common/api/inspection.js';
import { EMPTY, fromText, hex16, toText } from '../../common/base/bytes.js';
import { createClient, openConnection } from '../../client/client.js';
import { createStreamPool } from '../../client/watch.js';
import { defaultWatch } from '../../common/api/default-requests.js';
import { ANONYMOUS } from '../../common/api/principal.js';
import { WatchAdapter } from '../../server/cluster-client/watch-adapter.js';
import { memberSubject } from '../../transport/subjects.js';
import { start as startCluster } from '../actors/requests/limits/limited-cluster.js';
import { silentLogger } from '../actors/test-ports.js';

const SECRET = 'a value that nobody may see';

async function start(t: TestContext, members = 1, logger = silentLogger) {
  const { cluster, run } = await startCluster(t, {}, { members, logger: () => logger });
  const { link } = cluster.connect('operator');
  /** Resolves once the member reports. */
  const inspect = async (member: string, filter: object = {}, for_ms = 60_000) => {
    const feed = { text: '', actors: undefined as ActorSummaries | undefined };
    link.stream(
      memberSubject('quorate', member, 'inspect.start'),
      fromText(JSON.stringify({ filter, for_ms })),
      new Map(),
      {
        message: ({ body }) => {
          const text = toText(body) ?? '';
          feed.text += text;
          const summary = (JSON.parse(text) as InspectionFrame).events.find(({ type }) => type === 'quorate.standing');
          if (summary?.type === 'quorate.standing') feed.actors = summary.actors as ActorSummaries;
        },
        ended: () => undefined,
      },
    );
    await cluster.until(() => feed.actors !== undefined, 30_000);
    const next = async (): Promise<ActorSummaries> => {
      await cluster.advance(250);
      return feed.actors as ActorSummaries;
    };
    return { next, text: () => feed.text };
  };
  const connect = async (options: { watchBufferBytes?: number } = {}) => {
    const { link: own, clock, random } = cluster.connect('app');
    return createClient(await run(openConnection({ clock, random, ...options }, () => Promise.resolve(own))));
  };
  return { cluster, connect, link, inspect, run, leader: cluster.member('leader').name };
}

test('every actor but raft has a summary, and a filter selects among them', async (t) => {
  const { inspect, leader } = await start(t);
  const all = await (await inspect(leader)).next();
  const expected =
    'apply backup backupSchedule beat compactor coordination eventFeed hashCheck inspector leaseTicker log members ' +
    'peers requests snapshot state watchHub';
  assert.equal(Object.keys(all).sort().join(' '), expected);
  assert.deepEqual(Object.keys(await (await inspect(leader, { actors: ['log'] })).next()), ['log']);
  assert.deepEqual(await (await inspect(leader, { kinds: ['letter'] })).next(), {});
});

test('only the first inspection is logged', async (t) => {
  const codes: unknown[] = [];
  const { inspect, leader } = await start(t, 1, {
    ...silentLogger,
    info: (_, fields) => void codes.push(fields?.code),
  });
  await inspect(leader);
  await inspect(leader);
  assert.equal(codes.filter((code) => code === 'first-inspection').length, 1);
});

test('log and apply list the last entries with printable keys and no values', async (t) => {
  const { connect, inspect, run, leader } = await start(t);
  const { kv } = await connect();
  await run(kv.put('unseen', SECRET));
  const feed = await inspect(leader);
  const before = await feed.next();
  assert.equal(before.log.entries.at(-1)?.subject, 'unseen');
  assert.deepEqual([before.log.batches, before.apply.commands], [[], []], 'nothing is kept while nobody looks');

  for (let n = 0; n < 30; n++) await run(kv.put(`key/${n}`, SECRET));
  await run(kv.put('é'.repeat(5_000), SECRET));
  await run(kv.put('bell\u0007\u202e', SECRET, { lease: 7n }).catch(() => undefined));
  const { header } = await run(kv.delete('key/', { prefix: true }));
  const { log, apply } = await feed.next();
  assert.deepEqual(
    apply.commands.slice(-3).map(({ kind, subject, events, error }) => [kind, subject, events, error]),
    [
      ['put', `${'é'.repeat(80)}…`, 1, ''],
      ['put', 'bell\\x07\\u{202e}', 0, 'LeaseNotFound'],
      ['delete', 'key/', 30, ''],
    ],
  );
  assert.equal(apply.commands.at(-1)?.revision, header.revision);
  assert.deepEqual([log.entries.length, apply.commands.length, log.batches.length], [8, 8, 24]);
  assert.equal(log.synced, log.entries.at(-1)?.index);
  assert.ok(!feed.text().includes(SECRET));
});

test('an inspection does not show the batches of an earlier one as the last', async (t) => {
  const { cluster, connect, inspect, run, leader } = await start(t);
  const { kv } = await connect();
  const earlier = await inspect(leader, {}, 2_000);
  await run(kv.put('seen', SECRET));
  assert.notDeepEqual((await earlier.next()).log.batches, []);
  await cluster.advance(3_000);
  await run(kv.put('unseen', SECRET));
  assert.deepEqual((await (await inspect(leader)).next()).log.batches, []);
});

test('on a slow disk, the log shows the unsynced entry, and then how long its sync took', async (t) => {
  const { cluster, connect, inspect, run, leader } = await start(t);
  const { kv } = await connect();
  const feed = await inspect(leader);
  cluster.member(leader).slowDisk(800);
  const put = kv.put('slow', SECRET);
  const { log, requests } = await feed.next();
  const last = log.entries.at(-1);
  assert.deepEqual([log.state, log.queued, last?.subject, last?.index], ['syncing', 1, 'slow', log.synced + 1]);
  assert.equal(requests.queued, 1);
  await run(put);
  const batch = (await feed.next()).log.batches.at(-1);
  assert.ok(batch?.entries === 1 && batch.sync_ms > 300, JSON.stringify(batch));
});

test('the leader’s leases count down and jump back at a renewal, and a follower times none', async (t) => {
  const { cluster, connect, inspect, run, leader } = await start(t, 3);
  const { kv, lease } = await connect();
  await run(lease.grant(600_000));
  const { id } = await run(lease.grant(20_000));
  await run(kv.put('service/a', SECRET, { lease: id }));
  const feed = await inspect(leader);
  await cluster.advance(5_000);
  const [first] = (await feed.next()).leaseTicker.next;
  assert.ok(first !== undefined && first.remaining_ms < 15_000);
  assert.deepEqual([first.id, first.key, first.ttl_ms], [hex16(id), 'service/a', 20_000]);
  await run(lease.keepAliveOnce(id));
  assert.ok(((await feed.next()).leaseTicker.next[0]?.remaining_ms ?? 0) > 19_000);
  const { leaseTicker } = await (await inspect(cluster.member('follower').name)).next();
  assert.deepEqual([leaseTicker.leases, leaseTicker.next], [2, []]);
});

test('a program that does not read its watch is listed as paused until it reads', async (t) => {
  const { cluster, connect, inspect, run, leader } = await start(t);
  const client = await connect({ watchBufferBytes: 1_000 });
  const watcher = client.watch('orders/', { prefix: true });
  await cluster.advance(100);
  for (let n = 0; n < 5; n++) await run(client.kv.put(`orders/${n}`, 'x'.repeat(2_000)));
  const feed = await inspect(leader);
  const phases = async () => (await feed.next()).watchHub.slowest.map(({ phase, keys }) => `${phase} ${keys}`);
  assert.deepEqual(await phases(), ['paused orders/*']);
  let read = 0;
  void (async () => {
    for await (const { events } of watcher) read += events.length;
  })().catch(() => undefined);
  await cluster.until(() => read === 5, 30_000);
  assert.deepEqual(await phases(), ['live orders/*']);
});

test('a paused watcher is no longer listed once it is cancelled, or its client is closed', async (t) => {
  const { cluster, connect, inspect, run, leader } = await start(t);
  const client = await connect({ watchBufferBytes: 1_000 });
  const first = client.watch('a');
  client.watch('b');
  await cluster.advance(100);
  for (const key of ['a', 'b']) await run(client.kv.put(key, 'x'.repeat(2_000)));
  const feed = await inspect(leader);
  const listed = async () => (await feed.next()).watchHub.slowest.map(({ phase, keys }) => `${phase} ${keys}`);
  assert.deepEqual(await listed(), ['paused a']);
  await run(first.cancel());
  assert.deepEqual(await listed(), ['paused b']);
  await run(client.close());
  assert.deepEqual(await listed(), []);
});

test('a watcher that the etcd API pauses for its slow client is listed until it resumes', async (t) => {
  const { cluster, inspect, run, leader } = await start(t);
  const { link, clock, random } = cluster.connect('etcd');
  const connection = await run(openConnection({ clock, random }, () => Promise.resolve(link)));
  const pool = createStreamPool(connection);
  const create = defaultWatch({ key: fromText('pods'), range_end: EMPTY });
  const ignore = () => undefined;
  const listener = {
    created: ignore,
    fragment: ignore,
    dropFragments: ignore,
    events: ignore,
    progress: ignore,
    ended: ignore,
  };
  const watch = new WatchAdapter(create, () => pool.take(create, false), connection.state, ANONYMOUS, listener);
  const feed = await inspect(leader);
  const phases = async () => (await feed.next()).watchHub.slowest.map(({ phase }) => phase);
  assert.deepEqual(await phases(), ['live']);
  watch.pause('unread');
  assert.deepEqual(await phases(), ['paused']);
  watch.resume();
  assert.deepEqual(await phases(), ['live']);
});

test('a watch.history request that waits counts as a live watcher', async (t) => {
  const { link, inspect, run, leader } = await start(t);
  const follow = (body: object) =>
    link.request('quorate.watch.history', fromText(JSON.stringify(body)), new Map(), 60_000);
  const { cursor } = JSON.parse(toText((await run(follow({ key: 'flag', cursor: '' }))).body) ?? '') as {
    cursor: string;
  };
  const feed = await inspect(leader);
  follow({ key: 'flag', cursor, wait_ms: 20_000 }).catch(() => undefined);
  const { live, slowest } = (await feed.next()).watchHub;
  assert.deepEqual([live, slowest[0]?.phase, slowest[0]?.keys], [1, 'polling', 'flag']);
});
