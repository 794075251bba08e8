/** The request handler's bounds, and its errors beyond them. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { badRequest } from '../../../common/api/errors.js';
import { namedSender, withSender } from '../../../common/api/origin.js';
import { EMPTY } from '../../../common/base/bytes.js';
import { limits } from '../../../common/limits.js';
import { type ClusterId, memberId, revision } from '../../../common/raft-types.js';
import { realClock } from '../../../server/system/clock.js';
import { timeLimitOf } from '../../../transport/client-api/headers.js';
import { RequestHandler } from '../../../transport/client-api/request-handler.js';
import type { Answer, PendingRequest, Request } from '../../../transport/ports/client-api.js';
import { type Endpoint, LEADER_ENDPOINTS, MEMBER_ENDPOINTS } from '../../../transport/subjects.js';
import { type BatchAnswer, decodeBatchAnswers, encodeBatch } from '../../../transport/wire/batch.js';
import { DECLINED, decodeAnswer, encodeRequest, headerNames, NO_HEADERS } from '../../../transport/wire/codec.js';
import { pack } from '../../../transport/wire/encoders/msgpack-encode.js';
import { createMessageBudgets } from '../../../transport/held-messages.js';
import { writeOrigins } from '../../../transport/wire/origins.js';
import { isServedBy, PROBE_BODY } from '../../../transport/wire/probe.js';
import { manualClock } from '../../client/manual-clock.js';
import { putRequest, rangeRequest } from '../../store/kv-steps.js';
import { collectingInto, idleQueue } from './collecting-handlers.js';

const MiB = 1024 * 1024;
const header = { cluster_id: 1n as ClusterId, member_id: memberId(2n), revision: 3, raft_term: 4, raft_index: 5 };

function openHandler(unsent = 0, budgets = createMessageBudgets(8 * MiB), clock = realClock) {
  const pending: PendingRequest[] = [];
  const queue = idleQueue();
  const handler = new RequestHandler({
    queue,
    handlers: { ...collectingInto(pending), successorAt: (cluster) => (cluster === '7' ? 42 : 0) },
    clock,
    sessionName: () => 'session',
    request_bytes_max: limits.request_bytes_max,
    budgets,
    maxPayload: () => 4 * MiB,
    unsentBytes: () => unsent,
  });
  const send = (endpoint: Endpoint, body: Uint8Array, headers: Readonly<Record<string, string>> = {}) => {
    const replies: Uint8Array[] = [];
    const reply = (given: Uint8Array) => replies.push(given) > 0;
    handler.receive({ endpoint, term: null, body, header: (name) => headers[name] ?? '', reply });
    return replies;
  };
  const sendToSession = (body: Uint8Array, headers = NO_HEADERS) =>
    handler.receiveAtSession('session', { body, header: (name) => headers.get(name) ?? '', reply: () => true });
  // The handler's own wait ends after a few seconds, which a busy machine may need.
  const settled = async (): Promise<void> => {
    for (let waits = 0; waits < 12 && !handler.isIdle(); waits++) await handler.settled();
    assert.ok(handler.isIdle(), 'no request stays open');
  };
  return { handler, pending, send, sendToSession, queue, settled };
}

const range = (key: Uint8Array): Request & { op: 'kv.range' } => ({ op: 'kv.range', body: rangeRequest(key) });
const put: Request = { op: 'kv.put', body: putRequest(Uint8Array.of(1), Uint8Array.of(2)) };

/** The answer to a range: one key so often, with this value. */
const found = (value: Uint8Array, count = 1): Answer => {
  const kv = { key: Uint8Array.of(1), create_revision: 1, mod_revision: 1, version: 1, value, lease: 0n };
  const body = { revision: revision(3), kvs: Array<typeof kv>(count).fill(kv), more: false, count };
  return { ok: true, header, result: { op: 'kv.range', body } };
};
const written: Answer = {
  ok: true,
  header,
  result: { op: 'kv.put', body: { revision: revision(3), prev_kv: null, lease: 0n } },
};

