/** A new cluster has the name of the one that a client talked to: what the old one had ends, new work goes on. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { errorOf } from '../../../common/api/errors.js';
import type { ClusterId } from '../../../common/raft-types.js';
import { watchResponse } from '../../../common/api/watch-types.js';
import type { Answer, Request } from '../../../transport/ports/client-api.js';
import { encodeError, headerNames } from '../../../transport/wire/codec.js';
import { benchOf, clientOver, errorOfCall, follow } from '../client-of.js';
import { manualClock, sameChance, turn } from '../manual-clock.js';
import { okAnswer, scriptedLink, type Sent } from '../scripted-link.js';
import { putAt } from '../watch/model-member.js';

const MISMATCH = 'etcdserver: cluster ID mismatch';
const NEXT = 99n as ClusterId;

/** The new cluster's log is short. */
function answerOfNext(request: Request): Answer {
  const answer = okAnswer(request, NEXT);
  return answer.ok ? { ...answer, header: { ...answer.header, raft_index: 3 } } : answer;
}

const clusterOf = (message: Sent): string | undefined => message.headers.get(headerNames.clusterId);

/** As its nodes do: what names another cluster is refused. */
function actAsNext(message: Sent): void {
  if (clusterOf(message) === undefined || clusterOf(message) === String(NEXT)) message.answerAll(answerOfNext);
  else message.refuse('ClusterIDMismatch');
}

/** As a cluster does that has the name, and this `successorAt`. */
const actingAt = (successorAt: number) => (message: Sent) => {
  if (clusterOf(message) !== String(0xc0ffee)) actAsNext(message);
  else message.refuse('ClusterIDMismatch', { [headerNames.successorAt]: String(successorAt) });
};

test('[safety] when the cluster is replaced, open calls fail, and only new calls go to the new cluster', async () => {
  const { client, link, clock } = await benchOf();
  link.onSent = actAsNext;
  const [put, get] = [client.kv.put('old', '1'), client.kv.get('old')].map(errorOfCall);
  await clock.pass(3_100);
  assert.deepEqual([(await put)?.message, (await put)?.maybe_applied], [MISMATCH, true]);
  assert.deepEqual([(await get)?.message, (await get)?.maybe_applied], [MISMATCH, false]);
  const before = link.sent.splice(0);
  assert.ok(before.length > 1 && before.every((message) => clusterOf(message) === String(0xc0ffee)));

  await client.kv.put('new', '1');
  const [first, second, ...more] = link.sent;
  assert.deepEqual(more, []);
  assert.deepEqual([first?.requests[0]?.request.op, first && clusterOf(first)], ['kv.range', undefined]);
  assert.deepEqual([second?.requests.length, second && clusterOf(second)], [1, String(NEXT)]);
  assert.equal(second?.requests[0]?.since, 3, 'the log index begins anew');
  await client.close();
});

test('[safety] when the cluster is replaced, leases and even unread watches end with that reason', async () => {
  const { client, link, clock } = await benchOf({ watchBufferBytes: 1 });
  const [idle, full] = [client.watch('idle'), client.watch('full')];
  await turn();
  const [stream] = link.opened;
  stream?.send({ number: 1, heartbeat: null, responses: [watchResponse([1], 5, { created: true })] });
  stream?.send({ number: 2, heartbeat: null, responses: [watchResponse([2], 5, { created: true })] });
  await Promise.all([idle.created, full.created]);
  stream?.send({ number: 3, heartbeat: null, responses: [watchResponse([2], 6, { events: [putAt(6)] })] });
  const ended = new Promise<Error>((resolve) => idle.on('error', resolve));
  link.onSent = actAsNext;
  const kept = client.lease.keepAlive(7n, { ttlMs: 60_000 });
  await clock.pass(5_000);
  assert.equal((await ended).message, MISMATCH);
  assert.equal((await kept.lost).message, MISMATCH);
  const reader = full[Symbol.asyncIterator]();
  assert.equal(((await reader.next()).value as { header: { revision: number } }).header.revision, 6, 'what it had');
  await assert.rejects(reader.next(), { message: MISMATCH });

  const again = client.watch('idle');
  await turn();
  assert.equal(link.opened.at(-1)?.create.after_index, 0, 'the new cluster is not waited for up to an old index');
  await again.cancel();
  await client.close();
});

