/**
 * Faults that wait for a narrow moment, such as a proposal in flight, which a fault at a random time hardly ever hits.
 * Each kind of moment rests after a strike, so the frequent ones leave room for the rare ones.
 */
import type { Cluster, ClusterMember } from '../engine/cluster.js';
import { postToRaft } from '../engine/cluster-script.js';
import type { Load } from '../engine/clients.js';
import { comeBack } from './faults.js';

const MOMENT_REST_MS = 3_000;

type Compacting = Pick<Load, 'compact'>;
type Strike = (cluster: Cluster, member: ClusterMember, load: Compacting) => void;

const othersOf = ({ members }: Cluster, member: ClusterMember) => members.filter((other) => other !== member);

function pause({ world }: Cluster, { incarnation }: ClusterMember): void {
  incarnation?.pause();
  world.after(world.chance.pick([30, 400, 1_200]), () => incarnation?.resume());
}

const strikes: Readonly<Record<string, Strike>> = {
  transfer: (_, member) =>
    member.incarnation?.reach(() => postToRaft(member, { type: 'transferLeadership', target: null })),
  // The leader stays, and refuses every proposal until it gives the transfer up.
  'hanging transfer': (cluster, member) => {
    const target = cluster.world.chance.pick(othersOf(cluster, member)) as ClusterMember | undefined;
    if (target === undefined) return;
    cluster.network.cutFor(member.host, target.host, 400);
    member.incarnation?.reach(() => postToRaft(member, { type: 'transferLeadership', target: target.witness.id }));
  },
  isolation: (cluster, member) => {
    const while_ms = cluster.world.chance.pick([300, 1_500]);
    for (const { host } of othersOf(cluster, member)) cluster.network.cutFor(member.host, host, while_ms);
  },
  crash: (cluster, member) => {
    cluster.stop(member, cluster.world.chance.happens(0.5));
    comeBack(cluster, { incarnation: () => member.incarnation, start: () => cluster.start(member) });
  },
  pause,
  // The leader stays, and commits nothing.
  'stalled disks': ({ world, members }) => {
    for (const { pace } of members.map(({ disk }) => disk)) {
      pace.sync_ms += 600;
      world.after(20, () => (pace.sync_ms -= 600));
    }
  },
  compaction: ({ truth }, _member, load) => load.compact(truth.state.revision),
};

/** The strikes that can upset a moment. Any other moment takes any strike. */
function strikesAt(moment: string): readonly string[] {
  if (moment.startsWith('reading')) return ['compaction', 'compaction', 'isolation'];
  if (moment.includes('lease'))
    return ['transfer', 'hanging transfer', 'hanging transfer', 'isolation', 'pause', 'stalled disks', 'stalled disks'];
  return Object.keys(strikes);
}

/** The reads of this instant end only after the compaction has been flushed and swept. */
function stallReads(cluster: Cluster): void {
  const { readDelay } = cluster;
  cluster.readDelay = () => 400;
  cluster.world.after(0, () => (cluster.readDelay = readDelay));
}

export function ambush(cluster: Cluster, load: Compacting, until_ms: number, trace?: (what: string) => void): void {
  const { world } = cluster;
  const chance = world.chance.fork();
  const rest_ms = chance.pick([300, 800]);
  const rested_ms = new Map<string, number>();
  let ready_ms = rest_ms;
  cluster.onMoment = (moment, member) => {
    const now_ms = world.now_ms();
    if (now_ms < Math.max(ready_ms, rested_ms.get(moment) ?? 0) || now_ms >= until_ms) return;
    // Otherwise the most frequent moment would always come first.
    const isUsual = !/lease|snapshot|compact|reading events/.test(moment);
    if (!chance.happens(isUsual ? 0.03 : 0.6)) return;
    ready_ms = now_ms + rest_ms;
    rested_ms.set(moment, now_ms + MOMENT_REST_MS);
    const name = chance.pick(strikesAt(moment));
    if (name === 'compaction') stallReads(cluster);
    const { incarnation } = member;
    world.after(chance.pick([0, 0, 1, 3]) * chance.fraction(), () => {
      if (member.incarnation !== incarnation) return;
      trace?.(`ambush: ${name} at ${member.host}, while ${moment}`);
      cluster.counts.ambushes++;
      strikes[name]?.(cluster, member, load);
    });
  };
}
