/** A client whose cluster comes back with the same history or with another. Real stores answer its requests. */
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { type ConnectOptions, openConfig, openView } from '../../../client/index.js';
import { type ErrorName, errors } from '../../../common/api/errors.js';
import { watchResponse } from '../../../common/api/watch-types.js';
import { toText } from '../../../common/base/bytes.js';
import { limits } from '../../../common/limits.js';
import type { Position } from '../../../common/operations/timeline.js';
import type { ClusterId } from '../../../common/raft-types.js';
import { MvccStore } from '../../../store/mvcc.js';
import type { Answer, Request, Result } from '../../../transport/ports/client-api.js';
import { LinkError } from '../../../transport/ports/link.js';
import { encodeAnswer, headerNames } from '../../../transport/wire/codec.js';
import { beginTimeline, bytesOf, compact, Driver, put, remove, type Step } from '../../store/kv-steps.js';
import { benchOf, follow } from '../client-of.js';
import { noAnswer, okAnswer, type Sent } from '../scripted-link.js';
import { memoryStore } from '../../support/memory-store.js';

const MISMATCH = errors.ClusterIDMismatch.message;
/** Up to the copy of the data directory, and from there to revision 5. */
const COPIED = [beginTimeline(1), put('f/a', 'old')];
const LOCKED_WRITE = [put('f/a', 'new'), put('f/lock'), remove('f/lock')];
const SEEN = [...COPIED, ...LOCKED_WRITE];
const ELECTED = [...SEEN, beginTimeline(2), put('f/b', 'later')];
const PUT_BACK = [...COPIED, beginTimeline(3), put('z'), put('z'), put('z'), put('f/b', 'other')];
const RANGES = [{ key: bytesOf('f/'), range_end: bytesOf('f0') }];

async function storeAfter(steps: readonly Step[]): Promise<MvccStore> {
  const kv = await memoryStore();
  await new Driver(kv).run(...steps);
  return kv;
}

interface Cluster {
  kv: MvccStore;
  asked: string[];
  refusal: ErrorName | null;
  /** Set once a restored cluster has taken over. */
  successor?: ClusterId;
  /** The end of its log. By default, that grows with each response. */
  index?: number;
}

async function answerFrom({ kv, successor, index }: Cluster, request: Request): Promise<Answer> {
  const answer = okAnswer(request, successor);
  if (!answer.ok || (request.op !== 'kv.range' && request.op !== 'kv.timeline')) return answer;
  const body =
    request.op === 'kv.range' ? await kv.range(request.body) : { ...kv.judge(request.body), time_ms: 0, doubt_ms: 0 };
  const raft_index = index ?? answer.header.raft_index;
  const header = { ...answer.header, raft_index, revision: body.revision, timeline: kv.timelineOf(body.revision) };
  return { ok: true, header, result: { op: request.op, body } as Result };
}

