/** When the page shows the feed as live, and which status it gives a member. */
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import type { FeedMessage, MemberShown } from '../../inspector/feed.js';
import { createFreshnessTracker } from '../../inspector/page/model/freshness.js';
import { statusOf } from '../../inspector/page/model/member-status.js';
import { createRecording } from '../../inspector/page/model/recording.js';
import { actor, frame, summary } from './frames.js';

const members = (...shown: readonly Partial<MemberShown>[]): FeedMessage => ({
  kind: 'members',
  cluster: 'quorate',
  members: shown.map((each) => ({ name: 'n1', heard: true, silent_ms: 0, drill: false, ...each })),
});
const report = (name: string, number = 1): FeedMessage => ({ kind: 'frame', frame: frame(name, number, 1_000, []) });

describe('the page is live', () => {
  // Would be red if an open connection alone counted: a server that hangs keeps it open.
  test('only while messages arrive, and says since when they do not', () => {
    const freshness = createFreshnessTracker();
    assert.equal(freshness.at(0).state, 'connecting');
    freshness.connected(true);
    freshness.received(report('n1'), 1_000);
    assert.equal(freshness.at(1_100).state, 'live');
    assert.deepEqual([freshness.at(4_000).state, freshness.at(4_000).since_ms], ['broken', 1_000]);
    freshness.received(report('n1'), 5_000);
    assert.equal(freshness.at(5_100).state, 'live');
    freshness.connected(false);
    assert.equal(freshness.at(5_200).state, 'broken');
  });

  // Would be red if the server's own messages passed for those of the cluster.
  test('only while some member reports', () => {
    const freshness = createFreshnessTracker();
    freshness.received(report('n1'), 1_000);
    for (let now_ms = 1_500; now_ms <= 4_000; now_ms += 500)
      freshness.received(members({ silent_ms: now_ms - 1_000 }), now_ms);
    assert.deepEqual([freshness.at(4_100).state, freshness.at(4_100).since_ms], ['silent', 1_000]);
  });

  // Would be red if what was known before the page came looked like a report of now.
  test('and a member that was silent before the page came is as old as the server says', () => {
    const freshness = createFreshnessTracker();
    freshness.received(
      members({ silent_ms: 60_000, heard: false }, { name: 'n2', silent_ms: null, heard: false }),
      1_000,
    );
    freshness.received(report('n1', 0), 1_000);
    assert.deepEqual([...freshness.at(1_000).ages_ms], [['n1', 60_000]]);
  });

  // Would be red if a page that was busy for a while called every member silent.
  test('ages are counted up to the last message, while messages come', () => {
    const freshness = createFreshnessTracker();
    freshness.received(report('n1'), 1_000);
    freshness.received(report('n2'), 1_010);
    assert.equal(freshness.at(2_900).ages_ms.get('n1'), 10);
  });
});

describe('a leader', () => {
  const recording = createRecording();
  const raft = actor('x:1', 'raft', 'leader');
  recording.add(frame('n1', 1, 1_000, [raft, summary({ role: 'leader', term: 3 })]), 10);
  recording.add(frame('n2', 1, 1_000, [actor('x:1', 'raft', 'follower'), summary({ term: 3 })]), 10);

  test('leads as long as nobody knows a higher term', () => {
    assert.equal(statusOf('n1', recording.now(), 50).kind, 'reporting');
    assert.equal(statusOf('n1', recording.now(), 1_000).kind, 'reporting');
  });

  // Would be red if a stopped leader were shown as one until its silence is noticed, beside the new one.
  test('is none any more once another has a higher term, however short its silence', () => {
    recording.add(frame('n2', 2, 2_000, [actor('x:1', 'raft', 'leader'), summary({ role: 'leader', term: 4 })]), 10);
    const { kind, successor } = statusOf('n1', recording.now(), 900);
    assert.deepEqual([kind, successor], ['outdated', { name: 'n2', term: 4, isLeader: true }]);
    assert.equal(statusOf('n2', recording.now(), 50).kind, 'reporting');
    assert.equal(statusOf('n1', recording.now(), 9_000).kind, 'silent');
  });

  test('that was never heard is unheard', () => {
    assert.equal(statusOf('n3', recording.now(), undefined).kind, 'unheard');
  });
});

// Would be red if a member looked alive in the past because it reported again later.
test('a silence is one also when one goes back to it', () => {
  const recording = createRecording();
  recording.add(frame('n1', 1, 1_000, [actor('x:1', 'raft', 'leader')]), 10);
  recording.add(frame('n1', 2, 9_000, [summary({})]), 10);
  recording.add(frame('n1', 1, 20_000, [actor('x:1', 'raft', 'follower')], { life: 'second' }), 10);
  const lastReport = (at_ms: number) => recording.at(at_ms).get('n1')?.at_ms;
  assert.deepEqual(
    [lastReport(5_000), lastReport(9_000), lastReport(15_000), lastReport(20_000)],
    [1_000, 9_000, 9_000, 20_000],
  );
});
