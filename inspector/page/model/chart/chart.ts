/** Reads a machine's configuration into the states and edges that the page draws. */
import { guardName } from '../../../../machines/chart-labels.js';
import type { StateValue } from '../../../../common/api/inspection.js';

export interface ChartState {
  /** As XState names it: `raft.follower.leaderless`. */
  readonly id: string;
  readonly key: string;
  readonly description: string;
  readonly kind: 'atomic' | 'compound' | 'parallel' | 'final';
  /** The id of its initial child state. */
  readonly initial: string | undefined;
  readonly states: readonly ChartState[];
}

/** All transitions between two sibling states or their descendants, drawn as one edge. */
export interface Edge {
  readonly id: string;
  readonly from: string;
  readonly to: string;
  /** The state in whose box it is drawn. */
  readonly inside: string;
  readonly labels: readonly EdgeLabel[];
}
/** The events that take this edge under one guard, from one state. */
export interface EdgeLabel {
  /** The source state, if it is nested inside the box at which the edge starts. Otherwise empty. */
  readonly from: string;
  readonly guard: string;
  readonly events: readonly string[];
}

export interface Chart {
  readonly root: ChartState;
  readonly edges: readonly Edge[];
  readonly byId: ReadonlyMap<string, ChartState>;
  readonly parents: ReadonlyMap<string, string>;
  /** The ids of the states that are drawn as final. */
  readonly finals: ReadonlySet<string>;
}

type Json = Readonly<Record<string, unknown>>;
interface Arrow {
  readonly source: string;
  readonly target: string;
  readonly event: string;
  readonly guard: string;
}

/** Null: the text describes no chart with states. */
export function readChart(definition: string | undefined): Chart | null {
  const config = definition === undefined ? undefined : asObject(parse(definition));
  if (config === undefined || asObject(config['states']) === undefined) return null;
  const byId = new Map<string, ChartState>();
  const parents = new Map<string, string>();
  const aliases = new Map<string, string>();
  const id = typeof config['id'] === 'string' ? config['id'] : 'machine';
  const root = readState(config, id, id, byId, parents, aliases);
  const stateIndex = { byId, parents, aliases };
  const arrows = [...readArrows(config, id, stateIndex)];
  return { root, edges: gather(arrows, parents), byId, parents, finals: finalsOf(arrows, stateIndex) };
}

/** A state that no transition leaves counts too: Raft's `removed` is not declared final, since it rejects requests. */
function finalsOf(arrows: readonly Arrow[], { byId, parents }: StateIndex): ReadonlySet<string> {
  const canLeave = (id: string): boolean =>
    arrows.some(({ source, target }) => target !== id && [id, ...ancestors(id, parents)].includes(source));
  const finals = [...byId.values()].filter(({ id, kind }) => kind === 'final' || (kind === 'atomic' && !canLeave(id)));
  return new Set(finals.map(({ id }) => id));
}

interface StateIndex {
  readonly byId: Map<string, ChartState>;
  readonly parents: Map<string, string>;
  /** Maps each explicit `id` in the configuration to the state's path. */
  readonly aliases: Map<string, string>;
}

function readState(
  config: Json,
  id: string,
  key: string,
  byId: StateIndex['byId'],
  parents: StateIndex['parents'],
  aliases: StateIndex['aliases'],
): ChartState {
  if (typeof config['id'] === 'string') aliases.set(config['id'], id);
  const states = Object.entries(asObject(config['states']) ?? {}).map(([name, inner]) => {
    parents.set(`${id}.${name}`, id);
    return readState(asObject(inner) ?? {}, `${id}.${name}`, name, byId, parents, aliases);
  });
  const state: ChartState = {
    id,
    key,
    description: typeof config['description'] === 'string' ? config['description'] : '',
    kind: kindOf(config, states.length),
    initial: typeof config['initial'] === 'string' ? `${id}.${config['initial']}` : undefined,
    states,
  };
  byId.set(id, state);
  return state;
}

function kindOf(config: Json, inner: number): ChartState['kind'] {
  if (config['type'] === 'parallel') return 'parallel';
  if (config['type'] === 'final') return 'final';
  return inner > 0 ? 'compound' : 'atomic';
}

function* readArrows(config: Json, id: string, stateIndex: StateIndex): Generator<Arrow> {
  for (const [event, choice] of arrowsByEvent(config)) {
    for (const one of asList(choice)) {
      const arrow = typeof one === 'string' ? { target: one } : asObject(one);
      for (const target of asList(arrow?.['target'])) {
        const destination = typeof target === 'string' ? resolve(target, id, stateIndex) : undefined;
        if (destination === undefined) continue;
        yield { source: id, target: destination, event, guard: guardName(arrow?.['guard'] ?? undefined) };
      }
    }
  }
  for (const [name, inner] of Object.entries(asObject(config['states']) ?? {})) {
    yield* readArrows(asObject(inner) ?? {}, `${id}.${name}`, stateIndex);
  }
}

