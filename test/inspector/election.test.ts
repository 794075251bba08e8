/** What the page says after a leader has died: the election, who has ended, and what is not known. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { KILLED } from '../../common/api/inspection.js';
import { graphsOf } from '../../inspector/page/model/curves.js';
import { EventLog } from '../../inspector/page/model/event-log.js';
import { rowsOf } from '../../inspector/page/model/event-rows.js';
import { mayBeCutOff } from '../../inspector/page/model/freshness.js';
import { loggedEvents, withFullFields } from '../../inspector/page/model/logged.js';
import { hasEnded, leaderOf, progressText } from '../../inspector/page/model/member-status.js';
import { afterFrame, raftOf, unheard } from '../../inspector/page/model/member.js';
import { fannedRows, type Message, selectMessages } from '../../inspector/page/model/messages.js';
import { createRecording, type Recording } from '../../inspector/page/model/recording.js';
import { actor, frame, peerMessage, step, summary } from './frames.js';

/** n2 leads, is killed at 2,000 ms, and n1 leads 54 ms later. */
function failover(): EventLog {
  const log = new EventLog();
  const peers = [
    { name: 'n2', state: 'probing', match: 0, next: 1_765, voter: true },
    { name: 'n3', state: 'streaming', match: 1_763, next: 1_764, voter: true },
  ];
  log.add(frame('n1', 1, 1_000, [actor('x:1', 'raft', 'follower'), summary({ term: 2 })]));
  log.add(frame('n2', 1, 1_000, [actor('x:1', 'raft', 'leader'), summary({ role: 'leader', term: 2 })]));
  log.add(frame('n2', 2, 2_000, [], { ended: KILLED }));
  log.add(frame('n1', 2, 2_040, [step('x:1', 'follower', 'preCandidate'), step('x:1', 'preCandidate', 'candidate')]));
  const elected = summary({ role: 'leader', term: 3, last: 1_765, peers });
  log.add(frame('n1', 3, 2_054, [step('x:1', 'candidate', 'leader'), elected]));
  return log;
}

test('the start of an inspection is no event, and only a stall that follows it at once is no warning', () => {
  const incidentOf = (code: 'first-inspection' | 'event-loop-stalled', at_ms: number) => {
    const line = { member: 'n1', at_ms, age_ms: 0, level: 'warn', code, text: '', details: '' } as const;
    return {
      at_ms,
      text: '',
      isWarning: true,
      isDrill: false,
      isOpen: false,
      isDisruption: false,
      weight: 1,
      events: [line],
    };
  };
  const stalls = [900, 9_000].map((at_ms) => incidentOf('event-loop-stalled', at_ms));
  const rows = rowsOf([incidentOf('first-inspection', 0), ...stalls], []);
  assert.deepEqual(
    rows.map(({ isWarning }) => isWarning),
    [true, false],
  );
});

test('a silence is blamed on a member only while the reports of another arrive', () => {
  const isDoubted = (...silences: (number | null)[]) =>
    mayBeCutOff(
      silences.map((silent_ms) => ({ name: '', heard: (silent_ms ?? Infinity) < 1_500, silent_ms, drill: false })),
    );
  assert.deepEqual([isDoubted(0, 2_000), isDoubted(1_400, 1_600), isDoubted(null, null)], [false, true, true]);
});

test('entries on their way do not put a follower behind, but those committed a second ago do', () => {
  const progressAt = (match: number) => {
    const peers = [{ name: 'n2', state: 'streaming', match, next: 0, voter: true }];
    const reports = [100, 300].map((commit, i) => frame('n1', i + 1, 1_000 * (i + 1), [summary({ commit, peers })]));
    const log = new EventLog();
    for (const report of reports) log.add(report);
    return progressText(
      log,
      reports.reduce((member, report) => afterFrame(member, report), unheard('n1')),
      unheard('n2'),
    );
  };
  assert.deepEqual([progressAt(290), progressAt(90)], ['up to date', '210 behind']);
});

test('a broadcast has one row, and a refusal its own', () => {
  const sent = (type: string, from: string, to: string, fields = {}, at_ms = 0): Message => ({
    key: '',
    at_ms,
    from,
    to,
    type,
    fields,
    isBetweenMembers: true,
  });
  const append = [sent('appendEntries', 'a', 'b'), sent('appendEntriesResponse', 'b', 'a')];
  const messages = [
    sent('requestVote', 'a', 'b'),
    sent('requestVoteResponse', 'b', 'a'),
    sent('requestVote', 'a', 'c'),
    sent('requestVoteResponse', 'c', 'a', { voteGranted: false }),
    ...append,
    ...append,
  ];
  assert.deepEqual(
    fannedRows(messages).map(({ length }) => length),
    [2, 1, 1, 1, 1, 1, 1],
  );
  assert.equal(fannedRows([sent('preVote', 'a', 'b'), sent('preVote', 'a', 'b')]).length, 1);
});

