/** Each test causes a trouble in a cluster in memory, follows the doctor's advice, and sees the cluster well again. */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { test } from 'node:test';
import { createMutex, openSession } from '../../../client/index.js';
import { LimitRules, type LimitValues } from '../../../common/api/limit-rules.js';
import { fromText } from '../../../common/base/bytes.js';
import { contend } from '../../../server/cluster-client/lock-by-lease.js';
import { enableAuthWithRoot } from '../../support/root-user.js';
import { patient, textOf } from './in-memory.js';

const KiB = 1024;
const MINUTE_MS = 60_000;
const value = randomBytes(16 * KiB);

/** Repeats a write until there is no space for it. */
async function fill(write: (count: number) => Promise<unknown>): Promise<void> {
  const writing = async (): Promise<void> => {
    for (let count = 0; count < 10_000; count++) await write(count);
  };
  await assert.rejects(writing, /database space exceeded/);
}

const rulesOf = (values: LimitValues) => new LimitRules([{ kind: 'prefix', pattern: '/teams/*/', values }]);
const limitsOf = (values: LimitValues) => ({ rules: rulesOf(values), error: '' });

test('silent-member, no-quorum: members that have ended are started', async (t) => {
  const { cluster, finds, isWell } = await patient(t, { members: 3 });
  cluster.member('n3').kill();
  await cluster.advance(3_000);
  await finds('silent-member', /^n3 .*\| If n3 is stopped, start it on its data directory/);
  cluster.member('n2').kill();
  await finds('no-quorum', /n2 and n3 are unreachable.*\| Restart at least 1 of n2 and n3 /);
  cluster.member('n2').restart();
  await cluster.advance(3_000);
  await finds('silent-member', /^n3 /);
  cluster.member('n3').restart();
  await cluster.advance(1_000);
  await isWell();
});

test('silent-member, mute-node: paused members are let go on, and none is given up', async (t) => {
  const { cluster, finds, isWell } = await patient(t, { members: 3 });
  const leader = cluster.member('leader');
  leader.pause();
  const paused = await finds('silent-member', new RegExp(`If ${leader.name} is running, check that it is not paused`));
  for (const member of cluster.members) member.pause();
  const mute = await finds('mute-node', /paused.*Resume or restart them/);
  assert.doesNotMatch(textOf(paused) + textOf(mute), /replace|disaster-recovery/);
  cluster.heal();
  await cluster.advance(5_000);
  await isWell();
});

test('member-behind: a member catches up once its disk works', async (t) => {
  const { cluster, client, run, finds, isWell } = await patient(t, { members: 3 });
  const follower = cluster.member('follower');
  follower.slowDisk(MINUTE_MS);
  await run(client.kv.put('a', '1'));
  await cluster.advance(11_000);
  await finds('member-behind', new RegExp(`^${follower.name} is 1 entr.*its disk`));
  follower.heal();
  await cluster.advance(1_000);
  await isWell();
});

test('restarting-member, leader-changes: the findings end after the restarts have', async (t) => {
  const { cluster, diagnosis, isWell } = await patient(t, { members: 3 });
  for (let round = 0; round < 7; round++) {
    const leader = cluster.member('leader');
    leader.kill();
    await cluster.advance(2_500);
    leader.restart();
    await cluster.advance(500);
  }
  const kinds = (await diagnosis()).findings.map(({ kind }) => kind);
  assert.deepEqual(new Set(kinds), new Set(['restarting-member', 'leader-changes']));
  await cluster.advance(15 * MINUTE_MS);
  await isWell();
});

test('no-compaction, quota: history is compacted', async (t) => {
  const { cluster, client, run, finds, follow, isWell } = await patient(t, { settings: { quota_bytes: 512 * KiB } });
  for (let count = 0; count < 12; count++) await run(client.kv.put('one', value));
  await cluster.advance(MINUTE_MS);
  await follow(await finds('no-compaction', /quoratectl compaction 13/));
  await cluster.advance(1_000);
  await isWell();

  await fill(() => run(client.kv.put('one', value)));
  const full = await finds('quota', /puts are rejected.*9\d % of it is history/);
  assert.doesNotMatch(textOf(full), /Delete keys/);
  await follow(full);
  await cluster.advance(1_000);
  await isWell();
});