async function clusterAfter(t: TestContext, steps: readonly Step[], options: ConnectOptions = {}) {
  const { client, link, clock } = await benchOf({ ...options, unprimed: true });
  t.after(() => client.close());
  const cluster: Cluster = { kv: await storeAfter(steps), asked: [], refusal: null };
  const answerAll = async (message: Sent): Promise<void> => {
    const named = message.headers.get(headerNames.clusterId);
    if (cluster.successor !== undefined && named !== undefined && named !== String(cluster.successor)) {
      return message.refuse('ClusterIDMismatch', { [headerNames.successorAt]: String(cluster.kv.status.revision) });
    }
    const answers = [];
    for (const { number, request } of message.requests) {
      if (request.op.startsWith('kv.')) cluster.asked.push(request.op);
      const refusal = request.op === 'kv.timeline' ? cluster.refusal : null;
      answers.push({ number, answer: refusal === null ? await answerFrom(cluster, request) : noAnswer(refusal) });
    }
    message.answer(answers, true);
  };
  link.onSent = (message) => void answerAll(message);

  /** Accepts the watcher of the last stream, and sends it the events that this member has. */
  const accept = async (kv = cluster.kv): Promise<void> => {
    await clock.pass(600);
    const stream = link.opened.at(-1);
    assert.ok(stream !== undefined);
    const { watch_id, start_revision: from } = stream.create;
    const { revision } = kv.status;
    const { revisions } = await kv.history({ ranges: RANGES, from, prev_kv: false, bytes_max: 1e6, revisions_max: 9 });
    const events = revisions.flatMap((each) => each.events);
    const responses = [
      watchResponse([watch_id], revision, { created: true }),
      watchResponse([watch_id], revision, { events }),
    ];
    stream.send({ number: 1, heartbeat: null, responses }, revision, 1, kv.timelineOf(revision));
    await clock.pass(100);
  };
  const loseMember = (): void => link.opened.at(-1)?.send({ number: 9, heartbeat: null, responses: [] });
  const resumeAfter = async (later: readonly Step[]): Promise<void> => {
    cluster.kv = await storeAfter(later);
    loseMember();
    await accept();
  };
  const heartbeat = async (leader = true): Promise<void> => {
    await clock.pass(1_000);
    const { revision } = cluster.kv.status;
    const message = { number: 1, heartbeat: { leader, behind: [] }, responses: [] };
    link.opened.at(-1)?.send(message, revision, 1, cluster.kv.timelineOf(revision));
    await clock.pass(100);
  };
  /** The values that a watcher gets after its start, and its error. */
  const watch = async (requireLeader = false): Promise<string[]> => {
    const seen: string[] = [];
    const watcher = client.watch('f/', { prefix: true, startRevision: cluster.kv.status.revision + 1, requireLeader });
    watcher.on('put', ({ kv }) => seen.push(toText(kv.value) ?? ''));
    watcher.on('error', ({ message }) => seen.push(message));
    await accept();
    cluster.asked = [];
    return seen;
  };
  return { client, link, clock, cluster, accept, loseMember, resumeAfter, heartbeat, watch };
}

test('a reconnect within a timeline asks nothing, and one after an election asks once', async (t) => {
  const { cluster, watch, resumeAfter } = await clusterAfter(t, SEEN);
  const seen = await watch();
  await resumeAfter(SEEN);
  assert.deepEqual(cluster.asked, []);
  await resumeAfter(ELECTED);
  await resumeAfter(ELECTED);
  assert.deepEqual([seen, cluster.asked], [['later'], ['kv.timeline']]);
});

for (const [how, steps] of Object.entries({
  'has passed its revision': PUT_BACK,
  'has made the same changes again': [...COPIED, beginTimeline(3), ...LOCKED_WRITE],
  'is compacted': [...PUT_BACK, compact(6)],
  'is from before the first timeline': [put('z'), put('z'), put('z'), put('z'), put('f/b', 'other')],
})) {
  test(`[safety] a watcher gets no event of another history that ${how}`, async (t) => {
    const { watch, resumeAfter } = await clusterAfter(t, SEEN);
    const seen = await watch();
    await resumeAfter(steps);
    assert.deepEqual(seen, [MISMATCH]);
  });
}

test('a member that lags raises no alarm, whichever timeline it shows', async (t) => {
  const { cluster, watch, loseMember, accept } = await clusterAfter(t, ELECTED);
  const seen = await watch();
  for (const steps of [COPIED, [put('z')], COPIED]) {
    loseMember();
    await accept(await storeAfter(steps));
  }
  assert.deepEqual([seen, cluster.asked], [[], ['kv.timeline', 'kv.timeline']]);
});

test('without timelines, only a member that is behind has the revision checked', async (t) => {
  const steps = [put('z'), ...LOCKED_WRITE];
  const { cluster, watch, loseMember, accept, resumeAfter } = await clusterAfter(t, steps);
  const seen = await watch();
  await resumeAfter(steps);
  assert.deepEqual(cluster.asked, []);
  loseMember();
  await accept(await storeAfter([put('z')]));
  assert.deepEqual([seen, cluster.asked], [[], ['kv.range']]);
  await resumeAfter([put('z')]);
  assert.deepEqual(seen, [MISMATCH]);
});

