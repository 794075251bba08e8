/** The doctor where NATS has permissions and the cluster has users. Each test begins where the last one has ended. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { rmSync } from 'node:fs';
import { after, test } from 'node:test';
import { startNatsServer, withNatsServer } from '../../process/support/nats-server.js';
import { withCluster } from '../../process/support/with-cluster.js';
import { doctorOf, kindsOf } from './doctor.js';

const config = (memberRights = ''): string => `authorization { users: [
  { user: member, password: secret ${memberRights} }
  { user: admin, password: secret }
  { user: app, password: secret, permissions: { publish: ["test.>"] } }
  { user: unbatched, password: secret, permissions: { publish: { deny: ["test.batch"] } } }
  { user: reader, password: secret, permissions: { publish: { deny: ["test.batch", "test.kv.put", "test.lease.*"] } } }
  { user: stranger, password: secret, permissions: { publish: ["other.>"] } }
  { user: deaf, password: secret, permissions: { subscribe: ["other.>"] } }
] }`;
const nats = await startNatsServer({ config: config() });
const cluster = await withCluster({
  nodes: 2,
  servers: [nats.url],
  flags: { 'nats-user': 'member', 'nats-password': 'secret' },
});
after(() => nats.stop());
const as = (user: string, ...flags: string[]) =>
  doctorOf(cluster, '--nats-user', user, '--nats-password', 'secret', ...flags);
const root = as('admin', '--user', 'root:r00t');
const atN1 = () => as('admin', '--data-dir', cluster.dataDirectory('n1'));
const LIMITED = /some checks were skipped/;

test('NATS refuses the caller, or denies it a subject', async () => {
  await doctorOf(cluster).finds('nats-refuses', /requires credentials.*--nats-user/);
  await as('stranger').finds('missing-permission', /may not publish to test\.maintenance\.status/);
  await as('deaf').finds('missing-permission', /subscribe to "_INBOX.*--inbox-prefix/);
  await as('unbatched').finds('missing-permission', /may not publish to test\.batch\. /);
  const { facts } = await as('reader').clears('missing-permission');
  assert.match(facts.join(), /test\.batch.*is read-only/);
});

const ANYBODY = '{ user: anybody, password: secret }';
const MEMBER = '{ user: member, password: secret }';
for (const [where, isOpen, users] of [
  ['the same account', true, `authorization { users: [${MEMBER}, ${ANYBODY}] }`],
  ['another account', false, `accounts { A { users: [${MEMBER}] }, B { users: [${ANYBODY}] } }`],
] as const) {
  test(`no_auth_user in ${where} ${isOpen ? 'counts' : 'does not count'} as open`, async (t) => {
    const server = await withNatsServer(t, { config: `${users}\nno_auth_user: anybody` });
    const flags = { 'nats-user': 'member', 'nats-password': 'secret' };
    const other = await withCluster({ nodes: 1, servers: [server.url], flags }, t);
    const { facts } = await doctorOf(other, '--nats-user=member', '--nats-password=secret').clears();
    assert.equal(facts.join().includes('without credentials'), isOpen);
  });
}

test('without service discovery the members are found by their lists', async () => {
  const found = await as('app').clears('silent-member');
  assert.deepEqual(kindsOf(found), []);
  const mistaken = doctorOf({ ...cluster, clusterName: 'other' }, '--nats-user=stranger', '--nats-password=secret');
  await mistaken.finds('no-such-cluster', /Other clusters cannot be listed/);
});

test('a subscription that NATS refuses the members is named, until it is allowed again', async () => {
  await nats.reload({ config: config(', permissions: { subscribe: { deny: ["_quorate.test.hashes.*"] } }') });
  await as('admin').finds('missing-permission', /^NATS denies n\d.*_quorate\.test\.hashes/);
  await nats.reload({ config: config() });
  await as('admin').clears('missing-permission', 'silent-member');
});

test('members that may not subscribe to requests are not taken for paused', async () => {
  await nats.reload({ config: config(', permissions: { subscribe: { deny: ["test.>"] } }') });
  const refused = await as('admin').finds('missing-permission', /^NATS denies n1 and n2.*no subscription for requests/);
  assert.equal(refused.severity, 'down');
  const logged = await atN1().finds(
    'missing-permission',
    /n1 logged .*does not allow this user to subscribe to "test\./,
  );
  assert.doesNotMatch([...refused.remedy, ...logged.remedy].join(), /paused/);
  await nats.reload({ config: config() });
  await as('admin').clears('missing-permission', 'silent-member');
});

test('with users on, only root sees what the reports say', async () => {
  for (const command of ['user add root:r00t', 'user add ann:ann', 'auth enable']) {
    assert.equal((await as('admin').ctl(...command.split(' '), '--command-timeout=20s')).code, 0);
  }
  await root.untilFound(({ facts }) => /authentication on/.test(facts.join()), 'the reports');
  for (const caller of [as('admin'), as('admin', '--user', 'ann:ann'), as('app')]) {
    const found = await caller.untilFound(({ facts }) => LIMITED.test(facts.join()), 'a limited diagnosis');
    assert.doesNotMatch(found.facts.join(), /authentication on|compaction|backup/);
    assert.deepEqual(kindsOf(found), []);
  }
  await as('admin', '--user', 'root:wrong').finds('login-failed', /authentication failed/);
});

test('a user sees only the locks that it may read, and the listed command frees one', async () => {
  const run = async (command: string, caller = root): Promise<string> => {
    const { code, stdout, stderr } = await caller.ctl(...command.split(' '), '--command-timeout=20s');
    assert.equal(code, 0, stderr);
    return stdout;
  };
  const id = /lease 0*(\w+)/.exec(await run('lease grant 600'))?.[1] ?? '';
  for (const name of ['ann/job', 'secret/job']) await run(`put ${name}/${id} me --lease=${id}`);
  for (const command of ['role add ann', 'role grant-permission ann read ann/ --prefix', 'user grant-role ann ann'])
    await run(command);
  const json = await run('locks -w json', as('admin', '--user', 'ann:ann'));
  assert.deepEqual(
    (JSON.parse(json) as { locks: { name: string }[] }).locks.map(({ name }) => name),
    ['ann/job'],
  );
  await run(/^secret\/job +election +me .*quoratectl (.*)/m.exec(await run('locks'))?.[1] ?? '');
  assert.match(await run('locks'), /^No lock/);
});

test('without a quorum nobody can log in, and those that run are still named', async () => {
  await cluster.kill('n2');
  await root.finds('no-quorum', /only n1 responded/);
  await as('app', '--user', 'root:r00t').finds('no-quorum', /only n1 responded/);
  const { stdout, stderr } = await root.ctl('endpoint', 'status');
  assert.match(stdout, /^n1, /);
  assert.match(stderr, /^Warning: cannot log in to list the members without a leader/);
  assert.match((await root.ctl('member', 'list', '--consistency=s')).stderr, /no leader; .*quoratectl doctor/);
});

test('a node that waits for the other first members is told from no cluster at all', async () => {
  await cluster.kill('n1');
  await root.finds('no-such-cluster', /Other clusters found there: none/);
  rmSync(cluster.dataDirectory('n1'), { recursive: true });
  cluster.launch('n1');
  await root.finds('not-formed', /--initial-members/);
  await atN1().finds('not-formed', /^n1 is running.*waiting for all initial members.*n2/);
});

test('the data directory tells why its node does not run, and keeps no secret', async () => {
  await cluster.kill('n1');
  await atN1().finds('stopped-node', /it was killed/);
  const words = ['serve', '--data-dir', cluster.dataDirectory('n1'), '--nats-pasword=hidden'];
  assert.equal(spawnSync('deploy/bin/quorate', words).status, 2);
  await atN1().finds('stopped-node', /exit code 2: .*unknown option '--nats-pasword'/);
  cluster.launch('n1');
  await atN1().finds('not-formed', /^n1 is running/);
});

test('first members that wait for each other form a cluster once all run', async () => {
  rmSync(cluster.dataDirectory('n2'), { recursive: true });
  await cluster.start('n2');
  await atN1().clears('not-formed', 'stopped-node');
});
