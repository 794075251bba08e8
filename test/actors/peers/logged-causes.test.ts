/** What the log says of a lost leadership, a failed handover and a stall. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Departures } from '../../../actors/peers/departures.js';
import { RoleLog } from '../../../actors/peers/role-log.js';
import { StallLog } from '../../../actors/peers/stall-log.js';
import { withReason } from '../../../common/compat/earlier-reasons.js';
import { REASONS } from '../../../common/reasons.js';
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