test('[safety] a position that is older than all timelines ends its watcher as compacted', async (t) => {
  const { watch, resumeAfter } = await clusterAfter(t, SEEN);
  const seen = await watch();
  const elections = Array.from({ length: limits.timelines_max }, (_, at) => beginTimeline(at + 2));
  await resumeAfter([...SEEN, ...elections, put('f/b', 'later')]);
  assert.deepEqual(seen, [errors.Compacted.message]);
  assert.deepEqual(await watch(), []);
});

test('[safety] events wait while the check gets no answer', async (t) => {
  const { cluster, watch, resumeAfter, heartbeat } = await clusterAfter(t, SEEN);
  const seen = await watch();
  cluster.refusal = 'NoLeader';
  await resumeAfter(ELECTED);
  await heartbeat();
  await heartbeat();
  assert.deepEqual(seen, []);
  cluster.refusal = null;
  await heartbeat();
  assert.deepEqual(seen, ['later']);
});

test('while the check waits for a leader, a watcher that requires one ends', async (t) => {
  const { link, cluster, watch, resumeAfter, heartbeat, accept } = await clusterAfter(t, SEEN);
  const seen = await watch(true);
  cluster.refusal = 'NoLeader';
  link.request = () => Promise.reject(new LinkError('noResponders', 'no member has a leader'));
  await resumeAfter(ELECTED);
  for (let beats = 0; beats < 10 && seen.length === 0; beats++) {
    const streams = link.opened.length;
    await heartbeat(false);
    if (link.opened.length > streams) await accept();
  }
  assert.deepEqual(seen, [errors.NoLeader.message]);
});

test('where only reads reach the cluster, as through a leaf node, the check is sent as one', async (t) => {
  const { link, watch, resumeAfter } = await clusterAfter(t, SEEN);
  const seen = await watch();
  const { onSent } = link;
  link.onSent = (message) => (message.subject.endsWith('.batch') ? message.fail('noResponders') : onSent?.(message));
  await resumeAfter(ELECTED);
  await resumeAfter([...SEEN, beginTimeline(3), put('z')]);
  assert.deepEqual(seen, ['later', MISMATCH]);
});

test('[safety] at a replica that is cut off and lists no positions, events wait for the check', async (t) => {
  const { cluster, watch, resumeAfter, heartbeat } = await clusterAfter(t, SEEN, { replica: 'shop' });
  const seen = await watch();
  cluster.refusal = 'NoLeader';
  await resumeAfter(PUT_BACK);
  await heartbeat(false);
  assert.deepEqual(seen, []);
  cluster.refusal = null;
  await heartbeat();
  assert.deepEqual(seen, [MISMATCH]);
});

test('where the check is refused for good, the revision is compared instead', async (t) => {
  const { cluster, watch, resumeAfter } = await clusterAfter(t, SEEN);
  const seen = await watch();
  cluster.refusal = 'PermissionDenied';
  await resumeAfter(ELECTED);
  await resumeAfter([...COPIED, beginTimeline(3)]);
  assert.deepEqual(seen, ['later', MISMATCH]);
});

test('[safety] a view does not follow a history that went back, and goes on when its own returns', async (t) => {
  const { client, clock, cluster, accept, resumeAfter } = await clusterAfter(t, SEEN);
  const opening = openView(client, 'f/');
  await accept();
  await using view = await opening;
  await resumeAfter(PUT_BACK);
  await clock.pass(3_000);
  assert.deepEqual(Object.fromEntries(view), { 'f/a': 'new' });
  cluster.kv = await storeAfter(ELECTED);
  await clock.pass(3_000);
  assert.deepEqual(Object.fromEntries(view), { 'f/a': 'new', 'f/b': 'later' });
});

