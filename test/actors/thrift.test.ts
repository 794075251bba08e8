/** Which voters get a round at once, and when the others get it. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Outgoing } from '../../actors/peers/commit-notices.js';
import { Thrift } from '../../actors/peers/thrift.js';
import type { Clock } from '../../machines/common/base/clock.js';
import { limits } from '../../machines/common/limits.js';
import { type Configuration, memberId, type PeerMessage } from '../../machines/common/raft-types.js';
import { memberOf } from '../store/kv-steps.js';

const append = (first: number, count = 1, { term = 1, commit = first - 1, bytes = 1 } = {}) => ({
  type: 'append.sent',
  term,
  previous: { index: first - 1, term },
  entries: Array.from({ length: count }, (_, n) => ({
    index: first + n,
    kind: 'command',
    data: new Uint8Array(bytes),
  })),
  commit,
});
const heartbeat = (round: number) => ({ type: 'heartbeat.sent', round });

function describe({ to, message }: Outgoing): string {
  if (message.type !== 'append.sent') return `${to}: round ${'round' in message ? message.round : ''}`;
  const indexes = message.entries.map(({ index }) => index);
  assert.ok(indexes.every((index, n) => index === message.previous.index + 1 + n));
  return `${to}: ${indexes.join()} commit ${message.commit}`;
}

/** Member 1 leads, and has just sent entry 1 and round 1 to all. Member 9 is a learner. */
function openLeader(voters = [1n, 2n, 3n]) {
  let now_ms = 0;
  const timers = new Set<{ due_ms: number; run: () => void }>();
  const clock = {
    now_ms: () => now_ms,
    setTimeout: (run: () => void, delay_ms: number) => [...timers.add({ due_ms: now_ms + delay_ms, run })].at(-1),
    clearTimeout: (timer: never) => timers.delete(timer),
  };
  const released: string[] = [];
  const thrift = new Thrift(clock as unknown as Clock, (envelopes) => void released.push(...envelopes.map(describe)));
  const configuration: Configuration = { voters: voters.map((id) => memberOf(id, `n${id}`)), learners: [] };
  const leader = {
    released,
    reset: () => thrift.reset(memberId(1n), configuration),
    send: (message: object, to = voters.slice(1)) =>
      thrift.sift(to.map((id) => ({ to: memberId(id), message: message as PeerMessage }))).map(describe),
    receive: (from: bigint, message: object) => thrift.received({ from, ...message } as PeerMessage),
    pass: (ms: number) => {
      now_ms += ms;
      for (const timer of timers) if (timer.due_ms <= now_ms && timers.delete(timer)) timer.run();
    },
  };
  leader.reset();
  for (const first of [append(1), heartbeat(1)]) assert.equal(leader.send(first).length, voters.length - 1);
  return leader;
}

test('a spare voter gets the rounds of an interval in one append, with the latest commit index', () => {
  const leader = openLeader();
  const step_ms = limits.spare_interval_ms / 5;
  const sent = [2, 3, 4, 5, 6].map((index) => (leader.pass(step_ms), leader.send(append(index))));
  assert.deepEqual(sent.slice(3), [['2: 5 commit 4'], ['2: 6 commit 5', '3: 2,3,4,5,6 commit 5']]);
  leader.pass(1_000);
  assert.deepEqual(leader.released, []);
  assert.equal(leader.send(append(7)).length, 2, 'after a pause nothing is held');
});

test('when the chosen voter is silent, the spare one gets the round, and takes its place by answering', () => {
  for (const [message, answer, text] of [
    [append, { type: 'append.accepted', upTo: 2 }, ['2 commit 1', '3 commit 2']],
    [heartbeat, { type: 'heartbeat.answered', round: 2 }, ['round 2', 'round 3']],
  ] as const) {
    const leader = openLeader();
    assert.deepEqual(leader.send(message(2)), [`2: ${text[0]}`]);
    leader.pass(limits.spare_patience_ms);
    assert.deepEqual(leader.released, [`3: ${text[0]}`]);
    leader.receive(3n, answer);
    leader.receive(2n, answer);
    assert.deepEqual(leader.send(message(3)), [`3: ${text[1]}`]);
  }
});

test('a quorum always gets the round at once, and so does a learner', () => {
  for (const [voters, expected] of [
    [2, 1],
    [3, 1],
    [4, 2],
    [5, 2],
    [7, 3],
  ] as const) {
    const leader = openLeader(Array.from({ length: voters }, (_, n) => BigInt(n + 1)));
    assert.equal(leader.send(append(2)).length, expected, `${voters} voters`);
    for (const index of [2, 3]) assert.equal(leader.send(append(index), [9n]).length, 1);
  }
});

test('[safety] appends are joined only where they meet, in one term', () => {
  const leader = openLeader();
  leader.send(append(2));
  assert.deepEqual(leader.send(append(2, 2), [3n]), ['3: 2 commit 1']);
  assert.deepEqual(leader.send(append(4, 1, { term: 2 }), [3n]), ['3: 2,3 commit 1']);
  leader.reset();
  assert.deepEqual(leader.released, ['3: 4 commit 3']);
});

test('a commit notice joins what is held, and does not prolong its wait', () => {
  const leader = openLeader();
  leader.send(append(2));
  leader.pass(limits.spare_patience_ms - 1);
  assert.deepEqual(leader.send(append(3, 0)), ['2:  commit 2']);
  leader.pass(1);
  assert.deepEqual(leader.released, ['3: 2 commit 2']);
});

test('no entries are held for a voter that serves reads or watchers, nor many bytes for any', () => {
  const leader = openLeader();
  assert.equal(leader.send(append(2, 1, { bytes: limits.spare_bytes_max })).length, 2);
  leader.send(append(3));
  leader.receive(3n, { type: 'readIndex.asked' });
  assert.deepEqual(leader.released, ['3: 3 commit 2']);
  assert.equal(leader.send(append(4)).length, 2);
});

test('a held append does not wait on while only reads, or appends to others, go on', () => {
  const reading = openLeader();
  reading.send(append(2));
  for (let ms = 0; ms < limits.spare_patience_ms; ms++) {
    reading.send(heartbeat(2 + ms));
    reading.pass(1);
  }
  assert.deepEqual(reading.released, ['3: 2 commit 1']);

  const writing = openLeader();
  writing.send(append(2));
  for (let ms = 1; ms < limits.spare_interval_ms; ms++) {
    writing.pass(1);
    writing.send(append(2 + ms), [2n]);
  }
  writing.pass(1);
  assert.equal(writing.send(append(2 + limits.spare_interval_ms), [2n]).at(-1), '3: 2 commit 1');
});

test('a joined append stays within the bounds of an append', () => {
  const leader = openLeader();
  const many = limits.entries_per_append_max;
  leader.send(append(2, many));
  assert.equal(leader.send(append(2 + many), [3n]).length, 1);
  const bytes = limits.bytes_per_append_max;
  assert.equal(leader.send(append(3 + many, 1, { bytes }), [3n]).length, 2);
});
