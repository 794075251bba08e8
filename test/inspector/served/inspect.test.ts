/** Inspecting a running cluster: by a plain NATS client, and through `quorate inspect`. */
import assert from 'node:assert/strict';
import { request as httpRequest } from 'node:http';
import { createInterface } from 'node:readline';
import { after, before, describe, test } from 'node:test';
import type { FeedMessage } from '../../../inspector/feed.js';
import type { Inspected, InspectionFrame } from '../../../common/api/inspection.js';
import { type Inspecting, spawnInspect, startInspect } from '../../process/support/inspecting.js';
import { withCluster } from '../../process/support/with-cluster.js';
import { leaderOf } from '../../process/support/cluster.js';
import { until } from '../../support/until.js';

const SECRET = 'correct-horse-battery-staple';

const cluster = await withCluster({ clusterName: 'looked-into', flags: { drill: 'true' } });
const client = await cluster.connect();
const nats = await cluster.connectNats();

/** Collects one member's inspection feed from now on, so that a test can wait for an event. */
function look(member: string) {
  const texts: string[] = [];
  const events: Inspected[] = [];
  const inbox = nats.subscribe(`look.${member}.${texts.length}.${Math.random()}`, {
    callback: (_, message) => {
      const text = message.string();
      texts.push(text);
      events.push(...(JSON.parse(text) as InspectionFrame).events);
    },
  });
  const subject = `${cluster.clusterName}.member.${member}.inspect.start`;
  nats.publish(subject, JSON.stringify({ filter: { per_second: 10_000 } }), { reply: inbox.getSubject() });
  return { events, text: () => texts.join('\n'), close: () => inbox.unsubscribe() };
}

/** The outermost states that a member's raft chart was in, one after another. */
function pathOf(events: readonly Inspected[]): readonly string[] {
  const raft = events.find((event) => event.type === '@xstate.actor' && event.name === 'raft');
  assert.ok(raft?.type === '@xstate.actor');
  const values = events.flatMap((event) =>
    event.type === '@xstate.snapshot' && event.sessionId === raft.sessionId ? [event.snapshot.value ?? ''] : [],
  );
  const states = values.map((value) => (typeof value === 'string' ? value : (Object.keys(value)[0] ?? '')));
  return states.filter((state, n) => state !== states[n - 1]);
}

