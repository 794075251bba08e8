/** A part of `npm run model-check`. It is bounded by states, and deterministic. */
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { raftChart } from '../../machines/raft/raft.machine.js';
import { configurations } from './configurations.js';
import { scenarioOf } from './counterexample.js';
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
