/** The shortcut past XState's interpreter gives the same states, contexts and effects, in every story. */
import assert from 'node:assert/strict';
import test from 'node:test';
import type { AnyStateNode } from 'xstate';
import type { Effect } from '../../../common/raft-types.js';
import { withDirectSteps } from '../../../machines/direct-steps.js';
import { raftChart } from '../../../machines/raft/raft.machine.js';
import type { RaftMachine } from '../../../playground/player/raft-actor.js';
import { stagesOf } from './stage.js';
import { allStories } from './stories.js';

/** Plays all stories, and returns each step's result and the types of the events that XState did not see. */
function play(isInspected: boolean) {
  const steps: unknown[] = [];
  const direct = new Set<string>();
  const provide = ({ actions }: { actions: { ready(args: object, params: { effects: readonly Effect[] }): void } }) => {
    const ready: typeof actions.ready = (args, params) => {
      steps.push(...params.effects);
      actions.ready(args, params);
    };
    const chart = raftChart.provide({ actions: { ready } });
    const interpret = chart.transition.bind(chart);
    let interpreted = 0;
    chart.transition = (...args) => {
      interpreted++;
      return interpret(...args);
    };
    const shortcut = withDirectSteps(chart, () => isInspected);
    const transition: RaftMachine['transition'] = (snapshot, event, scope) => {
      const before = interpreted;
      const next = shortcut.transition(snapshot, event, scope);
      if (interpreted === before) direct.add(event.type);
      steps.push({ event: event.type, value: next.value, context: { ...next.context, log: null } });
      return next;
    };
    return Object.create(shortcut, { transition: { value: transition } }) as RaftMachine;
  };
  const stages = stagesOf(Object.create(raftChart, { provide: { value: provide } }) as RaftMachine);
  for (const story of allStories.values()) story(stages);
  return { steps, direct };
}

test('direct steps give the same results as XState, which runs every step during an inspection', () => {
  const [inspected, plain] = [play(true), play(false)];
  assert.deepEqual([...inspected.direct], []);
  for (const type of [
    'propose',
    'appendEntries',
    'appendEntriesResponse',
    'log.persisted',
    'heartbeatResponse',
    'tick',
  ]) {
    assert.ok(plain.direct.has(type), `${type} is handled directly`);
  }
  assert.equal(plain.steps.length, inspected.steps.length);
  plain.steps.forEach((step, n) => assert.deepEqual(step, inspected.steps[n]));
});

test('the chart has no parallel states, children or partial wildcards, which direct steps do not handle', () => {
  const check = (node: AnyStateNode): void => {
    assert.ok(node.type === 'atomic' || node.type === 'compound', node.id);
    assert.deepEqual(node.invoke, []);
    for (const type of node.transitions.keys()) assert.doesNotMatch(type, /.\*/);
    Object.values(node.states).forEach(check);
  };
  check(raftChart.root);
});