test('a line is listed once, whether a report or an examination brings it, and gets its keys later', () => {
  const line = (at_ms: number) =>
    ({ member: 'n1', at_ms, level: 'info', code: 'drill', text: '', fields: {} }) as const;
  const examined = (details: string) => ({ ...line(-4_899), clock_offset_ms: 5_000, age_ms: 0, details });
  const events = loggedEvents([examined('')], [line(100), line(900)], () => 1_000);
  assert.deepEqual(
    withFullFields(events, [examined('key: a')]).map(({ at_ms, age_ms, details }) => [at_ms, age_ms, details]),
    [
      [-4_899, 0, 'key: a'],
      [-4_100, 100, ''],
    ],
  );
});

test('no transition is called the last one after the page has missed later ones', () => {
  const elected = frame('n1', 1, 1_000, [actor('x:1', 'raft', 'candidate'), step('x:1', 'candidate', 'leader')]);
  const takenAfter = (state: string) =>
    raftOf(afterFrame(afterFrame(unheard('n1'), elected), frame('n1', 1, 5_000, [actor('x:1', 'raft', state)])))?.taken
      .length;
  assert.deepEqual([takenAfter('leader'), takenAfter('follower')], [1, 0]);
});

function seriesIn(recording: Recording, until_ms: number): string[] {
  const filter = { scope: { kind: 'between' }, words: '', withTicks: false } as const;
  const window = { from_ms: 0, until_ms, most: 10 };
  const { messages } = selectMessages(recording.newestFirst(until_ms), () => '', filter, window);
  return messages.map(({ at_ms, type, count }) => `${at_ms} ${type} ${count}`);
}

test('steady writes do not push an election out of the list of messages, and a later write has its own row', () => {
  const sent = (type: string, at_ms: number) => frame('n1', at_ms, at_ms, [peerMessage('sent', 'n2', type)]);
  const steady = Array.from({ length: 300 }, (_, n) => sent('appendEntries', 100 + n * 100));
  const recording = createRecording();
  for (const each of [sent('requestVote', 0), ...steady, sent('appendEntries', 60_000)]) recording.add(each, 1);
  assert.deepEqual(seriesIn(recording, Infinity), [
    '0 requestVote 1',
    '100 appendEntries 300',
    '60000 appendEntries 1',
  ]);
  assert.deepEqual(seriesIn(recording, 1_000), ['0 requestVote 1', '100 appendEntries 10']);
});

test('the count of a series grows, even when its first messages are no longer examined or recorded', () => {
  const recording = createRecording({ frames: 150, bytes: Infinity });
  for (let n = 1; n <= 200; n++) {
    const messages = Array.from({ length: 100 }, () => peerMessage('sent', 'n2', 'appendEntries'));
    recording.add(frame('n1', n, n * 100, messages), 1);
    if (n % 50 === 0) assert.match(seriesIn(recording, Infinity).join(), new RegExp(`^\\d+ appendEntries ${n * 100}$`));
  }
});

test('a member that has not answered the new leader has no lag, and an old lag is not shown as current', () => {
  const log = failover();
  const lagsAt = (at_ms: number) =>
    graphsOf(log, { from_ms: 0, to_ms: 10_000 }, at_ms, { width: 100, height: 10 }).lag.curves.map(
      ({ member, value }) => [member, value],
    );
  assert.deepEqual(lagsAt(2_100), [['n3', 2]]);
  assert.deepEqual(lagsAt(9_000), [['n3', null]]);
});

test('a leader is no longer named once it is killed or silent', () => {
  const leader = afterFrame(unheard('n2'), frame('n2', 1, 1_000, [actor('x:1', 'raft', 'leader')]));
  const named = (ended: string, age_ms: number) =>
    leaderOf(new Map([['n2', { ...leader, ended }]]), new Map([['n2', age_ms]]))?.name;
  assert.deepEqual([named('', 100), named(KILLED, 100), named('', 2_000)], ['n2', undefined, undefined]);
});

test('a killed member counts as ended once it is silent, a paused one does not', () => {
  const paused = unheard('n2');
  assert.equal(hasEnded({ ...paused, ended: KILLED }, 2_000), true);
  assert.equal(hasEnded({ ...paused, ended: KILLED }, 100), false);
  assert.equal(hasEnded(paused, 3_200), false);
  assert.equal(hasEnded(paused, 10_000), true);
});
