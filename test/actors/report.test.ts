/** What members report and log of their troubles, in a cluster in memory. */
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import type { NodeSettings } from '../../actors/shared/ports.js';
import type { MemberReport } from '../../common/operations/status.js';
import { serveOptions } from '../../server/options/node-options.js';
import { plain } from '../../server/log/logger.js';
import { startMemoryCluster } from '../../test-kit/testing/memory-cluster.js';
import type { RequestBody, ResultBody } from '../../common/operations/registry.js';
import { MEMBER, userBy } from '../../common/api/principal.js';
import type { Answer, Operation, PendingRequest } from '../../transport/ports/client-api.js';
import { putRequest } from '../store/kv-steps.js';

async function start(t: TestContext, settings: Partial<NodeSettings> = {}) {
  const lines: string[] = [];
  const logger = (name: string) => {
    const write = (what: string, fields = {}): void =>
      void lines.push(`${name} ${what} ${JSON.stringify(plain(fields))}`);
    return { info: write, warn: write, error: write };
  };
  const cluster = await startMemoryCluster({ members: 3, seed: 1, settings, logger });
  t.after(() => cluster.close());
  await cluster.advance(500);
  const send = async (
    name: string,
    op: Operation,
    body: unknown,
    from: Partial<PendingRequest> = {},
  ): Promise<Answer | undefined> => {
    const answers: Answer[] = [];
    const { node } = cluster.member(name);
    const term = node?.stats()?.status.raft_term ?? null;
    const answer = (each: Answer): void => void answers.push(each);
    node?.request([
      {
        request: { op, body },
        principal: MEMBER,
        id: null,
        term,
        timeout_ms: 5_000,
        answer,
        ...from,
      } as PendingRequest,
    ]);
    await cluster.until(() => answers.length > 0, 6_000);
    return answers[0];
  };
  const ask = async <Op extends Operation>(name: string, op: Op, body: RequestBody<Op>) => {
    const answer = await send(name, op, body);
    assert.ok(
      answer?.ok === true && 'result' in answer,
      `${op}: ${answer?.ok === false ? answer.error.message : 'no answer'}`,
    );
    return answer.result.body as ResultBody<Op>;
  };
  const report = (name: string): Promise<MemberReport> => ask(name, 'maintenance.report', { try_logins: false });
  return {
    cluster,
    send,
    ask,
    report,
    leader: cluster.member('leader'),
    follower: cluster.member('follower'),
    logged: (pattern: RegExp) => lines.filter((line) => pattern.test(line)),
    peer: async (at: string, name: string) => {
      const found = (await report(at)).members.find((each) => each.name === name);
      assert.ok(found);
      return found;
    },
    departures: async (at: string) => (await report(at)).departures.map(({ leader, why }) => `${leader}: ${why}`),
  };
}

test('a healthy member reports its members and settings, and no trouble', async (t) => {
  const { cluster, report, logged } = await start(t, { auto_compaction: { mode: 'revision', retention: 7 } });
  await cluster.advance(10_000);
  for (const { name } of cluster.members) {
    const { members, settings, ...rest } = await report(name);
    assert.deepEqual(members.map((each) => `${each.name} ${each.state}`).sort(), ['n1 voter', 'n2 voter', 'n3 voter']);
    assert.ok(members.every((each) => each.silent_ms <= 200 && each.behind_entries + each.restarts === 0));
    assert.deepEqual([rest.departures, rest.wrong_key_from, rest.nats_refusals, rest.prefixes], [[], [], [], []]);
    assert.deepEqual([rest.auto_compaction, rest.auth_enabled, rest.backup_age_ms], [true, false, -1]);
    assert.ok(rest.uptime_ms >= 10_000 && rest.election_timeout_ms === 1_000);
    assert.ok(settings.every(({ flag }) => flag in serveOptions));
    assert.equal(settings.find(({ flag }) => flag === 'auto-compaction-retention')?.value, '7 revisions');
  }
  assert.deepEqual(logged(/silent|lost|stalled|slow|quota|NATS/), []);
});

