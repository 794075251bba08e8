/** `--force-new-cluster`, and two clusters of one name, on whole simulated nodes. */
import './engine/small-limits.js';
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ClusterMember } from './engine/cluster.js';
import {
  loseMajority,
  mustBeForced,
  type Scene,
  succession,
  successionVariants,
} from './variants/succession-variants.js';

const play = (title: string, script: (scene: Scene) => Promise<void>): void =>
  void test(title, async () => assert.ifError(await succession(script)(1)));

const storeOf = ({ kv }: ClusterMember) => kv ?? assert.fail('the member is not running');

for (const variant of successionVariants) {
  test(`the product passes the script of a broken variant: ${variant.name}`, async () => {
    assert.ifError(await variant.play?.(1));
  });
}

play('unrelated clusters of one name and key refuse a request that both would apply', async (s) => {
  const initial_members = ['b1', 'b2'];
  const others = initial_members.map((name) => s.cluster.add(name, {}));
  await s.pass(4_000);
  s.apart([s.first, s.survivor, s.third], others);
  s.cluster.switchboard.serving.clear();
  const leader = await s.leader(others.map((member) => s.start(member, { initial_members })));
  await s.pass(4_000);
  s.cluster.network.heal();
  // A member claims the name when it starts.
  const follower = others.find((member) => member !== leader) ?? assert.fail();
  s.cluster.stop(follower, false);
  s.cluster.switchboard.serving.clear();
  s.start(follower, { initial_members });
  await s.pass(10_000);
  assert.match(await s.done((await s.connect()).kv.put('either', 'v').then(() => 'applied', String)), /two clusters/);
  await s.done(s.client.kv.put('old', 'goes on'));
});

play('history counts as compacted, and a lease keeps its keys under a new id until it expires', async (s) => {
  const { id } = await s.done(s.client.lease.grant(3_000));
  for (const key of ['held', 'held', 'freed']) await s.done(s.client.kv.put(key, 'v', { lease: id }));
  await s.done(s.client.kv.put('freed', 'v'));
  const revision = await loseMajority(s);
  await s.leader([s.force()]);
  const { kv, lease } = await s.connect();
  await assert.rejects(s.done(kv.get('old', { revision: revision + 1 })), /compacted/);
  await assert.rejects(s.done(lease.revoke(id)), /lease not found/);
  const held = (await s.done(kv.get('held'))).kvs[0] ?? assert.fail('the key is gone');
  assert.equal((await s.done(lease.timeToLive(held.lease, { keys: true }))).keys.length, 1);
  await s.done(storeOf(s.survivor).verify());
  await s.pass(3_500);
  assert.deepEqual([(await s.done(kv.get('held'))).count, (await s.done(kv.get('freed'))).count], [0, 1]);
});

play('empty nodes join with the flag left on everywhere, and one of them can be forced in turn', async (s) => {
  const revision = await loseMajority(s);
  s.force();
  await mustBeForced(s, revision);
  const settings = { join: true, force_new_cluster: s.oldId };
  const join = ({ name }: ClusterMember) => s.start(s.cluster.add(name, {}), settings);
  const all = [join(s.first), join(s.third), s.survivor] as const;
  await s.until('three vote', () => all.every(({ voters }) => voters?.length === 3));
  s.stopAll();
  await s.leader(all.map((member) => s.start(member, settings)));
  const { header } = await s.done((await s.connect()).kv.put('new', 'v'));
  assert.equal(header.revision, revision + 1e9 + 1);
  await s.pass(500);
  const [hash, ...others] = await s.done(Promise.all(all.map((member) => storeOf(member).hashState())));
  assert.deepEqual(others, [hash, hash]);

  s.stopAll();
  await s.pass(100);
  await s.leader([s.start(all[0], { force_new_cluster: String(header.clusterId) })]);
  assert.equal(storeOf(all[0]).status.revision, header.revision + 1e9);
  await s.refused('members of both predecessors end', [s.force(), s.start(s.third)], /was replaced by/);
});

play('a wrong or missing id, an empty directory and a running member are refused, and nothing changes', async (s) => {
  s.cluster.stop(s.survivor, false);
  for (const force_new_cluster of ['', 'abc']) {
    const member = s.start(s.survivor, { force_new_cluster });
    await s.refused('the right id is named', [member], new RegExp(`use --force-new-cluster ${s.oldId} `));
  }
  await s.refused('there is nothing to force', [s.force(s.cluster.add('n4', {}))], /belongs to no cluster/);
  await s.refused('discovery finds a member', [s.force()], /of the old cluster is running/);
  s.cluster.switchboard.serving.clear();
  await s.refused('heartbeats show a member', [s.force()], /of the old cluster is running/);
  s.start(s.survivor);
  s.cluster.stop(s.third, false);
  assert.equal((await s.done(s.client.kv.put('old', 'again'))).header.revision, 3);
});

play('old members end, whether they start after the forced one, before it, or are forced too', async (s) => {
  const revision = await loseMajority(s);
  await s.leader([s.force()]);
  const replaced = new RegExp(`cluster ${s.oldId} was replaced by cluster`);
  await s.refused('an old majority ends', [s.start(s.first), s.start(s.third)], replaced);
  await s.refused('only one is forced', [s.force(s.third)], /runs in another cluster/);
  s.cluster.stop(s.survivor, true);
  s.start(s.first);
  await s.pass(500);
  s.force();
  await s.refused('a leaderless old member ends', [s.first], replaced);
  await mustBeForced(s, revision);
});

play('old members that were only cut off end when they are back, although they are a majority', async (s) => {
  s.cluster.stop(s.survivor, false);
  s.apart([s.first], [s.third], [s.survivor]);
  s.cluster.switchboard.serving.clear();
  await s.pass(3_000);
  await s.leader([s.force()]);
  s.cluster.network.heal();
  await s.refused('both end', [s.first, s.third], /was replaced by/);
  await s.done((await s.connect()).kv.put('new', 'v'));
});
