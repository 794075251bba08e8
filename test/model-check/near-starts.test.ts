/** A part of `npm run model-check`. It is bounded by states, and deterministic. */
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { raftChart } from '../../machines/raft/raft.machine.js';
import type { RaftMachine } from '../../playground/player/raft-actor.js';
import { importWith } from '../simulation/variants/slips/plant-slip.js';
import { configurations } from './configurations.js';
import { scenarioOf } from './counterexample.js';
import { plantedBugs } from './planted-bugs.js';
import { search } from './search.js';

describe('the chart has no violation near the start, and the player can repeat the farthest trace', () => {
  const states_max = 800;
  for (const configuration of configurations) {
    test(configuration.name, () => {
      const result = search(configuration, raftChart, { states_max });
      const scenario = scenarioOf(configuration, raftChart, result);
      assert.equal(result.violation, null, scenario);
      assert.ok(result.trace.length >= 4, `so little happens that the start must be wrong:\n${scenario}`);
      assert.equal(result.isComplete, result.states < states_max);
    });
  }
});

describe('figure 8 of the Raft paper, which lies farther from its start', () => {
  const bounds = { states_max: 10_000 };
  const bug = plantedBugs.find(({ name }) => name === 'figure-8') ?? assert.fail('no such bug');
  const configuration = configurations.find(({ name }) => name === bug.foundIn) ?? assert.fail('no such configuration');

  test('the chart has no violation', () => {
    const result = search(configuration, raftChart, bounds);
    assert.equal(result.violation, null, scenarioOf(configuration, raftChart, result));
  });

  test('the same search finds one if the chart commits entries of earlier terms', async () => {
    const broken = await importWith<{ raftChart: RaftMachine }>(bug, 'machines/raft/raft.machine.js');
    assert.equal(search(configuration, broken.raftChart, bounds).violation?.property, bug.violates);
  });
});
