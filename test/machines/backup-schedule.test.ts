/** Which member writes a scheduled backup and when, and which backups are kept. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { expiredBackups } from '../../machines/backup/retention.js';
import {
  initialSchedule,
  reportOf,
  type Schedule,
  type ScheduleEvent,
  stepSchedule,
} from '../../machines/backup/schedule.js';
import { memberId } from '../../common/raft-types.js';

const HOUR_MS = 3_600_000;
const DAY_MS = 24 * HOUR_MS;

class Member {
  schedule = initialSchedule;
  role: Schedule['role'] = 'follower';
  interval_ms = 100_000;
  period_ms = 1_000;
  skew_ms = 0;
  takes_ms = 10_000;
  fails = false;
  /** The member is dead, or lacks the flag. The others cannot tell these apart. */
  isSilent = false;
  readonly self;

  constructor(id: bigint) {
    this.self = memberId(id);
  }
}

/** Three members, of which the first leads. `run` returns the ids of those that began a backup, in order. */
function threeMembers() {
  const [n1, n2, n3] = [new Member(1n), new Member(2n), new Member(3n)];
  const all = [n1, n2, n3];
  n1.role = 'leader';
  let time_ms = 1_000 * DAY_MS;
  const step = (member: Member, event: ScheduleEvent): void => {
    member.schedule = stepSchedule(member, member.schedule, event, time_ms + member.skew_ms);
  };
  const tick = (member: Member): string => {
    const { phase, phase_since_ms: begun_ms } = member.schedule;
    step(member, { type: 'tick', role: member.role, members: all.map(({ self }) => self) });
    if (phase !== 'writing') return member.schedule.phase === 'writing' ? String(member.self) : '';
    if (time_ms + member.skew_ms - begun_ms < member.takes_ms) return '';
    step(member, member.fails ? { type: 'failed' } : { type: 'succeeded', newest: { begun_ms, stamp_ms: begun_ms } });
    return '';
  };
  const run = (seconds: number): string => {
    const running = all.filter(({ isSilent }) => !isSilent);
    let writers = '';
    for (let second = 0; second < seconds; second++, time_ms += 1_000) {
      writers += running.map(tick).join('');
      for (const { self: from, schedule, skew_ms } of running) {
        const report = reportOf(schedule, time_ms + skew_ms);
        for (const to of running) if (to.self !== from) step(to, { type: 'reported', from, report });
      }
    }
    return writers;
  };
  return { n1, n2, n3, all, run };
}

test('the followers take turns, with one backup in each interval', () => {
  assert.equal(threeMembers().run(450), '23232');
});

test('clocks that differ by a year do not change the number of backups', () => {
  const { n2, n3, run } = threeMembers();
  n2.skew_ms = 365 * DAY_MS;
  n3.skew_ms = -365 * DAY_MS;
  assert.match(run(450), /^[23]{5}$/);
});

test('the leader writes the backup if no follower can, and no backup is written without a leader', () => {
  const { n1, n2, n3, run } = threeMembers();
  n2.isSilent = true;
  n3.role = 'unfit';
  assert.equal(run(150), '11');
  n1.role = 'unfit';
  assert.equal(run(300), '');
});

test('the other members wait for a slow backup, but take over if its writer dies', () => {
  const { n2, run } = threeMembers();
  n2.takes_ms = Infinity;
  assert.equal(run(300), '2');
  n2.isSilent = true;
  assert.equal(run(7), '3');
});

test('the leader writes the backup when the followers take turns to fail slowly', () => {
  const { n2, n3, run } = threeMembers();
  n2.fails = n3.fails = true;
  n2.takes_ms = n3.takes_ms = 30_000;
  assert.equal(run(66), '2321');
});

test('a member whose backup failed retries with a growing delay until it succeeds', () => {
  const { n2, all, run } = threeMembers();
  for (const member of all) member.interval_ms = DAY_MS;
  n2.fails = true;
  assert.equal(run(300), '232222');
  n2.fails = false;
  assert.equal(run(2_000), '2');
});

test('a member that restarts learns of the newest backup before it writes one', () => {
  const { n3, run } = threeMembers();
  assert.equal(run(20), '2');
  n3.schedule = initialSchedule;
  assert.equal(run(20), '');
});

test('the newest backup is written again if its member is removed, but not if that member is only down', () => {
  const { n2, all, run } = threeMembers();
  assert.equal(run(20), '2');
  n2.isSilent = true;
  assert.equal(run(20), '');
  all.splice(1, 1);
  assert.equal(run(20), '3');
});

test('if the members have different backup intervals, the shortest applies', () => {
  const { n1, run } = threeMembers();
  n1.interval_ms = 20_000;
  assert.equal(run(80), '2111');
});

/** The revisions that remain after a backup at each of these times. */
function kept(stamps: readonly number[], keep: number): readonly number[] {
  let backups: { revision: number; stamp_ms: number }[] = [];
  for (const [revision, stamp_ms] of stamps.entries()) {
    backups.push({ revision, stamp_ms });
    const expired = expiredBackups(backups, keep);
    backups = backups.filter((each) => !expired.includes(each));
  }
  return backups.map(({ revision }) => revision);
}

const twentyDays = Array.from({ length: 80 }, (_, at) => 100 * DAY_MS + at * 6 * HOUR_MS);
const daily = Array.from({ length: 14 }, (_, day) => 27 + 4 * day);

test('retention keeps the newest backups, and the last backup of each of 14 days', () => {
  assert.deepEqual(kept(twentyDays, 1), daily);
  assert.deepEqual(kept(twentyDays, 3), [...daily.slice(0, -1), 77, 78, 79]);
});

test('a clock jump in either direction expires only one extra daily backup', () => {
  for (const stamp_ms of [0, 10_000 * DAY_MS]) {
    assert.deepEqual(kept([...twentyDays, stamp_ms], 1), [...daily.slice(1), 80]);
  }
});
