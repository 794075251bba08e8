/** The fault "no responders" from NATS about a leader that may well be alive: false, late and repeated. */
import type { RaftEvent } from '../../../common/raft-types.js';
import type { RaftContext } from '../../../machines/raft/context.js';
import type { World } from '../../../test-kit/testing/simulated/world.js';

/** A member's Raft, whichever incarnation runs at the time of the call. */
interface HintTarget {
  context(): RaftContext | undefined;
  send(event: RaftEvent): void;
}

export function falseHints(world: World, members: readonly HintTarget[]): string {
  const { chance } = world;
  const share = chance.pick([0.3, 1]);
  const [times, late_ms] = [chance.pick([1, 6, 30]), chance.pick([0, 0, 30, 2000])];
  for (const member of members.filter(() => chance.happens(share))) {
    const context = member.context();
    if (context?.leader == null) continue;
    const event = { type: 'leader.gone', leader: context.leader, term: context.hardState.currentTerm } as const;
    for (let i = 0; i < times; i++) world.after(10 * i + late_ms * chance.fraction(), () => member.send(event));
  }
  return `${times} times, up to ${late_ms} ms late`;
}
