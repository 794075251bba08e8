/** The events that real members logged during staged faults are told as the faults that they were. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { withReason } from '../../common/compat/earlier-reasons.js';
import { drillsIn } from '../../doctor/incidents/drills.js';
import { incidentsIn } from '../../doctor/incidents/incidents.js';
import type { PastEvent } from '../../doctor/rules/examination.js';

type Row = [number, number, string, PastEvent['level'], string, string, Record<string, string>];

/** The staged lines are from a version whose members logged no `reason`. */
function eventOf([at_ms, clock_offset_ms, member, level, code, text, fields]: Row): PastEvent {
  return {
    at_ms,
    clock_offset_ms,
    age_ms: 0,
    member,
    level,
    code,
    text,
    fields: withReason(code, fields),
    details: '',
  };
}

const records = readFileSync(new URL('../../../test/doctor/staged-events.txt', import.meta.url), 'utf8');

function staged(name: string): PastEvent[] {
  const record = records.split(/^# /m).find((each) => each.startsWith(`${name}\n`)) ?? '';
  const lines = record.trim().split('\n').slice(1);
  return lines.map((line) => eventOf(JSON.parse(line) as Row));
}

/** A warning begins with "!". */
const told = (events: readonly PastEvent[]): string[] =>
  incidentsIn(events).map(({ isWarning, text }) => `${isWarning ? '! ' : ''}${text}`);

const KILLED = 'ended abruptly (killed, out of memory, a power cut or a stuck disk)';

const expected: Record<string, readonly string[]> = {
  'nine faults': [
    'n3 was elected leader in term 2.',
    '! n1 took over from n3, which stalled for 3 s (paused, starved of CPU or blocked in a system call). ' +
      'No leader for 1 s.',
    '! n2 took over from n1, whose disk stalled for 3.9 s. No leader for 34 ms. A request took 3.9 s.',
    '! n1, n2 and n3 were cut off from NATS for 2.3 s. n2, which had lost its connection to NATS, ' +
      'was elected again. No leader for 2.4 s.',
    '! n1, n2 and n3 were cut off from NATS for 3.9 s. n3 took over from n2, ' +
      'which had lost its connection to NATS. No leader for 5.2 s.',
    '! n1 stalled for 6 s (paused, starved of CPU or blocked in a system call).',
    '! The lease of the key nightly<b>/1d0c6a60ccb0df71 expired: its holder stopped renewing it, ' +
      'or could not reach the cluster.',
    '! The disk of n1 stalled for 3.9 s.',
    '! n1 took over from n3, which stalled for 8 s (paused, starved of CPU or blocked in a system call). ' +
      'No leader for 1.3 s.',
    '! The store was full for at least 3 s: n1, n2 and n3 reached the quota, which stops puts.',
  ],
  'leader down': [
    '! n1 took over from n2, whose process or NATS server exited. No leader for 67 ms. ' +
      'n1 still hears nothing from n2.',
  ],
  'leader crashed': [
    '! n2 took over from n1, ' +
      "which crashed with exit code 1 (Cannot read properties of undefined (reading 'index')), " +
      'and was down for 4.6 s. No leader for 323 ms.',
  ],
  'quorum down': [
    '! n1 still hears nothing from n2 and n3, cause unknown. n1, which had lost its quorum, ' +
      'stepped down. n1 has had no leader since.',
  ],
  'quorum lost': [
    `! n2 and n3 ${KILLED}, and were unreachable for at least 15 s. ` +
      'n1, which had lost its quorum, was elected again. No leader for 14 s. A request took 15 s.',
  ],
  'all killed': [
    `! n1, n2 and n3 ${KILLED}, and restarted. n1 was elected leader in term 10. No leader for an unknown time.`,
  ],
  'stuck and restarted, without the voters': [
    '! n2 took over from n1, which handed over, cause unknown. No leader for 79 ms. ' +
      'n1 was stopped on request, and was down for 4.3 s.',
  ],
  'stuck and restarted': [
    '! n2 took over from n1, whose disk stalled for at least an election timeout. No leader for 16 ms. ' +
      'n1 was stopped on request, and was down for 967 ms.',
  ],
  'move-leader': ['n1 took over from n3, which was asked to hand over (move-leader). No leader for 13 ms.'],
  'killed, then paused': [
    `! n2 took over from n1, which ${KILLED}, and restarted. No leader for 49 ms.`,
    '! n1 took over from n2, which stalled for 2.5 s (paused, starved of CPU or blocked in a system call). ' +
      'No leader for 1 s.',
  ],
  'rolling restart': [
    'n1 was stopped on request, and was down for 1.1 s.',
    'n1 took over from n2, which was stopped on request, and was down for 891 ms. No leader for 16 ms.',
    'n3 was stopped on request, and was down for 956 ms.',
  ],
  snapshot: ['n2 was stopped on request, and was down for 3.7 s. n2 caught up from a snapshot.'],
  'follower isolated': ['n1 was cut off from the other members for 6 s in a drill.'],
  'lock holder killed': [
    '! The lock nightly<b> was lost when its lease expired: its holder stopped renewing it, ' +
      'or could not reach the cluster.',
  ],
  'leader paused and follower killed, then all paused': [
    'n3 was elected leader in term 5.',
    '! n3 stalled for 4.2 s (paused, starved of CPU or blocked in a system call). n2 had no leader meanwhile.',
    `! n1 ${KILLED}, and was unreachable for at least 3.1 s.`,
    '! n1, n2 and n3 stalled for 3 s (paused, starved of CPU or blocked in a system call).',
  ],
  overload: ['! n3 is still overloaded, and may reject requests. A request took 3.8 s.'],
};

for (const [name, texts] of Object.entries(expected)) {
  test(`${name}: is told, and each event is in one incident`, () => {
    const events = staged(name);
    assert.deepEqual(told(events), texts);
    const grouped = incidentsIn(events).flatMap((incident) => incident.events);
    assert.deepEqual([grouped.length, new Set(grouped).size], [events.length, events.length]);
  });
}

test('elections keep their causes if a clock was set after they were logged', () => {
  const causes = (events: readonly PastEvent[]) =>
    told(events).flatMap((text) => /n. took over from n., \w+ \w+/.exec(text)?.[0] ?? []);
  const events = staged('nine faults');
  const shifted = events.map((each) => (each.member === 'n1' ? { ...each, at_ms: each.at_ms - 25_000 } : each));
  const expectedCauses = causes(events).map((text) => text.replace(/ (stalled|was)$/, ''));
  const found = causes(shifted).map((text) => text.replace(/ (stalled|was)$/, ''));
  assert.deepEqual(found.sort(), expectedCauses.sort());
});

test('a handover that failed is not the cause of a later election', () => {
  const failed = eventOf([
    -60_000,
    0,
    'n2',
    'info',
    'leader-handover',
    'handing over leadership',
    { why: 'move-leader' },
  ]);
  assert.deepEqual(told([failed, ...staged('leader down')]).slice(1), expected['leader down']);
});

test('a member that lost its leader, and follows it again after a restart, has caused no election', () => {
  const rows: Row[] = [
    [0, 0, 'n1', 'info', 'leader-elected', 'elected leader', { leader: 'n1', term: '2' }],
    [9_000, 0, 'n2', 'warn', 'leader-lost', 'no leader', { former_leader: 'n1', term: '2', why: 'no message' }],
    [20_000, 0, 'n2', 'warn', 'previous-run', 'restarted after the previous run was killed', { subcode: 'run-killed' }],
    [21_000, 0, 'n2', 'info', 'leader-elected', '', { subcode: 'leader-followed', leader: 'n1', term: '2' }],
  ];
  assert.deepEqual(told(rows.map(eventOf)).slice(1), [
    '! n2 lost contact with the leader n1: no message.',
    `! n2 ${KILLED}, and restarted.`,
  ]);
});

test('a drill is no warning, but the crash of another member at that time is one', () => {
  const restart = ['warn', 'previous-run', 'restarted after the previous run was killed'] as const;
  const drill: Row = [0, 0, 'n1', ...restart, { drill: 'kill', subcode: 'run-killed' }];
  const crash: Row = [500, 0, 'n2', ...restart, { subcode: 'run-killed' }];
  assert.deepEqual(told([drill, crash].map(eventOf)), [
    'n1 was killed in a drill, and restarted.',
    `! n2 ${KILLED}, and restarted.`,
  ]);
});

test('a fault that a drill cannot cause, or that outlasts it, is a warning', () => {
  const warnsOf = (drill: string, now_ms: number, ...rows: Row[]): boolean => {
    const request: Row = [0, 0, 'n1', 'warn', 'other', 'drill requested', { drill, for_ms: '5000' }];
    const events = [request, ...rows].map(eventOf).map((each) => ({ ...each, age_ms: now_ms - each.at_ms }));
    return incidentsIn(events).some(({ isWarning }) => isWarning);
  };
  const silent: Row = [2_000, 0, 'n2', 'warn', 'member-silent', 'silent', { member: 'n1', silent_ms: '2000' }];
  const back = (at_ms: number): Row => [
    at_ms,
    0,
    'n2',
    'info',
    'recovered',
    '',
    { ends: 'member-silent', member: 'n1' },
  ];
  const disk: Row = [4_000, 0, 'n1', 'warn', 'slow-sync', 'slow sync', { took_ms: '4000' }];
  assert.equal(warnsOf('isolate', 3_000, silent), false);
  assert.equal(warnsOf('isolate', 90_000, silent, back(5_100)), false);
  assert.equal(warnsOf('isolate', 90_000, silent), true);
  assert.equal(warnsOf('isolate', 90_000, silent, back(60_000)), true);
  assert.equal(warnsOf('transfer', 90_000, silent, back(5_100)), true);
  assert.equal(warnsOf('isolate', 90_000, disk), true);

  const misses = (witness: string, member: string, silent_ms = '2000'): Row => [
    2_000,
    0,
    witness,
    'warn',
    'member-silent',
    '',
    { member, silent_ms },
  ];
  const own = (code: string, fields = {}): Row => [2_500, 0, 'n1', 'warn', code, '', fields];
  const lost = own('leader-lost', { reason: 'quorum-lost', former_leader: 'n1', term: '2' });
  const cases: readonly (readonly [rows: Row[], explainedBy: string])[] = [
    [[misses('n2', 'n1')], 'pause isolate'],
    [[misses('n2', 'n1', '9000')], ''],
    [[misses('n2', 'n3')], ''],
    [[misses('n1', 'n2')], 'isolate'],
    [[misses('n1', 'n2'), misses('n3', 'n2')], ''],
    [[own('event-loop-stalled', { stalled_ms: '2500' })], 'pause'],
    [[own('nats-unreachable')], 'pause'],
    [[own('previous-run', { exit_code: '1' })], ''],
  ];
  for (const [rows, explainedBy] of cases) {
    const calm = ['pause', 'isolate', 'start'].filter((drill) => !warnsOf(drill, 3_000, ...rows));
    assert.equal(calm.join(' '), explainedBy, JSON.stringify(rows));
  }
  for (const drill of ['kill', 'stop'])
    assert.equal(warnsOf(drill, 3_000, own('previous-run', { exit_code: '1' })), true);
  assert.deepEqual(
    [4_000, 90_000].map((now_ms) => warnsOf('isolate', now_ms, lost)),
    [false, true],
  );
});

test('a follower that is cut off does not depose its leader, and each drill is the cause in a row of its own', () => {
  const drill = (at_ms: number, member: string, name: string): Row => [
    at_ms,
    0,
    member,
    'warn',
    'drill',
    '',
    { drill: name, for_ms: '5000', from: 'n3 n1' },
  ];
  const lost = (at_ms: number, member: string, reason: string): Row => [
    at_ms,
    0,
    member,
    'warn',
    'leader-lost',
    '',
    { reason, former_leader: 'n3', term: '2' },
  ];
  const won: Row = [1_050, 0, 'n1', 'info', 'leader-elected', '', { leader: 'n1', term: '3', voters: '3' }];
  const toldOf = (...rows: Row[]) => told(rows.map(eventOf));
  const alone = 'n2 lost contact with the leader n3';
  assert.deepEqual(toldOf(lost(1_000, 'n2', 'leader-silent')), [
    `! ${alone}, cause unknown, and has had no leader since.`,
  ]);
  assert.deepEqual(toldOf(drill(0, 'n2', 'isolate'), lost(1_000, 'n2', 'leader-silent')), [
    `n2 is cut off from n1 and n3 in a drill. ${alone}, and has had no leader since.`,
  ]);
  const isolated = [drill(0, 'n3', 'pause'), drill(10, 'n2', 'isolate'), lost(1_000, 'n2', 'leader-silent')];
  assert.deepEqual(toldOf(...isolated), [
    'n3 is paused in a drill.',
    `n2 is cut off from n1 and n3 in a drill. ${alone}, and has had no leader since.`,
  ]);
  assert.deepEqual(
    toldOf(drill(800, 'n2', 'pause'), drill(900, 'n3', 'kill'), lost(1_000, 'n1', 'connection-closed'), won),
    [
      'n2 is paused in a drill.',
      'n3 was killed in a drill, and is still down. n1 took over from n3. No leader for 50 ms.',
    ],
  );
  assert.deepEqual(
    toldOf(drill(900, 'n3', 'pause'), lost(1_000, 'n3', 'disk-stalled'), lost(1_010, 'n1', 'newer-term'), won),
    [
      'n3 is paused in a drill.',
      '! n1 took over from n3, whose disk stalled for at least an election timeout. No leader for 50 ms.',
    ],
  );
});

test('a member that only logs the report of the former leader is not said to have no leader', () => {
  const fields = { reason: 'quorum-lost', former_leader: 'n1', term: '5' };
  const own: Row = [0, 0, 'n1', 'warn', 'leader-lost', '', fields];
  const report: Row = [5, 0, 'n2', 'info', 'leader-resigned', '', { ...fields, reported_by: 'n1' }];
  assert.match(told([own, report].map(eventOf)).join(), /stepped down\. n1 has had no leader since\.$/);
  assert.match(told([report].map(eventOf)).join(), /stepped down\.$/);
});

test('each change of the members is told, and a leader that hands over to be removed is no warning', () => {
  const changed = ['info', 'membership-changed', 'membership changed'] as const;
  const report = { why: 'n3 is being removed', former_leader: 'n3', term: '6', reported_by: 'n3' };
  const rows: Row[] = [
    [0, 0, 'n1', 'info', 'leader-handover', 'the former leader reported why it stepped down', report],
    [0, 0, 'n1', 'info', 'leader-elected', 'elected leader', { leader: 'n1', term: '6' }],
    [50, 0, 'n1', ...changed, { member: 'n3', state: 'removed' }],
    [9_000, 0, 'n1', ...changed, { member: 'n4', state: 'voter' }],
  ];
  const [handover = '', ...changes] = told(rows.map(eventOf));
  assert.match(handover, /^n3, which was being removed from the cluster, lost the leadership. n1 was the leader/);
  assert.deepEqual(changes, ['n3 was removed from the cluster.', 'n4 became a voter.']);
});

test('an outage has no duration if the lines of the member that saw it begin are missing', () => {
  const report = { why: 'no response from a quorum', former_leader: 'n1', term: '5', reported_by: 'n1' };
  const rows: Row[] = [
    [-9_000, 0, 'n2', 'info', 'leader-elected', '', { subcode: 'leader-followed', leader: 'n1', term: '5' }],
    [15_200, 0, 'n2', 'info', 'leader-resigned', 'the former leader reported why it stepped down', report],
  ];
  const events = [...rows.map(eventOf), ...staged('quorum lost').filter(({ member }) => member !== 'n1')];
  assert.match(told(events).join(), /n1, which had lost its quorum, was elected again. No leader for an unknown time/);
});

test('an outage of the only member has its duration, or says that it is unknown', () => {
  const toldAfter = (level: 'info' | 'warn', fields: Record<string, string>): string => {
    const rows: Row[] = [
      [9_000, 0, 'n1', level, 'previous-run', '', fields],
      [9_500, 0, 'n1', 'info', 'leader-elected', '', { leader: 'n1', term: '3' }],
    ];
    return told(rows.map(eventOf)).join();
  };
  assert.match(toldAfter('info', { ended_at: new Date(0).toJSON() }), /down for 9 s\./);
  assert.doesNotMatch(toldAfter('info', { ended_at: new Date(0).toJSON() }), /unknown/);
  assert.match(toldAfter('warn', {}), /No leader for an unknown time/);
});

test('a silence ends with the removal of that member, and its namesake has its own', () => {
  const silent = ['n1', 'warn', 'member-silent', 'lost contact with a member'] as const;
  const removed = ['n1', 'info', 'membership-changed', 'membership changed'] as const;
  const rows: Row[] = [
    [3_000, 0, ...silent, { member: 'n3', id: 'a', silent_ms: '3000' }],
    [9_000, 0, ...removed, { member: 'n3', id: 'a', state: 'removed' }],
    [12_500, 0, ...silent, { member: 'n3', id: 'b', silent_ms: '3000' }],
    [13_000, 0, ...removed, { member: 'n3', id: 'c', state: 'removed' }],
  ];
  assert.deepEqual(
    told(rows.map(eventOf)).filter((text) => text.includes('nothing from')),
    ['! n1 heard nothing from n3 for at least 9 s, cause unknown.', '! n1 still hears nothing from n3, cause unknown.'],
  );
});

test('a flood names its client, and is neither a slow disk nor the fault of a victim', () => {
  const toldWith = (disk: Record<string, string>): string[] => {
    const rows: Row[] = [
      [1_000, 0, 'n1', 'warn', 'slow-request', 'slow request', { client: 'orders', took_ms: '900' }],
      [2_000, 0, 'n2', 'warn', 'slow-sync', 'a sync of the Raft log was slow', { took_ms: '400' }],
      [4_000, 0, 'n1', 'warn', 'disk-slow', 'the disk is slow', disk],
      [5_000, 0, 'n1', 'warn', 'overloaded', 'overloaded', { top_client: 'flood', busiest_client: 'orders' }],
      [25_000, 0, 'n1', 'info', 'recovered', 'no longer overloaded', { ends: 'overloaded', lasted_ms: '15000' }],
      [70_000, 0, 'n1', 'info', 'recovered', 'the disk is fast again', { ends: 'disk-slow', lasted_ms: '61000' }],
    ];
    return told(rows.map(eventOf));
  };
  const flood = '! n1 was overloaded for at least 15 s, and rejected requests. Most of the load came from flood.';
  assert.deepEqual(toldWith({ log_sync_p50_ms: '300' }), [flood]);
  for (const write of ['log_sync_under_way_ms', 'store_write_under_way_ms']) {
    assert.deepEqual(toldWith({ [write]: '2000' }), ['! n1 reported a slow disk for 61 s.', flood]);
  }
});

test('a full store, a lost lock and a lost NATS server are named', () => {
  const expiry = { subcode: 'lock-expired', lock: 'nightly', holder: 'billing', why: 'it was never renewed' };
  const rows: Row[] = [
    [0, 0, 'n1', 'warn', 'quota-full', 'the quota is full', { top_client: 'importer' }],
    [10_000, 0, 'n1', 'info', 'lease-expired', 'lease expired, and a lock was lost', expiry],
    [20_000, 0, 'n2', 'info', 'nats-reconnected', 'reconnected to NATS', { server: 'east', to: 'west' }],
    [30_000, 0, 'n3', 'warn', 'nats-unreachable', 'NATS is unreachable', { server: 'north' }],
  ];
  assert.deepEqual(told(rows.map(eventOf)), [
    '! The store is still full: n1 reached the quota, which stops puts. ' +
      'Most of the data written just before came from importer.',
    '! The lock nightly was lost when the lease of billing expired: it was never renewed.',
    'n2 lost the connection to the NATS server east, and reconnected to west.',
    '! n3 is still cut off from NATS. n3 lost the connection to the NATS server north.',
  ]);
});

test('a problem is open until each of its causes has ended, in any order', () => {
  const silence = { member: 'n1', silent_ms: '3000' };
  const cause = (member: string, code: string, fields = {}) => ({
    begin: [member, 'warn', code, '', fields] as const,
    end: [member, 'info', 'recovered', '', { ...fields, ends: code }] as const,
  });
  const entries = {
    begin: ['n1', 'info', 'catching-up', '', { subcode: 'fetching-entries' }],
    end: ['n1', 'info', 'caught-up', '', {}],
  } as const;
  const pairs = [
    [cause('n1', 'overloaded'), cause('n1', 'requests-expiring')],
    [cause('n1', 'nats-unreachable'), cause('n2', 'member-silent', silence)],
    [cause('n2', 'member-silent', silence), cause('n3', 'member-silent', silence)],
  ] as const;
  const orders = [
    ...pairs,
    ...pairs.map(([a, b]) => [b, a] as const),
    [cause('n1', 'member-behind'), entries] as const,
  ];
  for (const [a, b] of orders) {
    for (const begins of [
      [a.begin, b.begin],
      [b.begin, a.begin],
    ]) {
      const events = [...begins, a.end, b.end].map((row, n) => eventOf([10_000 + n * 4_000, 0, ...row]));
      const openAfter = (count: number) => incidentsIn(events.slice(0, count)).map(({ isOpen }) => isOpen);
      assert.deepEqual([2, 3, 4].map(openAfter), [[true], [true], [false]], JSON.stringify(events));
    }
  }
});

test('a stall, a slow sync or an exit of the NATS server does not end a problem that goes on', () => {
  const after = (first: Row, ...then: Row[]): string => told([first, ...then].map(eventOf)).join();
  assert.equal(
    after(
      [3_000, 0, 'n2', 'warn', 'member-silent', '', { member: 'n1', silent_ms: '3000' }],
      [5_000, 0, 'n1', 'warn', 'event-loop-stalled', '', { stalled_ms: '3000' }],
    ),
    '! n2 still hears nothing from n1, cause unknown.',
  );
  assert.equal(
    after([0, 0, 'n1', 'warn', 'disk-slow', '', {}], [5_000, 0, 'n1', 'warn', 'slow-sync', '', { took_ms: '2000' }]),
    '! The disk of n1 is still slow.',
  );
  assert.equal(
    after(
      [0, 0, 'n1', 'warn', 'nats-unreachable', '', {}],
      [5_000, 0, 'n1', 'warn', 'other', '', { subcode: 'nats-exited' }],
    ),
    '! n1 is still cut off from NATS: the local NATS server exited.',
  );
});

test('a write that was under way after the recovery is not the duration of a slow disk', () => {
  const toldAfter = (lasted_ms: string): string[] => {
    const figures = { log_sync_under_way_ms: '19', store_write_under_way_ms: '4000' };
    const rows: Row[] = [
      [10_000, 0, 'n2', 'warn', 'disk-slow', '', { log_sync_p50_ms: '110' }],
      [18_000, 0, 'n2', 'info', 'recovered', '', { ends: 'disk-slow', ...figures, lasted_ms }],
    ];
    return told(rows.map(eventOf));
  };
  assert.deepEqual(toldAfter('0'), ['! n2 reported a slow disk.']);
  assert.deepEqual(toldAfter('3000'), ['! n2 reported a slow disk for 3 s.']);
});

test('a drill lasts until its time is up, or its member is back or removed', () => {
  const line = (at_ms: number, member: string, code: string, fields = {}): Row => [
    at_ms,
    0,
    member,
    'info',
    code,
    '',
    fields,
  ];
  const kill = line(2_000, 'n1', 'drill', { drill: 'kill' });
  const cases: readonly (readonly [drill: string, now_ms: number, later: Row[], end: string])[] = [
    ['kill', 9_000, [line(2_000, 'n2', 'previous-run')], 'Infinity, open'],
    ['kill', 9_000, [line(2_000, 'n1', 'previous-run', { drill: 'kill' })], '2000'],
    ['stop', 9_000, [line(2_000, 'n2', 'membership-changed', { member: 'n1', state: 'removed' })], '2000'],
    ['pause', 5_000, [line(2_000, 'n1', 'other'), line(4_990, 'n2', 'other')], '5000, open'],
    ['pause', 5_000, [line(4_990, 'n1', 'other')], '4990'],
    ['pause', 9_000, [line(8_000, 'n1', 'other')], '5000'],
    ['pause', 90_000, [], '5000'],
    ['pause', 3_000, [line(2_000, 'n1', 'previous-run')], '2000'],
    ['pause', 3_000, [kill], '5000, open'],
    ['isolate', 3_000, [kill], '2000'],
    ['transfer', 0, [], '0'],
  ];
  for (const [drill, now_ms, later, end] of cases) {
    const events = [line(0, 'n1', 'drill', { drill, for_ms: '5000' }), ...later].map(eventOf);
    const drills = drillsIn(events.map((each) => ({ ...each, age_ms: now_ms - each.at_ms })));
    assert.equal(`${drills[0]?.to_ms}${drills[0]?.isOpen ? ', open' : ''}`, end, JSON.stringify([drill, later]));
    assert.equal(drills.length, later.includes(kill) ? 2 : 1);
  }
});

const lostN1 = (at_ms: number, member: string, reason: string, more = {}): Row => [
  at_ms,
  0,
  member,
  'warn',
  'leader-lost',
  '',
  { reason, former_leader: 'n1', term: '2', ...more },
];
const wonByN2 = (at_ms: number, voters = '3'): Row => [
  at_ms,
  0,
  'n2',
  'info',
  'leader-elected',
  '',
  { leader: 'n2', term: '3', voters },
];

test('an election is put down to a drill only if that drill can have caused it', () => {
  const silence = [lostN1(10_000, 'n2', 'leader-silent'), lostN1(10_000, 'n3', 'leader-silent')];
  const handover = [lostN1(10_000, 'n2', 'handover')];
  const noQuorum = [lostN1(10_000, 'n1', 'quorum-lost'), lostN1(10_010, 'n2', 'newer-term')];
  const cases = [
    ['pause', 'n1', 9_000, silence, true],
    ['pause', 'n1', 0, silence, false],
    ['pause', 'n3', 9_000, silence, false],
    ['start', 'n1', 9_900, silence, false],
    ['campaign', 'n2', 9_900, silence, false],
    ['campaign', 'n2', 9_900, handover, true],
    ['campaign', 'n3', 9_900, handover, false],
    ['transfer', 'n1', 7_500, handover, true],
    ['transfer', 'n1', 0, handover, false],
    ['isolate', 'n3', 9_000, noQuorum, true],
    ['isolate', 'n3', 5_500, noQuorum, true],
    ['transfer', 'n3', 9_000, noQuorum, false],
    ['pause', 'n3', 9_000, [lostN1(10_000, 'n1', 'paused')], false],
  ] as const;
  for (const [drill, member, at_ms, losses, isCause] of cases) {
    const request: Row = [at_ms, 0, member, 'warn', 'drill', '', { drill, for_ms: '2000' }];
    const incident = incidentsIn([request, ...losses, wonByN2(10_100)].map(eventOf)).find(({ election }) => election);
    assert.deepEqual(
      [incident?.isDrill, incident?.isWarning],
      [isCause, !isCause],
      `${drill} of ${member} at ${at_ms}`,
    );
  }
});

test('the time without a leader begins when the leader, or so many voters that it lacks a quorum, have lost it', () => {
  const silent = (at_ms: number, member: string, more = {}) => lostN1(at_ms, member, 'leader-silent', more);
  const cases: readonly (readonly [voters: string, losses: Row[], leaderless_ms: number | undefined])[] = [
    ['3', [silent(1_000, 'n3'), silent(9_000, 'n2', { silent_ms: '1000' })], 2_000],
    ['5', [silent(1_000, 'n3'), silent(2_000, 'n4'), silent(9_000, 'n2')], 1_000],
    ['3', [silent(1_000, 'n3'), silent(2_000, 'n4', { role: 'learner' }), silent(9_000, 'n2')], 1_000],
    ['3', [silent(1_000, 'n3', { stalled_ms: '900' }), silent(9_000, 'n2')], undefined],
    ['3', [lostN1(7_000, 'n1', 'quorum-lost'), silent(9_000, 'n2')], 3_000],
    ['3', [lostN1(9_500, 'n2', 'connection-closed')], 500],
  ];
  for (const [voters, losses, leaderless_ms] of cases) {
    const [election] = incidentsIn([...losses, wonByN2(10_000, voters)].map(eventOf)).flatMap(
      (each) => each.election ?? [],
    );
    assert.deepEqual(election, { leader: 'n2', term: 3, leaderless_ms }, JSON.stringify(losses));
  }
});