test('the leader reports a dead follower as silent and behind, and logs that once, and its return once', async (t) => {
  const { cluster, leader, follower, ask, peer, logged } = await start(t);
  follower.kill();
  await ask(leader.name, 'kv.put', putRequest('a', 'b'));
  await cluster.advance(15_000);
  const dead = await peer(leader.name, follower.name);
  assert.ok(dead.silent_ms > 14_000 && dead.behind_ms > 14_000 && dead.behind_entries === 1);
  follower.restart();
  await cluster.advance(3_000);
  const back = await peer(leader.name, follower.name);
  assert.deepEqual([back.silent_ms <= 200, back.behind_ms, back.behind_entries, back.restarts], [true, 0, 0, 1]);
  const fields = `{"member":"${follower.name}"`;
  assert.deepEqual(
    logged(/reachable again|member-silent/).map((line) => line.split(',')[0]),
    [`${leader.name} lost contact with a member ${fields}`, `${leader.name} member is reachable again ${fields}`],
  );
  await cluster.advance(600_000);
  assert.equal((await peer(leader.name, follower.name)).restarts, 0);
});

test('a member reports without a quorum, and knows that it lost it', async (t) => {
  const { cluster, leader, report, departures, logged } = await start(t);
  for (const member of cluster.members) if (member !== leader) member.kill();
  await cluster.advance(8_000);
  assert.deepEqual(await departures(leader.name), [`${leader.name}: lost its quorum`]);
  assert.equal((await report(leader.name)).members.filter(({ silent_ms }) => silent_ms > 7_000).length, 2);
  assert.equal(logged(/lost contact with a member/).length, 2);
});

test('a paused leader blames its event loop and no member; its followers saw it fall silent', async (t) => {
  const { cluster, leader, departures, logged } = await start(t);
  leader.pause();
  await cluster.advance(5_000);
  const successor = cluster.member('leader').name;
  leader.resume();
  await cluster.advance(2_000);
  assert.deepEqual(await departures(leader.name), [`${leader.name}: event loop late`]);
  assert.deepEqual(await departures(successor), [`${leader.name}: fell silent`]);
  assert.equal(logged(/no leader: this member stepped down.*paused or its event loop was blocked for 5 s/).length, 1);
  assert.equal(logged(new RegExp(`reported why.*"${leader.name} was paused`)).length, 2);
  assert.equal(logged(/leader-lost/).length, 3, 'once at each member');
  assert.equal(logged(/event-loop-stalled/).length, 1);
  assert.equal(logged(/leader-lost.*no message from the leader/).length, 2);
  assert.deepEqual(logged(new RegExp(`^${leader.name} lost contact with a member`)), []);
});

test('a leader reports that its disk has stalled', async (t) => {
  const { cluster, leader, send, departures, logged } = await start(t);
  leader.slowDisk(60_000);
  await send(leader.name, 'kv.put', putRequest('a', 'b'));
  await cluster.advance(3_000);
  assert.deepEqual(await departures(leader.name), [`${leader.name}: disk stood still`]);
  assert.equal(logged(/stepped down.*this member's disk/).length, 1);
  assert.equal(logged(new RegExp(`reported why.*leader-resigned.*a write to ${leader.name}'s disk`)).length, 2);
});

test('a leader does not blame its own disk for those of its followers', async (t) => {
  const { cluster, leader, send, logged } = await start(t);
  for (const member of cluster.members) if (member !== leader) member.slowDisk(60_000);
  await send(leader.name, 'kv.put', putRequest('a', 'b'));
  await cluster.advance(3_000);
  assert.equal(logged(/member stepped down.*the followers stored no entries/).length, 1);
});

test('an abandoned lease is logged with its key, also in a mass expiry, which is counted', async (t) => {
  const { cluster, leader, ask, logged } = await start(t);
  for (let id = 1n; id <= 50n; id++) await ask(leader.name, 'lease.grant', { id, ttl_ms: 5_000 });
  await ask(leader.name, 'kv.put', { ...putRequest('lock\n', 'secret'), lease: 7n });
  await ask(leader.name, 'lease.keepalive', { ids: [7n] });
  await ask(leader.name, 'lease.revoke', { id: 8n });
  await cluster.advance(20_000);
  const [first = '', abandoned = '', rest = '', ...more] = logged(/lease-expired/);
  assert.match(first, /never renewed.*"subcode":"lease-unrenewed"/);
  assert.match(abandoned, /holder stopped renewing.*"lease":"0+7","ttl_ms":5000,"key":"lock\\\\x0a"}/);
  assert.match(rest, /never renewed.*"times":47/);
  assert.deepEqual(more, []);
});

const HOLDER = { origin: 'aaaaaa|job[1]|10.0.0.1' };
const OPERATOR = { origin: 'bbbbbb|quoratectl[2]|10.0.0.1' };

test('the lock of a dead holder is logged among expiring keys, but not the key of a waiter', async (t) => {
  const { cluster, leader, ask, logged } = await start(t);
  for (let id = 1n; id <= 50n; id++) await ask(leader.name, 'lease.grant', { id, ttl_ms: id === 9n ? 3_000 : 5_000 });
  await ask(leader.name, 'kv.put', { ...putRequest('a key', ''), lease: 8n });
  for (const lease of [8n, 9n]) await ask(leader.name, 'kv.put', { ...putRequest(`nightly/${lease}`, ''), lease });
  await cluster.advance(20_000);
  assert.match(
    logged(/lock/).join(),
    /^\S+ lease expired, and a lock was lost[^}]*"key":"nightly\/8","lock":"nightly","subcode":"lock-expired"}$/,
  );
});

