/** Following keys with one repeated request. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { plainCluster, type Response } from './plain-client.js';

type Plain = Awaited<ReturnType<typeof plainCluster>>;

const CONFIG = { key: 'config/', prefix: true };
const changesOf = ({ events }: Response): string[] => events.map(({ type, kv }) => `${type} ${kv.key}`);

/** Reads up to the next complete response, at one member after the other. */
async function pagesFrom({ call, cluster }: Plain, cursor: string, fields: object = {}): Promise<Response[]> {
  const pages: Response[] = [];
  while (pages.at(-1)?.complete !== true) {
    const member = cluster.members[pages.length % cluster.members.length]?.name ?? '';
    const body = { ...CONFIG, cursor: pages.at(-1)?.cursor ?? cursor, ...fields };
    pages.push(await call(`member.${member}.watch.history`, body));
  }
  return pages;
}

const cursorNow = async (plain: Plain): Promise<string> => (await pagesFrom(plain, '')).at(-1)?.cursor ?? '';

test('without a cursor it returns the current keys, and with one the changes since', async (t) => {
  const { call } = await plainCluster(t);
  await call('kv.put', { key: 'config/a', value: '1' });
  await call('kv.put', { key: 'other', value: '1' });
  const first = await call('watch.history', { ...CONFIG, cursor: null });
  assert.deepEqual([first.reset, first.complete, changesOf(first)], [true, true, ['put config/a']]);
  await call('kv.put', { key: 'config/b', value: '2' });
  await call('kv.delete', { key: 'config/a' });
  const next = await call('watch.history', { ...CONFIG, cursor: first.cursor });
  assert.deepEqual([next.reset, next.complete, changesOf(next)], [false, true, ['put config/b', 'delete config/a']]);
});

test('a waiting request is woken only by a write to its keys, also past the default timeout', async (t) => {
  const plain = await plainCluster(t, 3);
  const { call, send, cluster, run } = plain;
  const follower = cluster.member('follower').name;
  let response: Response | undefined;
  const body = { ...CONFIG, cursor: await cursorNow(plain), wait_ms: 30_000 };
  const waiting = send(`member.${follower}.watch.history`, body).then((given) => (response = given));
  await call('kv.put', { key: 'other', value: '1' });
  await cluster.advance(10_000);
  assert.equal(response, undefined);
  const put_ms = cluster.now_ms;
  await call('kv.put', { key: 'config/a', value: '1' });
  assert.deepEqual(changesOf(await run(waiting)), ['put config/a']);
  assert.ok(cluster.now_ms < put_ms + 1_000);
});

test('an idle request ends normally after its wait, and a compaction meanwhile does not reset it', async (t) => {
  const plain = await plainCluster(t);
  const { call, send, run, cluster } = plain;
  const sent_ms = cluster.now_ms;
  const waiting = send('watch.history', { ...CONFIG, cursor: await cursorNow(plain), wait_ms: 5_000 });
  await cluster.advance(100);
  for (const value of ['1', '2', '3']) await call('kv.put', { key: 'other', value });
  await call('kv.compact', { revision: 4 });
  const { events, reset, complete, cursor } = await run(waiting);
  assert.deepEqual([events, reset, complete], [[], false, true]);
  assert.ok(cluster.now_ms >= sent_ms + 5_000);
  assert.equal((await call('watch.history', { ...CONFIG, cursor })).reset, false);
});

test('a cursor that is compacted, foreign, ahead or for other keys starts over with the current keys', async (t) => {
  const plain = await plainCluster(t);
  const { call } = plain;
  const compacted = await cursorNow(plain);
  for (const value of ['1', '2', '3']) await call('kv.put', { key: 'config/a', value });
  await call('kv.compact', { revision: 4 });
  const parts = (await cursorNow(plain)).split('.');
  const ofOtherKeys = (await call('watch.history', { key: 'other', cursor: '' })).cursor;
  const changed = [parts.with(1, 'abc'), parts.with(2, '77'), parts.with(3, '900')].map((each) => each.join('.'));
  for (const cursor of [compacted, ofOtherKeys, ...changed]) {
    const response = await call('watch.history', { ...CONFIG, cursor, wait_ms: 5_000 });
    assert.deepEqual([response.reset, changesOf(response)], [true, ['put config/a']], cursor);
  }
});

test('a member that is behind the cursor catches up and continues, and does not start over', async (t) => {
  const { call, send, run, cluster } = await plainCluster(t, 3);
  const slow = cluster.member('follower');
  slow.slowDisk(400);
  await call('kv.put', { key: 'config/a', value: '1' });
  await call('kv.put', { key: 'config/b', value: '1' });
  const { cursor } = await call(`member.${cluster.member('leader').name}.watch.history`, { ...CONFIG, cursor: '' });
  const continued = send(`member.${slow.name}.watch.history`, { ...CONFIG, cursor, wait_ms: 9_000 });
  await call('kv.put', { key: 'config/c', value: '1' });
  const response = await run(continued);
  assert.deepEqual([response.reset, changesOf(response)], [false, ['put config/c']]);
});