for (const [how, restored, value] of [
  ['an older revision', [put('f/a', '1'), put('z')], 1],
  ['the same revision', [put('z'), put('f/a', '3')], 3],
] as const) {
  test(`a view and a configuration follow a restored cluster whose value has ${how}`, async (t) => {
    const { client, clock, cluster, accept } = await clusterAfter(t, [
      beginTimeline(1),
      put('f/a', '1'),
      put('f/a', '2'),
    ]);
    const configs: number[] = [];
    const viewed: unknown[] = [];
    const opening = openView(client, 'f/', { as: 'json' });
    await openConfig(client, 'f/a', Number, { onChange: (next) => configs.push(next) });
    await accept();
    const view = await opening;
    view.onChange(() => viewed.push(view.get('f/a')));
    cluster.kv = await storeAfter([beginTimeline(2), ...restored]);
    cluster.successor = 99n as ClusterId;
    await Promise.all([assert.rejects(client.kv.get('z'), { message: MISMATCH }), clock.pass(6_000)]);
    assert.deepEqual([configs, viewed], [[value], [value]]);
  });
}

test('[safety] a log that has lost only entries without a revision ends the watchers, and calls go on', async (t) => {
  const { client, clock, cluster, watch } = await clusterAfter(t, SEEN);
  await client.text.get('f/a');
  const seen = await watch();
  cluster.kv = await storeAfter(ELECTED);
  cluster.index = 1;
  await Promise.all([client.text.get('f/a'), clock.pass(1_000)]);
  assert.deepEqual(seen, [MISMATCH]);
  assert.equal(await client.text.get('f/b'), 'later');
});

test('[safety] no call gets a result from a history that went back, not even the first', async (t) => {
  const { client, clock, cluster } = await clusterAfter(t, SEEN);
  const get = async () => {
    const outcome = client.text.get('f/a').catch((error: Error) => `${error.message}: ${String(error.cause)}`);
    await clock.pass(1_000);
    return outcome;
  };
  assert.equal(await get(), 'new');
  cluster.kv = await storeAfter(PUT_BACK);
  for (const _ of [1, 2, 3]) assert.match(String(await get()), /ID mismatch: .*history went back.*restore a backup/);
  // After many elections, the cluster can no longer tell. That does not bring the history back.
  const elections = Array.from({ length: limits.timelines_max }, (_, at) => beginTimeline(at + 4));
  cluster.kv = await storeAfter([...PUT_BACK, ...elections]);
  for (const _ of [1, 2]) assert.match(String(await get()), /history went back/);
  cluster.kv = await storeAfter(ELECTED);
  await get();
  assert.equal(await get(), 'new');
});

for (const [how, check_ms, error] of [
  ['is slow', 2_000, /cluster ID mismatch/],
  ['gets no response', 100_000, /timed out/],
] as const) {
  test(`[safety] no result with a lower revision is returned if the check ${how}`, async (t) => {
    const { client, link, clock, cluster } = await clusterAfter(t, SEEN);
    await Promise.all([client.text.get('f/a'), clock.pass(100)]);
    cluster.kv = await storeAfter([...COPIED, beginTimeline(3)]);
    const answer = link.onSent;
    link.onSent = (message) => {
      const isCheck = message.requests.some(({ request }) => request.op === 'kv.timeline');
      clock.setTimeout(() => answer?.(message), isCheck ? check_ms : 0);
    };
    await Promise.all([assert.rejects(client.text.get('f/a', { timeoutMs: 50_000 }), error), clock.pass(51_000)]);
  });
}

test('a result that waits for the check is not asked for again', async (t) => {
  const { client, link, clock, cluster } = await clusterAfter(t, SEEN);
  await Promise.all([client.text.get('f/a'), clock.pass(100)]);
  cluster.kv = await storeAfter(ELECTED);
  cluster.asked = [];
  const answer = link.onSent;
  link.onSent = (message) => {
    const isOnlyCheck = message.requests.every(({ request }) => request.op === 'kv.timeline');
    clock.setTimeout(() => answer?.(message), isOnlyCheck ? 300 : 1);
  };
  const [value] = await Promise.all([client.text.get('f/b'), clock.pass(1_000)]);
  assert.equal(value, 'later');
  assert.deepEqual(cluster.asked, ['kv.range', 'kv.timeline']);
});

