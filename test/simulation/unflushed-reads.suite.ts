/** Readers and new watchers see the entries that a member has applied and not yet flushed. */
import './engine/small-limits.js';
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { defaultWatch } from '../../common/api/default-requests.js';
import { ANONYMOUS } from '../../common/api/principal.js';
import type { WatchMessage } from '../../common/api/watch-types.js';
import type { WatchStream } from '../../transport/ports/client-api.js';
import { bytesOf, rangeRequest } from '../store/kv-steps.js';
import { enableAuth, localRead, send } from './auth/scene.js';
import type { ClusterMember } from './engine/cluster.js';
import { type Scene, scripted } from './members/scene.js';

function script(name: string, play: (s: Scene, follower: ClusterMember) => Promise<void>): void {
  const run = scripted(async (s) => {
    const { one } = s.first;
    await s.level(s.cluster.members);
    await play(s, one);
  });
  test(`unflushed entries: ${name}`, async () => assert.ifError(await run(1)));
}

/** Writes until the follower has applied several puts since its last flush. Returns the revision of the last. */
async function applyAhead(s: Scene, { kv }: ClusterMember): Promise<number> {
  assert.ok(kv, 'the member runs');
  for (let puts = 0; kv.applied.revision - kv.flushed.revision < 3; puts++) {
    assert.ok(puts < 200, 'the follower flushes several entries together');
    s.put('a');
    await s.pass(10);
  }
  return kv.applied.revision;
}

script('[safety] a serializable read shows them', async (s, follower) => {
  const revision = await applyAhead(s, follower);
  const answer = await s.done(send(follower, ANONYMOUS, localRead('a')));
  assert.equal(answer.ok && answer.header.revision, revision);
});

script('[safety] a watch from now begins after them', async (s, follower) => {
  const revision = await applyAhead(s, follower);
  const messages: WatchMessage[] = [];
  const fail = (): never => assert.fail('not expected of this stream');
  const stream: WatchStream = {
    isOpen: true,
    isCongested: false,
    send: (message) => messages.push(message),
    beginResponse: fail,
    refuse: fail,
    close: fail,
  };
  const create = defaultWatch({ key: bytesOf('a'), range_end: bytesOf('') });
  follower.node?.own.watch(stream, { create, window_bytes: 0 }, ANONYMOUS);
  await s.pass(500);
  assert.ok((messages[0]?.responses[0]?.revision ?? 0) >= revision);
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
