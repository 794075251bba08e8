/** Draws statecharts as Mermaid diagrams, from the definitions that run. */

import { eventsText, guardName } from '../../machines/chart-labels.js';

/** The parts of an XState state node that a diagram needs. */
export interface Chart {
  readonly key: string;
  readonly description?: string | undefined;
  readonly path: readonly string[];
  readonly type: string;
  readonly initial: { readonly target: readonly { readonly key: string }[] } | undefined;
  readonly states: Readonly<Record<string, Chart>>;
  readonly transitions: ReadonlyMap<string, readonly Definition[]>;
  readonly always?: readonly Definition[];
}
interface Definition {
  readonly eventType: string;
  readonly guard?: unknown;
  readonly target: readonly { readonly path: readonly string[] }[] | undefined;
}

/** A transition from one state to another. `event` and `guard` are empty where it has none. */
interface Transition {
  readonly from: readonly string[];
  readonly to: readonly string[];
  readonly event: string;
  readonly guard: string;
}

/** As in the inspector, an arrow stands for all transitions between two sibling states or their inner states. */
export interface Arrow {
  readonly from: string;
  readonly to: string;
  readonly transitions: readonly Transition[];
}

/** The arrows between the states directly inside `parent`. */
export function arrowsIn(parent: Chart): readonly Arrow[] {
  const depth = parent.path.length;
  const arrows = new Map<string, Arrow>();
  for (const transition of transitionsIn(parent)) {
    const staysInside = parent.path.every((key, at) => transition.to[at] === key);
    const from = transition.from[depth] ?? '';
    // A transition to the parent enters its initial state.
    const to = transition.to[depth] ?? initialOf(parent);
    if (!staysInside || from === to) continue;
    const earlier = arrows.get(`${from} ${to}`)?.transitions ?? [];
    arrows.set(`${from} ${to}`, { from, to, transitions: [...earlier, transition] });
  }
  return [...arrows.values()];
}

export const compoundsIn = (parent: Chart): readonly Chart[] =>
  Object.values(parent.states).filter(({ type }) => type === 'compound');

/** What a state does without leaving it is left out, and so are the transitions of the whole machine. */
function transitionsIn(chart: Chart): readonly Transition[] {
  return Object.values(chart.states).flatMap((state) => {
    const definitions = [...(state.always ?? []), ...[...state.transitions.values()].flat()];
    const own = definitions.flatMap(({ eventType, guard, target = [] }) =>
      target.map(({ path }) => ({ from: state.path, to: path, event: eventName(eventType), guard: guardName(guard) })),
    );
    return [...own, ...transitionsIn(state)];
  });
}

type Label = (arrow: Arrow) => string;

/**
 * Paragraphs of Markdown: the diagram of the outer states and what they mean, then the same for the inside of each.
 * Mermaid lays labels on top of each other if a diagram has more than one level.
 */
export function drawLevels(parent: Chart, heading: (state: Chart) => string, label: Label = eventsAndGuards): string[] {
  const states = Object.values(parent.states);
  const meanings = states.flatMap(({ key, description }) => (description ? [`- **${key}**: ${description}`] : []));
  const insides = compoundsIn(parent).flatMap((state) => [heading(state), ...drawLevels(state, heading, label)]);
  return [drawLevel(parent, label), meanings.join('\n'), ...insides];
}

/** The diagram of the states directly inside `parent`. */
export function drawLevel(parent: Chart, label: Label = eventsAndGuards): string {
  const lines = [
    `[*] --> ${initialOf(parent)}`,
    ...arrowsIn(parent).map((arrow) => [`${arrow.from} --> ${arrow.to}`, label(arrow)].filter(Boolean).join(': ')),
    ...Object.values(parent.states).flatMap(({ type, key }) => (type === 'final' ? [`${key} --> [*]`] : [])),
  ];
  return ['```mermaid', 'stateDiagram-v2', ...lines.map((line) => `  ${line}`), '```'].join('\n');
}

/** A line for each guard, with its events. */
function eventsAndGuards({ transitions }: Arrow): string {
  const lines = [...new Set(transitions.map(({ guard }) => guard))].map((guard) => {
    const events = transitions.filter((each) => each.guard === guard).map(({ event }) => event);
    const text = eventsText([...new Set(events)].filter(Boolean));
    return guard === '' ? text : `${text} [${guard}]`.trim();
  });
  return lines.filter(Boolean).join('<br>');
}

const initialOf = (parent: Chart): string => parent.initial?.target[0]?.key ?? '';

const eventName = (type: string): string => type.replace(/^xstate\.(\w+).*/, '$1');
