/** A follower that nobody reads from applies many entries together, and no client can tell. */
import './engine/small-limits.js';
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { DEFERRED_BYTES_MAX, DEFERRED_ENTRIES_MAX } from '../../actors/apply/apply-demand.js';
import { defaultWatch } from '../../common/api/default-requests.js';
import { ANONYMOUS } from '../../common/api/principal.js';
import type { WatchMessage } from '../../common/api/watch-types.js';
import type { WatchStream } from '../../transport/ports/client-api.js';
import { bytesOf, rangeRequest } from '../store/kv-steps.js';
import { enableAuth, localRead, send } from './auth/scene.js';
import type { ClusterMember } from './engine/cluster.js';
import { postToRaft } from './engine/cluster-script.js';
import { settled } from './engine/globals.js';
import { raftOf } from './members/machines.js';
import { type Scene, scripted } from './members/scene.js';

function script(name: string, play: (s: Scene, follower: ClusterMember) => Promise<void>): void {
  const run = scripted(async (s) => {
    const { one } = s.first;
    // With the event feed, every tick flushes.
    Object.assign(one.settings, { event_feed: false });
    await s.level(s.cluster.members);
    s.restart(one);
    await s.pass(1_000);
    await play(s, one);
  });
  test(`deferred entries: ${name}`, async () => assert.ifError(await run(1)));
}

const appliedAt = ({ kv }: ClusterMember) => kv?.unflushed(Infinity) ?? assert.fail('the member does not run');
const deferredAt = (member: ClusterMember): number => (raftOf(member)?.lastApplied ?? 0) - appliedAt(member).index;

/** Writes until the follower defers several puts. Returns the revision of the last of those. */
async function defer(s: Scene, follower: ClusterMember): Promise<number> {
  for (let puts = 0; deferredAt(follower) < 3; puts++) {
    assert.ok(puts < 200, 'the follower defers entries');
    s.put('a');
    await s.pass(10);
  }
  return appliedAt(follower).revision + deferredAt(follower);
}

/** The most entries that the follower defers while `write` is called again and again. */
async function mostDeferred(s: Scene, follower: ClusterMember, times: number, write: (n: number) => Promise<unknown>) {
  let most = 0;
  for (let n = 0; n < times; n++) {
    await write(n);
    most = Math.max(most, deferredAt(follower));
  }
  await s.level(s.cluster.members);
  return most;
}

script('[safety] a serializable read shows them', async (s, follower) => {
  const revision = await defer(s, follower);
  const answer = await s.done(send(follower, ANONYMOUS, localRead('a')));
  assert.equal(answer.ok && answer.header.revision, revision);
});

script('[safety] a watch from now begins after them, and none is deferred while it is open', async (s, follower) => {
  const revision = await defer(s, follower);
  const messages: WatchMessage[] = [];
  const fail = (): never => assert.fail('not expected of this stream');
  const stream: WatchStream = {
    isOpen: true,
    isCongested: false,
    send: (message) => messages.push(message),
    beginResponse: fail,
    refuse: fail,
    complain: fail,
    close: fail,
  };
  const create = defaultWatch({ key: bytesOf('a'), range_end: bytesOf('') });
  follower.node?.own.watch(stream, { create, window_bytes: 0 }, ANONYMOUS);
  await s.pass(500);
  assert.ok((messages[0]?.responses[0]?.revision ?? 0) >= revision);
  assert.equal(await mostDeferred(s, follower, 20, () => s.done(s.client.kv.put('a', 'v'))), 0);
});

script('they are bounded in number and size, and flushed without a reader', async (s, follower) => {
  const many = await mostDeferred(s, follower, 400, () => (s.put('a'), s.pass(1)));
  assert.ok(many > 10 && many <= DEFERRED_ENTRIES_MAX, `${many}`);
  const value = 'v'.repeat(DEFERRED_BYTES_MAX / 2);
  assert.ok((await mostDeferred(s, follower, 8, () => s.done(s.client.kv.put('a', value)))) <= 2);
});

script('a change of role and a stop apply them at once', async (s, follower) => {
  await defer(s, follower);
  const { currentTerm: term } = raftOf(follower)?.hardState ?? assert.fail();
  postToRaft(follower, { type: 'timeoutNow', from: s.first.leader.witness.id, term });
  await settled();
  assert.equal(deferredAt(follower), 0);
  await defer(s, s.first.two);
  void s.first.two.node?.stop();
  await settled();
  assert.equal(deferredAt(s.first.two), 0);
});

script('[safety] a change of rights is never among them', async (s, follower) => {
  assert.equal(await mostDeferred(s, follower, 60, (n) => s.done(s.client.auth.roleAdd(`role${n}`))), 0);
});

test('[safety] a linearizable probe without rights has the revision of the last write', async () => {
  const run = scripted(async (s) => {
    const root = await enableAuth(s);
    const body = rangeRequest('\0', { keys_only: true, limit: 1 });
    for (const member of s.cluster.members) {
      const { header } = await s.done(root.kv.put('a', 'v'));
      const answer = await s.done(send(member, ANONYMOUS, { op: 'kv.range', body }));
      assert.equal(answer.ok && answer.header.revision, header.revision);
    }
  });
  assert.ifError(await run(1));
});