function* arrowsByEvent(config: Json): Generator<readonly [string, unknown]> {
  yield ['', config['always']];
  yield* Object.entries(asObject(config['on']) ?? {});
  for (const [delay, choice] of Object.entries(asObject(config['after']) ?? {})) yield [`after ${delay}`, choice];
  yield ['done', config['onDone']];
  for (const one of asList(config['invoke'])) {
    const invoked = asObject(one);
    yield ['done', invoked?.['onDone']];
    yield ['error', invoked?.['onError']];
  }
}

/** Resolves a target of the form `#id`, `#id.path`, `.child`, or the name of a sibling. */
function resolve(target: string, source: string, { byId, parents, aliases }: StateIndex): string | undefined {
  if (target.startsWith('.')) return known(`${source}${target}`, byId);
  if (!target.startsWith('#')) return known(`${parents.get(source) ?? source}.${target}`, byId);
  const given = target.slice(1);
  const alias = aliases.keys().find((name) => given === name || given.startsWith(`${name}.`));
  return known(alias === undefined ? given : `${aliases.get(alias) ?? alias}${given.slice(alias.length)}`, byId);
}

const known = (id: string, byId: StateIndex['byId']): string | undefined => (byId.has(id) ? id : undefined);

interface Labelled {
  readonly from: string;
  readonly guard: string;
  readonly events: Set<string>;
}

function gather(arrows: readonly Arrow[], parents: StateIndex['parents']): readonly Edge[] {
  const edges = new Map<string, { edge: Omit<Edge, 'labels'>; labels: Map<string, Labelled> }>();
  for (const { source, target, event, guard } of arrows) {
    const edge = edgeOf(source, target, parents);
    if (edge === undefined) continue;
    const kept = edges.getOrInsertComputed(edge.id, () => ({ edge, labels: new Map<string, Labelled>() }));
    const from = source === edge.from ? '' : lastOf(source);
    const label = kept.labels.getOrInsert(`${from} ${guard}`, { from, guard, events: new Set() });
    if (event !== '') label.events.add(event);
  }
  return [...edges.values()].map(({ edge, labels }) => ({
    ...edge,
    labels: [...labels.values()].map((label) => ({ ...label, events: [...label.events] })),
  }));
}

/**
 * The edge of a transition joins the two sibling boxes that contain its ends. A transition from an inner state to its
 * enclosing box re-enters that box, and has no sibling to go to.
 */
export function edgeOf(
  source: string,
  target: string,
  parents: ReadonlyMap<string, string>,
): Omit<Edge, 'labels'> | undefined {
  const above = [source, ...ancestors(source, parents)];
  const toward = [target, ...ancestors(target, parents)];
  const inside = above.slice(1).find((each) => toward.slice(1).includes(each));
  if (inside === undefined) return undefined;
  const from = above[above.indexOf(inside) - 1];
  const to = toward[toward.indexOf(inside) - 1];
  if (from === undefined || to === undefined || from === to) return undefined;
  return { id: `${from} ${to}`, from, to, inside };
}

function ancestors(id: string, parents: ReadonlyMap<string, string>): readonly string[] {
  const parent = parents.get(id);
  return parent === undefined ? [] : [parent, ...ancestors(parent, parents)];
}

/** Ids of all states that are active, from the outermost in. */
export function activeStates(rootId: string, value: StateValue | undefined): readonly string[] {
  if (value === undefined) return [];
  if (typeof value === 'string') return [rootId, `${rootId}.${value}`];
  return [
    rootId,
    ...Object.entries(value).flatMap(([key, inner]) => {
      const id = `${rootId}.${key}`;
      return inner === undefined || (typeof inner === 'object' && Object.keys(inner).length === 0)
        ? [id]
        : activeStates(id, inner);
    }),
  ];
}

/** A state value as dotted text, such as `leader.serving`. */
export function valueText(value: StateValue | undefined): string {
  if (value === undefined) return '';
  if (typeof value === 'string') return value;
  return Object.entries(value)
    .map(([key, inner]) => [key, valueText(inner)].filter((part) => part !== '').join('.'))
    .join(' + ');
}

/** The outermost state's name. */
export const topOf = (value: StateValue | undefined): string => valueText(value).split(/[.\s]/)[0] ?? '';

const lastOf = (id: string): string => id.slice(id.lastIndexOf('.') + 1);
const asList = (value: unknown): readonly unknown[] =>
  value === undefined || value === null ? [] : Array.isArray(value) ? (value as readonly unknown[]) : [value];
const asObject = (value: unknown): Json | undefined =>
  typeof value === 'object' && value !== null && !Array.isArray(value) ? (value as Json) : undefined;

function parse(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}
