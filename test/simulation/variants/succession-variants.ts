/** Scripts in which a second cluster takes the name of the first, and the broken variants that they catch. */
import type { NodePorts, NodeSettings } from '../../../actors/shared/ports.js';
import { clientOver } from '../../client/client-of.js';
import { hex16 } from '../../../common/base/bytes.js';
import { MemoryLink } from '../../../transport/memory/link.js';
import { replace } from '../../model/replace.js';
import { must } from '../checks/failure.js';
import { clients } from '../engine/client-api.js';
import { playCluster, type Stage } from '../engine/cluster-script.js';
import type { ClusterMember, ClusterTwist } from '../engine/cluster.js';
import { createIncarnation } from '../../../test-kit/testing/simulated/incarnation.js';
import type { ClusterVariant } from './cluster-variants.js';
import type { Script } from './scripted-variants.js';

/** The shared checks assume one history for all nodes. Here there are two, so the scripts judge by themselves. */
export function allowSecondHistory({ cluster: { checks, truth } }: Stage): void {
  truth.hasSecondHistory = true;
  for (const [name, check] of Object.entries(checks)) {
    if (typeof check === 'function') Object.assign(checks, { [name]: () => undefined });
  }
}

async function sceneOf(stage: Stage) {
  const { cluster } = stage;
  const connect = () => {
    const { clock } = createIncarnation(cluster.world);
    const link = new MemoryLink(cluster.switchboard, clock, clients);
    const options = { link, clusterName: 'simulated', timeoutMs: 10_000, clock, random: cluster.world.chance.fork() };
    return clientOver(options, () => Promise.resolve(link));
  };
  const first = await stage.leader(cluster.members);
  const [survivor, third] = cluster.members.filter((member) => member !== first) as [ClusterMember, ClusterMember];
  const client = await connect();
  const oldId = hex16((await stage.done(client.kv.put('old', 'value'))).header.clusterId);
  await stage.level(cluster.members);
  allowSecondHistory(stage);
  const start = (member: ClusterMember, settings: Partial<NodeSettings> = {}): ClusterMember => {
    member.settings = settings;
    cluster.start(member);
    return member;
  };
  return {
    ...stage,
    ...{ first, survivor, third, client, oldId, connect, start },
    force: (member = survivor) => start(member, { force_new_cluster: oldId }),
    stopAll: () => cluster.members.forEach((member) => cluster.stop(member, true)),
    /** Waits until each of the members has ended, with this error. */
    async refused(check: string, members: readonly ClusterMember[], text: RegExp): Promise<void> {
      for (let left = members; left.length > 0; left = left.filter(({ ending }) => ending === null)) {
        await stage.until(check, () => left.some(({ ending }) => ending !== null));
        cluster.failure = null;
      }
      for (const { ending } of members) {
        const error = ending?.ok === false ? String(ending.error) : '';
        must(text.test(error), check, { error });
      }
    },
  };
}
export type Scene = Awaited<ReturnType<typeof sceneOf>>;

export const succession =
  (script: (scene: Scene) => Promise<void>): Script =>
  (seed, twist) => {
    let boots = 0;
    // Simulated wall clocks begin anew at each start. These are a minute later each time.
    const withWallClock: ClusterTwist = (name) => {
      const given = twist?.(name) ?? {};
      const offset_ms = 60_000 * boots++;
      const ports = (own: NodePorts): NodePorts => {
        const { clock, ...others } = given.ports?.(own) ?? own;
        return { ...others, clock: { ...clock, wall_ms: () => clock.wall_ms() + offset_ms } };
      };
      return { ...given, ports };
    };
    return playCluster(seed, withWallClock, async (stage) => script(await sceneOf(stage)));
  };

/** All stop just after a write that the survivor holds, but does not know to be committed. Returns its revision. */
export async function loseMajority(s: Scene): Promise<number> {
  s.apart([s.first, s.survivor], [s.third]);
  const { header } = await s.done(s.client.kv.put('last', 'acknowledged'));
  s.stopAll();
  s.cluster.network.heal();
  await s.pass(100);
  return header.revision;
}

