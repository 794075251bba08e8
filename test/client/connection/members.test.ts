/** Which member a client chooses when any would do. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { KnownMembers } from '../../../client/connection/members/known.js';

function three(preferred?: string): KnownMembers {
  const members = new KnownMembers(0, preferred);
  members.setVoters([1n, 2n, 3n].map((id) => ({ id, name: `n${id}` })));
  return members;
}

const choose = (members: KnownMembers, count: number, now_ms = 0) =>
  Array.from({ length: count }, () => members.next(now_ms));

test('members are chosen in turn, and a silent one is skipped for a while', () => {
  const members = three();
  assert.deepEqual(choose(members, 4), ['n1', 'n2', 'n3', 'n1']);
  members.markSilent('n2', 0);
  assert.deepEqual(choose(members, 3), ['n3', 'n1', 'n3']);
  assert.deepEqual(choose(members, 3, 3_000), ['n1', 'n2', 'n3']);
});

test('a preferred member is chosen unless it is silent, also before the others are known', () => {
  const unknown = new KnownMembers(0, 'n2');
  assert.equal(unknown.next(0), 'n2');
  const members = three('n2');
  assert.deepEqual(choose(members, 2), ['n2', 'n2']);
  members.markSilent('n2', 0);
  assert.deepEqual(choose(members, 2), ['n1', 'n3']);
  assert.deepEqual(choose(members, 2, 3_000), ['n2', 'n2']);
});

function measured(distances_ms: Record<string, number>) {
  const members = three();
  for (const [name, distance_ms] of Object.entries(distances_ms)) members.distances.set(name, distance_ms);
  return members;
}

test('after a rate limit, all members take turns for reads for a while, and watchers stay at the nearest', () => {
  const members = measured({ n1: 1.3, n2: 0.3, n3: 1.4 });
  const reads = (now_ms: number) => [1, 2, 3].map(() => members.nextForRead(now_ms, undefined)).sort();
  members.noteLimit('n2', 'held', 0);
  assert.deepEqual(reads(0), ['n1', 'n2', 'n3']);
  assert.deepEqual(choose(members, 2), ['n2', 'n2']);
  members.noteLimit('n2', 'rejected', 0);
  assert.deepEqual(members.nearestUnlimited(0), ['n1', 'n3']);
  assert.deepEqual(reads(3_000), ['n2', 'n2', 'n2']);
});

test('the nearest member is chosen, also among zones, and equally near ones take turns', () => {
  assert.deepEqual(choose(measured({ n1: 1.3, n2: 0.3, n3: 1.4 }), 3), ['n2', 'n2', 'n2']);
  assert.deepEqual(choose(measured({ n1: 0.2, n2: 0.3, n3: 0.6 }), 3), ['n1', 'n2', 'n3']);
  assert.deepEqual(choose(measured({ n1: 40, n2: 90, n3: 44 }), 3), ['n1', 'n3', 'n1']);
});

test('a near member that is silent or full gives way to the next nearest', () => {
  const members = measured({ n1: 80, n2: 1, n3: 40 });
  assert.equal(members.next(0, ['n2']), 'n3');
  members.markSilent('n2', 0);
  assert.deepEqual(choose(members, 2), ['n3', 'n3']);
});

test('a near member is left if it lacks an index that was seen a second ago', () => {
  const members = measured({ n1: 40, n2: 1, n3: 40 });
  const chosenAfter = (shown: number, highest: number, now_ms: number) => {
    members.noteProgress('n2', shown, highest, now_ms);
    return members.next(now_ms);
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
