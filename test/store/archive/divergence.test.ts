/** The archive's check for a history that went back, against real stores that use revisions again. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { findDivergence, type KnownState } from '../../../store/archive/divergence.js';
import { bytesOf, compact, Driver, put, remove, type Step } from '../kv-steps.js';
import { memoryStore } from '../../support/memory-store.js';

async function diverges(known: KnownState, ...steps: Step[]): Promise<boolean> {
  const kv = await memoryStore();
  await new Driver(kv).run(...steps);
  return (await findDivergence(kv, known)) !== null;
}

const change = (mod_revision: number, version: number, value = '') => [
  { key: bytesOf('a'), mod_revision, version, value: bytesOf(value) },
];

test('a revision that is not reached shows it, and a compacted one shows nothing', async () => {
  assert.equal(await diverges({ revision: 3 }, put('a')), true);
  assert.equal(await diverges({ revision: 2 }, put('a')), false);
  assert.equal(await diverges({ revision: 2, newest: change(2, 1) }, put('b'), put('b'), compact(3)), false);
});

test('the newest change is compared as of the known revision', async () => {
  const known = { revision: 3, newest: change(2, 1, 'x') };
  assert.equal(await diverges(known, put('a', 'x'), put('z'), remove('a')), false);
  assert.equal(await diverges(known, put('a', 'y'), put('z')), true);
  assert.equal(await diverges(known, put('z'), put('a', 'x')), true);
  assert.equal(await diverges(known, put('z'), put('z')), true);
  const twice = { revision: 3, newest: change(3, 2, 'x') };
  assert.equal(await diverges(twice, put('z'), put('a', 'x')), true);
  const second = {
    ...known,
    newest: [...known.newest, ...change(3, 1).map((each) => ({ ...each, key: bytesOf('b') }))],
  };
  assert.equal(await diverges(second, put('a', 'x'), put('z')), true);
  const deleted = { revision: 3, newest: change(3, 0) };
  assert.equal(await diverges(deleted, put('a'), remove('a'), put('a')), false);
  assert.equal(await diverges(deleted, put('a'), put('z')), true);
});