test('[safety] once the history is known to be lost, leases end, and no write is sent', async (t) => {
  const { client, link, clock, cluster } = await clusterAfter(t, SEEN);
  await Promise.all([client.text.get('f/a'), clock.pass(100)]);
  cluster.kv = await storeAfter(PUT_BACK);
  const answer = link.onSent;
  link.onSent = (message) => {
    if (message.requests.every(({ request }) => /range|timeline/.test(request.op))) answer?.(message);
  };
  const open = follow(client.kv.put('f/a', 'open', { timeoutMs: 60_000 }));
  await clock.pass(1);
  const lost = follow(client.lease.keepAlive(7n, { ttlMs: 60_000 }).lost);
  await clock.pass(1);
  follow(client.kv.get('z', { serializable: true }));
  await clock.pass(500);
  assert.deepEqual([open.error?.message, open.error?.maybe_applied, lost.value?.message], [MISMATCH, true, MISMATCH]);
  link.onSent = answer;
  cluster.asked = [];
  const later = follow(client.kv.put('f/a', 'later'));
  await clock.pass(0);
  assert.equal(later.state, 'open', "a caller's loop does not spin");
  await clock.pass(1_000);
  assert.deepEqual([later.error?.message, later.error?.maybe_applied], [MISMATCH, false]);
  assert.ok(!cluster.asked.includes('kv.put'));
});

test('[safety] a shorter log does not excuse a history that has lost revisions', async (t) => {
  const { client, clock, cluster } = await clusterAfter(t, SEEN);
  await Promise.all([client.text.get('f/a'), clock.pass(100)]);
  cluster.kv = await storeAfter(PUT_BACK);
  cluster.index = 1;
  for (const _ of [1, 2])
    await Promise.all([assert.rejects(client.text.get('f/a'), { message: MISMATCH }), clock.pass(1_000)]);
});

test('[safety] a serializable read with a lower revision waits for the check', async (t) => {
  const { client, clock, cluster } = await clusterAfter(t, SEEN);
  await Promise.all([client.text.get('f/a'), clock.pass(100)]);
  cluster.kv = await storeAfter([...COPIED, beginTimeline(3), put('z')]);
  const read = follow(client.text.get('f/a', { serializable: true }));
  await clock.pass(1_000);
  assert.equal(read.error?.message, MISMATCH);
});

test('after an election, a check that gets no response holds up a result only briefly', async (t) => {
  const { client, link, clock, cluster } = await clusterAfter(t, SEEN);
  await Promise.all([client.text.get('f/a'), clock.pass(100)]);
  cluster.kv = await storeAfter(ELECTED);
  const answer = link.onSent;
  link.onSent = (message) => {
    if (message.requests.some(({ request }) => request.op === 'kv.range')) answer?.(message);
  };
  const read = follow(client.text.get('f/b'));
  await clock.pass(1_000);
  assert.equal(read.value, 'later');
});

test('a question on the watch subject that a frozen member has got does not hold up the next', async (t) => {
  const { link, clock, cluster, watch, resumeAfter, heartbeat } = await clusterAfter(t, SEEN);
  const seen = await watch();
  link.onSent = undefined;
  const { request } = link;
  let questions = 0;
  link.request = async (subject, body, headers, timeout_ms) => {
    const asked = headers.get(headerNames.timeline);
    if (asked === undefined) return request(subject, body, headers, timeout_ms);
    if (++questions === 1) return new Promise(() => undefined);
    const answer = await answerFrom(cluster, { op: 'kv.timeline', body: JSON.parse(asked) as Position });
    return { ...encodeAnswer(answer, 'msgpack'), subject };
  };
  await resumeAfter(ELECTED);
  await heartbeat();
  await clock.pass(1_000);
  assert.deepEqual([seen, questions], [['later'], 2]);
});
