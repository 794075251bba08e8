/** Relates the simulated machines to the members of the committed configuration. */
import { raftNow } from '../../../actors/shared/views/raft.js';
import type { NodeSettings } from '../../../actors/shared/ports.js';
import { clientOver } from '../../client/client-of.js';
import type { Client, ConnectOptions } from '../../../client/index.js';
import { findMember, membersOf } from '../../../common/api/members.js';
import type { Configuration, Member } from '../../../common/raft-types.js';
import type { RaftContext } from '../../../machines/raft/context.js';
import { isQuorum } from '../../../machines/raft/quorum.js';
import { RemovedError } from '../../../store/errors.js';
import { MemoryLink } from '../../../transport/memory/link.js';
import { clients } from '../engine/client-api.js';
import type { Cluster, ClusterMember } from '../engine/cluster.js';
import { createIncarnation } from '../../../test-kit/testing/simulated/incarnation.js';

/** As started with `--join`. */
export const volunteer = { initial_members: [], join: true };
/** As started with `--initial-cluster-state existing`. */
export const announced = { initial_members: [] };

export function startMachine(cluster: Cluster, name: string, settings: Partial<NodeSettings>): ClusterMember {
  const machine = cluster.add(name, settings);
  cluster.start(machine);
  return machine;
}

type Login = Pick<ConnectOptions, 'username' | 'userPassword'>;

export function connectClient({ world, switchboard }: Cluster, timeoutMs: number, login: Login = {}): Promise<Client> {
  const { clock } = createIncarnation(world);
  const link = new MemoryLink(switchboard, clock, clients);
  const options = { link, clusterName: 'simulated', timeoutMs, clock, random: world.chance.fork(), ...login };
  return clientOver(options, () => Promise.resolve(link));
}

export const committed = ({ configurations }: Cluster): Configuration =>
  configurations.at(-1)?.configuration ?? { voters: [], learners: [] };

export const raftOf = ({ node }: ClusterMember): RaftContext | undefined =>
  node === null ? undefined : raftNow(node.system)?.context;

const runs = ({ witness }: ClusterMember, { id, directory }: Member): boolean => [id, directory].includes(witness.id);

/** The machine with the member's directory, unless that is lost. */
export const machineOf = ({ members }: Cluster, member: Member): ClusterMember | undefined =>
  members.find((machine) => !machine.lost && runs(machine, member));

export const currentMachines = (cluster: Cluster): readonly ClusterMember[] =>
  membersOf(committed(cluster)).flatMap((member) => machineOf(cluster, member) ?? []);

export function wasRemoved(cluster: Cluster, machine: ClusterMember): boolean {
  const isIn = (configuration: Configuration) => membersOf(configuration).some((member) => runs(machine, member));
  return !isIn(committed(cluster)) && cluster.configurations.some(({ configuration }) => isIn(configuration));
}

/** It has ended because it learned of its removal. */
export const isDismissed = ({ ending }: ClusterMember): boolean =>
  ending !== null && (ending.ok ? ending.retired : ending.error instanceof RemovedError);

/** Whether the machines that are not lost make a quorum, also `without` one more. */
export const keepsQuorum = ({ members }: Cluster, configuration: Configuration, without?: ClusterMember): boolean =>
  isQuorum(configuration, (id) => members.some((each) => each.witness.id === id && !each.lost && each !== without));

/** The members whose join or replacement has steps left. */
export const unfinished = (configuration: Configuration): readonly Member[] =>
  membersOf(configuration).filter(
    (each) => each.unstarted ?? each.auto_promote ?? findMember(configuration, each.replaces),
  );
