/** etcdctl and etcd's clients for Go, Python and Node.js, with names and passwords: alike on Quorate and on etcd. */
import assert from 'node:assert/strict';
import { execFile, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { after, before, test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { Etcd3 } from 'etcd3';
import { whatIsMissing } from '../etcd-process.js';
import { goIsMissing, goProgram } from '../go-client.js';
import { maskText } from '../masks.js';
import { type Served, startEtcdApis, startEtcds } from '../served.js';
import { bothStarted } from '../side-by-side.js';
import { addUser, Caller, passwordOf } from './calls.js';
import { etcdctlLines } from './etcdctl-lines.js';

const skip = whatIsMissing();
let both: readonly Served[] = [];
before(async () => {
  const flags = { 'bcrypt-cost': '4' };
  if (skip === false)
    both = await bothStarted(startEtcds(flags, 1), startEtcdApis(flags, { nodes: 2, steadyLeader: true }));
});
after(() => Promise.all(both.map((each) => each.stop())));

/** Its output without log lines, and its exit code. */
const run = (program: string, words: readonly string[], variables: object = {}): Promise<string> =>
  new Promise((resolve) =>
    execFile(program, words, { env: { ...process.env, ...variables }, timeout: 120_000 }, (error, stdout, stderr) =>
      resolve(`${stdout}${stderr.replace(/^\{"level":.*\n/gm, '')}exit ${error?.code ?? 0}`),
    ),
  );

const atBoth = (talk: (endpoint: string) => Promise<string>) =>
  Promise.all(both.map(({ endpoints }) => talk(endpoints.at(-1) ?? '')));

async function assertAlike(talk: (endpoint: string) => Promise<string>): Promise<void> {
  const [theirs = '', ours] = await atBoth(talk);
  assert.match(theirs, /permission denied[^]*exit 0$/);
  assert.equal(ours, theirs);
}

/** Quorate's answers where they are those of later versions of etcd. */
const differences = new Map([
  ['--user=app:app-secret compaction 2', /^Error: etcdserver: permission denied\nexit 1$/],
  ['--user=root:root-secret role get root', /^Role root\n(KV (Read|Write):\n\t\[, <open ended>.*\n){2}exit 0$/],
]);
const patience = ['--dial-timeout=30s', '--command-timeout=30s'];

test('etcdctl manages users and roles, and calls as them', { skip }, async () => {
  const wrong: string[] = [];
  for (const words of etcdctlLines) {
    const outputs = await atBoth((endpoint) => run('etcdctl', [`--endpoints=${endpoint}`, ...patience, ...words]));
    const [theirs, ours = ''] = outputs.map(maskText);
    const line = words.join(' ');
    if (!(differences.get(line)?.test(ours) ?? ours === theirs)) wrong.push(`${line}\n${theirs}\n${ours}`);
  }
  assert.equal(wrong.join('\n\n'), '');
});

test('clients with a name and a password', { skip }, async (t) => {
  for (const { endpoints } of both) {
    const caller = new Caller(endpoints.at(-1) ?? '');
    for (const [name, prefix] of Object.entries({ go: 'users/', python: 'python/', npm: 'npm/' }))
      await addUser(caller, name, prefix);
    await caller.call('AuthEnable');
  }
  await t.test('Go', { skip: goIsMissing }, async () => {
    const program = await goProgram();
    const login = { INTEROP_USER: 'go', INTEROP_PASSWORD: passwordOf('go') };
    await assertAlike((endpoint) => run(program, ['users', endpoint], login));
  });
  const python = ['/usr/bin/python3', 'python3'].find((each) => spawnSync(each, ['-c', 'import etcd3']).status === 0);
  await t.test('Python', { skip: python === undefined && "Python's etcd3 is not installed" }, () => {
    const program = fileURLToPath(new URL('../../../../test/interop/python_topics.py', import.meta.url));
    return assertAlike((endpoint) => run(python ?? '', [program, 'users', endpoint]));
  });
  await t.test('Node.js', () => assertAlike((endpoint) => withNpmClient(endpoint)));
});

async function withNpmClient(hosts: string): Promise<string> {
  const client = new Etcd3({ hosts, auth: { username: 'npm', password: passwordOf('npm') } });
  try {
    const watcher = await client.watch().prefix('npm/a').create();
    const event = once(watcher, 'put');
    const lease = client.lease(30);
    await lease.put('npm/a').value('one');
    const lines = [
      String(((await event) as [{ readonly value: Buffer }])[0].value),
      (await lease.keepaliveOnce()).TTL,
      await client.lock('npm/lock').do(() => client.get('npm/a').string()),
      await client.get('other').string().catch(String),
    ];
    await Promise.all([watcher.cancel(), lease.revoke()]);
    return [...lines, 'exit 0'].join('\n');
  } finally {
    client.close();
  }
}
