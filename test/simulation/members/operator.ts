/** An impatient operator, who changes the membership at random without waiting for earlier changes. */
import type { Client } from '../../../client/index.js';
import { QuorateError } from '../../../common/api/errors.js';
import { hasVoter, membersOf } from '../../../common/api/members.js';
import type { Configuration, Member } from '../../../common/raft-types.js';
import { must } from '../checks/failure.js';
import type { Cluster, ClusterMember } from '../engine/cluster.js';
import {
  announced,
  committed,
  connectClient,
  isDismissed,
  keepsQuorum,
  machineOf,
  startMachine,
  volunteer,
  wasRemoved,
} from './machines.js';

interface Listing {
  readonly members: readonly { readonly id: bigint; readonly state?: string }[];
}

export interface Operator {
  readonly cluster: Cluster;
  /** Sends a request, which may be refused or time out, and records the members in its answer. */
  request(what: string, send: (api: Client['cluster']) => Promise<Listing>): void;
  /** Checks the recorded answers and the nodes' endings against the committed configurations. */
  judge(): void;
  counts(): Record<string, number>;
}

/** No new names are added to a cluster of this size. */
const MEMBERS_MAX = 6;

export async function startOperator(
  cluster: Cluster,
  until_ms: number,
  trace: (what: string) => void,
): Promise<Operator> {
  const { world } = cluster;
  const { chance } = world;
  const operator = operatorOf(cluster, await connectClient(cluster, 3_000), trace);
  const kinds = Object.entries(moves).filter(([kind]) => kind === 'join' || chance.happens(0.7));
  const mean_ms = until_ms / chance.pick([8, 20, 40]);
  const again = (): void => {
    if (world.now_ms() >= until_ms) return;
    world.after(2 * mean_ms * chance.fraction(), again);
    const members = membersOf(committed(cluster));
    if (members.length === 0) return;
    const [kind, move] = chance.pick(kinds);
    const member = chance.pick(members);
    trace(`operator: ${kind}, with ${member.name} picked`);
    move(operator, member);
    world.after(chance.below(0, 400), () => operator.request('list', (api) => api.memberList()));
    const leader = cluster.members.find(({ role }) => role === 'leader');
    if (leader !== undefined && chance.happens(0.15)) interrupt(cluster, leader);
  };
  world.after(300, again);
  return operator;
}

function operatorOf(cluster: Cluster, client: Client, trace: (what: string) => void): Operator {
  const { configurations } = cluster;
  const answers: { readonly what: string; readonly since: number; readonly listed: string }[] = [];
  const textOf = (configuration: Configuration): string =>
    membersOf(configuration)
      .map(({ id }) => `${id} ${hasVoter(configuration, id)}`)
      .join();
  return {
    cluster,
    request(what, send) {
      const since = configurations.length - 1;
      send(client.cluster).then(
        ({ members }) =>
          answers.push({ what, since, listed: members.map(({ id, state }) => `${id} ${state === 'voter'}`).join() }),
        (error: unknown) => (error instanceof QuorateError ? trace(`${what}: ${error.message}`) : cluster.fail(error)),
      );
    },
    judge() {
      const texts = configurations.map(({ configuration }) => textOf(configuration));
      for (const answer of answers) {
        must(texts.includes(answer.listed, answer.since), 'a list of members is committed and current', answer);
      }
      for (const machine of cluster.members.filter(isDismissed)) {
        must(wasRemoved(cluster, machine), 'only a committed removal ends a node', { host: machine.host });
      }
    },
    counts() {
      const voters = new Map(
        configurations.flatMap(({ configuration }) => configuration.voters.map((each) => [each.id, each] as const)),
      );
      return {
        changes: configurations.length - 1,
        promoted: voters.size - (configurations[0]?.configuration.voters.length ?? 0),
        replaced: [...voters.values()].filter(({ replaces }) => replaces !== undefined).length,
        removed: cluster.members.filter(isDismissed).length,
      };
    },
  };
}

/** Kills a machine within the time that a change takes, and starts it again. */
function interrupt(cluster: Cluster, machine: ClusterMember): void {
  const { world } = cluster;
  world.after(world.chance.below(0, 600), () => {
    cluster.stop(machine, world.chance.happens(0.5));
    world.after(world.chance.pick([1, 300, 1500]), () => {
      if (machine.incarnation === null) cluster.start(machine);
    });
  });
}

/** Starts an empty machine. Now and then its join is cut off, or a rival starts under the same name. */
function launch(cluster: Cluster, name: string, settings: typeof announced): void {
  const { chance } = cluster.world;
  const machine = startMachine(cluster, name, settings);
  if (chance.happens(0.3)) interrupt(cluster, machine);
  if (chance.happens(0.1)) startMachine(cluster, name, settings);
}

function freshName(cluster: Cluster): string | null {
  const names = new Set(cluster.members.filter((each) => !each.lost && !isDismissed(each)).map(({ name }) => name));
  return names.size < MEMBERS_MAX ? `n${cluster.members.length + 1}` : null;
}

function join({ cluster }: Operator): void {
  const name = freshName(cluster);
  if (name !== null) launch(cluster, name, volunteer);
}

function replace(operator: Operator, { id, name }: Member): void {
  operator.request(`replace ${name}`, (api) => api.memberReplace(id));
  launch(operator.cluster, name, announced);
}

const moves: Readonly<Record<string, (operator: Operator, member: Member) => void>> = {
  join,
  replace,
  joinTwo(operator) {
    join(operator);
    join(operator);
  },
  add(operator) {
    const name = freshName(operator.cluster);
    if (name === null) return;
    const isLearner = operator.cluster.world.chance.happens(0.5);
    operator.request(`add ${name}`, (api) => api.memberAdd({ name, isLearner }));
    launch(operator.cluster, name, announced);
  },
  promote(operator, member) {
    const { id, name } = committed(operator.cluster).learners[0] ?? member;
    operator.request(`promote ${name}`, (api) => api.memberPromote(id));
  },
  update: (operator, { id, name }) =>
    operator.request(`update ${name}`, (api) => api.memberUpdate(id, [`http://${name}:2380`])),
  remove: (operator, { id, name }) => operator.request(`remove ${name}`, (api) => api.memberRemove(id)),
  removeLeader(operator, member) {
    const { name } = operator.cluster.members.find(({ role }) => role === 'leader') ?? member;
    operator.request(`remove ${name}`, (api) => api.memberRemove(name));
  },
  wipe(operator, member) {
    const { cluster } = operator;
    const machine = machineOf(cluster, member);
    if (machine === undefined || !keepsQuorum(cluster, committed(cluster), machine)) return;
    machine.lost = true;
    cluster.stop(machine, true);
    if (cluster.world.chance.happens(0.7)) replace(operator, member);
    else launch(cluster, member.name, volunteer);
  },
};
