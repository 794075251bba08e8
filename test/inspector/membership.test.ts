/** The page's model of the membership: its history, its lines in the event log, and the rows of its table. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { EventLog } from '../../inspector/page/model/event-log.js';
import { membershipRows } from '../../inspector/page/model/membership-rows.js';
import { hasLeft } from '../../inspector/page/model/membership.js';
import { createRecording } from '../../inspector/page/model/recording.js';
import type { MemberSummaryReport, ReportedMember } from '../../common/api/inspection.js';
import { frame, summary } from './frames.js';

const first: ReportedMember = { id: 'a', name: 'n1', state: 'voter' };
const old: ReportedMember = { id: 'b', name: 'n2', state: 'voter' };
const fresh: ReportedMember = { id: 'c', name: 'n2', state: 'joining' };
const replacing = [first, old, { ...fresh, replaces: 'b' }];

/** The leader's frame, whose time is also the index of its membership. */
const report = (index: number, members: readonly ReportedMember[], more: Partial<MemberSummaryReport> = {}) =>
  frame('n1', index, index, [
    summary({ id: 'a', role: 'leader', membership: { cluster: 'x', index, members }, ...more }),
  ]);

function logOf(...steps: readonly (readonly ReportedMember[])[]) {
  const log = new EventLog();
  steps.forEach((members, index) => log.add(report(index + 1, members)));
  return { log, lines: () => log.entries.filter(({ member }) => member === 'n2').map(({ text }) => text) };
}

test('a replacement is logged step by step, and each step can be looked at later', () => {
  const announced = { ...fresh, state: 'unstarted', replaces: 'b' } as const;
  const { log, lines } = logOf(
    [first, old],
    [first, old, announced],
    replacing,
    [first, fresh],
    [first, { ...fresh, state: 'voter' }],
  );
  assert.deepEqual(lines(), [
    '(c) was added, to replace b',
    '(c) joined and is catching up, to replace b',
    '(b) was removed from the cluster',
    '(c) was promoted to voter',
  ]);
  log.forget(3.5);
  assert.deepEqual([log.membershipAt(2), log.membershipAt(3.5)], [[], replacing]);
  assert.deepEqual(
    log.membershipAt(5).map(({ id, state }) => `${id} ${state}`),
    ['a voter', 'c voter', 'b removed'],
  );
  assert.equal(hasLeft(log.membershipAt(5), 'n2'), false);
  assert.equal(hasLeft(log.membershipAt(5), 'n2', 'b'), true);
});

test('a removed member is not called silent, and a lagging report does not bring it back', () => {
  const { log, lines } = logOf([first, old], [first]);
  log.heard('n2', true, 1);
  log.add(report(1, [first, old]));
  log.heard('n2', false, 3);
  assert.equal(log.of('n2').roles.at(-1)?.role, 'removed');
  assert.deepEqual(lines(), ['(b) was removed from the cluster']);
  assert.deepEqual(
    [1, 3].map((at_ms) => hasLeft(log.membershipAt(at_ms), 'n2')),
    [false, true],
  );
});

test('a new cluster under the same name starts the list anew', () => {
  const { log } = logOf([first, old], [first]);
  log.add(report(3, [], { membership: { cluster: 'y', index: 1, members: [old] } }));
  assert.deepEqual(log.membershipAt(3), [old]);
});

test('namesakes have their own progress, while the leader reports', () => {
  const peer = { name: 'n2', state: 'snapshotting', next: 0, round_trip_ms: 0 };
  const peers = [
    { ...peer, id: 'b', voter: true, match: 70, responsive: false },
    { ...peer, id: 'c', voter: false, match: 20, responsive: true },
  ];
  const recording = createRecording();
  recording.add(report(1, replacing, { commit: 80, peers }), 0);
  const rows = (age_ms: number) =>
    membershipRows(replacing, recording.now(), new Map([['n1', age_ms]])).map(({ progress, note }) => [progress, note]);
  assert.deepEqual(rows(0), [
    [null, 'leader'],
    [null, 'being replaced by c; not responding to the leader'],
    [0.25, 'replaces b; receiving a snapshot; has 20 of 80 entries'],
  ]);
  assert.deepEqual(rows(9_000)[2], [null, 'replaces b']);
});

test('a restarted member keeps its past roles, and a replacement does not inherit them', () => {
  const recording = createRecording();
  const trailAfter = (life: string, id: string, role: string) => {
    recording.add(frame('n2', 1, 1, [summary({ id, role })], { life }), 0);
    return recording
      .now()
      .get('n2')
      ?.trail.map(({ state }) => state);
  };
  trailAfter('1', 'b', 'leader');
  assert.deepEqual(trailAfter('2', 'b', 'follower'), ['leader', 'follower']);
  assert.deepEqual(trailAfter('3', 'c', 'learner'), ['learner']);
});
