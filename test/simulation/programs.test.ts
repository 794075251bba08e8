/** Programs that use the client and its recipes keep their promises under faults, on one seed for each. */
import './engine/small-limits.js';
import './programs/past-failures.suite.js';
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { firstSeeds, testSeeds } from './programs/seeds.js';
import { mixes } from './programs/uses/all-uses.js';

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
  ...['queue', 'priorities', 'finished', 'cancel', 'retry', 'session'],
  ...['owner', 'delayed', 'joined', 'restores', 'applied note', 'applied result', 'applied end'],
];

const happened = testSeeds(firstSeeds);

test('the seeds have used every recipe', () => {
  assert.deepEqual(
    EXPECTED.filter((what) => !happened.has(what)),
    [],
  );
});

test('over the rounds, each mix meets one member and three, and a long memory of requests and a short one', () => {
  assert.ok(mixes.length % 2 !== 0 && mixes.length % 3 !== 0, 'add a mix: run.ts varies every third and fourth seed');
});
