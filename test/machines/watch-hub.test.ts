/** The watch hub's chart decides whether the hub takes streams and watchers. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createActor } from 'xstate';
import { watchHubMachine } from '../../machines/watch-hub.machine.js';

const statuses = [
  { isJoining: false, isLearner: false, mode: 'serving' },
  { isJoining: false, isLearner: true, mode: 'learner' },
  { isJoining: true, isLearner: false, mode: { joining: 'asVoter' } },
  { isJoining: true, isLearner: true, mode: { joining: 'asLearner' } },
] as const;

test('the latest status decides the mode of the hub, whatever the earlier status was', () => {
  for (const earlier of statuses) {
    for (const last of statuses) {
      const hub = createActor(watchHubMachine).start();
      hub.send({ type: 'reportStatus', ...earlier });
      hub.send({ type: 'reportStatus', ...last });
      assert.deepEqual(hub.getSnapshot().value, last.mode);
      assert.equal(hub.getSnapshot().hasTag('learner'), last.isLearner);
    }
  }
});

test('a draining hub ends its streams, and keeps draining when Raft reports a new status', () => {
  for (const status of statuses) {
    let ends = 0;
    const hub = createActor(watchHubMachine.provide({ actions: { endStreams: () => void ends++ } })).start();
    hub.send({ type: 'reportStatus', ...status });
    hub.send({ type: 'drain' });
    hub.send({ type: 'reportStatus', isJoining: false, isLearner: false });
    assert.equal(hub.getSnapshot().value, 'draining');
    assert.equal(ends, 1);
  }
});
