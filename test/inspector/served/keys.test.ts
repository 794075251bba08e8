/** The key browser's server: its pages of keys, its guards, and who may use it. */
import assert from 'node:assert/strict';
import { readFileSync, statSync } from 'node:fs';
import { get, type IncomingMessage, request } from 'node:http';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { json } from 'node:stream/consumers';
import { after, test } from 'node:test';
import type { CallName, Cursor, KeyAnswer, ResultOf } from '../../../inspector/keys/protocol.js';
import { listFolder } from '../../../inspector/keys/reads.js';
import { type Inspecting, startInspect } from '../../process/support/inspecting.js';
import { startNatsServer } from '../../process/support/nats-server.js';
import { withCluster } from '../../process/support/with-cluster.js';

const nats = await startNatsServer({
  config: `no_auth_user: all
    authorization { users: [
      { user: all, password: p }
      { user: inspector, password: p, permissions: { publish: ["$SRV.INFO.quorate", "*.member.*.inspect.start"] } }
      { user: blind, password: p, permissions: { publish: { deny: "$SRV.>" } } }
      { user: deaf, password: p, permissions: { publish: { deny: "*.member.*.inspect.start" } } }
      { user: reader, password: p, permissions: { publish: ["*.kv.range", "*.kv.history", "*.batch.read"] } }
    ] }`,
});
const cluster = await withCluster({
  nodes: 1,
  servers: [nats.url],
  flags: { 'max-request-bytes': '512KiB' },
  runtimeFlags: [],
});
after(() => nats.stop());
const { kv } = await cluster.connect({ timeoutMs: 60_000 });
const editing = await inspector('--keys', 'edit');

async function inspector(...flags: string[]): Promise<Inspecting> {
  const started = await startInspect(cluster, flags);
  cluster.beforeStop(() => started.stop());
  return started;
}

async function call<Name extends CallName>({ url }: Inspecting, name: Name, body: object, headers = {}) {
  const options = { method: 'POST', headers: { 'x-quorate-inspect': '1', ...headers } };
  const response = await new Promise<IncomingMessage>((resolve, reject) =>
    request(`${url}/keys/${name}`, options, resolve).on('error', reject).end(JSON.stringify(body)),
  );
  const answer = (await json(response)) as KeyAnswer<ResultOf<Name>>;
  if (!answer.ok) throw new Error(answer.error);
  return answer.result;
}

test('pages in both directions have each entry once, with true counts, and jump over folders', async () => {
  const names = Array.from({ length: 60 }, (_, n) => `t/${100 + n}`);
  const large = Array.from({ length: 1000 }, (_, n) => `t/110/${n}`);
  const keys = ['t', 't/', 't//', ...names, ...names.map((name) => `${name}/`), ...large, 't/\xff\xff', 't0'];
  await Promise.all(keys.map((key) => kv.put(Buffer.from(key, 'latin1'), '')));
  const expected = ['t/', 't//', ...names.flatMap((name) => [name, `${name}/`]), 't/\\xff\\xff'];
  let read = 0;
  const get: typeof kv.get = async (key, options) => {
    const response = await kv.get(key, options);
    read += response.kvs.length;
    return response;
  };
  for (const forwards of [true, false]) {
    const paths: string[] = [];
    for (let cursor: Cursor = forwards ? { from: '' } : { before: '' }; ;) {
      const { entries, earlier, later, next } = await listFolder(get, { prefix: 't/', ...cursor });
      const shown = entries.reduce((sum, entry) => sum + (entry.kind === 'folder' ? entry.count : 1), 0);
      assert.equal(earlier + shown + later, keys.length - 2);
      paths[forwards ? 'push' : 'unshift'](...entries.map(({ path }) => path));
      if ((forwards ? later : earlier) === 0) break;
      cursor = forwards ? { from: next } : { before: paths[0] ?? '' };
    }
    assert.deepEqual(paths, expected);
  }
  assert.ok(read < large.length / 2, `${read} keys were read`);
  const beyond = await listFolder(get, { prefix: 't/110/', from: 't/110/deleted' });
  assert.equal(beyond.entries.at(-1)?.path, 't/110/999');
});

test('very long keys make short pages', async () => {
  for (const end of ['a/a', 'b']) await kv.put(`long/${'k'.repeat(270_000)}${end}`, '');
  const { entries, later, next } = await call(editing, 'list', { prefix: 'long/', from: '' });
  assert.deepEqual([entries.map((entry) => entry.kind === 'folder' && entry.count), later], [[1], 1]);
  assert.equal((await call(editing, 'list', { prefix: 'long/', from: next })).earlier, 1);
});

test('no write happens with an outdated revision, or without one', async () => {
  const seen = (await kv.put('guarded', 'first')).header.revision;
  const { revision } = (await kv.put('guarded', 'second')).header;
  const write = { key: 'guarded', value: '', to: seen };
  for (const name of ['put', 'delete', 'undo'] as const) {
    assert.deepEqual(await call(editing, name, { ...write, seen }), { written: false, revision, key: 'guarded' });
    await assert.rejects(call(editing, name, write), /seen is missing/);
  }
  assert.equal((await call(editing, 'put', { ...write, seen: 0 })).written, false);
  await assert.rejects(call(editing, 'put', { ...write, seen: revision, value: '?' }), /must be base64/);
  assert.equal((await kv.get('guarded')).header.revision, revision);
});

