/** Which cursors of `watch.follow` a replica continues from its copy, after elections and restores of the cluster. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Cursor } from '../../common/fields/follow-fields.js';
import { EMPTY, fromText } from '../../common/base/bytes.js';
import { readLanes } from '../../common/overload/read-lanes.js';
import { RequestQueue } from '../../common/overload/request-queue.js';
import { type ClusterId, revision } from '../../common/raft-types.js';
import { followLocally } from '../../replica/core/local-follow.js';
import type { ReadParts } from '../../replica/core/local-reads.js';
import { Waiters } from '../../replica/core/waiters.js';
import type { ReplicaStore } from '../../store/replica/replica-store.js';
import { manualClock } from '../client/manual-clock.js';
import { only } from '../model/replace.js';

/** Timeline 1 led up to revision 3, and timeline 2 up to 5. The copy is at 7 of timeline 3, and the cluster at 9. */
const POSITIONS = [
  { timeline: 1, revision: 3 },
  { timeline: 2, revision: 5 },
  { timeline: 3, revision: 9 },
];
const COPIED = revision(7);

function connectedReplica(): ReadParts {
  const clock = manualClock();
  const queue = new RequestQueue(clock);
  const store = only<ReplicaStore>({
    hasCopy: true,
    cluster: 1n as ClusterId,
    timeline: 3,
    revision: COPIED,
    file: only({ positions: POSITIONS }),
    kv: only({
      page: async () => only({ kvs: [], more: false }),
      history: async () => only({ revisions: [], upTo: COPIED, next_sub: 0 }),
    }),
  });
  return only<ReadParts>({
    clock,
    queue,
    store,
    laneOf: readLanes(clock, queue),
    tracker: only({
      state: 'following',
      isConnected: true,
      checkedRevision: COPIED,
      currentRevision: async () => COPIED,
      probes: only({ catchUpDeadline: () => Infinity }),
    }),
    waiters: new Waiters(clock),
    header: () => only({}),
  });
}

test('[safety] a replica continues a cursor only if the history of its copy has passed through it', async () => {
  const parts = connectedReplica();
  const ranges = [{ key: fromText('k'), range_end: EMPTY }];
  const follow = (cursor: Cursor | null) =>
    followLocally(parts, 'edge', { ranges, cursor, wait_ms: 0, max_bytes: 1 }, {});
  const own = (await follow(null))?.result.body.cursor ?? assert.fail('no first page');
  for (const timeline of [1, 2, 3, 4]) {
    const last = POSITIONS.find((known) => known.timeline === timeline)?.revision ?? 0;
    for (let at = 1; at < 10; at++) {
      const followed = await follow({ ...own, timeline, revision: at });
      assert.equal(followed !== null, at <= Math.min(last, COPIED), `revision ${at} of timeline ${timeline}`);
    }
  }
  assert.equal(await follow({ ...own, cluster: 2n }), null);
  assert.equal(await follow({ ...own, selection: 0n }), null);
  assert.equal(await follow({ ...own, rest: { type: 'events', sub: 1, numbering: 0n } }), null);
});
