/** A follower of the event feed misses nothing, whatever happens to the leader, to messages and to the NATS server. */
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { connect as connectNats } from 'nats';
import { describeEvent, follow, type Follower, type History } from '../support/event-feed-follower.js';
import { withCluster } from '../support/with-cluster.js';
import { leaderOf } from '../support/cluster.js';

const cluster = await withCluster({ flags: { 'event-feed': 'true' } });
const client = await cluster.connect({ timeoutMs: 20_000 });

async function start(t: TestContext, prefix: string, loses?: (count: number) => boolean): Promise<Follower> {
  const names = { servers: cluster.servers, cluster: cluster.clusterName, prefix };
  const follower = await follow({ ...names, ...(loses === undefined ? {} : { loses }) });
  t.after(() => follower.close());
  return follower;
}

/** Puts under two prefixes and deletes of both at once; the last revision. */
async function write(prefix: string, rounds: number): Promise<number> {
  let last = 0;
  for (let round = 0; round < rounds; round++) {
    await Promise.all(
      [0, 1, 2, 3]
        .map((key) => client.kv.put(`${prefix}${round % 5}/${key}`, `${round}`))
        .concat(client.kv.put('x', '')),
    );
    const { header } = await client.kv.delete(`${prefix}${round % 5}/`, { prefix: true });
    last = header.revision;
  }
  return last;
}

/** Injects a fault under load, once the follower is in the term that is to end, and goes on writing after it. */
async function writeThrough(follower: Follower, prefix: string, fault: () => Promise<void>): Promise<void> {
  let isInjected = false;
  const injecting = follower
    .hasAsked('new term')
    .then(fault)
    .finally(() => (isInjected = true));
  while (!isInjected) await write(prefix, 5);
  await injecting;
  await write(prefix, 20);
}

/** What the store itself says happened. */
async function truth(prefix: string): Promise<readonly string[]> {
  const connection = await connectNats({ servers: [...cluster.servers] });
  const events: string[] = [];
  for (let from = 1, more = true; more;) {
    const query = { key: prefix, range_end: `${prefix.slice(0, -1)}0`, start_revision: from };
    const answer = await connection.request('test.watch.history', JSON.stringify(query), { timeout: 10_000 });
    const reported = answer.json<History>();
    // A member that was paused may take the request before it learns of its successor.
    if (/no leader|leader changed/.test(reported.error?.message ?? '')) continue;
    assert.equal(reported.error, undefined);
    events.push(...reported.events.map(({ type, kv }) => describeEvent(type, kv)));
    ({ more, next_revision: from } = reported);
  }
  await connection.close();
  return events;
}

async function assertMissedNothing(follower: Follower, prefix: string): Promise<void> {
  const { header } = await client.kv.put(`${prefix}end`, '');
  let isThere = false;
  const reached = follower.reaches(header.revision).then(() => (isThere = true));
  // That a message is lost shows with the next one under the prefix, and that may be lost as well.
  while (!isThere) await Promise.race([reached, client.kv.put(`${prefix}after`, '')]);
  const events = await truth(prefix);
  const upTo = events.findIndex((event) => event.startsWith(`put ${prefix}end `)) + 1;
  assert.ok(upTo > 0);
  assert.deepEqual(follower.events.slice(0, upTo), events.slice(0, upTo));
}

test('in calm weather all comes by the feed, and the history is asked at the start alone', async (t) => {
  const follower = await start(t, 'calm/');
  await write('calm/', 20);
  await assertMissedNothing(follower, 'calm/');
  assert.deepEqual(new Set(follower.asked), new Set(['start', 'new term']));
});

test('messages that are lost show as gaps in the number of the prefix, and are filled', async (t) => {
  const follower = await start(t, 'lossy/', (count) => count % 7 === 0);
  await write('lossy/', 30);
  await assertMissedNothing(follower, 'lossy/');
  assert.ok(follower.asked.includes('gap'), follower.asked.join());
});

test('a leader that is killed under load leaves nothing out that a follower does not find', async (t) => {
  const follower = await start(t, 'kill/');
  const leader = await leaderOf(client, cluster.names);
  await writeThrough(follower, 'kill/', () => cluster.kill(leader));
  await assertMissedNothing(follower, 'kill/');
  assert.ok(follower.asked.filter((why) => why === 'new term').length > 1, follower.asked.join());
  await cluster.start(leader);
});

test('a paused leader publishes old events with its old term, and followers ignore them', async (t) => {
  const follower = await start(t, 'pause/');
  const leader = await leaderOf(client, cluster.names);
  await writeThrough(follower, 'pause/', () => cluster.kill(leader, 'SIGSTOP'));
  await cluster.kill(leader, 'SIGCONT');
  await assertMissedNothing(follower, 'pause/');
});

test('the NATS server dies: a follower that reconnects catches up, and misses nothing', async (t) => {
  const follower = await start(t, 'nats/');
  await writeThrough(follower, 'nats/', async () => {
    await cluster.stopNats();
    await cluster.startNats();
  });
  await assertMissedNothing(follower, 'nats/');
});
