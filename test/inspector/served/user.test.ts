/** `quorate inspect --user` at a cluster with authentication enabled. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { get, type IncomingMessage } from 'node:http';
import { createInterface } from 'node:readline';
import { test } from 'node:test';
import type { FeedMessage } from '../../../inspector/feed.js';
import type { CallName, KeyAnswer, ResultOf } from '../../../inspector/keys/protocol.js';
import { type Inspecting, spawnInspect, startInspect } from '../../process/support/inspecting.js';
import { withCluster } from '../../process/support/with-cluster.js';
import { until } from '../../support/until.js';

const cluster = await withCluster({ nodes: 1 });
const { auth, kv } = await cluster.connect({ username: 'root', userPassword: 'r', timeoutMs: 60_000 });
await auth.userAdd('root', 'r');
await auth.userGrantRole('root', 'root');
await auth.userAdd('app', 'a');
await auth.roleAdd('app');
await auth.roleGrantPermission('app', 'apps/shop/', 'readwrite', { prefix: true });
await auth.roleGrantPermission('app', 'flag', 'read');
await auth.roleGrantPermission('app', 'inbox', 'write');
await auth.roleGrantPermission('app', 'z', 'read', { fromKey: true });
await auth.userGrantRole('app', 'app');
const many = Array.from({ length: 60 }, (_, n) => `z${100 + n}`);
await Promise.all(
  ['apps/bank/a', 'apps/shop/a', 'apps/shop/b', 'flag', 'flags', 'inbox', ...many].map((key) => kv.put(key, '')),
);

async function inspector(...flags: string[]): Promise<Inspecting> {
  const started = await startInspect(cluster, flags);
  cluster.beforeStop(() => started.stop());
  return started;
}

async function call<Name extends CallName>({ url }: Inspecting, token: string, name: Name, body: object) {
  const headers = { 'x-quorate-inspect': '1', 'x-quorate-token': token };
  const response = await fetch(`${url}/keys/${name}`, { method: 'POST', headers, body: JSON.stringify(body) });
  const answer = (await response.json()) as KeyAnswer<ResultOf<Name>>;
  if (!answer.ok) throw new Error(answer.error);
  return answer.result;
}

const headersOf = ({ link }: Inspecting) => ({
  'x-quorate-inspect': '1',
  'x-quorate-token': link.split('token=')[1] ?? '',
});

/** Each call of the result skips the feed's messages up to a notice that fits, or without one up to a frame. */
async function openFeed(page: Inspecting) {
  const response = await new Promise<IncomingMessage>((resolve) =>
    get(`${page.url}/feed`, { headers: headersOf(page) }, resolve),
  );
  const lines = createInterface(response)[Symbol.asyncIterator]();
  const nextFits = async (notice?: RegExp): Promise<boolean> => {
    const line = (await lines.next()).value as string;
    if (line === '') return false;
    const message = JSON.parse(line.slice('data: '.length)) as FeedMessage;
    if (notice === undefined) return message.kind === 'frame' && message.frame.ended === '';
    return message.kind === 'trouble' && notice.test(message.text);
  };
  return (notice?: RegExp) => until(`the feed has ${notice ?? 'a frame'}`, () => nextFits(notice), { every_ms: 0 });
}

// It starts before auth is enabled, so its first read has no token yet.
const confined = await inspector('--user', 'app:a', '--keys', 'edit');
await auth.enable();

test('a confined user browses what it may read, and only with the token', async () => {
  const page = confined;
  const [, token = ''] = page.link.split('token=');
  await assert.rejects(call(page, '', 'status', {}), /Open the link that quorate inspect printed/);
  await assert.rejects(call(page, '', 'findings', {}), /Open the link that quorate inspect printed/);
  assert.deepEqual(await call(page, token, 'findings', {}), []);
  assert.match((await call(page, token, 'top', {})).notes.join(), /only the requests of your user|did not respond/);
  assert.equal((await call(page, token, 'status', {})).count, 63);
  const list = async (request: object) => {
    const { entries, earlier, later } = await call(page, token, 'list', request);
    return {
      earlier,
      later,
      paths: entries.map((entry) => (entry.kind === 'key' ? entry.path : `${entry.path} ${entry.count}`)),
    };
  };
  assert.deepEqual(await list({ prefix: '', from: '' }), {
    earlier: 0,
    later: 12,
    paths: ['apps/ 2', 'flag', ...many.slice(0, 48)],
  });
  assert.deepEqual(await list({ prefix: '', before: 'z101' }), {
    earlier: 0,
    later: 59,
    paths: ['apps/ 2', 'flag', 'z100'],
  });
  assert.deepEqual((await list({ prefix: 'apps/', from: '' })).paths, ['apps/shop/ 2']);
  assert.deepEqual((await list({ prefix: 'apps/bank/', from: '' })).paths, []);
  await assert.rejects(call(page, token, 'value', { key: 'inbox' }), /permission denied/);
  assert.ok((await call(page, token, 'put', { key: 'apps/shop/c', seen: 0, value: '' })).written);
});

test('a visitor without the token gets only the files of the page, whatever --keys says', async () => {
  const { url, link } = await inspector('--user', 'root:r', '--keys', 'off');
  assert.match(link, /token=\w+$/);
  for (const token of ['', confined.link.split('token=')[1] ?? '']) {
    const headers = { 'x-quorate-inspect': '1', 'x-quorate-token': token };
    for (const route of ['GET feed', 'POST put', 'POST drill', 'POST keys/findings']) {
      const [method = '', path] = route.split(' ');
      const response = await fetch(`${url}/${path}`, { method, headers });
      assert.equal(response.status, 403, route);
      assert.match(await response.text(), /Open the link/);
    }
  }
  assert.equal((await fetch(url)).status, 200);
});

test('the feed follows the role root, and gets a fresh token by itself', { timeout: 120_000 }, async () => {
  const page = await inspector('--user', 'app', '--password', 'a');
  const skipTo = await openFeed(page);
  await skipTo(/require the root role, which user "app" lacks/);
  await auth.userGrantRole('app', 'root');
  await skipTo();
  const put = await fetch(`${page.url}/put`, { method: 'POST', headers: headersOf(page) });
  assert.match(await put.text(), /"ok":true/);
  await auth.userChangePassword('app', 'a');
  await skipTo(/invalid auth token: logging in again/);
  await skipTo();
  await auth.userRevokeRole('app', 'root');
  await skipTo(/lacks/);
  await auth.userChangePassword('app', 'b');
  await skipTo(/authentication failed.* Restart quorate inspect with the current password/);
});

test(
  'without a user both views say what to do, and a wrong password ends the start',
  { timeout: 120_000 },
  async () => {
    const page = await inspector('--keys');
    await (
      await openFeed(page)
    )(/Restart quorate inspect with --user/);
    await assert.rejects(call(page, '', 'status', {}), /user name is empty; restart quorate inspect with --user/);
    assert.deepEqual(await once(spawnInspect(cluster, ['--port', '0', '--user', 'app:wrong']), 'exit'), [2, null]);
  },
);