test('quota: keys are deleted, and then compacted', async (t) => {
  const { cluster, client, run, finds, follow, isWell } = await patient(t, { settings: { quota_bytes: 512 * KiB } });
  await fill((count) => run(client.kv.put(`logs/${count}`, value)));
  await follow(await finds('quota', /Most of the data is under "logs\/".*\| DANGER: Delete keys/), { PREFIX: 'logs/' });
  await follow(await finds('quota', /\| DANGER: Run `quoratectl compaction/));
  await cluster.advance(1_000);
  await isWell();
});

test('quota: leases are revoked, and no key is blamed', async (t) => {
  const { cluster, client, run, finds, isWell } = await patient(t, { settings: { quota_bytes: 32 * KiB } });
  await run(Promise.all(Array.from({ length: 800 }, () => client.lease.grant(3_600_000))));
  // A member measures its disk at a write, and at most every ten seconds.
  await cluster.advance(11_000);
  await run(client.kv.delete('nothing'));
  const full = await finds('quota', /% of it is 800 leases.*quoratectl lease list.*quoratectl lease revoke ID/);
  assert.doesNotMatch(textOf(full), /Delete keys|quoratectl compaction/);
  const { leases } = await run(client.lease.list());
  await run(Promise.all(leases.map((id) => client.lease.revoke(id))));
  // The leases count until their revocation is flushed.
  await cluster.advance(1_000);
  await isWell();
});

test('filling-up: the writer is stopped', async (t) => {
  const { cluster, client, run, finds, isWell } = await patient(t, { settings: { quota_bytes: 1024 * KiB } });
  for (let count = 0; count < 10; count++) await run(client.kv.put(`logs/${count}`, value));
  await cluster.advance(1_000);
  await finds('filling-up', /Stop the program/);
  await cluster.advance(MINUTE_MS);
  await isWell();
});

test('filling-up: a writer is not blamed while its limit protects the quota', async (t) => {
  const limits = limitsOf({ bytes: 512 * KiB });
  const { cluster, client, run, finds, diagnosis } = await patient(t, {
    limits,
    settings: { quota_bytes: 1024 * KiB },
  });
  for (let count = 0; count < 10; count++) await run(client.kv.put(`/teams/red/${count}`, value));
  await cluster.advance(1_000);
  assert.deepEqual((await diagnosis()).findings.map(textOf), []);
  limits.rules = rulesOf({ bytes: 2048 * KiB });
  await finds('filling-up', /Stop the program/);
});

test('limit-reached: a prefix that is full of history is compacted', async (t) => {
  const { cluster, client, run, finds, follow, isWell } = await patient(t, { limits: limitsOf({ bytes: 256 * KiB }) });
  await run(client.kv.put('/teams/blue/kept', value));
  await fill(() => run(client.kv.put('/teams/red/status', value)));
  const full = await finds('limit-reached', /"\/teams\/red\/".*about 9\d % of it history/);
  assert.doesNotMatch(textOf(full), /Delete keys/);
  await follow(full);
  await cluster.advance(MINUTE_MS);
  await isWell('/teams/red/status');
});

test('limit-reached: a prefix that is full of keys is not compacted before they are deleted', async (t) => {
  const { cluster, client, run, finds, follow, isWell } = await patient(t, { limits: limitsOf({ bytes: 256 * KiB }) });
  await fill((count) => run(client.kv.put(`/teams/red/${count}`, value)));
  assert.doesNotMatch(textOf(await finds('limit-reached', /\| DANGER: Delete keys/)), /quoratectl compaction/);
  await run(client.kv.delete('/teams/red/', { prefix: true }));
  await follow(await finds('limit-reached', /\| DANGER: Run `quoratectl compaction/));
  await cluster.advance(MINUTE_MS);
  await isWell('/teams/red/status');
});

test('limit-reached: a limit is lifted', async (t) => {
  const limits = limitsOf({ bytes: 64 * KiB, keys: 100 });
  const { client, run, finds, isWell } = await patient(t, { limits });
  await fill((count) => run(client.kv.put(`/teams/red/${count}`, value)));
  await finds('limit-reached', /raise the limit/);
  limits.rules = rulesOf({ keys: 100 });
  await isWell('/teams/red/more');
});

test('limits-file: a file that cannot be used is corrected', async (t) => {
  const limits = { ...limitsOf({ keys: 100 }), error: 'line 2: no such limit' };
  const { finds, isWell } = await patient(t, { limits });
  await finds('limits-file', /line 2.*Correct the file/);
  limits.error = '';
  await isWell();
});

test('long-lock-wait: a stuck holder loses its lease', async (t) => {
  const { cluster, open, run, finds, follow, isWell } = await patient(t);
  const mutex = async () => createMutex(await run(openSession(await open())), 'jobs');
  await run((await mutex()).lock());
  const waiting = (await mutex()).lock();
  await cluster.advance(61_000);
  await follow(await finds('long-lock-wait', /for the lock jobs.*quoratectl lease revoke/));
  await run(waiting);
  await isWell();
});

test('long-lock-wait: a key that blocks a lock is moved', async (t) => {
  const { cluster, client, run, finds, isWell } = await patient(t);
  await run(client.kv.put('jobs/config', 'x'));
  const { lease, signal } = await run(openSession(client));
  // etcd's Lock call waits for every key.
  const waiting = contend(client, fromText('jobs'), lease, null, signal);
  await cluster.advance(61_000);
  const blocked = await finds('long-lock-wait', /Nobody holds it: the key jobs\/config.*Move that key/);
  assert.doesNotMatch(textOf(blocked), /revoke/);
  await run(client.kv.delete('jobs/config'));
  await run(waiting);
  await isWell();
});

test('long-lock-wait: nothing is revoked for a queue that moves, and a newer key blocks nothing', async (t) => {
  const { cluster, client, open, run, finds, isWell } = await patient(t);
  const mutex = async () => createMutex(await run(openSession(await open())), 'jobs');
  const [first, second, third] = [await mutex(), await mutex(), await mutex()];
  await run(first.lock());
  const turns = [second.lock(), third.lock()];
  await cluster.advance(61_000);
  await run(first.unlock());
  assert.doesNotMatch(textOf(await finds('long-lock-wait', /is not stuck/)), /revoke/);
  await run(second.unlock());
  await run(Promise.all(turns));
  await run(client.kv.put('jobs/result', 'x'));
  await cluster.advance(61_000);
  await isWell();
});

test('login-failed: the password is corrected', async (t) => {
  const { client, run, finds, diagnosis } = await patient(t);
  await run(enableAuthWithRoot(client.auth, 'secret'));
  await finds('login-failed', /Check --user and --password/, { login: { name: 'root', password: 'wrong' } });
  await finds('login-failed', /invalid auth token.*--auth-jwt-token/, { token: 'has.ended.long-ago' });
  const { findings, facts } = await diagnosis({ login: { name: 'root', password: 'secret' } });
  assert.deepEqual(findings, []);
  assert.match(facts.join(), /authentication on/);
});
