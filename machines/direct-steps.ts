/**
 * A shortcut for events that leave the chart in its state: appends, acknowledgements, heartbeats and ticks. It runs the
 * chart's own guards and handlers, without the sets and snapshots that XState builds for each action.
 */
import type { AnyStateNode, AnyTransitionDefinition, SnapshotFrom } from 'xstate';
import type { Effect, RaftEvent } from '../common/raft-types.js';
import { type Handler, nothing, type RaftContext, updated } from './raft/context.js';
import type { raftChart } from './raft/raft.machine.js';
import { handlerOf } from './raft/setup.js';

type Chart = typeof raftChart;
type Snapshot = SnapshotFrom<Chart>;
type Guard = (args: { readonly context: RaftContext; readonly event: RaftEvent }) => boolean;
type Ready = (args: object, params: { readonly effects: readonly Effect[] }) => void;

interface Choice {
  readonly guard: Guard;
  /** Null: the transition needs XState, because it has a target or an action that is not a plain handler. */
  readonly handlers: readonly Handler<RaftEvent>[] | null;
}

/** The transitions of a state and its ancestors, in the order in which XState tries them. */
interface Choices {
  readonly on: (type: string) => readonly Choice[];
  readonly always: readonly Choice[];
}

/** A longer chain of transitions is left to XState, which detects endless chains. */
const MICROSTEPS_MAX = 4;

/** The same chart. While `isInspected`, XState takes every step, because only it reports microsteps. */
export function withDirectSteps(chart: Chart, isInspected: () => boolean): Chart {
  const ready = chart.implementations.actions['ready'] as Ready;
  let entered: { readonly snapshot: Snapshot; readonly choices: Choices } | undefined;
  const transition: Chart['transition'] = (snapshot, event, scope) => {
    if (snapshot.status !== 'active' || isInspected()) return chart.transition(snapshot, event, scope);
    // XState makes a new list of active states whenever they change. Until then, snapshots differ in context only.
    if (entered?.snapshot._nodes !== snapshot._nodes) entered = { snapshot, choices: choicesIn(chart, snapshot) };
    // Each result is a copy of the snapshot that entered this state, because V8 is slow at copying copies.
    const { snapshot: first, choices } = entered;
    const effects: Effect[] = [];
    const context = run(choices, snapshot.context, event, effects);
    // [safety] Guards and handlers are pure and no effect was emitted yet, so XState can redo the whole event.
    if (context === null) return chart.transition(snapshot, event, scope);
    if (effects.length > 0) ready({ context, event, self: scope.self, system: scope.system }, { effects });
    return context === snapshot.context ? snapshot : { ...first, context };
  };
  return Object.create(chart, { transition: { value: transition } }) as Chart;
}

/** The context after the event and the eventless transitions that follow it; null if one of them needs XState. */
function run({ on, always }: Choices, before: RaftContext, event: RaftEvent, effects: Effect[]): RaftContext | null {
  const args = { context: before, event };
  const isEnabled = ({ guard }: Choice): boolean => guard(args);
  let choice = on(event.type).find(isEnabled);
  for (let steps = 0; choice?.handlers && steps < MICROSTEPS_MAX; steps++) {
    for (const handler of choice.handlers) {
      const { next, out } = handler(args.context, event);
      if (next !== nothing.next) args.context = updated(args.context, next);
      for (const effect of out) effects.push(effect);
    }
    choice = always.find(isEnabled);
    if (choice === undefined) return args.context;
  }
  return null;
}

function choicesIn(chart: Chart, snapshot: Snapshot): Choices {
  const nodes: AnyStateNode[] = snapshot._nodes.toSorted((a, b) => b.path.length - a.path.length);
  const collect = (of: (node: AnyStateNode) => readonly AnyTransitionDefinition[]): Choice[] =>
    nodes.flatMap(of).map((transition) => choiceOf(chart, transition));
  const known = new Map<string, Choice[]>();
  const on = (type: string): Choice[] =>
    known.getOrInsertComputed(type, () =>
      collect(({ transitions }) => [type, '*'].flatMap((key) => transitions.get(key) ?? [])),
    );
  return { on, always: collect(({ always }) => always ?? []) };
}

const unguarded: Guard = () => true;

function choiceOf({ implementations }: Chart, { guard, target, actions }: AnyTransitionDefinition): Choice {
  const check: unknown = typeof guard === 'string' ? implementations.guards[guard] : (guard ?? unguarded);
  // XState's combinators, such as `and`, have a property `check`. They cannot be called, so XState takes the step.
  if (typeof check !== 'function' || 'check' in check) return { guard: unguarded, handlers: null };
  const handlers = actions.map((name) =>
    typeof name === 'string' ? handlerOf(implementations.actions[name]) : undefined,
  );
  const isDirect = target === undefined && handlers.every((handler) => handler !== undefined);
  return { guard: check as Guard, handlers: isDirect ? handlers : null };
}
