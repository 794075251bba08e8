/** Which calls of a node's etcd API are served locally, which are forwarded over NATS, and what a retry keeps. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { openClusterClient } from '../../server/cluster-client/cluster-client.js';
import { defaultRange, defaultWatch } from '../../common/api/default-requests.js';
import { errorOf } from '../../common/api/errors.js';
import { ANONYMOUS, type Principal, principalOf, userBy, type UserPrincipal } from '../../common/api/principal.js';
import { writeToken } from '../../common/auth/tokens.js';
import { type ClusterId, index, memberId, term } from '../../common/raft-types.js';
import type { WatcherCallbacks } from '../../transport/etcd-api/cluster-port.js';
import { createServiceContext } from '../../transport/etcd-api/service-context.js';
import type { Caller } from '../../transport/etcd-api/service-types.js';
import type { PendingRequest, Request } from '../../transport/ports/client-api.js';
import { LinkError } from '../../transport/ports/link.js';
import type { NodeStatus } from '../../transport/ports/own-node.js';
import { headerNames } from '../../transport/wire/codec.js';
import { decodeOpening } from '../../transport/wire/watch-requests.js';
import { bytesOf } from '../store/kv-steps.js';
import { follow } from '../client/client-of.js';
import { manualClock, turn } from '../client/manual-clock.js';
import { noAnswer, okAnswer, type ScriptedLink, scriptedLink, TERM } from '../client/scripted-link.js';
import { only } from '../model/replace.js';

const range: Request = { op: 'kv.range', body: defaultRange(bytesOf('a')) };
const write: Request = { op: 'kv.compact', body: { revision: 1, physical: false } };
const move: Request = { op: 'maintenance.moveleader', body: { target: memberId(2n) } };
const leading: NodeStatus = {
  cluster: 0xc0ffeen as ClusterId,
  term: term(TERM),
  commit: index(40),
  isReady: true,
  isLeader: true,
};

const tokenOf = (user: UserPrincipal, expires_ms = 60_000): string =>
  writeToken({ user, expires_ms }, () => 'signature');
const bob = userBy('certificate', 'bob');
const BOBS_TOKEN = principalOf(tokenOf(bob, 2_000));

async function apiOf(status: NodeStatus | null) {
  const [link, clock] = [scriptedLink(), manualClock()];
  const nats = { probes: 0, says: 'noResponders' as LinkError['reason'] };
  const request = link.request.bind(link);
  link.request = (subject, body, headers, timeout_ms) => {
    if (!headers.has(headerNames.probe)) return request(subject, body, headers, timeout_ms);
    nats.probes++;
    return Promise.reject(new LinkError(nats.says, nats.says));
  };
  const own = { status, received: [] as PendingRequest[], stepDown: (): void => undefined };
  const node = {
    status: () => own.status,
    request: (pending: PendingRequest) => void own.received.push(pending),
    watch: () => assert.fail('no watch'),
    vouchFor: tokenOf,
    identify: (principal: Principal) => (principal === BOBS_TOKEN ? bob : assert.fail('only a watcher is identified')),
    onStepDown: (listener: () => void) => void (own.stepDown = listener),
  };
  const api = await openClusterClient(link, 'quorate', { name: 'n1', node }, clock);
  const call = async (request: Request) => {
    const outcome = follow(api.request(request, { principal: ANONYMOUS, timeout_ms: 5_000, member: 'n1' }));
    await turn();
    return { outcome, pending: own.received.pop() };
  };
  return { link, clock, nats, own, call, api };
}

test('a leader serves reads and writes locally, and a read waits for the index of an earlier response', async () => {
  const { link, call } = await apiOf(leading);
  const written = await call(write);
  const answer = okAnswer(write);
  written.pending?.answer(answer);
  await turn();
  assert.equal(written.outcome.value, answer);
  assert.equal(written.pending?.principal, ANONYMOUS);
  assert.equal((await call(range)).pending?.after_index, answer.ok && answer.header.raft_index);
  assert.deepEqual(link.sent, []);
});

test('a follower serves reads and forwards writes, and a starting node forwards reads too', async () => {
  const follower = await apiOf({ ...leading, isLeader: false });
  assert.ok((await follower.call(range)).pending);
  assert.equal((await follower.call(write)).pending, undefined);
  assert.equal(follower.link.sent[0]?.subject, 'quorate.batch');
  const starting = await apiOf(null);
  assert.equal((await starting.call(range)).pending, undefined);
  assert.equal(starting.link.sent.length, 1);
});

/** The operation and the `since` of each request that was sent over NATS. */
const sentOver = (link: ScriptedLink) =>
  link.sent.flatMap(({ requests }) => requests.map(({ request, since }) => [request.op, since]));