test('an expired lease names its holder, even if that has never renewed it', async (t) => {
  const { cluster, leader, send, logged } = await start(t);
  await send(leader.name, 'lease.grant', { id: 1n, ttl_ms: 3_000 }, HOLDER);
  await cluster.advance(5_000);
  assert.match(logged(/lease-expired/).join(), /never renewed.*"holder":"job\[1\] at 10.0.0.1"/);
});

test('a lock that another client takes away is logged, and one that its holder releases is not', async (t) => {
  const { leader, send, ask, logged } = await start(t);
  const end = async (id: bigint, op: 'lease.revoke' | 'kv.delete', from: object): Promise<void> => {
    const put = { ...putRequest(`job${id}/${id}`, ''), lease: id };
    await ask(leader.name, 'lease.grant', { id, ttl_ms: 60_000 });
    await send(leader.name, 'lease.keepalive', { ids: [id] }, HOLDER);
    await ask(leader.name, 'kv.put', put);
    const body = op === 'kv.delete' ? { key: put.key, range_end: new Uint8Array(), prev_kv: false } : { id };
    assert.equal((await send(leader.name, op, body, from))?.ok, true);
  };
  await end(1n, 'lease.revoke', HOLDER);
  await end(2n, 'kv.delete', { origin: 'cccccc|job[1]|10.0.0.1' });
  await end(3n, 'lease.revoke', OPERATOR);
  await end(4n, 'kv.delete', OPERATOR);
  const [revoked = '', deleted = '', ...more] = logged(/lock-broken/);
  assert.match(revoked, /revoked its lease","lock":"job3".*"client":"quoratectl\[2\] at 10.0.0.1","holder":"job\[1\]/);
  assert.match(deleted, /deleted its key","lock":"job4"/);
  assert.deepEqual(more, []);
});

test('an expiry names a denied renewal, unless a later one succeeded', async (t) => {
  const { cluster, leader, send, ask, logged } = await start(t);
  for (const name of ['root', 'orders'])
    await ask(leader.name, 'auth.useradd', { name, password: 'p', hashed_password: '', options: null });
  await ask(leader.name, 'auth.roleadd', { name: 'root' });
  await ask(leader.name, 'auth.usergrantrole', { user: 'root', role: 'root' });
  await ask(leader.name, 'auth.enable', {});
  for (const id of [1n, 2n]) {
    await ask(leader.name, 'lease.grant', { id, ttl_ms: 3_000 });
    await ask(leader.name, 'kv.put', { ...putRequest(`key${id}`, ''), lease: id });
    await send(leader.name, 'lease.keepalive', { ids: [id] }, { principal: userBy('nats', 'orders') });
  }
  await ask(leader.name, 'lease.keepalive', { ids: [2n] });
  await cluster.advance(5_000);
  const [denied = '', abandoned = ''] = logged(/lease-expired/);
  assert.match(denied, /its renewal was denied: etcdserver: permission denied.*"key":"key1","user":"orders"/);
  assert.match(abandoned, /holder stopped renewing.*"key":"key2"}/);
});