/** The client has seen revision 5. A cluster that was not restored says 0. */
for (const [successorAt, objection] of [
  [0, /a new cluster has taken this name/],
  [4, /at revision 4 has taken this name, but revision 5 was seen/],
  [5, undefined],
  [6, undefined],
] as const) {
  test(`[safety] a successor at revision ${successorAt} is ${objection ? 'refused' : 'followed'}`, async () => {
    const { client, link, clock } = await benchOf();
    link.onSent = actingAt(successorAt);
    const put = async () => {
      const outcome = follow(client.kv.put('k', '', { timeoutMs: 60_000 }));
      await clock.pass(3_500);
      return outcome;
    };
    const kept = follow(client.lease.keepAlive(7n, { ttlMs: 60_000 }).lost);
    assert.deepEqual([(await put()).error?.message, kept.value?.message], [MISMATCH, MISMATCH]);
    const next = await put();
    if (objection === undefined) assert.equal(next.state, 'ok');
    else {
      assert.match(String(next.error?.cause), objection);
      assert.ok(link.sent.every((message) => clusterOf(message) === String(0xc0ffee)));
      link.onSent = (message) => message.answerAll();
      assert.equal((await put()).state, 'ok', 'it goes on when its own cluster is back');
    }
    await client.close();
  });
}

test('a cluster that is only without a leader for a while is kept', async () => {
  const { client, link, clock } = await benchOf();
  link.onSent = (message) => message.refuse('ClusterIDMismatch');
  const call = client.kv.put('k', '1');
  await clock.pass(2_500);
  link.onSent = (message) => message.answerAll();
  await clock.pass(2_000);
  await call;
  link.onSent = (message) => message.refuse('ClusterIDMismatch');
  const later = errorOfCall(client.kv.put('k', '2', { timeoutMs: 2_500 }));
  await clock.pass(2_600);
  assert.equal((await later).message, MISMATCH);
  assert.ok(link.sent.every((message) => clusterOf(message) === String(0xc0ffee)));
  await client.close();
});

test('a client that has refused a new cluster says why, and follows a restore that comes later', async () => {
  const { client, link, clock } = await benchOf();
  link.onSent = actingAt(0);
  const short = follow(client.kv.get('k', { timeoutMs: 1_000 }));
  follow(client.kv.get('k'));
  await clock.pass(3_500);
  assert.match(String(short.error?.cause), /a new cluster has taken this name/);
  link.onSent = (message) => void clock.setTimeout(() => message.answerAll(), 100);
  const own = follow(client.kv.get('k'));
  await clock.pass(1_000);
  assert.equal(own.state, 'ok', 'earlier rejections fail no later call');
  link.onSent = actingAt(0);
  follow(client.kv.get('k'));
  await clock.pass(1_000);
  link.onSent = actingAt(9);
  await clock.pass(3_000);
  assert.equal((await client.kv.get('k')).header.clusterId, NEXT);
  await client.close();
});

test('[safety] a client that only watches does not follow a new cluster either', async () => {
  const { client, link, clock } = await benchOf();
  link.stream = (subject, _body, _headers, handlers) => {
    const { body, headers } = encodeError(errorOf('ClusterIDMismatch'), 'msgpack');
    const refusal = { subject, body, headers: new Map([...headers, [headerNames.successorAt, '0']]) };
    clock.setTimeout(() => handlers.message(refusal), 1);
    return { close: () => undefined };
  };
  const created = follow(client.watch('k').created);
  await clock.pass(5_000);
  assert.match(String(created.error?.cause), /a new cluster has taken this name/);
  await client.close();
});

test('a connection that only observes follows any cluster of its name', async () => {
  const [link, clock] = [scriptedLink(), manualClock()];
  const options = { link, clock, random: sameChance };
  const client = await clientOver(options, () => assert.fail(), { followsAnyHistory: true });
  link.onSent = (message) => message.answerAll();
  await client.kv.get('k');
  link.onSent = actingAt(0);
  await Promise.all([errorOfCall(client.kv.get('k')), clock.pass(3_500)]);
  const next = follow(client.kv.get('k'));
  await clock.pass(100);
  assert.equal(next.value?.header.clusterId, NEXT);
  await client.close();
});
