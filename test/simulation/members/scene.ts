/** The stage for scripted membership changes: three members with a leader, and the product's client. */
import '../engine/small-limits.js';
import type { NodeSettings } from '../../../actors/shared/ports.js';
import type { PeerMessage } from '../../../common/raft-types.js';
import { activeConfiguration } from '../../../machines/raft/membership.js';
import { playCluster, type Stage } from '../engine/cluster-script.js';
import type { ClusterMember, ClusterTwist } from '../engine/cluster.js';
import { committed, connectClient, raftOf, startMachine } from './machines.js';
import { hasVoter } from '../../../common/api/members.js';

export type Scene = Awaited<ReturnType<typeof sceneOf>>;

export const scripted = (script: (scene: Scene) => Promise<void>) => (seed: number, twist?: ClusterTwist) =>
  playCluster(seed, twist, async (stage) => script(await sceneOf(stage)));

async function sceneOf(stage: Stage) {
  const { cluster } = stage;
  const client = await connectClient(cluster, 10_000);
  const leader = await stage.leader(cluster.members);
  const [one, two] = cluster.members.filter((member) => member !== leader) as [ClusterMember, ClusterMember];
  return {
    ...stage,
    client,
    first: { leader, one, two },
    start: (name: string, settings: Partial<NodeSettings>) => startMachine(cluster, name, settings),
    restart(member: ClusterMember): void {
      cluster.stop(member, true);
      cluster.start(member);
    },
    /** Loses the messages of one type that the member sends, until it restarts. */
    withhold({ peers }: ClusterMember, type: PeerMessage['type']): void {
      if (peers === null) throw new Error('the member does not run');
      const send = peers.send.bind(peers);
      peers.send = (envelopes) => send(envelopes.filter(({ message }) => message.type !== type));
    },
    inForce: (member: ClusterMember) => activeConfiguration(raftOf(member) ?? { configurations: [] }),
    votes: ({ name, witness }: ClusterMember, check = `${name} votes`) =>
      stage.until(check, () => hasVoter(committed(cluster), witness.id)),
    async ended(member: ClusterMember, check = `${member.name} ends`) {
      await stage.until(check, () => member.ending !== null);
      return member.ending;
    },
    listed: async (): Promise<string[]> =>
      (await stage.done(client.cluster.memberList())).members.map(({ name, state }) => `${name} ${state}`).sort(),
  };
}