const messageOf = (answer: Answer): string => (answer.ok ? '' : answer.error.message);

test('requests whose messages fill the byte bound are waited for; one more is refused, until there is capacity', () => {
  const { pending, send } = openHandler();
  const body = encodeRequest(range(new Uint8Array(MiB)), 'msgpack');
  const most = Math.floor(limits.requests_waiting_bytes_max / body.length);
  for (let n = 0; n < most; n++) assert.deepEqual(send('kv.range', body), []);
  assert.equal(pending.length, most);
  const [refused] = send('kv.range', body);
  assert.equal(messageOf(decodeAnswer('kv.range', refused ?? body)), 'etcdserver: too many requests');
  const [refusedBatch] = send(
    'batch',
    encodeBatch(
      { client: new Uint8Array(16), requests: [{ number: 1, since: 0, request: range(new Uint8Array(MiB)) }] },
      'msgpack',
    ),
  );
  assert.equal(messageOf(decodeAnswer('kv.range', refusedBatch ?? body)), 'etcdserver: too many requests');
  pending[0]?.answer(found(Uint8Array.of(1)));
  assert.deepEqual(send('kv.range', body), [], 'there is capacity again');
});

test('a batch holds its bytes until its last answer', () => {
  const { pending, send } = openHandler();
  const requests = [1, 2].map((number) => ({ number, since: 0, request: range(new Uint8Array(MiB)) }));
  const body = encodeBatch({ client: new Uint8Array(16), requests }, 'msgpack');
  const most = Math.floor(limits.requests_waiting_bytes_max / body.length);
  for (let n = 0; n < most; n++) send('batch', body);
  assert.equal(pending.length, 2 * most);
  pending[0]?.answer(found(Uint8Array.of(1)));
  assert.equal(send('batch', body).length, 1, 'still full');
  pending[1]?.answer(found(Uint8Array.of(1)));
  assert.equal(send('batch', body).length, 0);
});

test('long transactions wait for their answers only as far as the heap allows', () => {
  const { pending, send } = openHandler();
  const success = Array.from({ length: 6_000 }, () => ({ put: putRequest('k') }));
  const body = encodeRequest({ op: 'kv.txn', body: { compare: [], success, failure: [] } }, 'msgpack');
  assert.deepEqual(send('kv.txn', body), []);
  assert.equal(messageOf(decodeAnswer('kv.txn', send('kv.txn', body)[0] ?? body)), 'etcdserver: too many requests');
  pending[0]?.answer({ ok: true, header, truncated: true });
  assert.deepEqual(send('kv.txn', body), []);
});

test("a long transaction is rejected while those of the process's other API fill the budget", () => {
  const budgets = createMessageBudgets(8 * MiB);
  const { send } = openHandler(0, budgets);
  const success = Array.from({ length: 6_000 }, () => ({ put: putRequest('k') }));
  const body = encodeRequest({ op: 'kv.txn', body: { compare: [], success, failure: [] } }, 'msgpack');
  const release = budgets.transactions.hold({ pairs: 6_000, bytes: 0 });
  assert.equal(messageOf(decodeAnswer('kv.txn', send('kv.txn', body)[0] ?? body)), 'etcdserver: too many requests');
  release();
  assert.deepEqual(send('kv.txn', body), []);
});

test("a request's deadline counts from its arrival, and only a timeout header gives it one", () => {
  const { pending, send } = openHandler();
  const before_ms = realClock.now_ms();
  send('kv.put', encodeRequest(put, 'msgpack'), { 'Quorate-Timeout-Ms': '60000' });
  const after_ms = realClock.now_ms();
  send('kv.put', encodeRequest(put, 'msgpack'));
  const [timed, untimed] = pending;
  const deadline_ms = timed?.deadline_ms ?? 0;
  assert.ok(deadline_ms >= before_ms + 60_000 && deadline_ms <= after_ms + 60_000);
  assert.deepEqual([untimed?.deadline_ms, untimed?.timeout_ms], [undefined, limits.request_timeout_ms]);
});

