/** Once faults have stopped, every join and replacement must finish, and every removed node must end. */
import { JoinRefusedError } from '../../../actors/node/join.js';
import { membersOf } from '../../../common/api/members.js';
import { must } from '../checks/failure.js';
import type { Cluster, ClusterMember } from '../engine/cluster.js';
import {
  announced,
  committed,
  currentMachines,
  isDismissed,
  keepsQuorum,
  machineOf,
  raftOf,
  startMachine,
  unfinished,
  wasRemoved,
} from './machines.js';
import type { Operator } from './operator.js';

const ROUND_MS = 500;
const ROUNDS_MAX = 80;

export async function converge(operator: Operator, pass: (while_ms: number) => Promise<void>): Promise<void> {
  for (let round = 0; ; round++) {
    repair(operator);
    await pass(ROUND_MS);
    const open = leftToDo(operator.cluster);
    if (open.length === 0) return;
    must(round < ROUNDS_MAX, 'the membership converges once faults have stopped', { open });
  }
}

/** An empty machine that has not been taken in or turned away. */
const isWaiting = (cluster: Cluster, machine: ClusterMember): boolean =>
  !machine.lost &&
  !(machine.ending?.ok === false && machine.ending.error instanceof JoinRefusedError) &&
  !wasRemoved(cluster, machine) &&
  !currentMachines(cluster).includes(machine);

/** Does only what needs an operator: starts announced members, and removes lost ones. */
function repair(operator: Operator): void {
  const { cluster } = operator;
  const latest = cluster.configurations.at(-1)?.index ?? 0;
  const pending = cluster.members
    .flatMap((each) => raftOf(each)?.configurations ?? [])
    .filter(({ index }) => index >= latest);
  // A machine that was lost during a change can take the quorum with it. No protocol survives that, so it comes back.
  const lacksQuorum = pending.some(({ configuration }) => !keepsQuorum(cluster, configuration));
  for (const machine of cluster.members) {
    // Removed machines come back too, and must end.
    if (!machine.lost || !(lacksQuorum || wasRemoved(cluster, machine))) continue;
    machine.lost = false;
    cluster.start(machine);
  }
  const members = membersOf(committed(cluster));
  for (const { id, name, unstarted } of members.filter((member) => machineOf(cluster, member) === undefined)) {
    if (unstarted) {
      if (!cluster.members.some((each) => each.name === name && isWaiting(cluster, each)))
        startMachine(cluster, name, announced);
    } else if (!members.some(({ replaces }) => replaces === id)) {
      operator.request(`remove the lost ${name}`, (api) => api.memberRemove(id));
    }
  }
}

/** Empty if the membership is settled. */
export function leftToDo(cluster: Cluster): readonly string[] {
  const configuration = committed(cluster);
  const members = membersOf(configuration);
  const voters = configuration.voters.map(({ id }) => id).join();
  const open = unfinished(configuration).map(({ name }) => `${name} has not finished joining`);
  for (const member of members) {
    const machine = machineOf(cluster, member);
    if (!machine?.node) open.push(`${member.name} does not run`);
    else if (machine.voters?.join() !== voters) open.push(`${machine.host} has other voters`);
  }
  for (const machine of cluster.members) {
    if (wasRemoved(cluster, machine) && !isDismissed(machine))
      open.push(`${machine.host} is removed and has not ended`);
    const mayJoin = machine.settings.join === true && !members.some(({ name }) => name === machine.name);
    if (mayJoin && isWaiting(cluster, machine)) open.push(`${machine.host} is not taken in`);
  }
  return open;
}
