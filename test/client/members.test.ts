/** Which member a client chooses when any would do. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { markSilent, newKnownMembers, nextMember, noteProgress } from '../../client/connection/members/known.js';

const three = () => Object.assign(newKnownMembers(0), { names: ['n1', 'n2', 'n3'] });
const choose = (members: ReturnType<typeof three>, count: number, now_ms = 0) =>
  Array.from({ length: count }, () => nextMember(members, now_ms));

test('all in turn, and the silent are left out for a while', () => {
  const members = three();
  assert.deepEqual(choose(members, 4), ['n1', 'n2', 'n3', 'n1']);
  markSilent(members, 'n2', 0);
  assert.deepEqual(choose(members, 3), ['n3', 'n1', 'n3']);
  assert.deepEqual(choose(members, 3, 3_000), ['n1', 'n2', 'n3']);
});

test('one that is preferred goes before all others, also before they are known, unless it is silent', () => {
  const unknown = Object.assign(newKnownMembers(0), { preferred: 'n2' });
  assert.equal(nextMember(unknown, 0), 'n2');
  const members = Object.assign(three(), { preferred: 'n2' });
  assert.deepEqual(choose(members, 2), ['n2', 'n2']);
  markSilent(members, 'n2', 0);
  assert.deepEqual(choose(members, 2), ['n1', 'n3']);
  assert.deepEqual(choose(members, 2, 3_000), ['n2', 'n2']);
});

function measured(distances_ms: Record<string, number>) {
  const members = three();
  for (const [name, distance_ms] of Object.entries(distances_ms)) members.distances.set(name, distance_ms);
  return members;
}

test('the nearest is chosen, also among zones, and equally near ones take turns', () => {
  assert.deepEqual(choose(measured({ n1: 1.3, n2: 0.3, n3: 1.4 }), 3), ['n2', 'n2', 'n2']);
  assert.deepEqual(choose(measured({ n1: 0.2, n2: 0.3, n3: 0.6 }), 3), ['n1', 'n2', 'n3']);
  assert.deepEqual(choose(measured({ n1: 40, n2: 90, n3: 44 }), 3), ['n1', 'n3', 'n1']);
});

test('a near member that is silent or full gives way to the next nearest', () => {
  const members = measured({ n1: 80, n2: 1, n3: 40 });
  assert.equal(nextMember(members, 0, ['n2']), 'n3');
  markSilent(members, 'n2', 0);
  assert.deepEqual(choose(members, 2), ['n3', 'n3']);
});

test('a near member is left if it lacks an index that was seen a second ago', () => {
  const members = measured({ n1: 40, n2: 1, n3: 40 });
  const chosenAfter = (shown: number, highest: number, now_ms: number) => {
    noteProgress(members, 'n2', shown, highest, now_ms);
    return nextMember(members, now_ms);
  };
  assert.equal(chosenAfter(90, 100, 0), 'n2');
  assert.equal(chosenAfter(95, 200, 500), 'n2');
  assert.equal(chosenAfter(100, 300, 1_000), 'n2');
  assert.notEqual(chosenAfter(299, 400, 2_000), 'n2');
});

test('one measurement under load does not cost a member its place, but two do', () => {
  const members = measured({ n1: 3, n2: 1, n3: 3 });
  members.distances.renew('n2', 9);
  assert.deepEqual(choose(members, 2), ['n2', 'n2']);
  members.distances.renew('n2', 9);
  assert.ok(!choose(members, 3).includes('n2'));
});