test('a malformed timeout fails a request, but not the opening of a stream', () => {
  const at = (endpoint: Endpoint) =>
    timeLimitOf({ endpoint, term: null, body: new Uint8Array(0), header: () => '5s', reply: () => true }, 0);
  assert.throws(() => at('kv.put'), /must be a whole number/);
  assert.equal(at('watch.create').deadline_ms, undefined);
});

test('answers of many small pairs wait to be encoded only as far as the heap allows, and one always does', async () => {
  const { pending, send, settled } = openHandler();
  const request = () => send('kv.range', encodeRequest(range(Uint8Array.of(1)), 'msgpack'));
  const replies = [request(), request()];
  for (const each of pending) each.answer(found(Uint8Array.of(1), 10_000));
  await settled();
  replies.push(request());
  pending[2]?.answer(found(Uint8Array.of(1), 10_000));
  await settled();
  const messages = replies.map(([reply = new Uint8Array(0)]) => messageOf(decodeAnswer('kv.range', reply)));
  assert.deepEqual(messages, ['', 'etcdserver: too many requests', '']);
});

test('while too much was sent and has not passed, large answers are refused, and small ones leave', () => {
  const { pending, send } = openHandler(limits.answers_unsent_bytes_max);
  const pieces = { 'Quorate-Pieces': 'yes' };
  const large = send('kv.range', encodeRequest(range(Uint8Array.of(1)), 'msgpack'), pieces);
  pending[0]?.answer(found(new Uint8Array(MiB)));
  assert.equal(messageOf(decodeAnswer('kv.range', large[0] ?? new Uint8Array(0))), 'etcdserver: too many requests');
  const small = send('kv.put', encodeRequest(put, 'msgpack'), pieces);
  pending[1]?.answer(written);
  assert.ok(decodeAnswer('kv.put', small[0] ?? new Uint8Array(0)).ok);

  const requests = [range(Uint8Array.of(1)), put].map((request, n) => ({ number: n + 1, since: 0, request }));
  const batch = send('batch', encodeBatch({ client: new Uint8Array(16), requests }, 'msgpack'), pieces);
  pending[2]?.answer(found(new Uint8Array(MiB)));
  pending[3]?.answer(written);
  const operationOf = (number: number) => requests[number - 1]?.request.op;
  const answers: readonly BatchAnswer[] = decodeBatchAnswers(batch[0] ?? new Uint8Array(0), operationOf).answers;
  assert.deepEqual(
    answers.map(({ answer }) => messageOf(answer)),
    ['etcdserver: too many requests', ''],
  );
});

test('an answer whose JSON is longer than any text can be is an error, not the end of the node', async () => {
  const { pending, send, settled } = openHandler();
  const control = new Uint8Array(92 * MiB).fill(1);
  const pieces = { 'Quorate-Pieces': 'yes' };
  const replies = send('kv.range', new TextEncoder().encode('{"key":"a","range_end":"b"}'), pieces);
  pending[0]?.answer(found(control));
  await settled();
  assert.match(messageOf(decodeAnswer('kv.range', replies[0] ?? control)), /^quorate: the answer is too large/);
});

test('[safety] a read-only client renews no lease and chooses no leader: batch.read takes neither', () => {
  const { pending, send } = openHandler();
  const requests: Request[] = [
    { op: 'lease.keepalive', body: { ids: [1n] } },
    { op: 'lease.timetolive', body: { id: 1n, keys: false } },
    { op: 'lease.list', body: {} },
    { op: 'maintenance.moveleader', body: { target: memberId(1n) } },
  ];
  const batch = { client: null, requests: requests.map((request, n) => ({ number: n + 1, since: 0, request })) };
  const replies = send('batch.read', encodeBatch(batch, 'msgpack'));
  assert.deepEqual(
    pending.map(({ request }) => request.op),
    ['lease.timetolive', 'lease.list'],
  );
  for (const each of pending) each.answer(written);
  const answers = replies.flatMap((body) => decodeBatchAnswers(body, () => 'kv.put').answers);
  for (const [number, op] of [
    [1, 'lease.keepalive'],
    [4, 'maintenance.moveleader'],
  ] as const) {
    const refused = answers.find((each) => each.number === number)?.answer;
    assert.equal(refused && messageOf(refused), `quorate: batch.read: ${op} given; only reads are allowed`);
  }
});

