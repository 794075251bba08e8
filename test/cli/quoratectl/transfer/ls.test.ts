/** `ls` against a real store. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { testCluster } from '../../../../test-kit/testing/index.js';
import { fakeCluster, runCtl } from '../fake-cluster.js';
import { numbered, withStore } from './store.js';

test('ls shows one level with the counts of its folders, and escapes what a terminal would obey', async (t) => {
  const { kv, ctl, fill } = await withStore(t);
  await fill(['a', 'a/', 'a/b', 'a/c/1', 'a/c/2/x', 'a/d/1', 'a/\x1b[2J\n', 'ab']);
  await kv.put(Uint8Array.of(0xff, 0x2f, 0xff), '');
  assert.equal((await ctl('ls')).stdout, 'a\na/  (6 keys)\nab\n\\xff/  (1 key)\n');
  assert.equal((await ctl('ls a/')).stdout, 'a/\na/\\x1b[2J\\x0a\na/b\na/c/  (2 keys)\na/d/  (1 key)\n');
  assert.equal((await ctl('ls none')).stdout, '');
  assert.equal((await ctl('ls a/d/ --hex')).stdout, '\\x61\\x2f\\x64\\x2f\\x31\n');
  assert.deepEqual(JSON.parse((await ctl('ls -w json')).stdout), {
    entries: [{ key: 'a' }, { folder: 'a/', count: 6 }, { key: 'ab' }, { folder: { base64: '/y8=' }, count: 1 }],
  });
});

test('ls jumps over large folders, and reads a flat one in few requests', async (t) => {
  const { ctl, fill, reads } = await withStore(t);
  await fill([...numbered('a/', 1000), ...numbered('b/', 1000)]);
  assert.equal((await ctl('ls')).stdout, 'a/  (1,000 keys)\nb/  (1,000 keys)\n');
  assert.ok(reads.keys <= 128, `${reads.keys} keys were read`);
  assert.equal((await ctl('ls b/')).stdout, `${numbered('b/', 1000).join('\n')}\n`);
  assert.ok(reads.requests < 20, `${reads.requests} requests`);
});

test('ls counts small folders without a request for each', async (t) => {
  const { ctl, fill, reads } = await withStore(t);
  const folders = numbered('f', 200).map((name, at) => ({ name, count: 2 + (at % 9) }));
  await fill(folders.flatMap(({ name, count }) => numbered(`${name}/`, count)));
  assert.equal((await ctl('ls')).stdout, folders.map(({ name, count }) => `${name}/  (${count} keys)\n`).join(''));
  assert.ok(reads.requests < 20, `${reads.requests} requests`);
});

test('ls refuses a format that it lacks before it reads, and a table that would take too long', async (t) => {
  const { ctl, fill, reads } = await withStore(t);
  await ctl('ls -w fields', '', 4);
  assert.equal(reads.requests, 0);
  await fill(numbered('k', 3001));
  assert.match((await ctl('ls -w table', '', 128)).stderr, /too many for a table/);
});

test('a user with narrow permissions lists what it may read, but neither exports nor imports a part', async () => {
  const cluster = await testCluster({ members: 1 });
  try {
    const { kv, auth } = await cluster.client();
    for (const key of ['app/mine/1', 'app/mine/2', 'app/other/1']) await kv.put(key, 'v');
    await auth.roleAdd('app');
    await auth.roleGrantPermission('app', 'app/mine/', 'readwrite', { prefix: true });
    await auth.roleGrantPermission('app', 'shared/', 'read', { prefix: true });
    for (const [user, role] of Object.entries({ root: 'root', alice: 'app' })) {
      await auth.userAdd(user, 'secret');
      await auth.userGrantRole(user, role);
    }
    await auth.enable();
    const alice = await cluster.client({ username: 'alice', userPassword: 'secret' });
    const connect = async () => ({ ...fakeCluster(), kv: alice.kv, auth: alice.auth });
    const ctl = async (line: string, stdin = '') => {
      const words = `--user alice:secret ${line}`.split(' ');
      const { code, stdout, stderr } = await runCtl(words, { stdin, connect });
      return `${code} ${stdout}${stderr}`;
    };
    assert.equal(await ctl('ls app/'), '0 app/mine/  (2 keys)\nShowing only the keys that user "alice" may read.\n');
    assert.match(await ctl('ls app/other/'), /^1 Error: etcdserver: permission denied/);
    assert.match(await ctl('export app/'), /^1 Error: etcdserver: permission denied/);
    const keys = [...numbered('app/mine/', 200), 'shared/x'].map((key) => ({ key, value: '' }));
    const file = JSON.stringify({ format: 'quorate-export-1', keys });
    assert.match(await ctl('import -', file), /^1 Error: .*denied \(key "shared\/x".*nothing was written/);
    assert.equal((await alice.kv.get('app/mine/', { prefix: true })).count, 2);
  } finally {
    await cluster.close();
  }
});