test('a follower forwards a write at once with its commit index and cluster id, even after a pause', async () => {
  const follower = { ...leading, isLeader: false };
  const { link, clock, own, call } = await apiOf(follower);
  await call(write);
  assert.equal(link.sent[0]?.headers.get(headerNames.clusterId), String(0xc0ffee));
  link.sent[0]?.answerAll();
  await clock.pass(10_000);
  own.status = { ...follower, commit: index(900_000) };
  await call(write);
  assert.deepEqual(sentOver(link), [
    [write.op, 40],
    [write.op, 900_000],
  ]);
});

test('a node that is starting or knows no leader reads the index before it forwards a write', async () => {
  for (const status of [{ ...leading, isLeader: false, isReady: false }, null]) {
    const { link, call } = await apiOf(status);
    await call(write);
    assert.deepEqual(sentOver(link), [['kv.range', 0]]);
  }
});

test("a write that expires because its follower lags is sent again with the leader's index", async () => {
  const { link, call } = await apiOf({ ...leading, isLeader: false });
  link.onSent = (sent) =>
    sent.answerAll((request) => (sent.requests[0]?.since === 40 ? noAnswer('RequestExpired') : okAnswer(request)));
  const { outcome } = await call(write);
  while (outcome.state === 'open') await turn();
  assert.deepEqual([outcome.state, sentOver(link).map(([op]) => op)], ['ok', [write.op, 'kv.range', write.op]]);
});

test('[safety] a write that expires after two deliveries is not resent, and may have been applied', async () => {
  const { link, clock, call } = await apiOf({ ...leading, isLeader: false });
  const { outcome } = await call(write);
  link.onSent = (sent) => sent.answerAll(() => noAnswer('RequestExpired'));
  await clock.pass(4_000);
  assert.deepEqual([outcome.error?.message, outcome.error?.maybe_applied], [errorOf('RequestExpired').message, true]);
  assert.deepEqual(sentOver(link), [
    [write.op, 40],
    [write.op, 40],
  ]);
});

test('a follower probes for a late response after 50 ms, or as soon as it loses that leader', async () => {
  for (const [change, wait_ms] of [
    [{}, 30],
    [{ isReady: false }, 10],
    [{ term: term(TERM + 1) }, 10],
  ] as const) {
    const follower = { ...leading, isLeader: false };
    const { link, clock, own, call } = await apiOf(follower);
    await call(range).then(({ pending }) => pending?.answer(okAnswer(range)));
    await turn();
    await call(write);
    await clock.pass(30);
    assert.deepEqual([link.sent.length, link.probed.length], [1, 0]);
    own.status = { ...follower, ...change };
    await clock.pass(wait_ms);
    assert.ok(link.probed.length > 0, JSON.stringify(change));
  }
});

test('a call that requires a leader requests the status only if its node knows no leader', async () => {
  for (const isReady of [true, false]) {
    const { api, clock, own } = await apiOf({ ...leading, isLeader: false, isReady });
    const context = createServiceContext({ cluster: api, clock, member: 'n1', version: '', message_bytes_max: 0 });
    own.received.length = 0;
    const caller = { principal: ANONYMOUS, remaining_ms: 5_000, requireLeader: true, connection: {} } as Caller;
    follow(context.request(range, caller));
    await turn();
    assert.deepEqual(
      own.received.map(({ request }) => request.op),
      [isReady ? 'kv.range' : 'maintenance.status'],
    );
  }
});

