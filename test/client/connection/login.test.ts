/** Logins and tokens at a scripted link: what is sent, what is sent again, and what the caller is told. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createClient, openConnection } from '../../../client/client.js';
import { awaitsPassword } from '../../../client/connection/errors.js';
import { rangeRequest } from '../../../client/convert/requests.js';
import { type ErrorName, errors } from '../../../common/api/errors.js';
import { principalOf } from '../../../common/api/principal.js';
import { NO_WATCH_ID, watchResponse } from '../../../common/api/watch-types.js';
import type { Answer } from '../../../transport/ports/client-api.js';
import { benchOf, errorOfCall, follow } from '../client-of.js';
import { manualClock, sameChance, turn } from '../manual-clock.js';
import { noAnswer, okAnswer, scriptedLink, type Sent } from '../scripted-link.js';

const tokenNumber = (n: number): string => `q1.password.1.${n}.9.anna.signature`;
const tokenOf = (sent: Sent | undefined): string | undefined => sent?.headers.get('Quorate-Token');

/** `replies` are the outcomes of the logins, in order; after them each login succeeds. */
async function loggedIn(...replies: (ErrorName | 'noResponders' | 'ok')[]) {
  const [link, clock] = [scriptedLink(), manualClock()];
  const calls: Sent[] = [];
  let logins = 0;
  link.onSent = (sent) => {
    const ops = sent.requests.map(({ request }) => request.op);
    if (ops.includes('cluster.list') || ops.includes('kv.range')) return sent.answerAll();
    if (!ops.includes('auth.authenticate')) return void calls.push(sent);
    const result = { op: 'auth.authenticate', body: { token: tokenNumber(++logins), ttl_ms: 9, jwt: '' } } as const;
    const reply = replies.shift() ?? 'ok';
    if (reply === 'noResponders') return sent.fail(reply);
    sent.answerAll((request) => (reply === 'ok' ? ({ ...okAnswer(request), result } as Answer) : noAnswer(reply)));
  };
  const pass = (ms = 200): Promise<void> => clock.pass(ms);
  const options = { link, clock, random: sameChance, username: 'anna', userPassword: 'pw' };
  const [connection] = await Promise.all([openConnection(options, () => assert.fail()), pass()]);
  const next = async (): Promise<Sent> => (await pass(), calls.shift() ?? assert.fail('nothing was sent'));
  return { client: createClient(connection), connection, link, next, pass, logins: () => logins };
}

const idsOf = ({ client, requests }: Sent) => [client, requests.map(({ number, since }) => [number, since])];

test('calls whose token is rejected share one login, and are sent again with their ids and the new token', async () => {
  const { client, next, logins } = await loggedIn();
  const puts = ['a', 'b'].map((key) => client.kv.put(key, '1'));
  const first = await next();
  first.answerAll(() => noAnswer('InvalidAuthToken'));
  const second = await next();
  assert.deepEqual([tokenOf(first), tokenOf(second), logins()], [tokenNumber(1), tokenNumber(2), 2]);
  assert.deepEqual(idsOf(second), idsOf(first));
  second.answerAll();
  await Promise.all(puts);
});

test('[safety] a token never reaches a cluster that has replaced its own', async () => {
  const { client, link, next, pass } = await loggedIn();
  const { onSent } = link;
  link.onSent = (sent) => sent.refuse('ClusterIDMismatch');
  await Promise.all([errorOfCall(client.kv.put('a', '1')), pass(3_500)]);
  link.onSent = onSent;
  follow(client.kv.put('a', '1'));
  assert.notEqual(tokenOf(await next()), tokenNumber(1));
});

test('a rejected password counts as outdated from a restore until the next login, and at no other time', async () => {
  const { client, link, next, pass } = await loggedIn('ok', 'AuthFailed', 'AuthFailed', 'ok', 'AuthFailed');
  const isOutdated = async (): Promise<boolean> => {
    const { onSent } = link;
    link.onSent = (sent) =>
      sent.requests.some(({ request }) => request.op === 'kv.put')
        ? sent.answerAll(() => noAnswer('InvalidAuthToken'))
        : onSent?.(sent);
    const [error] = await Promise.all([errorOfCall(client.kv.put('a', '1')), pass()]);
    link.onSent = onSent;
    assert.equal(error.message, errors.AuthFailed.message);
    return awaitsPassword(error);
  };
  assert.equal(await isOutdated(), false);
  const { onSent } = link;
  link.onSent = (sent) => sent.refuse('ClusterIDMismatch');
  await Promise.all([errorOfCall(client.kv.put('a', '1')), pass(3_500)]);
  link.onSent = onSent;
  assert.equal(await isOutdated(), true);
  follow(client.kv.put('a', '1'));
  (await next()).answerAll();
  assert.equal(await isOutdated(), false);
});

for (const reply of ['AuthNotEnabled', 'noResponders'] as const) {
  test(`after ${reply} a client goes on without a token, and logs in once a user is asked for`, async () => {
    const { client, next } = await loggedIn(reply);
    const put = client.kv.put('a', '1');
    const first = await next();
    first.answerAll(() => noAnswer('UserEmpty'));
    const second = await next();
    assert.deepEqual([tokenOf(first), tokenOf(second)], [undefined, tokenNumber(2)]);
    second.answerAll();
    await put;
  });
}

