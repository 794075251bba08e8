/** Reads the raft chart as a table of states and transitions, and makes copies of it with one change. */
import type { RaftEventType } from '../../../common/raft-types.js';
import { raftChart } from '../../../machines/raft/raft.machine.js';

export interface Arrow {
  readonly guard?: unknown;
  readonly actions?: unknown;
  readonly target?: unknown;
}
export interface State {
  readonly description?: string;
  readonly on?: Readonly<Record<string, Arrow | readonly Arrow[]>>;
  readonly always?: Arrow | readonly Arrow[];
  readonly entry?: unknown;
  readonly exit?: unknown;
  readonly states?: Readonly<Record<string, State>>;
}
export interface Leaf {
  readonly name: string;
  /** From the leaf outwards. The first state that has transitions for an event handles it. */
  readonly path: readonly State[];
}

export const chart = raftChart.config as unknown as State;

export const list = <T>(one: T | readonly T[] | undefined): readonly T[] =>
  one === undefined ? [] : Array.isArray(one) ? (one as readonly T[]) : [one as T];

export function everyState(state: State): readonly State[] {
  return [state, ...Object.values(state.states ?? {}).flatMap(everyState)];
}

export function leavesOf(state: State, name = '', outer: readonly State[] = []): readonly Leaf[] {
  const path = [state, ...outer];
  const inner = Object.entries(state.states ?? {});
  if (inner.length === 0) return [{ name, path }];
  return inner.flatMap(([key, child]) => leavesOf(child, name === '' ? key : `${name}.${key}`, path));
}

/** A place in the chart: item `at` of `slot` (an event, always, entry or exit) in the state at `path`. */
export interface Location {
  readonly path: readonly string[];
  readonly slot: string;
  readonly at: number;
}
const ofState = ['always', 'entry', 'exit'];

function slotOf(state: State, slot: string): readonly unknown[] {
  return list(ofState.includes(slot) ? (state as Record<string, unknown>)[slot] : state.on?.[slot]);
}

/** Every transition and every entry or exit action, with its location. */
export function everyLocation(
  state: State = chart,
  path: readonly string[] = [],
): readonly (readonly [Location, Arrow])[] {
  const slots = [...ofState, ...Object.keys(state.on ?? {})];
  const own = slots.flatMap((slot) =>
    slotOf(state, slot).map((what, at): readonly [Location, Arrow] => [
      { path, slot, at },
      typeof what === 'string' ? { actions: what } : (what as Arrow),
    ]),
  );
  const inner = Object.entries(state.states ?? {}).flatMap(([key, child]) => everyLocation(child, [...path, key]));
  return [...own, ...inner];
}

/** A copy of the chart in which the item at a location is replaced or removed. */
export function changedAt(state: State, { path, slot, at }: Location, into: readonly unknown[]): State {
  const [key, ...deeper] = path;
  if (key !== undefined) {
    const child = state.states?.[key] ?? {};
    return { ...state, states: { ...state.states, [key]: changedAt(child, { path: deeper, slot, at }, into) } };
  }
  const changed = slotOf(state, slot).flatMap((what, i) => (i === at ? into : [what]));
  if (ofState.includes(slot)) return { ...state, [slot]: changed };
  const { [slot]: _, ...others } = state.on ?? {};
  return { ...state, on: changed.length === 0 ? others : { ...others, [slot]: changed as readonly Arrow[] } };
}

export const describeLocation = ({ path, slot }: Location): string =>
  `${path.length === 0 ? 'root' : path.join('.')} ${ofState.includes(slot) ? slot : `on ${slot}`}`;

export function arrowWords({ guard, actions, target }: Arrow): string {
  const summary = [...list(actions), ...(target === undefined ? [] : [`-> ${target as string}`])].join(', ');
  return guard === undefined ? summary : `[${guard as string}] ${summary}`;
}

/** The events that the chart accepts. */
export const everyEvent: Readonly<Record<RaftEventType, true>> = {
  preVote: true,
  preVoteResponse: true,
  requestVote: true,
  requestVoteResponse: true,
  appendEntries: true,
  appendEntriesResponse: true,
  appendEntriesRejection: true,
  heartbeat: true,
  heartbeatResponse: true,
  installSnapshot: true,
  installSnapshotRejection: true,
  readIndex: true,
  readIndexResponse: true,
  timeoutNow: true,
  logEnd: true,
  logEndResponse: true,
  'log.persisted': true,
  tick: true,
  propose: true,
  proposeConfChange: true,
  clientRead: true,
  transferLeadership: true,
  'state.flushed': true,
  'snapshot.prepared': true,
  'snapshot.dropped': true,
  'snapshot.installed': true,
  'snapshot.failed': true,
  'link.down': true,
  'link.up': true,
  discoverLeader: true,
  'leader.gone': true,
};

/** Finds the states that have no transition for an event, or whose guards can all fail and pass it to a parent. */
export function* leaks(config: State): Generator<string> {
  for (const { name, path } of leavesOf(config)) {
    for (const event of Object.keys(everyEvent)) {
      const own = path.map((state) => list(state.on?.[event])).find((arrows) => arrows.length > 0);
      const arrows = own ?? path.map((state) => list(state.on?.['*'])).find((found) => found.length > 0) ?? [];
      if (arrows.length === 0) yield `${name} has no arrow for ${event}`;
      else if (arrows.at(-1)?.guard !== undefined) yield `${name} lets ${event} fall where no guard holds`;
    }
  }
}
