/** Which user and password quoratectl connects with, and that it shows no password. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { temporaryDirectory } from '../../support/directories.js';
import { wordsOf } from '../../support/words.js';
import { fakeCluster, runCtl } from './fake-cluster.js';

const HOME = temporaryDirectory();

async function run(line: string, stdin = '') {
  const logins: string[] = [];
  const { stdout, stderr } = await runCtl(wordsOf(line), {
    stdin,
    environment: { HOME },
    connect: async ({ user, password, asNatsUser, authJwtToken }) => {
      logins.push([user, password, asNatsUser + authJwtToken].join('|'));
      return fakeCluster({ get: () => Promise.reject(new Error('far enough')) });
    },
  });
  return { logins, shown: stdout + stderr };
}

test("a context's password goes only with its user, and is never shown", async () => {
  for (const [name, flags] of Object.entries({ a: '--user alice --password s3cret', b: '--user alice:s3cret' })) {
    assert.doesNotMatch((await run(`context save ${name} ${flags}`)).shown, /s3cret/);
    const loginOf = async (more: string) => (await run(`--context ${name} member list${more}`, 'typed\r\n')).logins;
    assert.deepEqual(await loginOf(''), ['alice|s3cret|']);
    assert.deepEqual(await loginOf(' --user bob'), ['bob|typed|']);
    assert.deepEqual(await loginOf(' --user bob:own'), ['bob|own|']);
    assert.deepEqual(await loginOf(' --password new'), ['alice|new|']);
    assert.deepEqual(await loginOf(' --as-nats-user bob'), ['||bob']);
    assert.deepEqual(await loginOf(' --user='), ['||']);
    assert.doesNotMatch((await run(`--context ${name} --debug member list`)).shown, /s3cret/);
  }
});

test("a mirror sends its source's password to no other cluster", async () => {
  const loginsOf = async (more: string) => (await run(`make-mirror --user alice ${more}`, 'one\ntwo')).logins;
  assert.deepEqual(await loginsOf('--dest-cluster-name other'), ['alice|one|', '||']);
  assert.deepEqual(await loginsOf('--dest-cluster-name other --dest-user bob'), ['alice|one|', 'bob|two|']);
  assert.deepEqual(await loginsOf('--dest-cluster-name quorate --dest-prefix b'), ['alice|one|', 'alice|one|']);
});

test('a JWT stands for a login, is never shown, and goes to no other cluster', async () => {
  const jwt = 'ey.a.s3cret';
  assert.doesNotMatch((await run(`context save jwt --auth-jwt-token ${jwt}`)).shown, /s3cret/);
  const { logins, shown } = await run('--context jwt --debug make-mirror --dest-cluster-name other');
  assert.deepEqual(logins, [`||${jwt}`, '||']);
  assert.doesNotMatch(shown, /s3cret/);
  assert.deepEqual((await run('--context jwt --user bob:own member list')).logins, ['bob|own|']);
});

test('a login that cannot work is refused before anything is sent', async () => {
  for (const [flags, error] of [
    ['--user alice', /the password of --user is empty/],
    ['--auth-jwt-token x', /is not a JWT/],
    ['--user a:b --auth-jwt-token ey.a.b', /both name a user/],
    ['--user :x', /--user has no name/],
    ['--user a:b --as-nats-user a', /both name a user/],
  ] as const) {
    const { logins, shown } = await run(`member list ${flags}`);
    assert.deepEqual(logins, []);
    assert.match(shown, error);
  }
});

test('a new password with U+FFFD is sent, with a warning', async () => {
  const { logins, shown } = await run('user add bob --interactive=false', 'a\uFFFD\n');
  assert.equal(logins.length, 1);
  assert.match(shown, /^Warning: the password contains U\+FFFD/);
});

test('a password in UTF-16 without a byte order mark is refused', async () => {
  const { logins, shown } = await run('user add bob --interactive=false', 'p\0w\0\n\0');
  assert.deepEqual(logins, []);
  assert.match(shown, /NUL byte.*save it as UTF-8/);
});
