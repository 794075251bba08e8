/** The doctor on one cluster whose members fail in turn. Each test begins where the one before it has ended. */
import assert from 'node:assert/strict';
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { realClock } from '../../../server/system/clock.js';
import { examine } from '../../../doctor/examine.js';
import { diagnose } from '../../../doctor/rules/diagnose.js';
import { connectLink } from '../../../transport/nats/link.js';
import type { ClientLink } from '../../../transport/ports/link.js';
import { DISCOVERY_SUBJECT } from '../../../transport/wire/member-info.js';
import { leaderOf } from '../../process/support/cluster.js';
import { startLoad } from '../../process/support/load.js';
import { withCluster } from '../../process/support/with-cluster.js';
import { until } from '../../support/until.js';
import { doctorOf, kindsOf } from './doctor.js';
import { bySize } from '../../size.js';

const cluster = await withCluster();
const client = await cluster.connect({ timeoutMs: 20_000 });
const link = await connectLink({ servers: cluster.servers }, realClock);
cluster.beforeStop(() => link.close());
const { ctl, finds, clears, follow, untilFound } = doctorOf(cluster);
const examined = (servers = cluster.servers.join(',')) =>
  examine(link, { cluster: cluster.clusterName, servers, timeout_ms: 30_000 });

test('a healthy cluster under load raises no alarm, and the doctor changes nothing', async () => {
  await clears('silent-member');
  const load = startLoad(client, 4);
  for (let run = 0; run < bySize(5, 20); run++) {
    const examination = await examined();
    assert.equal(examination.answers.filter(({ report }) => report !== null).length, 3);
    assert.deepEqual(kindsOf(diagnose(examination)), []);
  }
  await load.stop();
  const { revision } = (await client.kv.put('last', '')).header;
  await examined();
  assert.equal((await client.kv.get('last')).header.revision, revision);
});

test('without service discovery, first requests that a paused member swallows make no outage', async () => {
  const swallowed = new Set([DISCOVERY_SUBJECT, 'test.maintenance.status', 'test.kv.range']);
  const stream: ClientLink['stream'] = (subject, body, headers, listener) =>
    link.stream(subject, body, headers, swallowed.delete(subject) ? { message() {}, ended() {} } : listener);
  const lossy = Object.create(link, { stream: { value: stream } }) as ClientLink;
  const { answers, has_read } = await examine(lossy, { cluster: 'test', servers: '', timeout_ms: 30_000 });
  assert.deepEqual([answers.length, has_read], [3, true]);
});

test('one NATS server without credentials is a risk only beyond loopback', async () => {
  // The address is only named here: the link is open already.
  assert.deepEqual(kindsOf(diagnose(await examined('nats://nats.example'))), ['one-nats-server', 'open-to-everybody']);
});

test('a mistyped cluster name gets the right one', async () => {
  const mistaken = doctorOf({ ...cluster, clusterName: 'tset' });
  const { stdout } = await mistaken.follow(await mistaken.finds('no-such-cluster', /found there: test/));
  assert.match(stdout, /^Cluster "test" /);
});

test('a dead member is named, with what its loss means', async () => {
  await cluster.kill('n3');
  await finds('silent-member', /^n3 has been unreachable for .* One more failure will stop writes.*If n3 is stopped/);
  const { stdout, code } = await ctl('doctor');
  assert.match(stdout, /^Cluster "test" is up, but .*\n\nWARNING: n3 .* \[silent-member\]\n {2}- /);
  assert.match(stdout, /\n {2}What to do:\n {4}1\. If n3 is stopped(.*\n)+ {4}4\. DANGER: .*member replace n3/);
  assert.equal(code, 1);
});

test('a member with another peer key is named, and not those that it cannot hear', async () => {
  const file = join(cluster.directory, 'other.key');
  writeFileSync(file, 'a key that the other members do not have');
  cluster.launch('n3', 'n3', { 'peer-key-file': file });
  await finds('wrong-peer-key', /^n3 has a different peer key/);
  const { findings } = diagnose(await examined());
  assert.deepEqual(
    new Set(findings.filter(({ kind }) => kind === 'wrong-peer-key').flatMap(({ members }) => members)),
    new Set(['n3']),
  );
  await cluster.kill('n3');
  await cluster.start('n3');
  await clears('wrong-peer-key', 'silent-member');
});

