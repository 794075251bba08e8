/** The chart of a contender (a mutex, a campaign), event by event. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { initialTransition, transition } from 'xstate';
import { type ContenderEvent, type QueuePosition, contenderMachine } from '../../machines/client/contender.machine.js';

const position: QueuePosition = { key: '/lock/1', revision: 7 };
const error = new Error('no');

/** What the children come to, as events. */
const done = (actor: string, output?: unknown) => ({ type: `xstate.done.actor.${actor}`, output });
const failed = (actor: string) => ({ type: `xstate.error.actor.${actor}`, error });

const contend = { type: 'contend', patient: true } as const;
const tryIt = { type: 'contend', patient: false } as const;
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

/** How the contender came by the key that is taken back after the events. */
function originAfter(...events: readonly ChartEvent[]) {
  let [snapshot] = initialTransition(contenderMachine);
  for (const event of events) [snapshot] = transition(contenderMachine, snapshot, event as ContenderEvent);
  assert.equal(snapshot.value, 'withdrawing');
  return snapshot.context.origin;
}

const claiming = (inner: 'wanted' | 'unwanted') => ({ claiming: inner });

test('a lock that is free is held at once', () => {
  assert.deepEqual(after(contend), { state: claiming('wanted'), reports: [], position: null, settled: false });
  assert.deepEqual(after(contend, first), { state: 'held', reports: ['reportFirst'], position, settled: true });
});

test('one that is taken is waited for, and held if the own key is still there', () => {
  assert.deepEqual(after(contend, queued), { state: 'waiting', reports: [], position, settled: false });
  const confirmed = after(contend, queued, done('awaitTurn', true));
  assert.deepEqual([confirmed.state, confirmed.reports], ['held', ['reportFirst']]);
});

test('a waiter whose key went with its lease is told that its session expired, and holds nothing', () => {
  const gone = after(contend, queued, done('awaitTurn', false));
  assert.deepEqual(gone, { state: 'out', reports: ['reportExpired'], position: null, settled: true });
});

test('the end of the session ends the wait at once, wherever it stands', () => {
  assert.deepEqual(after(contend, sessionEnded).state, claiming('unwanted'));
  for (const before of [[contend], [contend, queued]]) {
    assert.deepEqual(after(...before, sessionEnded).reports, ['reportExpired']);
  }
  assert.equal(after(contend, queued, sessionEnded).state, 'withdrawing');
});

test('once its session is over it contends for nothing', () => {
  assert.deepEqual(after(sessionEnded, contend), {
    state: 'out',
    reports: ['reportExpired'],
    position: null,
    settled: true,
  });
  assert.deepEqual(after(contend, first, sessionEnded, contend).reports, ['reportExpired']);
});

test('to try means to leave at once when another was there before', () => {
  assert.deepEqual(after(tryIt, queued), {
    state: 'withdrawing',
    reports: ['reportOccupied'],
    position,
    settled: false,
  });
  assert.equal(after(tryIt, first).state, 'held');
  assert.equal(after(tryIt, queued, done('withdraw')).state, 'out');
});

test('giving up tells the caller at once, and no key stays behind', () => {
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

test('a new attempt does not begin while an old one is being taken back', () => {
  assert.equal(after(contend, queued, giveUp, contend).state, 'withdrawing');
  assert.deepEqual(after(contend, giveUp, contend).state, claiming('unwanted'));
});

test('what fails on the way is reported, and leaves no key behind', () => {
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

test('leaving deletes the key; where that fails it is still held', () => {
  assert.equal(after(contend, first, leave).state, 'leaving');
  assert.deepEqual(after(contend, first, leave, done('remove')), {
    state: 'out',
    reports: ['reportLeft'],
    position: null,
    settled: true,
  });
  const stays = after(contend, first, leave, failed('remove'));
  assert.deepEqual([stays.state, stays.reports], ['held', ['reportStays']]);
  const over = after(contend, first, leave, sessionEnded, failed('remove'));
  assert.deepEqual([over.state, over.reports], ['lost', ['reportStays']]);
});

test('who holds nothing has nothing to leave', () => {
  assert.deepEqual(after(leave).reports, ['reportNothingHeld']);
  assert.deepEqual(after(contend, first, leave, done('remove'), leave).reports, ['reportNothingHeld']);
});

test('what was held and is lost keeps its place, for the guard that will refuse; leaving it is no error', () => {
  for (const end of [sessionEnded, deposed]) {
    assert.deepEqual(after(contend, first, end), { state: 'lost', reports: [], position, settled: true });
    const left = after(contend, first, end, leave);
    assert.deepEqual([left.state, left.reports], ['withdrawing', ['reportLeft']]);
  }
  assert.deepEqual(after(contend, first, deposed, contend).state, claiming('wanted'));
});

test('the same session again is the same acquisition', () => {
  assert.deepEqual(after(contend, first, contend).state, claiming('wanted'));
  assert.equal(after(contend, first, contend, first).state, 'held');
});

test('a position from before a restart is resumed as held', () => {
  assert.deepEqual(after({ type: 'resume', position }), { state: 'held', reports: [], position, settled: true });
});

test('a lock that is held and asked for again in vain is held as before', () => {
  assert.deepEqual(after(contend, first, contend, giveUp, first), {
    state: 'held',
    reports: [],
    position,
    settled: true,
  });
  assert.deepEqual(after(contend, first, contend, giveUp, failed('claim')).state, 'held');
  const refused = after(contend, first, contend, failed('claim'));
  assert.deepEqual([refused.state, refused.reports], ['held', ['reportRefused']]);
  const another = done('claim', { key: position.key, revision: 9, first: true });
  assert.equal(after(contend, first, contend, giveUp, another).state, 'withdrawing', 'the old one had gone');
});

test('who gives up says how it came by its key: one that was found is not its to take away', () => {
  assert.equal(originAfter(contend, queued, giveUp), 'put');
  assert.equal(originAfter(contend, giveUp, found), 'found');
  assert.equal(originAfter(tryIt, found), 'found');
  assert.equal(originAfter(contend, first, deposed, leave), 'won');
});

test('a key that was found and is taken back by who put it there is put anew', () => {
  assert.equal(after(contend, found).state, 'waiting');
  const gone = after(contend, found, done('awaitTurn', false));
  assert.deepEqual([gone.state, gone.reports], [claiming('wanted'), []]);
});
