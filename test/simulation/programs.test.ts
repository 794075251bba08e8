/** Programs that use the client and all its recipes keep their promises under faults, on a few seeds. */
import './engine/small-limits.js';
import './programs/past-failures.suite.js';
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { runPrograms } from './programs/run.js';

/** A run in which something never happened proves nothing about it. */
const EXPECTED = [
  ...[
    'answered',
    'in doubt',
    'in order',
    'watched',
    'viewed',
    'config',
    'transact',
    'registry',
    'liveness',
    'progress',
  ],
  ...['mutex', 'rw', 'semaphore', 'election', 'observed', 'tick', 'group', 'barrier', 'double barrier'],
  ...['queue', 'priorities', 'finished', 'cancel', 'retry'],
];

test('programs keep the promises of all recipes, and make progress once faults have stopped', async () => {
  const missing = new Set(EXPECTED);
  for (const seed of [1, 2, 3]) {
    const { failure, counts } = await runPrograms(seed);
    assert.equal(failure, null, `npm run simulate -- --level programs --from ${seed} --trace\n${failure?.message}`);
    for (const what of Object.keys(counts)) missing.delete(what);
  }
  assert.deepEqual([...missing], []);
});
