/** A leader's flow control, between two transports whose messages the test delivers or loses. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ClusterId, Epoch, PeerMessage, Round } from '../../../common/raft-types.js';
import { index, term } from '../../../common/raft-types.js';
import { MemoryNetwork } from '../../../transport/memory/network.js';
import { MemoryPeers } from '../../../transport/memory/peers.js';
import { markerOf } from '../../../transport/peers/follower-flow.js';
import { manualClock } from '../../client/manual-clock.js';
import { listener } from '../../compliance/transport.suite.js';
import { command, members, n1, n2 } from '../../machines/raft/stage.js';

const now = term(2);

async function leaderAndFollower() {
  const clock = manualClock();
  const link: { bytes: number; deliver: () => void }[] = [];
  const network = new MemoryNetwork({
    clock,
    policy: { schedule: ({ bytes }, deliver) => void link.push({ bytes: bytes.length, deliver }) },
  });
  const open = async (id: typeof n1, message: (message: PeerMessage) => void) => {
    const peers = new MemoryPeers(network, clock, new Uint8Array(32));
    const self = { member: { id, name: `n${id}` }, cluster_name: 'c', epoch: 1 as Epoch };
    await peers.open(self, { ...listener().handlers, message });
    peers.join(7n as ClusterId, members([n1, n2]));
    return peers;
  };
  const atLeader: PeerMessage[] = [];
  const atFollower: PeerMessage[] = [];
  const leader = await open(n1, (message) => atLeader.push(message));
  const follower = await open(n2, (message) => {
    atFollower.push(message);
    if (message.type === 'heartbeat') reply({ type: 'heartbeatResponse', from: n2, term: now, round: message.round });
    if (message.type !== 'appendEntries') return;
    reply({ type: 'appendEntriesResponse', from: n2, term: now, matchIndex: index(message.prevLog.index + 1) });
  });
  const reply = (message: PeerMessage): void => follower.send([{ to: n1, message }]);
  const send = (message: PeerMessage): void => leader.send([{ to: n2, message }]);
  leader.lead(now);
  const head = { from: n1, term: now, leaderCommit: index(1) };
  return {
    leader,
    link,
    atLeader,
    atFollower,
    append: (at: number, bytes: number) => {
      const entries = [command(at, now, 'x'.repeat(bytes))];
      send({ type: 'appendEntries', ...head, prevLog: { index: index(at - 1), term: now }, entries });
    },
    heartbeat: (round: number) => send({ type: 'heartbeat', ...head, round: round as Round }),
    /** Returns the indexes of all entries that have arrived. */
    deliverAll: () => {
      while (link.length > 0) {
        clock.stall(50);
        for (const { deliver } of link.splice(0)) deliver();
      }
      return atFollower.flatMap((message) => (message.type === 'appendEntries' ? [message.prevLog.index + 1] : []));
    },
  };
}

test('[safety] a large append leaves in chunks, whose markers commit nothing and confirm no read', async () => {
  const { append, link, deliverAll, atLeader, atFollower } = await leaderAndFollower();
  append(5, 1_000_000);
  assert.ok(link.reduce((sum, { bytes }) => sum + bytes, 0) < 50_000);
  assert.deepEqual(deliverAll(), [5]);
  const responses = atLeader.filter((message) => message.type === 'heartbeatResponse');
  assert.ok(responses.length > 3);
  for (const { round, inTransitAfter } of responses) assert.deepEqual([round, inTransitAfter], [0, 4]);
  for (const message of atFollower) if (message.type === 'heartbeat') assert.equal(message.leaderCommit, 0);
});

test('[safety] the response to a marker of either channel has round 0, also at a former leader', async () => {
  const { leader, heartbeat, deliverAll, atLeader } = await leaderAndFollower();
  for (const leading of [now, null]) {
    leader.lead(leading);
    for (const channel of ['bulk', 'snapshot'] as const) heartbeat(markerOf(n1, now, channel, 1).round);
    deliverAll();
  }
  const rounds = atLeader.flatMap((message) => (message.type === 'heartbeatResponse' ? message.round : []));
  assert.deepEqual(rounds, [0, 0, 0, 0]);
});

test('small appends cause no further messages', async () => {
  const { append, deliverAll, atFollower } = await leaderAndFollower();
  for (let at = 1; at <= 200; at++) {
    append(at, 1_000);
    deliverAll();
  }
  assert.deepEqual(new Set(atFollower.map(({ type }) => type)), new Set(['appendEntries']));
  assert.equal(atFollower.length, 200);
});

test('an append counts as in transit until a later heartbeat is answered', async () => {
  const { append, heartbeat, link, deliverAll, atLeader } = await leaderAndFollower();
  heartbeat(1);
  append(5, 100);
  link.pop();
  heartbeat(2);
  deliverAll();
  const [earlier, later] = atLeader.filter((message) => message.type === 'heartbeatResponse');
  assert.deepEqual([earlier?.inTransitAfter, later?.round, later?.inTransitAfter], [4, 2, undefined]);
});

test('after a lost window, what follows the gap is dropped and the window opens again', async () => {
  const { append, heartbeat, link, deliverAll } = await leaderAndFollower();
  for (const at of [5, 6, 7]) append(at, 100_000);
  link.length = 0;
  heartbeat(1);
  assert.deepEqual(deliverAll(), []);
  append(5, 100_000);
  assert.deepEqual(deliverAll(), [5]);
});

test('an append that is sent again replaces those that wait', async () => {
  const { append, deliverAll } = await leaderAndFollower();
  for (const at of [5, 6, 7, 6]) append(at, 100_000);
  assert.deepEqual(deliverAll(), [5, 6]);
});

test('an append that is lost again and again no longer counts as in transit', async () => {
  const { append, heartbeat, link, deliverAll, atLeader } = await leaderAndFollower();
  for (let round = 1; round <= 5; round++) {
    append(5, 1_000_000);
    link.shift();
    heartbeat(round);
    atLeader.length = 0;
    deliverAll();
    assert.equal(
      atLeader.some((message) => 'inTransitAfter' in message),
      round < 5,
    );
  }
});

test('a leader that has stepped down sends no more markers, which would delay the election', async () => {
  const { leader, append, deliverAll, atFollower } = await leaderAndFollower();
  append(5, 1_000_000);
  leader.lead(null);
  deliverAll();
  assert.equal(atFollower.length, 2);
});
