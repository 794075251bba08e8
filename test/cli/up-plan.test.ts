/** Which nodes `quorate up` runs on the directories that it finds. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { membershipFlags, planNodes } from '../../cli/up/node-plan.js';

const member = { id: 'a', cluster: 'c', removed: false };
const removed = { ...member, removed: true };
/** It has run without entering a cluster, or under a version that did not record it. */
const started = { ...member, cluster: null };
const wiped = { ...started, id: null };

const plan = (nodes: readonly (typeof member | typeof started | typeof wiped)[], wanted?: number) =>
  planNodes(
    nodes.map((node, index) => ({ ...node, name: `n${index + 1}` })),
    wanted,
  );

test('without any data, three nodes found a cluster', () => {
  for (const nodes of [[], [wiped]])
    assert.deepEqual(plan(nodes), { names: ['n1', 'n2', 'n3'], joining: [], removed: [] });
});

test('further nodes may only join, and the first one cannot found a cluster alone', () => {
  assert.deepEqual(plan([member, member, member], 5).joining, ['n4', 'n5']);
  const grown = plan([member], 3);
  assert.equal(membershipFlags(grown, 'n2')['initial-cluster-state'], 'existing');
  assert.equal(membershipFlags(grown, 'n1')['initial-members'], 'n1,n2,n3');
});

test('an interrupted founding goes on', () => {
  assert.deepEqual(plan([started, wiped, wiped]).joining, []);
  assert.deepEqual(plan([member, started, started]).joining, []);
});

test('a wiped node is started, and a removed one is passed over', () => {
  assert.deepEqual(plan([member, member, wiped]).joining, ['n3']);
  assert.deepEqual(plan([member, removed, member]), { names: ['n1', 'n3'], joining: [], removed: ['n2'] });
  assert.deepEqual(plan([member, removed, member], 3).names, ['n1', 'n3', 'n4']);
});

test('fewer nodes than members run if they are a majority, those with data first', () => {
  assert.deepEqual(plan([wiped, member, member], 2).names, ['n2', 'n3']);
  assert.throws(
    () => plan([member, member, member], 1),
    /1 is not a majority of the 3 members .* member remove NAME` for n2, n3/,
  );
});
