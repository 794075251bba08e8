/** One seed of the raft cluster: faults drawn by swarm, load all along, then peace, in which it must make progress. */
import { isMember } from '../../../machines/raft/membership.js';
import type { Chance } from '../../../test-kit/testing/simulated/random.js';
import { controlled } from './globals.js';
import { SimulationFailure } from '../checks/failure.js';
import { disturb, drawKinds, endFaults, type Stage } from '../faults/faults.js';
import { falseHints } from '../faults/false-hints.js';
import { loseStates } from '../faults/lost-states.js';
import { changeMembers } from '../faults/member-changes.js';
import { createRaftCluster, type RaftCluster, type RaftMember, type RaftTwist } from './raft-cluster.js';

export interface Report {
  readonly seed: number;
  readonly simulated_ms: number;
  readonly steps: number;
  readonly hash: number;
  readonly faults: readonly string[];
  readonly failure: SimulationFailure | null;
  readonly counts: Readonly<Record<string, number>>;
}

export interface RunOptions {
  readonly faulty_ms?: number;
  readonly twist?: RaftTwist;
  /** Instead of what the swarm would draw. */
  readonly kinds?: readonly string[];
  /** Receives a readable line for each event. */
  readonly trace?: (line: string) => void;
}

const peace_ms_max = 30_000;
const SPARES = 3;

export function runRaft(seed: number, options: RunOptions = {}): Promise<Report> {
  const size = seed % 4 === 0 ? 5 : 3;
  // Learners and voters come and go on every third seed, unless the faults are given.
  const changesMembers = seed % 3 === 0 && options.kinds === undefined;
  const cluster = createRaftCluster(seed, size, options.twist, changesMembers ? SPARES : 0);
  const { world } = cluster;
  const stage = stageOf(cluster);
  const kinds = options.kinds ?? [...drawKinds(stage), ...(changesMembers ? ['repeatOffers'] : [])];
  // Chosen by name only: with one more kind to draw from, every seed would be another history.
  const others = {
    ...stage.others,
    loseStates: loseStates(cluster, stage.actors),
    repeatOffers: repeatOffers(cluster),
  };
  return controlled(world, () => {
    for (const member of cluster.members) cluster.start(member);
    const trace = (what: string): void => options.trace?.(`${world.now_ms().toFixed(1).padStart(9)}  ${what}`);
    const faulty_ms = options.faulty_ms ?? 20_000;
    try {
      load(cluster, faulty_ms);
      if (changesMembers) changeMembers(cluster, faulty_ms, trace);
      disturb({ ...stage, others }, kinds, faulty_ms, trace);
      advance(cluster, faulty_ms);
      makePeace(cluster, stage, trace);
    } catch (error) {
      if (!(error instanceof SimulationFailure)) throw error;
      cluster.failure ??= error;
    }
    return {
      seed,
      simulated_ms: world.now_ms(),
      steps: world.steps,
      hash: world.hash,
      faults: kinds,
      failure: cluster.failure,
      counts: { ...cluster.counts, committed: cluster.checks.committed, terms: cluster.checks.terms },
    };
  });
}

/** Snapshots are rare, so the weather alone seldom brings an offer after its snapshot is installed. */
const repeatOffers = (cluster: RaftCluster) => (chance: Chance) => {
  cluster.repeatOffers_ms = chance.pick([100, 500, 2000]);
  return `after ${cluster.repeatOffers_ms} ms`;
};

function advance(cluster: RaftCluster, until_ms: number): void {
  while (cluster.failure === null && cluster.world.step(until_ms));
}

/** Proposals and reads, mostly at serving leaders. */
function load(cluster: RaftCluster, until_ms: number): void {
  const { world, members } = cluster;
  const pace_ms = world.chance.pick([3, 15, 60]);
  const again = (): void => {
    if (world.now_ms() >= until_ms) return;
    const leaders = members.filter((member) => member.node?.serving);
    const target =
      leaders.length > 0 && world.chance.happens(0.9) ? world.chance.pick(leaders) : world.chance.pick(members);
    if (world.chance.happens(0.6)) cluster.propose(target, world.chance.below(1, 5));
    else cluster.read(world.chance.happens(0.5) ? target : world.chance.pick(members));
    world.after(pace_ms * 2 * world.chance.fraction(), again);
  };
  world.after(0, again);
}

const ordinaryPace = { log_ms: 0.5, state_ms: 0.3, snapshot_ms: 10 };

