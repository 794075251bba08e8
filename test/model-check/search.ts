/**
 * The search: breadth first, through every state that a configuration can reach. It visits all states one step from
 * the start, then all that are two steps away, and so on. So the first violation that it finds has a shortest trace.
 */
import type { RaftMachine } from '../../playground/player/raft-actor.js';
import type { Configuration } from './configuration.js';
import type { Inbox } from './network.js';
import { asViolation, checkState, type Violation } from './properties.js';
import { type Move, type State, StateSpace } from './states.js';

export interface Result {
  readonly states: number;
  /** Every state within the bounds was visited, and none has a violation. */
  readonly isComplete: boolean;
  readonly violation: Violation | null;
  /** The moves that lead to the violation, or else to the farthest state. */
  readonly trace: readonly Move[];
  /** Null if the configuration's start has a violation. */
  readonly space: StateSpace | null;
}

export interface SearchOptions {
  readonly states_max: number;
  /** `depth` is the number of steps from the start. */
  readonly onState?: (state: State, depth: number) => void;
}

/** A state, and how the search came to it. */
interface Visit {
  readonly state: State;
  readonly depth: number;
  readonly from: Visit | null;
  readonly move: Move | null;
  /** Another state of the same depth covers this one. */
  isCovered: boolean;
}

export function search(configuration: Configuration, machine: RaftMachine, options: SearchOptions): Result {
  let space: StateSpace;
  try {
    space = new StateSpace(configuration, machine);
  } catch (error) {
    return { states: 0, isComplete: false, violation: asViolation(error), trace: [], space: null };
  }
  const visited = new Visited();
  const queue: Visit[] = [];
  const reach = (state: State, from: Visit | null, move: Move | null): void => {
    const visit = { state, depth: from === null ? 0 : from.depth + 1, from, move, isCovered: false };
    if (!visited.add(visit)) return;
    checkState(state.history, state.members);
    queue.push(visit);
    options.onState?.(state, visit.depth);
  };
  const resultSoFar = (): Result => {
    return { states: queue.length, isComplete: false, violation: null, trace: movesTo(queue.at(-1) as Visit), space };
  };

  reach(space.first(), null, null);
  // This loop also runs over the visits that it appends.
  for (const from of queue) {
    if (from.isCovered) continue;
    for (const move of space.movesFrom(from.state)) {
      if (queue.length >= options.states_max) return resultSoFar();
      try {
        const state = space.after(from.state, move);
        if (state !== null) reach(state, from, move);
      } catch (error) {
        return { ...resultSoFar(), violation: asViolation(error), trace: [...movesTo(from), move] };
      }
    }
  }
  return { ...resultSoFar(), isComplete: true };
}

const movesTo = ({ from, move }: Visit): readonly Move[] =>
  from === null || move === null ? [] : [...movesTo(from), move];

/**
 * One state covers another if they differ only in their inboxes, and the first has all messages of the second. All that
 * can follow from the second then follows from the first too, so the second need not be explored.
 */
const covers = (one: State, other: State): boolean =>
  one.inboxes.every((inbox, i) => inbox.includes(other.inboxes[i] as Inbox));

class Visited {
  /** The visits, grouped by all but their inboxes. None covers another. */
  readonly #groups = new Map<string, readonly Visit[]>();

  /** Returns false if the state is known already, or covered by one that is. */
  add(visit: Visit): boolean {
    const { state, depth } = visit;
    const key = [state.history.number, ...state.budget, ...state.members.map(({ number }) => number)].join();
    const group = this.#groups.get(key) ?? [];
    if (group.some((known) => covers(known.state, state))) return false;
    const kept = [visit];
    for (const known of group) {
      if (!covers(state, known.state)) kept.push(known);
      // A state nearer to the start is still explored, or a trace might not be the shortest.
      else if (known.depth === depth) known.isCovered = true;
    }
    this.#groups.set(key, kept);
    return true;
  }
}
