/** Which "no responders" reach Raft, and when probes stop. Whole failovers are in test/simulation/. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { LeaderProbe } from '../../../actors/peers/leader-probe.js';
import { createIncarnation } from '../../../test-kit/testing/simulated/incarnation.js';
import { createWorld } from '../../../test-kit/testing/simulated/world.js';
import { index, type PeerMessage, type Role, type Round, term } from '../../../common/raft-types.js';
import { members, n1, n2, n3 } from '../../machines/raft/stage.js';

const heartbeat: PeerMessage = {
  type: 'heartbeat',
  from: n2,
  term: term(2),
  leaderCommit: index(0),
  round: 1 as Round,
};
const lastLog = { index: index(1), term: term(1) };
const preVote: PeerMessage = { type: 'preVote', from: n3, term: term(3), campaign: 1, lastLog };

function follow(role: Role = 'follower') {
  const world = createWorld(1);
  const { clock } = createIncarnation(world);
  const [probes, events]: [number[], string[]] = [[], []];
  const peers = { probeMember: (_to: unknown, number: number) => void probes.push(number) };
  const settings = { tick_ms: 50, heartbeat_ticks: 2, election_ticks: 20 };
  const probe = new LeaderProbe(clock, peers, settings, ({ type }) => events.push(type));
  const status = { cause: { why: 'started', by: null }, configuration: members([n1, n2, n3]) } as const;
  probe.statusChanged({ type: 'reportStatus', role, term: term(2), leader: n2, ...status });
  const pass = (ticks: number): void => {
    for (let i = 0; i < ticks; i++) {
      const until_ms = world.now_ms() + 50;
      while (world.step(until_ms));
      probe.tick(clock.now_ms());
    }
  };
  return { probe, probes, events, pass };
}

test('the result of a probe is ignored if the leader has sent a message since', () => {
  const { probe, probes, events, pass } = follow();
  pass(3);
  probe.received(heartbeat);
  for (const number of [...probes, 99, NaN]) probe.noResponders(number);
  assert.deepEqual([probes, events], [[1], []]);
  pass(3);
  probe.noResponders(2);
  assert.deepEqual(events, ['leader.gone']);
});

test('a request for a vote causes a probe, and is repeated to Raft after the first hint', () => {
  const { probe, probes, events, pass } = follow();
  probe.received(preVote);
  assert.deepEqual(probes, [1]);
  probe.noResponders(1);
  pass(1);
  probe.noResponders(2);
  assert.deepEqual(events, ['leader.gone', 'preVote', 'leader.gone']);
});

test('probes end after an election timeout, and a learner sends none', () => {
  const [follower, learner] = [follow(), follow('learner')];
  follower.pass(21);
  const sent = follower.probes.length;
  follower.pass(20);
  assert.deepEqual([sent > 20, follower.probes.length], [true, sent]);
  learner.pass(20);
  assert.deepEqual(learner.probes, []);
});

test('silence after large appends is probed before a heartbeat is due; after slow single writes it is not', () => {
  const probesAfter = (count: number): number => {
    const { probe, probes, pass } = follow();
    const append = { ...heartbeat, type: 'appendEntries', entries: Array.from({ length: count }) };
    for (let round = 0; round < 10; round++) {
      probe.received(heartbeat);
      probe.received(append as unknown as PeerMessage);
      pass(1);
    }
    return probes.length;
  };
  assert.deepEqual([probesAfter(50) > 0, probesAfter(1)], [true, 0]);
});
