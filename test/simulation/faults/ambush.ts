/**
 * Faults that wait for a narrow moment, such as a proposal in flight, which a fault at a random time hardly ever hits.
 * Each kind of moment rests after a strike, so the frequent ones leave room for the rare ones.
 */
import { postIfOpen } from '../../../actors/shared/messages/dispatch.js';
import type { Cluster, ClusterMember } from '../engine/cluster.js';
import { postToRaft } from '../engine/cluster-script.js';
import type { Load } from '../engine/clients.js';
import { comeBack } from './faults.js';

export interface Ambushes {
  /** The moments that are waited for. */
  readonly moments: RegExp;
  /** The probability of a strike at any other moment. */
  readonly others: number;
  /** How long a kind of moment rests after a strike. */
  readonly rest_ms: number;
  /** By default, the moment decides. */
  readonly strikes?: readonly string[];
}

type Compacting = Pick<Load, 'compact'>;
type Strike = (cluster: Cluster, member: ClusterMember, load: Compacting) => void;

const othersOf = ({ members }: Cluster, member: ClusterMember) => members.filter((other) => other !== member);

function pause({ world }: Cluster, { incarnation }: ClusterMember): void {
  incarnation?.pause();
  world.after(world.chance.pick([30, 400, 1_200]), () => incarnation?.resume());
}

/** The leader is cut off just until it has a successor, so its writers still wait when their entries are replaced. */
function overthrow(cluster: Cluster, member: ClusterMember, checks_left = 40): void {
  const others = othersOf(cluster, member);
  if (checks_left === 0 || others.some(({ role }) => role === 'leader')) return;
  for (const { host } of others) {
    cluster.network.cutFor(member.host, host, 60);
    cluster.network.cutFor(host, member.host, 60);
  }
  cluster.world.after(50, () => overthrow(cluster, member, checks_left - 1));
}

const strikes: Readonly<Record<string, Strike>> = {
  transfer: (_, member) =>
    member.incarnation?.reach(() => postToRaft(member, { type: 'transferLeadership', target: null })),
  // Unlike a bare transfer, it first checkpoints the leases.
  handover: (_, { incarnation, node }) =>
    incarnation?.reach(
      () => node && postIfOpen(node.system, 'requests', { type: 'handOver', target: null, reason: 'move' }),
    ),
  // The leader stays, and refuses every proposal until it gives the transfer up.
  'hanging transfer': (cluster, member) => {
    const target = cluster.world.chance.pick(othersOf(cluster, member)) as ClusterMember | undefined;
    if (target === undefined) return;
    cluster.network.cutFor(member.host, target.host, 700);
    member.incarnation?.reach(() => postToRaft(member, { type: 'transferLeadership', target: target.witness.id }));
  },
  isolation: (cluster, member) => {
    const while_ms = cluster.world.chance.pick([300, 1_500]);
    for (const { host } of othersOf(cluster, member)) cluster.network.cutFor(member.host, host, while_ms);
  },
  overthrow: (cluster, member) => overthrow(cluster, member),
  crash: (cluster, member) => {
    cluster.stop(member, cluster.world.chance.happens(0.5));
    comeBack(cluster, { incarnation: () => member.incarnation, start: () => cluster.start(member) });
  },
  pause,
  // The leader stays, and commits nothing.
  'stalled disks': ({ world, members }) => {
    for (const { pace } of members.map(({ disk }) => disk)) {
      pace.sync_ms += 600;
      world.after(100, () => (pace.sync_ms -= 600));
    }
  },
  // A read of the latest revision loses nothing until its keys have been written again.
  compaction: ({ world, truth }, _member, load) =>
    void world.after(world.chance.pick([0, 250]), () => load.compact(truth.state.revision)),
};

/** These cause no election, and come only where a focus names them. */
const atFollowers: Readonly<Record<string, Strike>> = {
  // It falls behind and goes on serving.
  'deaf follower': (cluster, member) => {
    const follower = cluster.world.chance.pick(othersOf(cluster, member)) as ClusterMember | undefined;
    if (follower !== undefined) cluster.network.cutFor(member.host, follower.host, 350);
  },
  // It forgets what it has only in memory.
  'restarted follower': (cluster, member) => {
    const follower = cluster.world.chance.pick(othersOf(cluster, member)) as ClusterMember | undefined;
    if (!follower?.incarnation) return;
    cluster.stop(follower, false);
    cluster.start(follower);
  },
};

/** The strikes that can upset a moment. Any other moment takes any strike. */
function strikesAt(moment: string): readonly string[] {
  if (moment.startsWith('reading')) return ['compaction', 'compaction', 'isolation'];
  const leaderStays = ['hanging transfer', 'stalled disks'];
  if (moment.includes('lease'))
    return ['transfer', 'handover', 'handover', 'isolation', 'overthrow', 'pause', ...leaderStays, ...leaderStays];
  return Object.keys(strikes);
}

/** The reads of this instant end only after the compaction's flush, which may wait for 500 ms, and its sweep. */
function stallReads(cluster: Cluster): void {
  const { readDelay } = cluster;
  cluster.readDelay = () => 1_400;
  cluster.world.after(0, () => (cluster.readDelay = readDelay));
}

export function ambush(
  cluster: Cluster,
  load: Compacting,
  plan: Ambushes & { readonly until_ms: number },
  trace?: (what: string) => void,
): void {
  const { world } = cluster;
  const chance = world.chance.fork();
  const rest_ms = chance.pick([300, 800]);
  const rested_ms = new Map<string, number>();
  let ready_ms = rest_ms;
  cluster.onMoment = (moment, member) => {
    const now_ms = world.now_ms();
    if (now_ms < Math.max(ready_ms, rested_ms.get(moment) ?? 0) || now_ms >= plan.until_ms) return;
    // Otherwise the most frequent moment would always come first.
    if (!chance.happens(plan.moments.test(moment) ? 0.6 : plan.others)) return;
    ready_ms = now_ms + rest_ms;
    rested_ms.set(moment, now_ms + plan.rest_ms);
    const name = chance.pick(plan.strikes ?? strikesAt(moment));
    if (name === 'compaction') stallReads(cluster);
    const { incarnation } = member;
    world.after(chance.pick([0, 0, 1, 3]) * chance.fraction(), () => {
      if (member.incarnation !== incarnation) return;
      trace?.(`ambush: ${name} at ${member.host}, while ${moment}`);
      cluster.counts.ambushes++;
      const strike = strikes[name] ?? atFollowers[name];
      strike?.(cluster, member, load);
    });
  };
}