test('every actor is reported, a put can be followed through them, and its value never leaves', async () => {
  const looks = cluster.names.map(look);
  const has = (each: ReturnType<typeof look>, name: string) =>
    each.events.some((event) => event.type === '@xstate.actor' && event.name === name);
  for (const each of looks) await until('the actors are reported', () => has(each, 'raft') && has(each, 'beat'));
  const actors = looks[0]?.events.flatMap((event) => (event.type === '@xstate.actor' ? [event.name] : []));
  for (const actor of ['node', 'log', 'apply', 'state', 'requests', 'peers', 'watchHub', 'leaseTicker', 'snapshot']) {
    assert.ok(actors?.includes(actor), `${actor} is not among ${actors?.join(', ')}`);
  }
  for (const name of ['nats.control', 'nats.bulk', 'nats.snapshot', 'nats.clients']) {
    for (const each of looks) await until(`${name} is reported`, () => has(each, name));
    const report = looks[0]?.events.find((event) => event.type === '@xstate.actor' && event.name === name);
    assert.match(JSON.stringify(report), /natsConnection.*"value":\{"open"/);
  }
  const watcher = client.watch('looked', { prefix: true, prevKv: true });
  await client.kv.put('looked/at', SECRET, { prevKv: true });
  await client.kv.put('looked/at', `${SECRET} again`, { prevKv: true });
  await client.kv.get('looked/at');
  for await (const { events } of watcher) {
    if (events.some(({ kv }) => kv.version >= 2)) break;
  }
  const messages = (each: ReturnType<typeof look>) =>
    each.events.flatMap((event) => (event.type === '@xstate.event' ? [event.event.type] : []));
  const route = [
    'arrived',
    'propose',
    'confirmAppended',
    'send',
    'add',
    'appendEntriesResponse',
    'applied',
    'state.flushed',
  ];
  const isWhole = (each: ReturnType<typeof look>) => route.every((type) => messages(each).includes(type));
  await until('a member reports the whole put', () => looks.some(isWhole));
  const all = looks.map((each) => each.text()).join('\n');
  assert.ok(all.includes('looked/at'), 'keys are told');
  assert.ok(!all.includes(SECRET), 'a value was told');
  assert.ok(!all.includes(Buffer.from(SECRET).toString('base64').slice(0, 16)), 'a value was told as base64');
  assert.ok(!all.includes([...Buffer.from(SECRET)].slice(0, 6).join(',')), 'a value was told as numbers');
  for (const each of looks) each.close();
});

test('a leader that is killed: another chart goes follower, preCandidate, candidate, leader', async () => {
  const leader = await leaderOf(client, cluster.names);
  const looks = cluster.names.filter((name) => name !== leader).map(look);
  for (const each of looks) await until('the feed begins', () => each.events.length > 0);
  await cluster.kill(leader);
  const path = ['preCandidate', 'candidate', 'leader'];
  const led = (each: ReturnType<typeof look>) => path.every((state) => pathOf(each.events).includes(state));
  const winner = await until('a member wins', () => looks.find(led));
  assert.deepEqual(pathOf(winner.events).slice(-3), path);
  const granted = looks.flatMap(({ events }) =>
    events.filter((event) => event.type === 'quorate.letter' && event.message.type === 'vote.answered'),
  );
  assert.ok(granted.length > 0, 'the vote is among the messages between members');
  for (const event of granted) {
    const fields = event.type === 'quorate.letter' ? Object.keys(event.message).sort() : [];
    assert.deepEqual(fields, ['campaign', 'from', 'granted', 'term', 'type'], 'the released fields');
  }
  for (const each of looks) each.close();
  await cluster.start(leader);
});

describe('quorate inspect', () => {
  let inspecting: Inspecting;
  let url = '';
  before(async () => {
    inspecting = await startInspect(cluster);
    ({ url } = inspecting);
  });
  after(() => inspecting.stop());

  test('sends a page the feed of all members, and a later page what the first already got', async () => {
    for (const time of ['first', 'second']) {
      const feed = openFeed(url);
      const reported = (name: string) =>
        feed.reported.some(
          (each) =>
            each.kind === 'frame' &&
            each.frame.member === name &&
            each.frame.events.some((event) => event.type === '@xstate.actor' && event.name === 'raft'),
        );
      await until('all members report', () => cluster.names.every(reported));
      const members = feed.reported.filter((each) => each.kind === 'members').at(-1);
      assert.deepEqual(
        members?.members.map(({ name, drill }) => [name, drill]),
        cluster.names.map((name) => [name, true]),
        time,
      );
      feed.close();
    }
  });

  test('a drill moves the leadership, and a second one at the same member is refused in words', async () => {
    const leader = await leaderOf(client, cluster.names);
    const feed = openFeed(url);
    assert.deepEqual(await drill(url, { member: leader, drill: 'transfer' }), {
      ok: true,
      said: 'transferring leadership',
    });
    const leads = (event: Inspected) => event.type === 'quorate.standing' && event.role === 'leader';
    await until('another member leads', () =>
      feed.reported.some(
        (each) => each.kind === 'frame' && each.frame.member !== leader && each.frame.events.some(leads),
      ),
    );
    const again = await drill(url, { member: leader, drill: 'transfer' });
    assert.match(String(again['error']), /drill\.transfer: this member is not a leader/);
    feed.close();
  });

  test('a paused member is heard again, and stopped ones are said to be silent', async () => {
    const [name = ''] = cluster.names;
    const feed = openFeed(url);
    const received = (): boolean | undefined =>
      feed.reported
        .filter((each) => each.kind === 'members')
        .at(-1)
        ?.members.find((member) => member.name === name)?.heard;
    await until('it reports', () => received() === true);
    assert.equal((await drill(url, { member: name, drill: 'pause', for_ms: 4_000 }))['ok'], true);
    await until('the pause silences it', () => received() === false);
    await until('it reports again', () => received() === true);
    const ended = cluster.ended(name);
    let isOver = false;
    void ended.then(() => (isOver = true));
    // A member that stood still dials NATS anew: for a moment its drills have no responder, and the error says so.
    await until('the member accepts the drill', async () => {
      const { ok, error } = await drill(url, { member: name, drill: 'stop' });
      if (ok !== true) assert.match(String(error), /no responders|no answer from/);
      return ok === true || isOver;
    });
    assert.equal((await ended).code, 0);
    await until('the stop silences it', () => received() === false);
    feed.close();
    await cluster.start(name);
  });

  test('it answers its own page only', async () => {
    assert.equal((await ask(url, '/feed', { headers: { host: 'somebody-else.example' } })).status, 403);
    const body = JSON.stringify({ member: 'n1', drill: 'stop' });
    assert.equal((await ask(url, '/drill', { method: 'POST', body })).status, 403);
    assert.equal((await ask(url, '/drill', { headers: { 'x-quorate-inspect': '1' } })).status, 403);
    assert.equal((await ask(url, '/../../../../package.json')).status, 404);
    assert.equal((await ask(url, '/%2e%2e/inspect.js')).status, 404);
    assert.equal((await ask(url, '/feed', { method: 'DELETE' })).status, 405);
  });

  test('what cannot be is refused at the start', async () => {
    const { port } = new URL(url);
    const taken = await runInspect(['--port', port]);
    assert.equal(taken.code, 2);
    assert.match(taken.output, new RegExp(`--port: ${port} on 127\\.0\\.0\\.1 is unavailable`));
    const nobody = await runInspect(['--port', '0', '--servers', 'nats://127.0.0.1:1']);
    assert.equal(nobody.code, 1);
    assert.match(nobody.output, /127\.0\.0\.1:1/);
  });
});

/* ---- the program and its server -------------------------------------------------------------------------------- */

async function runInspect(flags: readonly string[]): Promise<{ code: number | null; output: string }> {
  const inspect = spawnInspect(cluster, flags);
  let output = '';
  inspect.stderr?.on('data', (part: Buffer) => (output += part.toString()));
  const code = await new Promise<number | null>((resolve) => inspect.once('close', resolve));
  return { code, output };
}

interface Asked {
  readonly method?: string;
  readonly headers?: Record<string, string>;
  readonly body?: string;
}

/** Not fetch, which would put the path in order and choose the host by itself. */
function ask(url: string, path: string, { method = 'GET', headers = {}, body }: Asked = {}) {
  const { hostname, port } = new URL(url);
  return new Promise<{ status: number; text: string }>((resolve, reject) => {
    const asked = httpRequest({ hostname, port, path, method, headers }, (response) => {
      let text = '';
      response.on('data', (part: Buffer) => (text += part.toString()));
      response.on('end', () => resolve({ status: response.statusCode ?? 0, text }));
    });
    asked.once('error', reject);
    asked.end(body);
  });
}

async function drill(url: string, order: Record<string, unknown>): Promise<Record<string, unknown>> {
  const headers = { 'x-quorate-inspect': '1' };
  const { text } = await ask(url, '/drill', { method: 'POST', headers, body: JSON.stringify(order) });
  return JSON.parse(text) as Record<string, unknown>;
}

function openFeed(url: string) {
  const reported: FeedMessage[] = [];
  const { hostname, port } = new URL(url);
  const asked = httpRequest({ hostname, port, path: '/feed' }, (response) => {
    const lines = createInterface({ input: response });
    // Closing it is how it ends.
    lines.on('error', () => undefined);
    lines.on('line', (line) => {
      if (line.startsWith('data: ')) reported.push(JSON.parse(line.slice(6)) as FeedMessage);
    });
  });
  asked.on('error', () => undefined);
  asked.end();
  return { reported, close: () => asked.destroy() };
}
