/** A fault that takes the states of members, not their logs, and leaves one whole member that can heal the others. */
import { index, term } from '../../../common/raft-types.js';
import type { Chance } from '../../../test-kit/testing/simulated/random.js';
import { comeBack, type Actor } from './faults.js';
import type { RaftCluster, RaftMember } from '../engine/raft-cluster.js';

const isWhole = ({ disk }: RaftMember): boolean => disk.state.index >= disk.log.start.index;

/** Whether the log of `member` has all that follows what the two have in common. */
const continues = ({ disk: { log: own } }: RaftMember, { disk: { log } }: RaftMember): boolean =>
  own.start.index >= log.start.index || own.termAt(log.start.index) === log.start.term;

export const loseStates =
  ({ members, world }: RaftCluster, actors: readonly Actor[]) =>
  (chance: Chance): string => {
    const keeper = chance.pick(members.filter(isWhole));
    // What was trimmed from the other logs and is not in this one would be lost with their states.
    if (members.some((member) => !continues(keeper, member))) return `none: ${keeper.name} lacks some`;
    const victims = members.filter((member) => member !== keeper && chance.happens(0.8));
    for (const { name, disk } of victims) {
      const actor = actors.find((one) => one.name === name);
      if (actor === undefined) continue;
      actor.stop(true);
      disk.state = { ...disk.state, index: index(0), term: term(0) };
      comeBack({ world }, actor);
    }
    return `of ${victims.map(({ name }) => name).join(' ')}`;
  };