test('a connection that is given a principal sends its token with a call that names none', async () => {
  const link = scriptedLink();
  const options = { link, clock: manualClock(), random: sameChance };
  const principal = principalOf(tokenNumber(7));
  const client = createClient(await openConnection(options, () => assert.fail(), { principal }));
  follow(client.kv.get('a'));
  await turn();
  assert.equal(tokenOf(link.sent[0]), tokenNumber(7));
});

test('a wrong password fails connect, and a full queue of logins does not', async () => {
  await assert.rejects(loggedIn('AuthFailed'), { message: errors.AuthFailed.message });
  const { connection } = await loggedIn('RequestTooManyRequests', 'RequestTooManyRequests');
  assert.deepEqual(connection.state.principal, principalOf(tokenNumber(3)));
});

test('[safety] after a failed login a write is in doubt exactly if an earlier attempt went unanswered', async () => {
  for (const isLost of [false, true]) {
    const { client, next } = await loggedIn('ok', 'AuthFailed');
    const put = errorOfCall(client.kv.put('a', '1'));
    if (isLost) (await next()).fail('disconnected');
    (await next()).answerAll(() => noAnswer('InvalidAuthToken'));
    const { message, maybe_applied } = await put;
    assert.deepEqual([message, maybe_applied], [errors.AuthFailed.message, isLost]);
  }
});

test('a call whose tokens are all rejected ends after three logins', async () => {
  const { client, next, logins } = await loggedIn();
  const put = errorOfCall(client.kv.put('a', '1'));
  for (let attempt = 0; attempt < 4; attempt++) (await next()).answerAll(() => noAnswer('InvalidAuthToken'));
  const { code, maybe_applied } = await put;
  assert.deepEqual([code, maybe_applied, logins()], ['Unauthenticated', false, 4]);
});

test('calls of several callers carry a token each, and a foreign one is not sent but counts as invalid', async () => {
  const { connection, link, pass } = await loggedIn();
  link.onSent = undefined;
  link.sent.length = 0;
  const request = { op: 'kv.range', body: rangeRequest('a') } as const;
  const calls = [tokenNumber(7), 'sMhNgvQCRZvvBJvB.12', ''].map((token) =>
    follow(connection.request(request, false, { type: 'leader' }, { principal: principalOf(token) }, () => null)),
  );
  await pass(10);
  const [sent] = link.sent;
  assert.equal(tokenOf(sent), undefined);
  assert.deepEqual(
    sent?.requests.map(({ token }) => token),
    [tokenNumber(7), undefined, undefined],
  );
  sent.answerAll(() => noAnswer('UserEmpty'));
  await turn();
  assert.deepEqual(
    calls.slice(1).map(({ error }) => error?.code),
    ['Unauthenticated', 'InvalidArgument'],
  );
});

test('a watcher whose tokens are all rejected is created again with each, and ends after three logins', async () => {
  const { client, link, pass } = await loggedIn();
  const created = errorOfCall(client.watch('a').created);
  const cancel_reason = errors.InvalidAuthToken.message;
  const refusal = watchResponse([NO_WATCH_ID], 5, { created: true, canceled: true, cancel_reason, asked_id: 1 });
  const tokens: unknown[] = [];
  for (let number = 1; number <= 4; number++) {
    await pass(20);
    const [stream] = link.opened;
    tokens.push(...(stream?.asked() ?? []).map((request) => (request as { token?: string }).token));
    stream?.send({ number, responses: [refusal], heartbeat: null });
  }
  assert.equal((await created).code, 'Unauthenticated');
  assert.deepEqual(tokens, [2, 3, 4].map(tokenNumber));
});

test('options that do not go together are rejected before anything is sent', async () => {
  for (const [options, text] of [
    [{ username: 'a' }, /needs both username and userPassword/],
    [{ username: 'a', userPassword: 'b', natsUser: 'a' }, /natsUser cannot be used with username/],
    [{ natsUser: 'a.b' }, /natsUser is "a.b"; it must be one token/],
    [{ natsUser: 'a', inboxPrefix: '_INBOX.ab' }, /it must be "_INBOX.a" or below/],
  ] as const)
    await assert.rejects(benchOf(options), text);
});

test('a login waits as long as the calls may', async () => {
  const [link, clock] = [scriptedLink(), manualClock()];
  const options = { link, clock, random: sameChance, username: 'anna', userPassword: 'pw', timeoutMs: 30_000 };
  link.onSent = (sent) => sent.answerAll(() => noAnswer('RequestTooManyRequests'));
  const connecting = follow(openConnection(options, () => assert.fail()));
  await clock.pass(10_000);
  link.onSent = (sent) => sent.answerAll(() => noAnswer('AuthFailed'));
  await clock.pass(5_000);
  assert.equal(connecting.error?.message, errors.AuthFailed.message);
});