/** The cluster as faults see it. */
function stageOf(cluster: RaftCluster): Stage {
  const { world, network, members } = cluster;
  return {
    world,
    network,
    actors: members.map((member) => ({
      name: member.name,
      incarnation: () => member.node?.incarnation ?? null,
      leads: () => member.node?.role === 'leader',
      start: () => cluster.start(member),
      stop: () => cluster.stop(member),
    })),
    others: {
      slowDisk: (chance) => {
        cluster.pace = {
          log_ms: chance.pick([0.5, 0.5, 5, 60]),
          state_ms: chance.pick([0.3, 10, 100]),
          snapshot_ms: chance.pick([5, 100, 1500]),
        };
        return JSON.stringify(cluster.pace);
      },
      // A leader wakes, does not know that it was deposed meanwhile, and is asked at once.
      wake: (chance) => {
        const leader = members.find(({ node }) => node?.role === 'leader');
        const incarnation = leader?.node?.incarnation;
        if (leader === undefined || incarnation === undefined) return 'nobody leads';
        incarnation.pause();
        world.after(chance.below(1000, 4000), () => {
          incarnation.resume();
          if (leader.node?.incarnation === incarnation) cluster.read(leader);
        });
        return leader.name;
      },
      // From now on every new leader is asked as soon as it is elected.
      newcomer: () => {
        cluster.elected = (leader) => void world.after(0, () => cluster.read(leader));
        return 'asked at once';
      },
      // Leaders that crash right after their election leave entries of many terms that no other member has (figure 8).
      coup: (chance) => {
        const until_ms = world.now_ms() + 3000;
        cluster.elected = (leader) => {
          if (world.now_ms() > until_ms) return;
          world.after(chance.below(1, 40), () => {
            if (leader.node?.role !== 'leader') return;
            cluster.stop(leader);
            world.after(chance.below(1, 800), () => {
              if (leader.node === null) cluster.start(leader);
            });
          });
        };
        return 'for 3 s';
      },
      falseHints: () =>
        falseHints(
          world,
          members.map((member) => ({
            context: () => member.node?.context(),
            send: (event) => member.node?.send(event),
          })),
        ),
      depose: () => depose(cluster),
      transfer: (chance) => {
        const target = chance.happens(0.5) ? null : chance.pick(members).disk.id;
        for (const { node } of members) if (node?.role === 'leader') node.send({ type: 'transferLeadership', target });
        return String(target);
      },
    },
  };
}

/** A leader is cut off and reported gone, so it is replaced while it still takes itself for the leader. */
function depose(cluster: RaftCluster): string {
  const { world, network, members } = cluster;
  const leader = members.find(({ node }) => node?.role === 'leader');
  const term = leader?.node?.serving ?? null;
  if (leader === undefined || term === null) return 'nobody serves';
  for (const other of members.filter((member) => member !== leader)) {
    network.cut(leader.name, other.name);
    network.cut(other.name, leader.name);
    other.node?.send({ type: 'leader.gone', leader: leader.disk.id, term });
  }
  world.after(world.chance.below(20, 300), () => {
    cluster.read(leader);
    network.heal();
  });
  return leader.name;
}

/**
 * No fault any more: within a bound of virtual time a write must reach the state of every member.
 */
function makePeace(cluster: RaftCluster, stage: Stage, trace: (what: string) => void): void {
  if (cluster.failure !== null) return;
  const { world, members } = cluster;
  endFaults(stage);
  cluster.pace = ordinaryPace;
  trace('peace');
  const began_ms = world.now_ms();
  const before = cluster.counts.acknowledged;
  for (;;) {
    for (const member of members) if (member.node?.serving) cluster.propose(member, 1);
    advance(cluster, world.now_ms() + 250);
    if (cluster.failure !== null) return;
    const { committed } = cluster.checks;
    const latest = members.find(({ disk }) => disk.state.index === committed)?.disk.state.configuration;
    const isLevel = ({ disk }: RaftMember) => disk.state.index === committed || (latest && !isMember(latest, disk.id));
    const level = members.every(isLevel);
    if (level && cluster.counts.acknowledged > before + 3) return;
    if (world.now_ms() - began_ms > peace_ms_max) {
      throw new SimulationFailure('the cluster makes progress once faults have stopped', {
        committed: cluster.checks.committed,
        members: members.map(({ disk, node }) => [
          disk.id,
          node?.role,
          disk.log.hardState.currentTerm,
          disk.state.index,
        ]),
      });
    }
  }
}
