/** Rules for the structure of the chart and its helpers. Like the stories, they can be checked on a mutant. */
import assert from 'node:assert/strict';
import { createActor } from 'xstate';
import { index, type HardState, term } from '../../../common/raft-types.js';
import type { roleOf } from '../../../machines/raft/raft.machine.js';
import type { handlerOf, step } from '../../../machines/raft/setup.js';
import type { RaftMachine } from '../../../playground/player/raft-actor.js';
import { type Arrow, everyState, leaks, leavesOf, list, type State } from './chart.js';
import { n1, n2, n3, stagesOf } from './stage.js';

/** The exports of machines/raft/ other than the chart. */
export interface Exports {
  readonly roleOf: typeof roleOf;
  readonly step: typeof step;
  readonly handlerOf: typeof handlerOf;
}

export type Check = (machine: RaftMachine, exported: Exports) => void;

const arrowsOf = (state: State): readonly Arrow[] => [
  ...Object.values(state.on ?? {}).flatMap((arrows) => list<Arrow>(arrows)),
  ...list<Arrow>(state.always),
];

const actionsOf = (state: State): readonly unknown[] => [
  ...arrowsOf(state).flatMap((arrow) => list(arrow.actions)),
  ...list(state.entry),
  ...list(state.exit),
];

type Rule = (chart: State, implementations: RaftMachine['implementations']) => void;

export const rules = new Map<string, Check>();

function rule(name: string, check: Rule): void {
  rules.set(name, ({ config, implementations }) => check(config as unknown as State, implementations));
}

rule('every state has transitions for every event, and the last of them has no guard', (chart) => {
  assert.equal(leavesOf(chart).length, 12);
  assert.deepEqual([...leaks(chart)], []);
});

rule('every transition has an action or a target', (chart) => {
  for (const state of everyState(chart)) {
    for (const arrow of arrowsOf(state)) {
      const named = list(arrow.actions).length > 0 || arrow.target !== undefined;
      assert.ok(named, `an arrow of '${state.description}' says nothing: ${JSON.stringify(arrow)}`);
    }
  }
});

rule('no guard or action is inline, and every name is defined in setup', (chart, { actions, guards }) => {
  for (const state of everyState(chart)) {
    for (const action of actionsOf(state)) {
      assert.equal(typeof action, 'string', `an inline action in '${state.description}'`);
      assert.ok(String(action) in actions, `unknown action ${String(action)}`);
    }
    for (const { guard } of arrowsOf(state)) {
      if (guard === undefined) continue;
      assert.equal(typeof guard, 'string', `an inline guard in '${state.description}'`);
      assert.ok((guard as string) in guards, `unknown guard ${guard as string}`);
    }
  }
});

rule('every guard and action that setup defines is used in the chart', (chart, { actions, guards }) => {
  const used = new Set(everyState(chart).flatMap(actionsOf));
  const asked = new Set(everyState(chart).flatMap((state) => arrowsOf(state).map((arrow) => arrow.guard)));
  // Handlers use `ready` and `updateContext`; no transition names them.
  assert.deepEqual(
    Object.keys(actions).filter((name) => name !== 'ready' && name !== 'updateContext' && !used.has(name)),
    [],
  );
  assert.deepEqual(
    Object.keys(guards).filter((name) => !asked.has(name)),
    [],
  );
});

rules.set('the role is the name of the top-level state', (_machine, { roleOf }) => {
  assert.equal(roleOf({ value: 'candidate' }), 'candidate');
  assert.equal(roleOf({ value: { leader: 'serving' } }), 'leader');
});

rules.set('no handler may lower the term or the commit index, or change a vote', (machine, { step, handlerOf }) => {
  const { context } = stagesOf(machine).raftOn({ term: 2, vote: n2 });
  const changing = (change: Partial<HardState>) => () => {
    const action = step(() => ({ next: { hardState: { ...context.hardState, ...change } }, out: [] }));
    handlerOf(action)?.(context, { type: 'discoverLeader' });
  };
  assert.throws(changing({ currentTerm: term(1) }), /term never goes back/);
  assert.throws(changing({ commitIndex: index(0) }), /commit never goes back/);
  assert.throws(changing({ votedFor: n3 }), /a vote is given once a term/);
});

rules.set('an endless loop of transitions stops the member', (machine) => {
  let turns = 0;
  const statusChanged = (): boolean => {
    turns += 1;
    return turns < 5000;
  };
  const { error } = stagesOf(machine.provide({ guards: { statusChanged } })).raftOn();
  assert.match(String(error), /Infinite loop/);
});

rules.set('a chart whose ready action is not provided fails with a clear error', (machine) => {
  const raft = stagesOf(machine).raftOn();
  const actor = createActor(machine, {
    input: {
      self: n1,
      hardState: raft.context.hardState,
      log: raft.log,
      configurations: raft.log.configurations,
      flushedIndex: index(0),
      seed: 1,
      needsSnapshot: false,
      settings: raft.context.settings,
    },
  });
  let error: unknown;
  actor.subscribe({ error: (reason) => (error = reason) });
  actor.start();
  assert.match(String(error), /'ready' is not provided/);
});
