/** The chart of one task at one worker, event by event. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { initialTransition, transition } from 'xstate';
import { taskMachine, type TaskEvent, type TaskSteps } from '../../machines/client/task.machine.js';

const done = (actor: string, output?: unknown) => ({ type: `xstate.done.actor.${actor}`, output });
const failed = (actor: string) => ({ type: `xstate.error.actor.${actor}`, error: new Error('no') });
const ended = { type: 'sessionEnded' } as const;
const claimed = done('claim', true);
const running = [claimed, done('begin', 'Running')];
const worked = [...running, done('run')];

function after(...events: readonly (TaskEvent | ReturnType<typeof done> | ReturnType<typeof failed>)[]) {
  let [snapshot] = initialTransition(taskMachine, {} as TaskSteps);
  for (const event of events) [snapshot] = transition(taskMachine, snapshot, event as TaskEvent);
  return snapshot.value;
}

test('a task goes from scheduled through starting, running and recording to finished', () => {
  assert.equal(after(), 'scheduled');
  assert.equal(after(claimed), 'starting');
  assert.equal(after(...running), 'running');
  assert.equal(after(...worked), 'recording');
  assert.equal(after(...worked, done('record', 'Finished')), 'finished');
});

test('a worker does not start a task that it could not claim, or that is too large', () => {
  assert.equal(after(done('claim', false)), 'taken');
  assert.equal(after(ended), 'taken');
  assert.equal(after(failed('claim')), 'refused');
  assert.equal(after(claimed, done('begin', 'Failed')), 'failed');
});

test('a failed task is rescheduled or given up as its record says', () => {
  assert.equal(after(...worked, done('record', 'Scheduled')), 'rescheduled');
  assert.equal(after(...worked, done('record', 'Failed')), 'failed');
});

test('a task is lost once its claim or session is gone, and a later result is ignored', () => {
  assert.equal(after(claimed, done('begin', null)), 'lost');
  assert.equal(after(claimed, failed('begin')), 'lost');
  assert.equal(after(...worked, done('record', null)), 'lost');
  assert.equal(after(...worked, failed('record')), 'lost');
  for (const before of [[claimed], running, worked]) assert.equal(after(...before, ended), 'lost');
  assert.equal(after(...running, ended, done('run')), 'lost');
});
