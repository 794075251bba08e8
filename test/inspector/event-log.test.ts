/** The page's event log, message sequence and progress curves. */
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { bandsOf, graphsOf } from '../../inspector/page/model/curves.js';
import { columnsOf, type MessageFilter, selectMessages } from '../../inspector/page/model/messages.js';
import { lastPut } from '../../inspector/page/model/put/put-trace.js';
import { EventLog } from '../../inspector/page/model/event-log.js';
import { actor, frame, actorMessage, peerMessage, summary, step } from './frames.js';

const nameOf = (_member: string, sessionId: string): string =>
  ({ 'x:1': 'raft', 'x:2': 'requests' })[sessionId] ?? sessionId;

describe('what happened', () => {
  // Would be red if a short-lived role were not logged, or logged twice because the summary has it too.
  test('an election is reported step by step, in order of time', () => {
    const eventLog = new EventLog();
    eventLog.heard('n1', true, 0);
    eventLog.add(frame('n2', 1, 1_400, [summary({ leader: 'n1' })]));
    eventLog.add(frame('n1', 1, 1_000, [actor('x:1', 'raft', 'follower')]));
    eventLog.add(
      frame('n1', 2, 1_200, [step('x:1', 'follower', 'preCandidate'), step('x:1', 'preCandidate', 'candidate')]),
    );
    eventLog.add(frame('n1', 3, 1_300, [step('x:1', 'candidate', 'leader'), summary({ role: 'leader', term: 2 })]));
    eventLog.add(frame('n2', 2, 1_500, [summary({ leader: 'n2', term: 3, role: 'leader' })]));
    assert.deepEqual(
      eventLog.entries.map(({ at_ms, member, text }) => `${at_ms} ${member} ${text}`),
      [
        '1000 n1 is a follower',
        '1200 n1 started a pre-vote (preCandidate)',
        '1200 n1 started an election (candidate)',
        '1300 n1 became the leader',
        '1400 n2 is a follower',
        '1500 n2 became the leader',
      ],
    );
    assert.equal(eventLog.of('n1').roles.at(-1)?.term, 2);
  });

  test('a feed that the page closed leaves a gap, and no member is logged as silent', () => {
    const eventLog = new EventLog();
    eventLog.heard('n1', true, 600);
    eventLog.add(frame('n1', 1, 1_000, [actor('x:1', 'raft', 'leader')]));
    eventLog.suspend();
    eventLog.heard('n1', false, 1_000);
    eventLog.heard('n1', true, 1_000);
    eventLog.add(frame('n1', 1, 9_000, [actor('x:1', 'raft', 'leader')]));
    const roles = eventLog.of('n1').roles.map(({ role }) => role);
    assert.deepEqual([roles, eventLog.entries.length], [['leader', '', 'leader'], 1]);
  });

  // Would be red if a member that never reported fell silent, or a silent one still led in the timeline.
  test('silence is logged, and is a band of its own', () => {
    const eventLog = new EventLog();
    eventLog.heard('n1', false, 500);
    eventLog.heard('n1', true, 600);
    eventLog.add(frame('n1', 1, 1_000, [actor('x:1', 'raft', 'leader')]));
    eventLog.heard('n1', false, 2_000);
    eventLog.heard('n1', true, 3_000);
    eventLog.add(frame('n1', 2, 3_000, [() => step('x:1', 'leader', 'leader')(1_050), summary({ role: 'leader' })]));
    eventLog.add(frame('n1', 3, 5_000, []));
    assert.deepEqual(
      eventLog.entries.map(({ text }) => text),
      ['is the leader', 'is unreachable: down, paused or partitioned', 'is reachable again'],
    );
    const bands = bandsOf(eventLog.of('n1'), { from_ms: 1_000, to_ms: 5_000 });
    assert.deepEqual(
      bands.map(({ role, from, to }) => [role, from, to]),
      [
        ['leader', 0, 0.25],
        ['', 0.25, 0.5],
        ['leader', 0.5, 1],
      ],
    );
    const later = bandsOf(eventLog.of('n1'), { from_ms: 1_000, to_ms: 9_000 });
    assert.equal(later.at(-1)?.to, 0.5, 'a role lasts no longer than the reports of it');
  });

  // Would be red if the event log outgrew the recording.
  test('old entries are dropped, but the roles at the beginning are kept', () => {
    const eventLog = new EventLog();
    for (let n = 1; n <= 50; n++) eventLog.add(frame('n1', n, n * 100, [summary({ commit: n })]));
    eventLog.forget(4_000);
    assert.equal(eventLog.of('n1').summaries[0]?.at_ms, 4_000);
    assert.equal(eventLog.of('n1').roles[0]?.role, 'follower');
  });
});

describe('the curves', () => {
  // Would be red if a member that counts anew had a negative rate, or a silence were drawn as a straight line.
  test('show lag as the leader knows it, and requests a second', () => {
    const eventLog = new EventLog();
    const peers = [{ name: 'n2', state: 'streaming', match: 7, next: 8, voter: true }];
    for (let n = 0; n <= 20; n++) {
      eventLog.add(
        frame('n1', n, 1_000 + n * 100, [
          summary({ role: 'leader', commit: n, last: 10, client_requests: n * 5, peers }),
        ]),
      );
    }
    const stretch = { from_ms: 1_000, to_ms: 20_000 };
    const at = (at_ms: number) => graphsOf(eventLog, stretch, at_ms, { width: 100, height: 20 });
    assert.deepEqual(
      at(3_000).lag.curves.map(({ member, value, colour }) => [member, value, colour]),
      [['n2', 3, 1]],
    );
    assert.equal(at(3_000).requests.curves[0]?.value, 50);
    assert.equal(at(1_550).commit.curves[0]?.value, 5);
    eventLog.add(frame('n1', 1, 9_000, [summary({ requests: 0 })]));
    eventLog.add(frame('n1', 2, 9_100, [summary({ role: 'leader', requests: 1 })]));
    assert.ok(at(9_100).requests.curves.every(({ value }) => value !== null && value >= 0));
    assert.equal(at(9_100).commit.curves[0]?.path.match(/M/g)?.length, 2, 'a gap begins a new line');
  });
});