test('a save that was sent twice, or whose outcome was unknown, is not taken for another’s change', async () => {
  const seen = (await kv.put('own', 'start')).header.revision;
  const save = (text: string, more: object) => call(editing, 'put', { key: 'own', seen, value: btoa(text), ...more });
  const first = await save('one', { id: 'a' });
  assert.deepEqual(await save('one', { id: 'a' }), first);
  assert.equal((await save('one', { id: 'b' })).written, false);
  assert.deepEqual(await save('one', { unsure: [btoa('one')] }), first);
  const second = await save('two', { unsure: [btoa('one')] });
  assert.deepEqual([second.written, second.revision], [true, first.revision + 1]);
  const { revision } = (await kv.put('own', 'theirs')).header;
  assert.deepEqual(await save('two', { unsure: [btoa('one'), btoa('two')] }), {
    written: false,
    revision,
    key: 'own',
    ownRevision: second.revision,
  });
});

test('a value that is too large is refused with the limit', async () => {
  const write = { key: 'large', seen: 0, value: Buffer.alloc(600_000).toString('base64') };
  await assert.rejects(call(editing, 'put', write), /too large.*--max-request-bytes of 512 KiB/);
});

test('requests with the headers of another site are refused', async () => {
  for (const headers of [
    { host: 'other.example' },
    { origin: 'http://other.example' },
    { origin: 'null' },
    { 'sec-fetch-site': 'same-site' },
    { 'x-quorate-inspect': '' },
  ]) {
    await assert.rejects(call(editing, 'value', { key: 'k' }, headers), /Host header not allowed|own page/);
    await assert.rejects(
      call(editing, 'put', { key: 'k', value: '', seen: 0 }, headers),
      /Host header not allowed|own page/,
    );
  }
  assert.equal((await call(editing, 'value', { key: 'k' }, { origin: editing.url })).modRevision, 0);
});

test('without --keys, reading takes the printed token, and nothing can be written', async () => {
  const plain = await inspector();
  const headers = { 'x-quorate-token': plain.link.split('token=')[1] };
  for (const name of [
    'status',
    'list',
    'facts',
    'value',
    'history',
    'oldValue',
    'diff',
    'work',
    'workPrefixes',
  ] as const) {
    await assert.rejects(call(plain, name, {}, { 'x-quorate-token': 'wrong' }), /link that quorate inspect printed/);
  }
  assert.equal((await call(plain, 'status', {}, headers)).editable, false);
  for (const name of ['put', 'delete', 'undo', 'retry'] as const)
    await assert.rejects(call(plain, name, {}, headers), /--keys edit/);
  assert.equal(statSync(join(cluster.directory, 'quorate', 'inspector-token')).mode & 0o777, 0o600);
  // This spelling of 127.0.0.1 counts as any other host, so the test opens no port to the network.
  await assert.rejects(
    call(await inspector('--host', '2130706433', '--insecure-listen'), 'status', {}, headers),
    /Key browsing is off/,
  );
});

test('the page comes with the licences of its libraries', async () => {
  const text = await (await fetch(`${editing.url}/LICENSES.md`)).text();
  for (const name of ['elkjs', 'react', 'react-dom']) assert.ok(text.includes(`## ${name} - `), name);
  assert.match(text, /Eclipse Public License.*source code of elkjs/s);
});

test('a link outlasts a restart, and opens no inspector with other rights', async () => {
  const tokenOf = (page: Inspecting) => page.link.split('token=')[1];
  const open = (page: Inspecting, token = '') => call(page, 'findings', {}, { 'x-quorate-token': token });
  const [team, again, anonymous, ...others] = await Promise.all([
    inspector('--user', 'team:t'),
    inspector('--user', 'team', '--password', 't'),
    inspector(),
    inspector('--user', 'root:t'),
    inspector('--user', 'team:t', '--keys', 'edit'),
    inspector('--nats-user', 'reader', '--nats-password', 'p'),
  ]);
  const salt = readFileSync(join(cluster.directory, 'quorate', 'inspector-token'), 'utf8').trim();
  const tokens = [tokenOf(team), tokenOf(anonymous), salt];
  await open(again, tokens[0]);
  await assert.rejects(open(anonymous, salt), /Open the/);
  for (const other of others) for (const token of tokens) await assert.rejects(open(other, token), /Open the/);
});

test('a NATS user that may not read keys gets the reason, and still inspects', async () => {
  const limited = await inspector('--keys', '--nats-user', 'inspector', '--nats-password', 'p');
  await assert.rejects(call(limited, 'status', {}), /kv\.range/);
  for await (const part of (await fetch(`${limited.url}/feed`)).body ?? []) {
    if (Buffer.from(part as Uint8Array).includes('"frame"')) return;
  }
  assert.fail('the feed ended without a frame');
});

test('the feed names a subject that NATS denies the inspector, with the remedy', { timeout: 120_000 }, async () => {
  for (const [user, subject] of Object.entries({ blind: 'SRV.INFO.quorate', deaf: 'member.n1.inspect.start' })) {
    const { url } = await inspector('--nats-user', user, '--nats-password', 'p');
    const feed = await new Promise<IncomingMessage>((resolve) => get(`${url}/feed`, resolve));
    let line = '';
    for await (line of createInterface(feed)) if (/"kind":"trouble".*does not allow/.test(line)) break;
    assert.match(line, new RegExp(`${subject}.*"remedy":"Allow the inspector's NATS user to publish`));
  }
});

test('a NATS user that may only read browses, and cannot write whatever the flag', async () => {
  const reader = await inspector('--keys', 'edit', '--nats-user', 'reader', '--nats-password', 'p');
  const { revision } = (await kv.put('leased', 'v', { ttlMs: 600_000 })).header;
  assert.equal((await call(reader, 'facts', { key: 'leased' })).lease?.time, null);
  assert.equal((await call(reader, 'history', { key: 'leased', revision: 0 })).changes.length, 1);
  assert.equal((await call(reader, 'oldValue', { key: 'leased', revision })).value, btoa('v'));
  await assert.rejects(call(reader, 'delete', { key: 'leased', seen: revision }), /batch/);
});
