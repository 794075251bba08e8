/** Where the log is trimmed, at the edge of each limit. A trim is due after 10 entries, and keeps 4. */
import assert from 'node:assert/strict';
import { limits } from '../../../common/limits.js';
import { index } from '../../../common/raft-types.js';
import type { RaftSettings } from '../../../machines/raft/context.js';
import { accepted, changeAt, leadOn, lostState, offer, ones, snapshotAt } from './events.js';
import { command, effectsOf, members, n1, n2, n3, n4, n5, type Stage, type Stages, storybook } from './stage.js';

const { story, stories } = storybook();
export { stories as trimmingStories };

const settings = { log_entries_before_trim: 10, log_entries_kept: 4 };
const longLog = { terms: ones(99), commit: 99, settings };
const bytesBeforeTrim = limits.log_bytes_before_trim;

/** The index at which the log is trimmed once the state is flushed up to `flushed`. */
const trimAfter = (raft: Stage, flushed: number): number | undefined =>
  effectsOf(raft.send({ type: 'state.flushed', index: index(flushed) }), 'trimLog')[0]?.lastIncluded.index;

/** Fakes the size of the log, so that the story need not allocate that much. */
function withBytes(raft: Stage, bytes: number): Stage {
  Object.defineProperty(raft.log, 'bytes', { value: bytes });
  return raft;
}

/* ---- when a trim is due ------------------------------------------------------------------------------------------ */

story('entries are counted from the last requested trim, even if it is not performed yet', ({ followerOn }) => {
  const raft = followerOn(longLog);
  assert.deepEqual([trimAfter(raft, 20), trimAfter(raft, 26), trimAfter(raft, 27)], [16, undefined, 23]);
  assert.equal(raft.context.flushedIndex, 27);
});

story('a log over its byte limit is trimmed once, to at most half of that limit', ({ followerOn }) => {
  assert.equal(trimAfter(withBytes(followerOn(longLog), bytesBeforeTrim), 8), undefined);
  assert.equal(trimAfter(withBytes(followerOn(longLog), bytesBeforeTrim + 1), 20), 16);
  const raft = withBytes(followerOn(longLog), 2 * bytesBeforeTrim);
  assert.deepEqual([trimAfter(raft, 8), trimAfter(raft, 9)], [6, undefined]);
});

story('a trim at a membership change drops the configurations before it', ({ followerOn }) => {
  const more = [changeAt(16, members([n1, n2])), ...[17, 18, 19, 20].map((at) => command(at, 1))];
  const raft = followerOn({ terms: ones(15), more, commit: 20, settings });
  assert.equal(trimAfter(raft, 20), 16);
  assert.deepEqual(raft.context.configurations, [{ index: 16, configuration: members([n1, n2]) }]);
});

story('a log that a snapshot has just replaced is not trimmed', ({ followerOn }) => {
  const raft = withBytes(followerOn(longLog), 2 * bytesBeforeTrim);
  raft.send(offer(200));
  raft.log.install(snapshotAt(200));
  assert.equal(trimAfter(raft, 20), undefined);
});

/* ---- members that lag -------------------------------------------------------------------------------------------- */

/** Leads five voters with a log from 6 to 100. Only n4 lags: it has acknowledged entry 8. */
function lagging({ leaderOn }: Stages, more: Partial<RaftSettings> = {}): Stage {
  const configuration = members([n1, n2, n3, n4, n5]);
  const raft = leaderOn({ ...longLog, configuration, start: 5, settings: { ...settings, ...more } });
  raft.send(accepted(n4, 8));
  raft.send(accepted(n5, 100));
  return raft;
}

story('the leader keeps the entries that the member furthest behind needs', (stages) => {
  const replicating = lagging(stages);
  assert.equal(trimAfter(replicating, 30), 8);
  const installing = lagging(stages);
  installing.send(lostState(n5));
  installing.send({ type: 'snapshot.prepared', to: n5, snapshot: snapshotAt(12) });
  assert.equal(trimAfter(installing, 30), 8);
});

story('a repeated report of a flush trims nothing', (stages) => {
  const raft = lagging(stages);
  trimAfter(raft, 30);
  raft.send(accepted(n4, 100));
  assert.equal(trimAfter(raft, 30), undefined);
});

story('for a lagging member, the log may grow to eight times its limit of entries or bytes', (stages) => {
  assert.deepEqual([trimAfter(lagging(stages), 85), trimAfter(lagging(stages), 86)], [8, 82]);
  const at = (bytes: number) => trimAfter(withBytes(lagging(stages, { log_bytes_max: Infinity }), bytes), 20);
  assert.deepEqual([at(8 * bytesBeforeTrim), at(8 * bytesBeforeTrim + 1)], [8, 20]);
});

story('a log over its memory limit, overhead per entry included, is trimmed despite a lagging member', (stages) => {
  const at = (log_bytes_max: number) => trimAfter(withBytes(lagging(stages, { log_bytes_max }), 1000), 30);
  const needed = 1000 + (95 - 10) * 256;
  assert.deepEqual([at(needed), at(needed - 1)], [8, 26]);
  const few = lagging(stages, { log_entries_before_trim: 1000, log_bytes_max: bytesBeforeTrim });
  assert.equal(trimAfter(withBytes(few, bytesBeforeTrim + 1), 30), 26);
});

story('trimming waits one election timeout for a silent voter', (stages) => {
  const after = (ticks: number) => {
    const raft = lagging(stages);
    leadOn(raft, [n2, n3], ticks);
    return trimAfter(raft, 30);
  };
  assert.deepEqual([after(9), after(10)], [8, 26]);
});

story('trimming waits eight election timeouts for a silent learner that has begun to catch up', ({ leaderOn }) => {
  const after = (ticks: number, matchIndex: number) => {
    const configuration = members([n1, n2, n3], [n4]);
    const raft = leaderOn({ ...longLog, configuration, settings: { ...settings, election_ticks: 2 } });
    raft.send(accepted(n4, matchIndex));
    leadOn(raft, [n2], ticks);
    return trimAfter(raft, 30);
  };
  assert.deepEqual([after(15, 8), after(16, 8), after(2, 0)], [8, 26, 26]);
});