describe('messages', () => {
  const frames = [
    frame('n1', 2, 2_000, [actorMessage('x:2', 'applied', 'x:1'), peerMessage('heard', 'n2', 'append.accepted')]),
    frame('n2', 1, 1_950, [
      peerMessage('sent', 'n1', 'append.accepted'),
      peerMessage('sent', 'n1', 'heartbeat.answered'),
    ]),
    frame('n1', 1, 1_900, [
      actorMessage('x:1', 'propose', 'x:2'),
      actorMessage('x:1', 'tick'),
      peerMessage('sent', 'n2', 'append.sent'),
    ]),
  ];
  const select = (filter: Partial<MessageFilter>, most = 100, newestFirst = frames) =>
    selectMessages(
      newestFirst,
      nameOf,
      { scope: { kind: 'between' }, words: '', withTicks: false, ...filter },
      { from_ms: 0, until_ms: 3_000, most },
    );
  const texts = (filter: Partial<MessageFilter>) =>
    select(filter).messages.map(({ from, to, type }) => `${from} ${type} ${to}`);

  // Would be red if a message were drawn twice, for its sender and for its receiver.
  test('between members are shown once, in order of time', () => {
    assert.deepEqual(texts({}), ['n1 appendEntries n2', 'n2 appendEntriesResponse n1']);
    assert.deepEqual(texts({ withTicks: true, words: 'HEART' }), ['n2 heartbeatResponse n1']);
  });

  test('inside a member are shown with their sender; with all, those between members go from actor to actor', () => {
    assert.deepEqual(texts({ scope: { kind: 'inside', member: 'n1' } }), [
      'n1/requests propose n1/raft',
      'n1/raft applied n1/requests',
    ]);
    assert.deepEqual(texts({ scope: { kind: 'all' } }), [
      'n1/requests propose n1/raft',
      'n1/peers appendEntries n2/raft',
      'n2/peers appendEntriesResponse n1/raft',
      'n1/raft applied n1/requests',
    ]);
    assert.deepEqual(columnsOf(select({ scope: { kind: 'all' } }).messages), [
      'n1/requests',
      'n1/raft',
      'n1/peers',
      'n2/raft',
      'n2/peers',
    ]);
  });

  test('without ticks and heartbeats, what they cause is hidden too, but an append is not', () => {
    const send = (type: string) => actorMessage('x:3', 'send', 'x:1', { messages: [{ to: 'n2', message: { type } }] });
    const sent = [send('heartbeat'), actorMessage('x:3', 'waiting'), send('heartbeat.answered'), send('appendEntries')];
    const count = (withTicks: boolean) =>
      select({ scope: { kind: 'inside', member: 'n1' }, withTicks }, 100, [frame('n1', 1, 1_000, sent)]).messages
        .length;
    assert.deepEqual([count(false), count(true)], [1, 4]);
  });

  test('of the health checks are hidden, but a client’s read is not', () => {
    const read = (key: string) => [
      actorMessage('x:2', 'arrived', undefined, {
        requests: [{ request: { op: 'kv.range', body: { key, range_end: '' } } }],
      }),
      actorMessage('x:1', 'clientRead', 'x:2'),
    ];
    const count = (key: string) =>
      select({ scope: { kind: 'inside', member: 'n1' } }, 100, [frame('n1', 1, 1_000, read(key))]).messages.length;
    assert.deepEqual([count('\0'), count('greeting')], [0, 2]);
  });

  test('of a put stay listed behind ten minutes of heartbeats', () => {
    const idle = Array.from({ length: 18_000 }, () =>
      frame('n1', 3, 2_500, [peerMessage('sent', 'n2', 'heartbeat.sent')]),
    );
    const { messages, isCut } = select({}, 100, [...idle, ...frames]);
    assert.deepEqual([messages.map(({ type }) => type), isCut], [['appendEntries', 'appendEntriesResponse'], false]);
  });

  // Would be red if older messages disappeared without notice.
  test('are bounded, and say so', () => {
    assert.deepEqual([select({}).isCut, select({}, 1).isCut, select({}, 1).messages.length], [false, true, 1]);
  });

  // Would be red if the decision of one put were paired with the proposal of another.
  test('of the last put are found from its decision back to its proposal', () => {
    const write = (type: string, index: number, at_ms: number) => [
      frame('n1', 0, at_ms + 100, [
        actorMessage('x:2', 'applied', 'x:1', { entries: [{ index, executed: { type } }] }),
      ]),
      frame('n1', 0, at_ms, [
        actorMessage('x:1', 'propose', 'x:2', { batch: [] }),
        actorMessage('x:2', 'confirmAppended', 'x:1', { first: index, ids: [1] }),
      ]),
    ];
    const [grant, put] = [write('lease.grant', 8, 3_000), write('put', 7, 1_900)];
    assert.deepEqual(lastPut([...grant, ...put]), { member: 'n1', from_ms: 1_898, until_ms: 2_001 });
    assert.equal(lastPut(grant), undefined);
    assert.equal(lastPut(put.slice(1)), undefined);
  });
});