test('[safety] no endpoint takes the body of a probe for a request', async () => {
  const { pending, send } = openHandler();
  const bodies = [PROBE_BODY];
  const request = (_subject: string, body: Uint8Array) => {
    bodies.push(body);
    return Promise.reject(new Error('not sent'));
  };
  await isServedBy({ request }, 'subject', '1');
  assert.equal(bodies.length, 2);
  for (const endpoint of [...LEADER_ENDPOINTS, ...MEMBER_ENDPOINTS]) {
    for (const body of bodies) {
      const answers = send(endpoint, body).map((reply) => decodeAnswer('kv.put', reply));
      assert.deepEqual(
        answers.map((answer) => answer.ok || answer.error.code),
        ['InvalidArgument'],
        endpoint,
      );
    }
  }
  assert.deepEqual(pending, []);
});

test('[safety] a lock whose answer our client turns down is released, unless it was acknowledged before', async () => {
  const isReleased = async (sender: Record<string, string>, headers: typeof DECLINED, ...messages: Uint8Array[]) => {
    const clock = manualClock();
    const { pending, send, sendToSession } = openHandler(0, undefined, clock);
    send('lock.lock', pack({ name: 'job' }), sender);
    const body = { revision: revision(3), key: Uint8Array.of(1), rev: 3, lease: 7n };
    pending[0]?.answer({ ok: true, header, result: { op: 'lock.lock', body } });
    for (const message of messages) sendToSession(message, headers);
    await clock.pass(limits.request_timeout_ms);
    return pending.some(({ request }) => request.op === 'lease.revoke');
  };
  const neverAcknowledges = { [headerNames.pieces]: 'yes' };
  const unmarked = { ...neverAcknowledges, [headerNames.acknowledges]: 'yes' };
  const current = { ...unmarked, [headerNames.marksDeclines]: 'yes' };
  assert.equal(await isReleased(current, DECLINED, EMPTY), true);
  assert.equal(await isReleased(current, DECLINED, pack({}), EMPTY), false);
  // Without the header, it may be another subscriber's confirmation.
  assert.equal(await isReleased(current, NO_HEADERS, EMPTY), false);
  assert.equal(await isReleased({}, NO_HEADERS, EMPTY), false);
  assert.equal(await isReleased(neverAcknowledges, NO_HEADERS, EMPTY), false);
  assert.equal(await isReleased(unmarked, NO_HEADERS, EMPTY), false);
});

test('an answer that cannot be encoded fails its request alone, whether small, batched or large', async () => {
  const { pending, send, settled } = openHandler();
  const broken = (count: number): Answer => {
    const answer = found(Uint8Array.of(1), count);
    if (!answer.ok || 'truncated' in answer || answer.result.op !== 'kv.range') return assert.fail();
    Object.defineProperty(answer.result.body.kvs[0], 'version', { get: () => assert.fail('unreadable') });
    return answer;
  };
  const request = range(Uint8Array.of(1));
  const singles = [1, 5_000].map((count) => {
    const replies = send('kv.range', encodeRequest(request, 'json'));
    pending.pop()?.answer(broken(count));
    return replies;
  });
  const requests = [1, 2].map((number) => ({ number, since: 0, request }));
  const batched = send('batch', encodeBatch({ client: null, requests }, 'msgpack'));
  pending[0]?.answer(broken(1));
  pending[1]?.answer(found(Uint8Array.of(1)));
  await settled();
  for (const [reply = Uint8Array.of()] of singles)
    assert.match(messageOf(decodeAnswer('kv.range', reply)), /unreadable/);
  const answers = batched.flatMap((body) => decodeBatchAnswers(body, () => 'kv.range').answers);
  assert.deepEqual(
    answers.map(({ answer }) => (answer.ok ? 'ok' : answer.error.code)),
    ['Internal', 'ok'],
  );
});