export async function mustBeForced(s: Scene, revision: number): Promise<void> {
  await s.leader([s.survivor]);
  const { header, count } = await s.done((await s.connect()).kv.get('last'));
  must(count === 1, 'a forced cluster keeps the whole log');
  must(hex16(header.clusterId) !== s.oldId, 'a forced cluster has a new id');
  must(header.revision === revision + 1e9, 'revisions jump once in a forced cluster', { revision: header.revision });
}

const playForce = succession(async (s) => {
  const revision = await loseMajority(s);
  s.force();
  await mustBeForced(s, revision);
});

/** The survivor is forced behind a partition, while the other two go on. */
const playForceApart = succession(async (s) => {
  s.cluster.stop(s.survivor, false);
  s.apart([s.first, s.third], [s.survivor]);
  s.cluster.switchboard.serving.clear();
  await s.pass(2_000);
  await s.leader([s.force()]);
  s.cluster.network.heal();
  await s.refused('a forced cluster stops beside a leader of the old one', [s.survivor], /old one has a leader/);
  await s.done(s.client.kv.put('old', 'goes on'));
});

/** While all are down, a member loses its disk and founds a cluster alone. Then the others start. */
const playYoungerAlone = succession(async (s) => {
  s.stopAll();
  const { name } = s.first;
  const lone = await s.leader([s.start(s.cluster.add(name, {}), { initial_members: [name] })]);
  const { header } = await s.done((await s.connect()).kv.get('old'));
  const older = [s.start(s.survivor), s.start(s.third)];
  const check = 'a younger lone cluster yields to an older one';
  await s.until(check, () => [lone, ...older].some(({ ending }) => ending !== null));
  s.cluster.failure = null;
  must(lone.ending !== null, check);
  await s.refused(check, [lone], new RegExp(`${hex16(header.clusterId)}.* older cluster ${s.oldId}`));
  must((await s.done(s.client.kv.get('old'))).count === 1, 'the older cluster serves again');
});

/** Members send their claims with these fields changed. */
export const claiming =
  (fields: object): ClusterTwist =>
  () => ({
    ports: (ports) => ({
      ...ports,
      peers: replace(ports.peers, {
        sendMembership: (message) =>
          ports.peers.sendMembership(message.type === 'name.claimed' ? { ...message, ...fields } : message),
      }),
    }),
  });

/** Between the copy of the state and its installation, the log seems to end at its commit index. */
function committedOnly(ports: NodePorts): NodePorts {
  let [commit, forcing] = [0, false];
  const log = replace(ports.log, {
    open: async () => {
      const state = await ports.log.open();
      [commit, forcing] = [state.hardState.commitIndex, state.cluster !== null];
      return state;
    },
    slice: (...range) => ports.log.slice(...range).filter(({ index }) => !forcing || index <= commit),
    install: (...installed) => {
      forcing = false;
      return ports.log.install(...installed);
    },
  });
  return { ...ports, log };
}

const withoutJump = (ports: NodePorts): NodePorts => ({
  ...ports,
  snapshots: replace(ports.snapshots, {
    rebase: (directory, rebase, clock) => ports.snapshots.rebase(directory, { ...rebase, revision_jump: 0 }, clock),
  }),
});

export const successionVariants: readonly ClusterVariant[] = [
  {
    name: 'forced cluster drops the end of its log',
    breaks: 'only the entries that the survivor knows to be committed are kept',
    check: 'a forced cluster keeps the whole log',
    twist: () => ({ ports: committedOnly }),
    play: playForce,
  },
  {
    name: 'forced cluster reuses revisions',
    breaks: "the new cluster goes on from the survivor's revision",
    check: 'revisions jump once in a forced cluster',
    twist: () => ({ ports: withoutJump }),
    play: playForce,
  },
  {
    name: 'forced cluster serves beside the old leader',
    breaks: 'members never report that their cluster has a leader',
    check: 'a forced cluster stops beside a leader of the old one',
    twist: claiming({ has_leader: false }),
    play: playForceApart,
  },
  {
    name: 'younger lone cluster keeps the name',
    breaks: 'every other cluster counts as younger',
    check: 'a younger lone cluster yields to an older one',
    twist: claiming({ lineage: { founded_ms: 2 ** 50, succeeded_ms: 0, predecessors: [] } }),
    play: playYoungerAlone,
  },
].map((variant) => ({ ...variant, level: 'cluster', seeds: 1 }));
