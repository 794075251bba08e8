/** The order of a chaos run's faults. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createChance } from '../../../test-kit/testing/simulated/random.js';
import { type FaultName, faultOf, faults } from './faults/all.js';
import { Schedule } from './schedule.js';

const names = Object.keys(faults) as FaultName[];

function turnsOf(seed: number, count: number, isSteady = false): FaultName[][] {
  const schedule = new Schedule(names, 0.5, createChance(seed));
  return Array.from({ length: count }, () => schedule.next(isSteady));
}

test('the seed decides the order, which begins with the upgrade and soon has every fault', () => {
  const turns = turnsOf(7, names.length + 1);
  assert.deepEqual(turnsOf(7, turns.length), turns);
  assert.notDeepEqual(turnsOf(8, turns.length), turns);
  assert.equal(turns[0]?.[0], 'rolling upgrade');
  assert.deepEqual(new Set(turns.flat()), new Set(names));
});

test('two faults of one turn strike different parts', () => {
  const pairs = turnsOf(7, 200).filter((turn) => turn.length === 2);
  assert.ok(pairs.length > 50);
  for (const pair of pairs) assert.equal(new Set(pair.map((name) => faultOf(name).strikes)).size, 2, pair.join());
});

test('the steady part has the faults that restart no process', () => {
  const [, ...afterUpgrade] = turnsOf(7, 100, true);
  const expected = names.filter((name) => faultOf(name).restarts !== true);
  assert.deepEqual(new Set(afterUpgrade.flat()), new Set(expected));
});