test('[safety] a write that is retried over NATS keeps its id, index, cluster and unknown outcome', async () => {
  const { link, clock, call } = await apiOf(leading);
  const { outcome, pending } = await call(write);
  assert.equal(pending?.id?.since, 40);
  pending.answer(noAnswer('LeaderChanged', true));
  await turn();
  const [sent] = link.sent;
  assert.deepEqual(sent?.requests, [{ number: pending.id.number, since: 40, request: write }]);
  assert.deepEqual(sent.client, pending.id.client);
  assert.equal(sent.headers.get(headerNames.clusterId), String(0xc0ffee));
  link.onSent = (each) => each.fail('noResponders');
  sent.fail('noResponders');
  await clock.pass(5_100);
  assert.equal(outcome.error?.maybe_applied, true);
});

test('after a step-down, a prompt response is used, and an unanswered write goes to the new leader', async () => {
  const { link, clock, own, call } = await apiOf(leading);
  const [soon, never] = [await call(write), await call(write)];
  own.stepDown();
  await clock.pass(50);
  soon.pending?.answer(okAnswer(write));
  await clock.pass(500);
  const resent = link.sent.flatMap(({ requests }) => requests.map(({ number }) => number));
  assert.deepEqual([soon.outcome.state, resent], ['ok', [never.pending?.id?.number]]);
});

test('a read that the node cannot serve is forwarded, but a final error or a leader transfer is not', async () => {
  for (const [request, error, messages] of [
    [range, 'NoLeader', 1],
    [range, 'NotSupportedForLearner', 1],
    [range, 'Timeout', 1],
    [range, 'Compacted', 0],
    [write, 'Compacted', 0],
    [move, 'NotLeader', 0],
    [move, 'LeaderChanged', 0],
  ] as const) {
    const { link, call } = await apiOf(leading);
    const { outcome, pending } = await call(request);
    pending?.answer(noAnswer(error));
    await turn();
    assert.equal(link.sent.length, messages, error);
    assert.equal(outcome.error?.message, messages === 0 ? errorOf(error).message : undefined);
  }
});

test('a serializable read waits for a just-forwarded write, but only once while the node is behind', async () => {
  const follower = { ...leading, isLeader: false };
  const { link, clock, own, call } = await apiOf(follower);
  const forward = async (at: number): Promise<void> => {
    link.onSent = (sent) =>
      sent.answerAll((request) => {
        const answer = okAnswer(request);
        return answer.ok ? { ...answer, header: { ...answer.header, raft_index: index(at) } } : answer;
      });
    const { outcome } = await call(write);
    while (outcome.state === 'open') await turn();
  };
  const read = async () => (await call({ op: 'kv.range', body: { ...range.body, serializable: true } })).pending;
  await forward(41);
  assert.equal((await read())?.after_index, 41);
  await clock.pass(1_000);
  assert.equal((await read())?.after_index, 0);
  await forward(42);
  (await read())?.answer(noAnswer('Timeout'));
  await forward(43);
  assert.equal((await read())?.after_index, 0);
  own.status = { ...follower, commit: index(42) };
  assert.equal((await read())?.after_index, 43);
});

test('the write of an abandoned Lock call is resent under its id, long after its deadline', async () => {
  const { link, clock, own, api } = await apiOf(leading);
  const caller = new AbortController();
  follow(api.contend(bytesOf('job'), 5n, null, { principal: ANONYMOUS, signal: caller.signal }));
  await turn();
  caller.abort();
  await clock.pass(6_000);
  const pending = own.received.pop();
  pending?.answer(noAnswer('Timeout', true));
  await clock.pass(12_000);
  const before = link.sent.length;
  await clock.pass(3_000);
  const resent = link.sent.slice(before).flatMap(({ requests }) => requests.map(({ number }) => number));
  assert.ok(resent.includes(pending?.id?.number ?? -1));
});

