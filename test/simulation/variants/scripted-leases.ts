/** Scripts for the lease histories that random faults take many seeds to produce, on a cluster of three whole nodes. */
import type { Answer, Request } from '../../../transport/ports/client-api.js';
import { must, type SimulationFailure } from '../checks/failure.js';
import type { ClusterMember, ClusterTwist } from '../engine/cluster.js';
import { playCluster, postToRaft, type Stage } from '../engine/cluster-script.js';
import { ANONYMOUS } from '../../../common/api/principal.js';

const id = 7n;
const ttl_ms = 3_000;
const keepAlive: Request = { op: 'lease.keepalive', body: { ids: [id] } };

/** Sends the request to every serving leader, and resolves with this member's answer. */
const send = ({ cluster }: Stage, { name }: ClusterMember, request: Request): Promise<Answer> =>
  new Promise((resolve) => {
    cluster.clientNetwork.pending('leader', { request, id: null, timeout_ms: 2_000 }, (answer, by) => {
      if (by.name === name) resolve(answer);
    });
  });

async function perform(stage: Stage, leader: ClusterMember, request: Request): Promise<void> {
  const answer = await stage.done(send(stage, leader, request));
  must(answer.ok, 'a leader with a quorum serves leases', { op: request.op });
}

async function grant(stage: Stage): Promise<{ first: ClusterMember; others: readonly ClusterMember[] }> {
  const { members } = stage.cluster;
  const first = await stage.leader(members);
  await perform(stage, first, { op: 'lease.grant', body: { id, ttl_ms } });
  return { first, others: members.filter((member) => member !== first) };
}

/** A leader is paused, its successor revokes a lease, and the old leader wakes up to a renewal of it. */
export const playRenewalAfterPause = (seed: number, twist?: ClusterTwist): Promise<SimulationFailure | null> =>
  playCluster(seed, twist, async (stage) => {
    const { first, others } = await grant(stage);
    await stage.level(stage.cluster.members);
    stage.apart([first], others);
    first.incarnation?.pause();
    const second = await stage.leader(others);
    // In process, so that the paused leader gets no copy.
    const request: Request = { op: 'lease.revoke', body: { id } };
    second.node?.request([
      { request, principal: ANONYMOUS, id: null, timeout_ms: 2_000, term: null, answer: () => undefined },
    ]);
    await stage.until('the lease is revoked', () => stage.cluster.truth.leases.size === 0);
    const renewal = send(stage, first, keepAlive);
    first.incarnation?.resume();
    must(!(await stage.done(renewal)).ok, 'a lease that is over is not renewed', { at: first.name });
  });

/** A lease is renewed at a second leader, and the first one leads again when its own old deadline passes. */
export const playLeaderReturns = (seed: number, twist?: ClusterTwist): Promise<SimulationFailure | null> =>
  playCluster(seed, twist, async (stage) => {
    const { first, others } = await grant(stage);
    postToRaft(first, { type: 'transferLeadership', target: null });
    const second = await stage.leader(others);
    await stage.pass(0.7 * ttl_ms);
    await perform(stage, second, keepAlive);
    postToRaft(second, { type: 'transferLeadership', target: first.witness.id });
    await stage.leader([first]);
    await stage.pass(0.7 * ttl_ms);
    must(stage.cluster.truth.leases.size === 1, 'a lease is not over before its time', { ttl_ms });
  });
