/** Membership changes on whole simulated nodes, through the product's client. */
import '../engine/small-limits.js';
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { failIn } from '../../../actors/shared/messages/dispatch.js';
import { memberId } from '../../../common/raft-types.js';
import { ANONYMOUS } from '../../../common/api/principal.js';
import { DamagedError, RemovedError } from '../../../store/errors.js';
import type { Answer } from '../../../transport/ports/client-api.js';
import { replace } from '../../model/replace.js';
import type { ClusterTwist } from '../engine/cluster.js';
import { announced, volunteer } from './machines.js';
import { type Scene, scripted } from './scene.js';

function play(title: string, script: (scene: Scene) => Promise<void>, twist?: ClusterTwist): void {
  test(title, async () => assert.ifError(await scripted(script)(1, twist)));
}

const retired = { ok: true, retired: true };
const threeVoters = ['n1 voter', 'n2 voter', 'n3 voter'];

play('two nodes join at once, from a snapshot and without an election', async (s) => {
  while (s.first.leader.witness.log.start.index === 0) await s.done(s.client.kv.put('k', 'v'));
  const { terms } = s.cluster.checks;
  for (const member of [s.start('n4', volunteer), s.start('n5', volunteer)]) await s.votes(member);
  assert.deepEqual(await s.listed(), [...threeVoters, 'n4 voter', 'n5 voter']);
  assert.ok(s.cluster.counts.installed >= 2);
  assert.equal(s.cluster.checks.terms, terms);
});

play('every living member is replaced in turn, and a client and its watch follow', async (s) => {
  const revisions: number[] = [];
  const watching = (async () => {
    for await (const { events } of s.client.watch('k', { startRevision: 1 })) {
      if (revisions.push(...events.map(({ kv }) => kv.modRevision)) === 3) return;
    }
  })();
  for (const old of Object.values(s.first)) {
    const { member } = await s.done(s.client.cluster.memberReplace(old.name));
    const successor = s.start(old.name, announced);
    await s.votes(successor);
    assert.equal(successor.witness.id, member.id);
    assert.deepEqual(await s.ended(old), retired);
    await s.done(s.client.kv.put('k', old.name));
  }
  await s.done(watching);
  assert.deepEqual(revisions, [2, 3, 4]);
  assert.deepEqual(await s.listed(), threeVoters);
});

play('a wiped member waits for the command, also after the others have restarted', async (s) => {
  const { leader, one, two } = s.first;
  for (const member of [leader, one, two]) s.cluster.stop(member, true);
  for (const member of [leader, one]) s.cluster.start(member);
  const wiped = s.start(two.name, {});
  await s.pass(3_000);
  assert.equal(wiped.voters, null);
  await s.done(s.client.cluster.memberReplace(two.name));
  await s.votes(wiped);
  assert.deepEqual(await s.listed(), threeVoters);
});

play('a member that missed its removal learns of it, and its directory is refused', async (s) => {
  const { one, two } = s.first;
  s.cluster.stop(one, false);
  const message = `etcdserver: unhealthy cluster; no answer from ${one.name}`;
  await assert.rejects(s.done(s.client.cluster.memberRemove(two.name)), { message });
  await s.done(s.client.cluster.memberRemove(one.name));
  await s.pass(500);
  s.cluster.start(one);
  assert.deepEqual(await s.ended(one), retired);
  s.cluster.start(one);
  assert.deepEqual(await s.ended(one), { ok: false, error: new RemovedError() });
});

play('leaders are removed down to one, which is then replaced', async (s) => {
  const { leader } = s.first;
  // Without a request id there is no retry: the old leader answers itself.
  const request = { op: 'cluster.remove', body: { id: memberId(0n), name: leader.name } } as const;
  const answered = new Promise<Answer>((answer) => {
    leader.node?.request([{ request, principal: ANONYMOUS, id: null, timeout_ms: 5_000, term: null, answer }]);
  });
  assert.equal((await s.done(answered)).ok, true);
  const { members } = await s.done(s.client.cluster.memberRemove((await s.leader(s.cluster.members)).name));
  const last = await s.leader(s.cluster.members);
  assert.deepEqual(
    members.map(({ name }) => name),
    [last.name],
  );
  await s.done(s.client.cluster.memberReplace(last.name));
  s.start(last.name, announced);
  assert.deepEqual(await s.ended(last), retired);
  assert.deepEqual(await s.listed(), [`${last.name} voter`]);
});

