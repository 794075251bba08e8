/** Asks the leaders of a bare Raft cluster for changes of members, at any moment and without waiting for the last. */
import type { Configuration, ConfigurationChange, MemberId, ProposalId } from '../../../common/raft-types.js';
import { activeConfiguration, isMember } from '../../../machines/raft/membership.js';
import type { RaftCluster } from '../engine/raft-cluster.js';

/** Two voters keep both: a leader of two that removes itself can leave none who can win (leader-of-two.txt). */
function possibleChanges({ voters, learners }: Configuration, outside: readonly MemberId[]): ConfigurationChange[] {
  const removable = voters.length > 2 ? [...voters, ...learners] : learners;
  return [
    ...outside.map((id) => ({ type: 'addLearner', member: { id, name: `n${id}` } }) as const),
    ...outside.slice(0, 1).map((id) => ({ type: 'addVoter', member: { id, name: `n${id}` } }) as const),
    ...learners.map(({ id }) => ({ type: 'promote', member: id }) as const),
    ...removable.map(({ id }) => ({ type: 'remove', member: id }) as const),
  ];
}

export function changeMembers({ world, members }: RaftCluster, until_ms: number, trace: (what: string) => void): void {
  const { chance } = world;
  const mean_ms = chance.pick([500, 3000]);
  // As in a real cluster, a member that may have been removed never comes back under the same id.
  const retired = new Set<MemberId>();
  const again = (): void => {
    if (world.now_ms() >= until_ms) return;
    world.after(chance.happens(0.3) ? 0 : 2 * mean_ms * chance.fraction(), again);
    for (const { name, node } of members) {
      if (node?.role !== 'leader') continue;
      const context = node.context();
      const configuration = activeConfiguration(context);
      const outside = members
        .map(({ disk }) => disk.id)
        .filter((id) => !isMember(configuration, id) && !retired.has(id));
      const changes = possibleChanges(configuration, outside);
      if (changes.length === 0) continue;
      const change = chance.pick(changes);
      if (change.type === 'remove') retired.add(change.member);
      trace(
        `${name} is asked to ${change.type} ${typeof change.member === 'bigint' ? change.member : change.member.id}`,
      );
      node.send({ type: 'proposeConfChange', id: 0 as ProposalId, term: context.hardState.currentTerm, change });
    }
  };
  world.after(mean_ms, again);
}
