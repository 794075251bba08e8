/** What the log says of a lost leadership, a failed handover and a stall. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { causeFields, Departures } from '../../../actors/peers/departures.js';
import { DoubtLog } from '../../../actors/peers/doubt-log.js';
import { RoleLog } from '../../../actors/peers/role-log.js';
import { StallLog } from '../../../actors/peers/stall-log.js';
import { withReason } from '../../../common/compat/earlier-reasons.js';
import { type MemberId, memberId, term } from '../../../common/raft-types.js';
import { REASONS } from '../../../common/reasons.js';
import type { RaftContext } from '../../../machines/raft/context.js';
import { memberOf } from '../../store/kv-steps.js';
import { statusReport, testSelf } from '../test-ports.js';
import { recorder } from '../log-recorder.js';

test('a leader that loses its quorum and then NATS is reported as having lost NATS', () => {
  const { id } = testSelf.member;
  const departures = new Departures(recorder(), id, 1_000, () => 0);
  departures.statusChanged(statusReport({ role: 'leader', leader: id }), undefined);
  departures.statusChanged(statusReport({ cause: { why: 'quorumLost', by: null } }), undefined);
  assert.equal(departures.noteWithoutNats()?.reason, 'nats-lost');
  assert.equal(departures.noteWithoutNats(), null);
  assert.equal(departures.report()[0]?.why, 'lost NATS');
});

test('a leader without NATS blames its own delay only if that lasted for an election timeout', () => {
  const causeAfter = (late_ms: number) => {
    const { id } = testSelf.member;
    const { stall, ...ports } = recorder();
    const departures = new Departures(ports, id, 1_000, () => 0);
    departures.statusChanged(statusReport({ role: 'leader', leader: id }), undefined);
    stall(late_ms);
    departures.noteWithoutNats();
    return departures.statusChanged(statusReport({ cause: { why: 'quorumLost', by: null } }), undefined)?.reason;
  };
  assert.deepEqual([700, 9_000].map(causeAfter), ['nats-lost', 'paused']);
});

test('a drill is the reason for what it can cause, and only while it lasts', () => {
  const reasonAfter = (passed_ms: number, hasNats: boolean) => {
    const { id } = testSelf.member;
    const { time, ...ports } = recorder();
    const departures = new Departures(ports, id, 1_000, () => 0);
    departures.statusChanged(statusReport({ role: 'leader', leader: id }), undefined);
    departures.noteDrill(5_000);
    time.now_ms += passed_ms;
    if (!hasNats) departures.noteWithoutNats();
    departures.statusChanged(statusReport({ cause: { why: 'quorumLost', by: null } }), undefined);
    return departures.report()[0]?.reason;
  };
  assert.deepEqual(
    [reasonAfter(1_000, true), reasonAfter(1_000, false), reasonAfter(9_000, true)],
    ['drill', 'nats-lost', 'quorum-lost'],
  );
});

test('0.11.0 finds each reason in the words that are logged for it', () => {
  for (const [reason, { why }] of Object.entries(REASONS))
    assert.equal(withReason('leader-lost', { why })['reason'], reason);
});

test('a handover that elects nobody is logged as a lost leader, once', () => {
  const { lines, time, ...ports } = recorder();
  const log = new RoleLog(ports, 1_000);
  log.statusChanged(statusReport({ leader: null }), { leader: 'n2', reason: 'handover' });
  for (; time.now_ms < 5_000; time.now_ms += 100) log.tick();
  assert.deepEqual(lines, ['the leader is changing', 'no leader: no successor was elected in time']);
});

test('short stalls hide no long one, and the CPU time tells work from a pause', () => {
  const { clock, logger, vitals, stall } = recorder();
  const lines: string[] = [];
  const warn = (_: string, fields?: object): void => void lines.push(JSON.stringify(fields));
  let cpu_ms = 0;
  const log = new StallLog({ clock, vitals: { ...vitals, cpu_ms: () => cpu_ms }, logger: { ...logger, warn } }, 1_000);
  for (const late_ms of [400, 600, 700, 800]) log.check(stall(late_ms));
  cpu_ms += 4_900;
  log.check(stall(5_000));
  assert.match(lines.join('\n'), /^.*paused.*"stalled_ms":600.*\n.*busy.*"stalled_ms":5000,"cpu_ms":4900}$/);
});

test('each way to lose a leader has its reason, in the log and in the report', () => {
  const stalled = (more: object) => {
    const healthy = { linksDown: new Set(), ticks: 20, stallCheck: { persisted_tick: 12 }, needsSnapshot: false };
    return { ...healthy, settings: { election_ticks: 10 }, ...more } as unknown as RaftContext;
  };
  interface Circumstances {
    readonly raft?: RaftContext;
    readonly notes?: readonly ('noteHandOver' | 'noteWithoutNats' | 'request' | 'drill')[];
    readonly stalled_ms?: number;
    readonly silent_ms?: number;
    readonly inTerm?: number;
  }
  const [own, other] = [testSelf.member.id, memberId(2n)];
  const cases: [leader: MemberId, why: string, Circumstances, logged: string, reported?: string][] = [
    [own, 'removalCommitted', {}, 'removal'],
    [own, 'stalled', { raft: stalled({}) }, 'followers-slow'],
    [own, 'stalled', { raft: stalled({ needsSnapshot: true }) }, 'store-lost'],
    [own, 'stalled', { raft: stalled({ ticks: 21 }) }, 'disk-stalled'],
    [own, 'stalled', { raft: stalled({ linksDown: new Set(['door']) }) }, 'nats-lost'],
    [own, 'quorumLost', { stalled_ms: 700 }, 'paused'],
    [own, 'newerTerm', { notes: ['request'] }, 'deposed'],
    [own, 'newerTerm', { notes: ['request', 'noteHandOver'] }, 'move'],
    [other, 'leaderGone', {}, 'connection-closed'],
    [other, 'timeoutNow', {}, 'handover'],
    [other, 'newerTerm', { notes: ['noteHandOver', 'drill'] }, 'drill'],
    [other, 'newerTerm', { silent_ms: 500 }, 'newer-term'],
    [other, 'newerTerm', { silent_ms: 501 }, 'leader-silent'],
    [other, 'timeout', { inTerm: 1, notes: ['drill'], stalled_ms: 700 }, 'leader-silent'],
    [other, 'timeout', { notes: ['noteWithoutNats'] }, 'nats-lost', 'newer-term'],
    [other, 'timeout', { stalled_ms: 1_500, notes: ['noteWithoutNats'] }, 'paused', 'newer-term'],
  ];
  for (const [leader, why, circumstances, logged, reported = logged] of cases) {
    const { raft, notes = [], stalled_ms = 0, silent_ms = 0, inTerm = 2 } = circumstances;
    const { stall, ...ports } = recorder();
    const departures = new Departures(ports, own, 1_000, () => silent_ms);
    departures.statusChanged(statusReport({ leader }), undefined);
    stall(stalled_ms);
    for (const note of notes) {
      if (note === 'request') departures.noteRequest('move');
      else if (note === 'drill') departures.noteDrill(0);
      else departures[note]();
    }
    const lost = statusReport({ term: term(inTerm), cause: { why, by: null } as never });
    const departed = departures.statusChanged(lost, raft) ?? assert.fail(logged);
    assert.deepEqual([causeFields(departed).reason, departures.report()[0]?.reason], [logged, reported]);
  }
});

test('a handover explains only its own departure, and the report drops one that was none or is old', () => {
  const { id } = testSelf.member;
  const { time, ...ports } = recorder();
  const departures = new Departures(ports, id, 1_000, () => 0);
  const follow = (leader: MemberId | null, inTerm: number) =>
    departures.statusChanged(statusReport({ leader, term: term(inTerm) }), undefined)?.reason;
  follow(id, 1);
  departures.noteRequest('move');
  departures.noteHandOver();
  assert.deepEqual([follow(id, 1), follow(id, 2), follow(id, 3)], [undefined, 'move', 'deposed']);
  time.now_ms += 1;
  departures.noteHandOver();
  assert.deepEqual([follow(memberId(2n), 4), follow(null, 4)], ['handover', 'leader-silent']);
  follow(memberId(2n), 4);
  const reported = () => departures.report().map((each) => each.term);
  assert.deepEqual(reported(), [1, 2, 3]);
  time.now_ms += 3_599_999;
  assert.deepEqual(reported(), [3]);
});

test('a voter in doubt names the members that it waits for, now and then, until there is a leader', () => {
  const lines: unknown[] = [];
  const write = (_: string, fields?: object): void => void lines.push(fields);
  const log = new DoubtLog({ info: write, warn: write, error: write });
  const [n1, n2, n3] = [memberOf(1n, 'n1'), memberOf(2n, 'n2'), memberOf(3n, 'n3')];
  const check = (ticks: number, more = {}, voters = [n1, n2, n3]) => {
    const configurations = [{ index: 0, configuration: { voters, learners: [] } }];
    const doubt = { logEnds: new Map([[n2.id, {}]]) };
    const raft = { self: n1.id, doubt, leader: null, leader_contact_tick: 5, settings: { election_ticks: 10 } };
    log.check({ ...raft, configurations, ticks, ...more } as unknown as RaftContext);
    return lines.splice(0);
  };
  const withheld = [{ code: 'vote-withheld', waiting_for: ['n3'] }];
  assert.deepEqual([check(34), check(35, { doubt: null }), check(35, {}, [n2, n3])], [[], [], []]);
  assert.partialDeepStrictEqual(check(35), withheld);
  assert.deepEqual(check(634), []);
  assert.partialDeepStrictEqual(check(635), withheld);
  const ended = [636, 637].flatMap((ticks) => check(ticks, { leader: n2.id }));
  assert.deepEqual(ended, [{ code: 'recovered', ends: 'vote-withheld' }]);
});
