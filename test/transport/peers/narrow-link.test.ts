/** A leader sends appends and a snapshot over one narrow link. That first loses messages, and then no more. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ClusterId, Epoch, MemberId, PeerMessage, Round, SnapshotOffer } from '../../../common/raft-types.js';
import { index, term } from '../../../common/raft-types.js';
import { createIncarnation } from '../../../test-kit/testing/simulated/incarnation.js';
import { createWorld } from '../../../test-kit/testing/simulated/world.js';
import { MemoryNetwork } from '../../../transport/memory/network.js';
import { MemoryPeers } from '../../../transport/memory/peers.js';
import { listener } from '../../compliance/transport.suite.js';
import { command, members, n1, n2 } from '../../machines/raft/stage.js';
import { comesTo } from '../../simulation/engine/advance.js';
import { forSeeds } from '../../support/seeds.js';

const now = term(2);
const HEARTBEAT_MS = 200;
/** Like Raft, the leader sends again what is this old and not in transit. */
const OVERDUE_MS = 1_500;
const PIECE = new Uint8Array(300_000);

async function runSeed(seed: number): Promise<void> {
  const world = createWorld(seed);
  const { chance } = world;
  const { clock } = createIncarnation(world);
  const bytes_per_ms = chance.pick([50, 300]);
  const link = { loses: chance.pick([0.05, 0.3]), free_ms: 0, queue_ms: 0 };
  const schedule = ({ bytes }: { readonly bytes: Uint8Array }, deliver: () => void): void => {
    link.free_ms = Math.max(link.free_ms, world.now_ms()) + bytes.length / bytes_per_ms;
    link.queue_ms = Math.max(link.queue_ms, link.free_ms - world.now_ms());
    if (!chance.happens(link.loses)) world.after(link.free_ms - world.now_ms() + 5, deliver);
  };
  const network = new MemoryNetwork({ clock, policy: { schedule } });
  const open = async (id: MemberId, message: (message: PeerMessage) => void) => {
    const peers = new MemoryPeers(network, clock);
    const self = { member: { id, name: `n${id}` }, cluster_name: 'c', epoch: 1 as Epoch };
    await peers.open(self, { ...listener().handlers, message, piece: () => Promise.resolve(PIECE) });
    peers.join(7n as ClusterId, members([n1, n2]));
    return peers;
  };
  const sizes: number[] = [];
  const progress = { stored: 0, matched: 0, moved_ms: 0, resends: 0, failedPulls: 0 };
  const head = { from: n1, term: now, leaderCommit: index(0) };
  const append = (after: number, count: number): void => {
    const entries = sizes.slice(after, after + count).map((bytes) => command(after + 1, now, 'x'.repeat(bytes)));
    const prevLog = { index: index(after), term: now };
    leader.send([{ to: n2, message: { type: 'appendEntries', ...head, prevLog, entries } }]);
  };
  const leader = await open(n1, (message) => {
    if (message.type === 'appendEntriesResponse' && message.matchIndex > progress.matched)
      Object.assign(progress, { matched: message.matchIndex, moved_ms: world.now_ms() });
    if (message.type !== 'heartbeatResponse') return;
    if (message.inTransitAfter === progress.matched || progress.matched === sizes.length)
      progress.moved_ms = world.now_ms();
    if (world.now_ms() - progress.moved_ms < OVERDUE_MS) return;
    progress.moved_ms = world.now_ms();
    progress.resends++;
    for (let after = progress.matched; after < sizes.length; after++) append(after, 1);
  });
  const follower = await open(n2, (message) => {
    const reply = (given: PeerMessage): void => follower.send([{ to: n1, message: given }]);
    if (message.type === 'heartbeat') reply({ type: 'heartbeatResponse', from: n2, term: now, round: message.round });
    if (message.type !== 'appendEntries' || message.prevLog.index > progress.stored) return;
    progress.stored = Math.max(progress.stored, message.prevLog.index + message.entries.length);
    reply({ type: 'appendEntriesResponse', from: n2, term: now, matchIndex: index(progress.stored) });
  });
  const beat = (round: number): void => {
    leader.send([{ to: n2, message: { type: 'heartbeat', ...head, round: round as Round } }]);
    world.after(HEARTBEAT_MS, () => beat(round + 1));
  };
  const write = (): void => {
    sizes.push(chance.pick([10, 10, 5_000, 5_000, 150_000]));
    append(sizes.length - 1, 1);
    // A commit notice may name any entry that the member is known to have.
    if (chance.happens(0.5)) append(chance.pick([progress.matched, sizes.length]), 0);
  };
  const pull = (): Promise<unknown> =>
    follower.pull(n1, { id: 'snapshot' } as SnapshotOffer, 0).catch(() => (progress.failedPulls++, pull()));
  const transfer = async (work: 'appends' | 'snapshot'): Promise<void> => {
    let isPulled = work === 'appends';
    if (work === 'snapshot') void pull().then(() => (isPulled = true));
    else for (let n = 0; n < 10; n++) world.after(500 * chance.fraction(), write);
    const isDone = (): boolean => isPulled && progress.matched === sizes.length;
    assert.ok(await comesTo({ world, failure: null }, isDone, 60_000, 500), `the ${work} must arrive`);
  };

  leader.lead(now);
  beat(1);
  world.after(30_000, () => (link.loses = 0));
  await transfer(chance.pick(['appends', 'snapshot']));
  link.loses = 0;
  await comesTo({ world, failure: null }, () => world.now_ms() >= link.free_ms, 60_000, 10_000);
  Object.assign(progress, { resends: 0, failedPulls: 0 });
  link.queue_ms = 0;
  await transfer('appends');
  await transfer('snapshot');
  assert.deepEqual([progress.resends, progress.failedPulls], [0, 0], 'what is only slow is not sent again');
  assert.ok(link.queue_ms < 100 + 100_000 / bytes_per_ms, `a heartbeat has waited ${link.queue_ms} ms`);
}

test('all data arrives after the losses end, once, and holds up no heartbeat for long', () => forSeeds(16, runSeed));