test('a member that was started on an empty directory is replaced by the printed command', async () => {
  await cluster.kill('n3');
  rmSync(cluster.dataDirectory('n3'), { recursive: true });
  cluster.launch('n3');
  const remedy = /restart n3 on it\. \| DANGER: Only if its data is lost.*quoratectl member replace n3`\.$/;
  const atN3 = doctorOf(cluster, '--data-dir', cluster.dataDirectory('n3'));
  const emptied = await finds('emptied-member', /may not join/);
  await atN3.finds('emptied-member', remedy);
  assert.doesNotMatch(JSON.stringify((await atN3.diagnosis()).findings), /start all initial|n3 is stopped/i);
  await follow(emptied);
  await untilFound((found) => kindsOf(found).length === 0 && /3 members|is up, but/.test(found.verdict), 'the new n3');
  const areAllVoters = async () => !(await client.cluster.memberList()).members.some(({ isLearner }) => isLearner);
  await until('no learner is left', areAllVoters);
});

test('a member that was announced and never started is removed by the printed command', async () => {
  await client.cluster.memberAdd('n4');
  await follow(await finds('unstarted-member', /^n4 was added/));
  await clears('unstarted-member');
});

test('leaders that are killed are counted with their reason, and so are restarts', async () => {
  for (let round = 0; round < 3; round++) {
    await clears('silent-member');
    if ((await leaderOf(client, cluster.names)) !== 'n3') await client.maintenance.moveLeader('n3');
    await clears();
    await cluster.kill('n3');
    await leaderOf(client, ['n1', 'n2']);
    await cluster.start('n3');
  }
  await finds('leader-changes', /ago, n3 in term \d+: connection closed/);
  await finds('restarting-member', /^n3 has restarted \d times/);
});

test('without a quorum every command that is advised works, and names who is missing', async () => {
  await Promise.all([cluster.kill('n2'), cluster.kill('n3')]);
  await finds('no-quorum', /n2 and n3 are unreachable.*Restart at least 1 of n2 and n3/);
  assert.match((await ctl('put', 'a', '1')).stderr, /quoratectl doctor/);
  const health = await ctl('endpoint', 'health');
  assert.match(health.stderr, /^n1 is unhealthy: .*no leader\nn2 is unhealthy: .*"n2".*\nn3 is unhealthy: .*"n3"/);
  const status = await ctl('endpoint', 'status');
  assert.match(status.stdout, /^n1, .*\n$/);
  assert.match(status.stderr, /endpoint n2 .*\n.*endpoint n3 /);
  const list = await ctl('member', 'list', '--consistency', 's');
  assert.deepEqual(list.stdout.match(/started, n\d/g)?.length, 3);
  assert.equal(list.stderr, 'Warning: member n2 does not answer\nWarning: member n3 does not answer\n');
  assert.deepEqual([health.code, status.code, list.code], [1, 1, 0]);
});

test('a paused member is told from a paused NATS server', async () => {
  await cluster.kill('n1', 'SIGSTOP');
  await finds('mute-node', /connected to NATS, but none responds/);
  await cluster.kill('n1', 'SIGCONT');
  await cluster.stopNats('SIGSTOP');
  await finds('nats-unreachable', /no answer.*not paused/);
  const { no_connection } = await examine(link, { cluster: 'test', servers: '', timeout_ms: 200 });
  assert.notEqual(no_connection, null);
  await cluster.stopNats('SIGCONT');
});

test('the missing members are not given up, and restarting one brings the quorum back', async () => {
  const { remedy } = await finds('no-quorum', /Restart at least 1 of n2 and n3.*disaster-recovery/);
  assert.doesNotMatch(remedy.join(), /DANGER|force-new-cluster/);
  cluster.launch('n2');
  await clears('no-quorum');
  assert.equal((await ctl('put', 'a', '1')).stdout, 'OK\n');
});

test('a NATS server that is gone is named by its address', async () => {
  await cluster.stopNats();
  await finds('nats-unreachable', new RegExp(`at ${cluster.servers.join('')}\\. `));
  await cluster.startNats();
  await clears();
});