test("a certificate's user reaches the own node as it is, and any other member in a token", async () => {
  const principal = userBy('certificate', 'anna');
  const { link, own, api } = await apiOf(leading);
  for (const request of [range, write]) follow(api.request(request, { principal, timeout_ms: 5_000 }));
  await turn();
  assert.deepEqual(
    own.received.map((pending) => pending.principal),
    [principal, principal],
  );
  own.status = { ...leading, isLeader: false };
  follow(api.request(write, { principal, timeout_ms: 5_000 }));
  follow(api.contend(bytesOf('job'), 5n, null, { principal, signal: new AbortController().signal }));
  await turn();
  const tokens = link.sent.flatMap(({ headers, requests }) =>
    requests.map(({ token }) => token ?? headers.get(headerNames.token)),
  );
  assert.deepEqual(tokens, [tokenOf(principal), tokenOf(principal)]);
});

test("a watcher goes to another member with the node's token, also if its caller has one", async (t) => {
  for (const principal of [bob, BOBS_TOKEN]) {
    const { link, clock, api } = await apiOf(null);
    const stream = t.mock.method(link, 'stream');
    link.onSent = (sent) => sent.answerAll();
    api.watch(defaultWatch({ key: bytesOf('a'), range_end: bytesOf('') }), principal, only<WatcherCallbacks>({}));
    await clock.pass(100);
    const [, body, headers] = stream.mock.calls.at(-1)?.arguments ?? assert.fail('no stream was opened');
    assert.equal(headers.get(headerNames.token) ?? decodeOpening(body).token, tokenOf(bob));
  }
});

test('the node serves no call that is aborted, names another member, or is overtaken by a step-down', async () => {
  const { link, own, api } = await apiOf(leading);
  const options = { principal: ANONYMOUS, timeout_ms: 5_000 };
  const aborted = follow(api.request(write, { ...options, signal: AbortSignal.abort() }));
  follow(api.request({ op: 'maintenance.status', body: {} }, { ...options, member: 'n2' }));
  follow(api.request(write, options));
  own.status = { ...leading, isLeader: false };
  await turn();
  assert.deepEqual([own.received, aborted.state], [[], 'failed']);
  assert.ok(link.sent.some(({ subject }) => subject.includes('.n2.')));
});

test('the node has a second for a read, the whole time for the rest, and a late failure is final', async () => {
  for (const [request, timeout_ms] of [
    [range, 1_000],
    [write, 5_000],
    [move, 5_000],
  ] as const) {
    const { link, clock, call } = await apiOf(leading);
    const { outcome, pending } = await call(request);
    assert.deepEqual([pending?.timeout_ms, pending?.deadline_ms], [timeout_ms, clock.now_ms() + 5_000]);
    await clock.pass(5_000);
    const error = errorOf('Timeout', request === write);
    pending?.answer(noAnswer(error));
    await turn();
    assert.equal(outcome.error, error);
    assert.deepEqual(link.sent, []);
  }
});

test('the NATS permission probe is cached for all calls, refreshed, and kept while NATS is down', async () => {
  const { clock, nats, call } = await apiOf(leading);
  const isServed = async (): Promise<boolean> => (await call(write)).pending !== undefined;
  assert.deepEqual([await isServed(), await isServed(), nats.probes], [true, true, 1]);
  nats.says = 'disconnected';
  await clock.pass(1_000);
  assert.equal(await isServed(), true);
  nats.says = 'denied';
  await clock.pass(600);
  assert.deepEqual([await isServed(), await isServed()], [true, false], 'the first call does not wait for the probe');
  nats.says = 'timeout';
  await clock.pass(1_000);
  assert.equal(await isServed(), false);
  nats.says = 'noResponders';
  await clock.pass(1_000);
  assert.equal(await isServed(), true);
});
