/** The chart of a contender (a mutex, a campaign), event by event. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { initialTransition, transition } from 'xstate';
import { type ContenderEvent, type OwnKey, contenderMachine } from '../../machines/client/contender.machine.js';

const position: OwnKey = { key: '/lock/1', revision: 7, found: false };
const error = new Error('no');

/** The events that the chart's child actors send when they finish or fail. */
const done = (actor: string, output?: unknown) => ({ type: `xstate.done.actor.${actor}`, output });
const failed = (actor: string) => ({ type: `xstate.error.actor.${actor}`, error });

const contend = { type: 'contend' } as const;
const tryIt = { type: 'try' } as const;
const leave = { type: 'leave' } as const;
const giveUp = { type: 'giveUp', error } as const;
const sessionEnded = { type: 'sessionEnded' } as const;
const deposed = { type: 'deposed' } as const;
const queued = done('claim', { ...position, first: false });
const first = done('claim', { ...position, first: true });
const found = done('claim', { ...position, first: false, found: true });

type ChartEvent = ContenderEvent | ReturnType<typeof done> | ReturnType<typeof failed>;

/** The state after the events, the reports that the last one caused, and the queue position. */
function after(...events: readonly ChartEvent[]) {
  let [snapshot, actions] = initialTransition(contenderMachine);
  for (const event of events) [snapshot, actions] = transition(contenderMachine, snapshot, event as ContenderEvent);
  const reports = actions.map((action) => action.type).filter((type) => type.startsWith('report'));
  return { state: snapshot.value, reports, position: snapshot.context.position, settled: snapshot.hasTag('settled') };
}

const claiming = (inner: 'wanted' | 'unwanted') => ({ claiming: inner === 'wanted' ? { wanted: 'queuing' } : inner });

test('a free lock is acquired at once', () => {
  assert.deepEqual(after(contend), { state: claiming('wanted'), reports: [], position: null, settled: false });
  assert.deepEqual(after(contend, first), { state: 'held', reports: ['reportFirst'], position, settled: true });
});

test('a contender waits for a held lock, and acquires it if its own key still exists', () => {
  assert.deepEqual(after(contend, queued), { state: 'waiting', reports: [], position, settled: false });
  const confirmed = after(contend, queued, done('awaitTurn', true));
  assert.deepEqual([confirmed.state, confirmed.reports], ['held', ['reportFirst']]);
});

test('a waiter whose key expired with its lease reports an expired session and holds nothing', () => {
  const gone = after(contend, queued, done('awaitTurn', false));
  assert.deepEqual(gone, { state: 'out', reports: ['reportExpired'], position: null, settled: true });
});

test('a contender stops waiting as soon as its session ends, whether it is claiming or queued', () => {
  assert.deepEqual(after(contend, sessionEnded).state, claiming('unwanted'));
  for (const before of [[contend], [contend, queued]]) {
    assert.deepEqual(after(...before, sessionEnded).reports, ['reportExpired']);
  }
  assert.equal(after(contend, queued, sessionEnded).state, 'withdrawing');
});

test('an attempt that may not wait withdraws at once if another contender is ahead', () => {
  assert.deepEqual(after(tryIt, queued), {
    state: 'withdrawing',
    reports: ['reportOccupied'],
    position,
    settled: false,
  });
  assert.equal(after(tryIt, first).state, 'held');
  assert.equal(after(tryIt, queued, done('withdraw')).state, 'out');
});

test('a contender that gives up tells the caller at once and withdraws its key', () => {
  for (const before of [[contend], [contend, queued]]) {
    assert.deepEqual(after(...before, giveUp).reports, ['reportRefused']);
  }
  assert.equal(after(contend, giveUp, first).state, 'withdrawing', 'a claim that succeeds too late is taken back');
  assert.deepEqual(after(contend, giveUp, first).reports, []);
  assert.equal(after(contend, queued, giveUp).state, 'withdrawing');
  assert.deepEqual(after(contend, queued, giveUp, done('withdraw')), {
    state: 'out',
    reports: [],
    position: null,
    settled: true,
  });
  assert.equal(after(contend, queued, giveUp, failed('withdraw')).state, 'out');
});

test('a new attempt does not start while the previous one is being withdrawn', () => {
  assert.equal(after(contend, queued, giveUp, contend).state, 'withdrawing');
  assert.deepEqual(after(contend, giveUp, contend).state, claiming('unwanted'));
});

test('a failed claim or wait is reported once, and a queued key is withdrawn', () => {
  assert.deepEqual(after(contend, failed('claim')), {
    state: 'out',
    reports: ['reportRefused'],
    position: null,
    settled: true,
  });
  assert.deepEqual(after(contend, giveUp, failed('claim')).reports, [], 'it was told already');
  const result = after(contend, queued, failed('awaitTurn'));
  assert.deepEqual([result.state, result.reports], ['withdrawing', ['reportRefused']]);
});

test('releasing a lock deletes its key, and the lock stays held if the delete fails', () => {
  assert.deepEqual(after(contend, first, leave).state, { leaving: 'alive' });
  assert.deepEqual(after(contend, first, leave, done('remove')), {
    state: 'out',
    reports: ['reportLeft'],
    position: null,
    settled: true,
  });
  const stays = after(contend, first, leave, failed('remove'));
  assert.deepEqual([stays.state, stays.reports], ['held', ['reportStays']]);
  const over = after(contend, first, leave, sessionEnded, failed('remove'));
  assert.deepEqual([over.state, over.reports], [{ lost: 'expired' }, ['reportStays']]);
});

test('a lost lock keeps its position so that guarded writes fail, and can be released without an error', () => {
  const ends = [
    [sessionEnded, 'expired', 'discarding'],
    // Another contender may have resumed the key, so it is not deleted.
    [deposed, 'deposed', 'out'],
  ] as const;
  for (const [end, lost, next] of ends) {
    assert.deepEqual(after(contend, first, end), { state: { lost }, reports: [], position, settled: true });
    const { state, reports } = after(contend, first, end, leave);
    assert.deepEqual([state, reports], [next, ['reportLeft']]);
  }
});

test('a position from before a restart is resumed as held', () => {
  assert.deepEqual(after({ type: 'resume', position }), { state: 'held', reports: [], position, settled: true });
});

test('a contender that withdraws records whether its key already existed', () => {
  assert.equal(after(contend, queued, giveUp).position?.found, false);
  assert.equal(after(contend, giveUp, found).position?.found, true);
  assert.equal(after(tryIt, found).position?.found, true);
});

test('a waiter that found an existing key claims again when that key is deleted', () => {
  assert.equal(after(contend, found).state, 'waiting');
  const gone = after(contend, found, done('awaitTurn', false));
  assert.deepEqual([gone.state, gone.reports], [claiming('wanted'), []]);
});