play('an add whose leader dies before it answers is done once, and one directory gets the id', async (s) => {
  const { leader, one } = s.first;
  await s.level(s.cluster.members);
  const before = one.witness.log.last;
  const adding = s.client.cluster.memberAdd({ peerUrls: ['http://n4.example:2380'], isLearner: true });
  await s.until('a follower has the entry', () => one.witness.log.last > before);
  s.cluster.stop(leader, false);
  const { member } = await s.done(adding);
  const rivals = [s.start('n4', announced), s.start('n4', announced)];
  await s.pass(2_000);
  assert.deepEqual(
    rivals.filter(({ voters }) => voters !== null).map(({ witness }) => witness.id),
    [member.id],
  );
  const learner = (await s.done(s.client.cluster.memberList())).members.at(-1);
  assert.deepEqual([learner?.state, learner?.progress?.phase], ['learner', 'log']);
  await assert.rejects(s.done(s.client.kv.get('k', { member: 'n4' })), /not supported for learner/);
  await s.done(s.client.kv.get('k', { member: 'n4', serializable: true }));
  await s.done(s.client.cluster.memberPromote(member.id));
  assert.deepEqual(await s.listed(), [...threeVoters, 'n4 voter']);
});

play('a volunteer is promoted only while every voter answers, and cannot take a living name', async (s) => {
  s.cluster.stop(s.first.one, false);
  await s.pass(100);
  const joiner = s.start('n4', volunteer);
  const ending = await s.ended(s.start(s.first.two.name, volunteer));
  assert.match(String(ending?.ok === false && ending.error), /which is running/);
  await s.pass(2_000);
  assert.deepEqual(await s.listed(), [...threeVoters, 'n4 joining']);
  s.cluster.start(s.first.one);
  await s.votes(joiner);
});

play(
  'nothing is added while members report no format',
  async (s) => assert.rejects(s.done(s.client.cluster.memberAdd('n4')), /not capable; log format 2 is not confirmed/),
  () => ({ ports: (ports) => ({ ...ports, peers: replace(ports.peers, { sendClientUrls: () => undefined }) }) }),
);

play('updated peer URLs are listed, also after a restart of all members', async (s) => {
  const urls = ['http://elsewhere:2380'];
  await s.done(s.client.cluster.memberUpdate('n2', urls));
  for (const member of s.cluster.members) s.restart(member);
  const { members } = await s.done(s.client.cluster.memberList());
  assert.deepEqual(members.find(({ name }) => name === 'n2')?.peerUrls, urls);
});

play('[safety] a linearizable list does not show a change that is not committed', async (s) => {
  const { leader } = s.first;
  s.withhold(leader, 'appendEntries');
  const adding = s.client.cluster.memberAdd('n4');
  await s.until('the change is appended', () => s.inForce(leader).learners.length > 0);
  const { members } = await s.done(s.client.cluster.memberList({ member: leader.name }));
  assert.equal(members.length, 3);
  await s.done(adding);
  assert.deepEqual(await s.listed(), [' unstarted', ...threeVoters]);
});

play('a node that is ending of an error refuses requests, and keeps its reason', async (s) => {
  const { one } = s.first;
  const error = new DamagedError('the directory is outdated');
  const answers: Answer[] = [];
  assert.ok(one.node);
  one.damaged = true;
  failIn(one.node.system, 'requests', 'tick')(error);
  const request = { op: 'cluster.list', body: { linearizable: false } } as const;
  one.node.request([
    {
      request,
      principal: ANONYMOUS,
      id: null,
      timeout_ms: 100,
      term: null,
      answer: (answer) => void answers.push(answer),
    },
  ]);
  assert.equal(answers[0]?.ok, false);
  assert.deepEqual(await s.ended(one), { ok: false, error });
});