test('a large state and a large revision come in pages that fit, each key once, across members', async (t) => {
  const plain = await plainCluster(t, 3);
  const { call, cluster } = plain;
  const keys = Array.from({ length: 300 }, (_, n) => `config/${String(n).padStart(3, '0')}`);
  for (let at = 0; at < keys.length; at += 100) {
    // Each of these characters takes six bytes in JSON.
    const success = keys.slice(at, at + 100).map((key) => ({ put: { key, value: '\u0001'.repeat(200) } }));
    await call('kv.txn', { success });
  }
  const max_bytes = 16_000;
  const first = await call('watch.history', { ...CONFIG, cursor: '', max_bytes });
  await call('kv.delete', CONFIG);
  await cluster.advance(500);
  const state = [first, ...(await pagesFrom(plain, first.cursor, { max_bytes }))];
  const deletes = await pagesFrom(plain, state.at(-1)?.cursor ?? '', { max_bytes });
  assert.deepEqual(
    state.flatMap(changesOf),
    keys.map((key) => `put ${key}`),
  );
  assert.deepEqual(
    deletes.flatMap(changesOf),
    keys.map((key) => `delete ${key}`),
  );
  assert.ok(deletes.length > 3);
  assert.deepEqual(
    [...state, ...deletes].filter(({ reset }) => reset),
    [first],
  );
  for (const { message_bytes } of [...state, ...deletes]) assert.ok(message_bytes <= max_bytes);
});

test('keys that are too long for a cursor are each returned once', async (t) => {
  const plain = await plainCluster(t);
  const long = (character: string): string => `config/${character.repeat(400)}`;
  const keys = ['a', 'b'].flatMap((character) => Array.from({ length: 9 }, (_, n) => `${long(character)}${n}`));
  await plain.call('kv.txn', { success: keys.map((key) => ({ put: { key } })) });
  const pages = await pagesFrom(plain, '', { max_bytes: 2_500 });
  assert.ok(pages.length >= 9);
  assert.deepEqual(
    pages.flatMap(changesOf),
    keys.map((key) => `put ${key}`),
  );
});

test('a value or key that cannot fit is reported, and the loop goes on behind it', async (t) => {
  const plain = await plainCluster(t);
  const before = await cursorNow(plain);
  const puts = [
    { key: 'config/a', value: 'x'.repeat(9_000) },
    { key: `config/b${'x'.repeat(9_000)}`, value: '1' },
    { key: 'config/c', value: 'x'.repeat(6_000) },
  ];
  await plain.call('kv.txn', { success: puts.map((put) => ({ put })) });
  for (const cursor of ['', before]) {
    const events = (await pagesFrom(plain, cursor, { max_bytes: 8_000 })).flatMap((page) => page.events);
    const seen = events.map(({ kv, omitted }) => [kv.key, kv.value.length, omitted]);
    assert.deepEqual(seen, [
      ['config/a', 0, 'value'],
      ['', 0, 'key'],
      ['config/c', 6_000, undefined],
    ]);
  }
});

test('a member that is cut off sends its waiting callers away before their wait is over', async (t) => {
  const plain = await plainCluster(t, 3);
  const { send, run, cluster } = plain;
  const [survivor, ...others] = cluster.members;
  const body = { ...CONFIG, cursor: await cursorNow(plain), wait_ms: 60_000 };
  const waiting = send(`member.${survivor?.name ?? ''}.watch.history`, body);
  await cluster.advance(100);
  for (const member of others) member.kill();
  const { error } = await run(waiting);
  assert.deepEqual([error?.message, error?.retry], ['etcdserver: no leader', true]);
});

test('a waiting request counts against the limit of watchers, and frees its place', async (t) => {
  const plain = await plainCluster(t, 1, { 'config/': { watchers: 1 } });
  const { send, attempt, call, run, cluster } = plain;
  const body = { ...CONFIG, cursor: await cursorNow(plain), wait_ms: 2_000 };
  const waiting = send('watch.history', body);
  await cluster.advance(100);
  const { error } = await attempt('watch.history', body);
  assert.deepEqual([error?.code, error?.retry], ['ResourceExhausted', true]);
  await run(waiting);
  await call('watch.history', body);
});

test('a caller that loses its permission during the wait gets no event', async (t) => {
  const { call, send, run, cluster } = await plainCluster(t);
  for (const name of ['root', 'reader']) await call('auth.useradd', { name, password: 'secret' });
  await call('auth.usergrantrole', { user: 'root', role: 'root' });
  await call('auth.roleadd', { name: 'config' });
  await call('auth.rolegrantpermission', { name: 'config', perm: { type: 'read', ...CONFIG } });
  await call('auth.usergrantrole', { user: 'reader', role: 'config' });
  await call('auth.enable', {});
  const login = async (name: string) => {
    const response = await call('auth.authenticate', { name, password: 'secret' });
    return { 'Quorate-Token': String(Reflect.get(response, 'token')) };
  };
  const [root, reader] = [await login('root'), await login('reader')];
  const { cursor } = await call('watch.history', { ...CONFIG, cursor: '' }, reader);
  const waiting = send('watch.history', { ...CONFIG, cursor, wait_ms: 30_000 }, reader);
  await cluster.advance(100);
  await call('auth.userrevokerole', { name: 'reader', role: 'config' }, root);
  await call('kv.put', { key: 'config/secret' }, root);
  assert.equal((await run(waiting)).error?.code, 'PermissionDenied');
});

test('a malformed cursor is rejected as not retryable, and an invented one crashes no member', async (t) => {
  const plain = await plainCluster(t);
  const { attempt, call } = plain;
  await call('kv.put', { key: 'config/a' });
  const cursor = await cursorNow(plain);
  const { error } = await attempt('watch.history', { ...CONFIG, cursor: `${cursor}!` });
  assert.deepEqual([error?.code, error?.retry], ['InvalidArgument', false]);
  assert.match((await attempt('watch.history', { cursor: '' })).error?.message ?? '', /key is not provided/);
  await plain.cluster.advance(5_000);
  for (const rest of ['e.999999999.0', 'e.0.0', 'k..999999999', 'k.ff.0']) {
    await call('watch.history', { ...CONFIG, cursor: `${cursor}.${rest}` });
  }
});