test('only a few large answers are encoded at a time, and the others follow', async () => {
  const { pending, send, settled, queue } = openHandler();
  const count = 3 * limits.large_answers_encoding_max;
  const replies = Array.from({ length: count }, () => send('kv.range', encodeRequest(range(Uint8Array.of(1)), 'json')));
  for (const each of pending) each.answer(found(new Uint8Array(300_000)));
  await new Promise((resolve) => setImmediate(resolve));
  assert.equal(queue.size, count - limits.large_answers_encoding_max);
  await settled();
  assert.ok(replies.every(([reply]) => reply !== undefined && reply.length > 300_000));
});

test('a request with a malformed header leaves nothing open', async () => {
  const batch = { client: new Uint8Array(16), requests: [{ number: 1, since: 0, request: put }] };
  const bodies = { 'kv.put': encodeRequest(put, 'msgpack'), batch: encodeBatch(batch, 'msgpack') };
  for (const malformed of Object.values(headerNames)) {
    const { handler, pending } = openHandler();
    const header = (name: string): string => {
      if (name === malformed) throw badRequest('given twice');
      return '';
    };
    for (const endpoint of ['kv.put', 'batch'] as const)
      handler.receive({ endpoint, term: null, body: bodies[endpoint], header, reply: () => true });
    for (const each of pending) {
      each.batch?.held(put);
      each.answer(written);
    }
    await handler.settled();
    assert.ok(handler.isIdle(), malformed);
  }
});

test("the rejection of another cluster's client says whether this cluster has replaced that one", () => {
  const { handler } = openHandler();
  handler.serve(header.cluster_id);
  const replies: unknown[] = [];
  for (const cluster of ['7', '8']) {
    handler.receive({
      endpoint: 'kv.put',
      term: null,
      body: encodeRequest(put, 'json'),
      header: (name) => (name === headerNames.clusterId ? cluster : ''),
      reply: (_, headers) => replies.push([headers?.get(headerNames.successorAt), headers?.has(headerNames.error)]) > 0,
    });
  }
  assert.deepEqual(replies, [
    ['42', true],
    ['0', true],
  ]);
});

test('each write of a batch has its own group and sender', () => {
  const { pending, send } = openHandler();
  const requests = [1, 2, 3].map((number) => ({ number, since: 0, request: put }));
  const senders = ['a', 'a', 'b'].map(namedSender);
  send('batch', encodeBatch({ client: new Uint8Array(16), requests }, 'msgpack'), {
    [headerNames.groups]: '1:7,1:,1:9',
    [headerNames.origins]: writeOrigins(senders.map((sender) => ({ origin: withSender('||', sender) }))),
  });
  assert.deepEqual(
    pending.map(({ group }) => group),
    [7, undefined, 9],
  );
  assert.deepEqual(
    pending.map(({ sender }) => sender),
    senders,
  );
});

test('each wait for open requests ends with the last answer, or at its limit', async () => {
  const clock = manualClock();
  const { handler, pending, send } = openHandler(0, undefined, clock);
  for (const isAnswered of [true, true, false]) {
    for (let count = 0; count < 2; count++) send('kv.put', encodeRequest(put, 'msgpack'));
    let ended = 0;
    for (let count = 0; count < 2; count++) void handler.settled().then(() => ended++);
    pending.pop()?.answer(written);
    await clock.pass(1);
    assert.equal(ended, 0);
    if (isAnswered) pending.pop()?.answer(written);
    await clock.pass(isAnswered ? 1 : limits.drain_max_ms);
    assert.equal(ended, 2);
  }
});