test('a member logs once that it catches up, and that it has', async (t) => {
  const { cluster, leader, follower, ask, logged } = await start(t);
  follower.kill();
  for (let n = 0; n < 120; n++) await ask(leader.name, 'kv.put', putRequest('a', 'b'));
  assert.deepEqual(logged(/catching-up|caught-up/), []);
  follower.restart();
  await cluster.advance(3_000);
  const lines = logged(/catching-up|caught-up/).map((line) => line.replace(/,"applied_index.*/, ''));
  const fields = '{"code":"catching-up","subcode":"fetching-entries","entries_behind":120}';
  assert.deepEqual(lines, [
    `${follower.name} catching up with the leader ${fields}`,
    `${follower.name} caught up with the leader {"code":"caught-up"`,
  ]);
});

test('an expiry after an election or a pause of the leader is not blamed on the holder', async (t) => {
  const { cluster, leader, ask, logged } = await start(t);
  await ask(leader.name, 'lease.grant', { id: 1n, ttl_ms: 2_000 });
  for (const member of cluster.members) member.pause();
  await cluster.advance(3_000);
  for (const member of cluster.members) member.resume();
  await cluster.advance(1_000);
  await ask(leader.name, 'lease.grant', { id: 2n, ttl_ms: 2_000 });
  leader.kill();
  await cluster.advance(6_000);
  assert.match(logged(/lease-expired/).join('\n'), /was paused.* for 3 s.*\n.*since this member became the leader/);
});

test('all members know of a hand-over, and followers of a closed connection', async (t) => {
  const { cluster, leader, follower, ask, peer, departures, logged } = await start(t);
  await ask(leader.name, 'maintenance.moveleader', { target: (await peer(leader.name, follower.name)).id });
  await cluster.advance(3_000);
  for (const { name } of cluster.members) assert.deepEqual(await departures(name), [`${leader.name}: handed over`]);
  assert.deepEqual(logged(/lost/), []);
  assert.equal(logged(/leader-handover.*move-leader.*move/).length, 4);
  follower.kill();
  await cluster.advance(3_000);
  assert.equal((await departures(leader.name))[1], `${follower.name}: connection closed`);
  await cluster.advance(3_600_000);
  assert.deepEqual(await departures(leader.name), []);
});

test('a follower that was cut off reports no departure of a leader that has stayed', async (t) => {
  const { cluster, follower, departures } = await start(t);
  follower.cutOff();
  await cluster.advance(4_000);
  follower.heal();
  await cluster.advance(1_000);
  assert.deepEqual(await departures(follower.name), []);
});

test('the round trip is the median time of the answers to heartbeats', async (t) => {
  const { cluster, leader, follower, peer } = await start(t);
  for (let round = 0; round < 12; round++) {
    follower.pause();
    await cluster.advance(400);
    follower.resume();
    await cluster.advance(1);
  }
  const { round_trip_ms } = await peer(leader.name, follower.name);
  assert.ok(round_trip_ms >= 200 && round_trip_ms <= 401, String(round_trip_ms));
});

test('a full quota is logged once and its end once, and the report says what fills it', async (t) => {
  const { cluster, leader, ask, send, report, logged } = await start(t, { quota_bytes: 200_000 });
  let revision = 1;
  while ((await send(leader.name, 'kv.put', putRequest('/a/b/c', 'v'.repeat(10_000))))?.ok) revision++;
  await cluster.advance(8_000);
  const { history_bytes, prefixes } = await report(leader.name);
  assert.ok(history_bytes > 150_000, String(history_bytes));
  assert.deepEqual(
    prefixes.map(({ prefix }) => Buffer.from(prefix).toString()),
    ['/a/b/'],
  );
  await ask(leader.name, 'kv.compact', { revision, physical: true });
  await cluster.advance(8_000);
  assert.equal((await report(leader.name)).compact_revision, revision);
  assert.deepEqual(
    logged(new RegExp(`^${leader.name} the quota`)).map((line) => line.slice(3).split(' {')[0]),
    ['the quota is full: puts are rejected', 'the quota is no longer full'],
  );
});

test('a snapshot counts as a backup once it is read to its end', async (t) => {
  const { cluster, leader, ask, report } = await start(t);
  const { id } = await ask(leader.name, 'snapshot.begin', {} as never);
  const read = (offset: number, limit: number) => ask(leader.name, 'snapshot.read', { id, offset, limit });
  let first = await read(0, 1);
  while (first.file === null) first = await read(0, 1);
  assert.equal((await report(leader.name)).backup_age_ms, -1);
  await read(first.total_bytes - 1, 1);
  await cluster.advance(2_000);
  const { backup_age_ms } = await report(leader.name);
  assert.ok(backup_age_ms >= 2_000 && backup_age_ms < 2_500, String(backup_age_ms));
});
