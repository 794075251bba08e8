/** Builds the layout engine's input for a chart, and turns its result into a drawing. */
import type { Chart, ChartState, Edge, EdgeLabel } from './chart.js';
import { labelLines } from './edge-labels.js';

/** The part of ELK's graph format that the page uses. */
export interface ElkBox {
  readonly id: string;
  readonly x?: number;
  readonly y?: number;
  readonly width?: number;
  readonly height?: number;
  readonly children?: readonly ElkBox[];
  readonly edges?: readonly ElkEdge[];
  readonly layoutOptions?: Readonly<Record<string, string>>;
}
interface ElkEdge {
  readonly id: string;
  readonly sources: readonly string[];
  readonly targets: readonly string[];
  readonly labels?: readonly (Omit<ElkBox, 'id'> & { readonly text: string })[];
  readonly sections?: readonly {
    readonly startPoint: Point;
    readonly endPoint: Point;
    readonly bendPoints?: readonly Point[];
  }[];
}
export interface Point {
  readonly x: number;
  readonly y: number;
}

export interface DrawnState extends Point {
  readonly state: ChartState;
  readonly width: number;
  readonly height: number;
  /** How many boxes are around it. */
  readonly depth: number;
  /** Other states are drawn inside it. */
  readonly isBox: boolean;
}
export interface DrawnEdge {
  readonly id: string;
  /** An SVG path with rounded corners. */
  readonly path: string;
  /** Where its label goes. */
  readonly middle: Point;
  /** The space reserved for its events and guards. Only a labelled drawing has it. */
  readonly label?: Point & { readonly width: number; readonly height: number };
}
export interface Drawing {
  readonly width: number;
  readonly height: number;
  readonly states: readonly DrawnState[];
  readonly edges: readonly DrawnEdge[];
  /** The SVG paths that point at initial states. Only a labelled drawing has them. */
  readonly initialArrows: readonly string[];
}

const character_px = 8.3;
const state_height_px = 26;
const title_px = 20;
const label_character_px = 7.3;
export const label_line_px = 15;

/** The states follow each other in the order of `inOrder`: the first one is on top. */
const options = {
  'elk.algorithm': 'layered',
  'elk.direction': 'DOWN',
  'elk.edgeRouting': 'ORTHOGONAL',
  'elk.spacing.nodeNode': '12',
  'elk.spacing.edgeNode': '12',
  'elk.spacing.edgeEdge': '9',
  'elk.layered.spacing.nodeNodeBetweenLayers': '18',
  'elk.layered.spacing.edgeNodeBetweenLayers': '9',
  'elk.layered.spacing.edgeEdgeBetweenLayers': '6',
  'elk.layered.considerModelOrder.strategy': 'NODES_AND_EDGES',
  'elk.layered.nodePlacement.strategy': 'NETWORK_SIMPLEX',
  'elk.layered.cycleBreaking.strategy': 'MODEL_ORDER',
};

/** Pass this as `unfolded` to fold all states, and to lay them out from left to right. */
export const allFolded = '#';

/** If `unfolded` is given, only the top-level state with that key shows its children. */
export function layoutInput(chart: Chart, unfolded?: string): ElkBox {
  const states = chart.root.states.map((state) =>
    unfolded === undefined || unfolded === state.key ? state : { ...state, states: [] },
  );
  const box = boxOf(chart, { ...chart.root, states }, true);
  return unfolded === allFolded ? { ...box, layoutOptions: { ...box.layoutOptions, 'elk.direction': 'RIGHT' } } : box;
}

/** The whole chart, with space for the events and guards of each arrow, and for the marks of initial states. */
export const labelledLayoutInput = (chart: Chart): ElkBox => withLabels(chart, layoutInput(chart));

/** Begins the id of the arrow to an initial state. */
const initial_prefix = 'initial ';

function withLabels(chart: Chart, box: ElkBox): ElkBox {
  if (box.children === undefined) return box;
  const children = box.children.map((inner) => withLabels(chart, inner));
  const edges = (box.edges ?? []).map((edge): ElkEdge => ({ ...edge, labels: [labelBoxOf(chart, edge.id)] }));
  const initial = chart.byId.get(box.id)?.initial;
  if (initial !== undefined) {
    const dot = { id: `dot ${initial}`, width: 10, height: 4 };
    children.unshift(dot);
    edges.push({ id: initial_prefix + initial, sources: [dot.id], targets: [initial] });
  }
  // Leaves space for the larger arrowheads.
  const spacing = { 'elk.layered.spacing.edgeNodeBetweenLayers': '14' };
  return { ...box, layoutOptions: { ...box.layoutOptions, ...spacing }, children, edges };
}

function labelBoxOf(chart: Chart, edgeId: string): NonNullable<ElkEdge['labels']>[number] {
  return {
    // ELK ignores a label without text.
    text: edgeId,
    ...labelSize(chart.edges.find(({ id }) => id === edgeId)?.labels ?? []),
    layoutOptions: { 'elk.edgeLabels.inline': 'true' },
  };
}

export function labelSize(labels: readonly EdgeLabel[]): { readonly width: number; readonly height: number } {
  const lines = labelLines(labels);
  const characters = Math.max(...lines.map((line) => line.length));
  return { width: Math.ceil(characters * label_character_px) + 10, height: lines.length * label_line_px + 6 };
}

function boxOf(chart: Chart, state: ChartState, isRoot: boolean): ElkBox {
  const padding_px = chart.finals.has(state.id) ? 26 : 20;
  const name_px = Math.ceil(state.key.length * character_px) + padding_px;
  if (state.states.length === 0) return { id: state.id, width: name_px, height: state_height_px };
  return {
    id: state.id,
    layoutOptions: {
      ...options,
      'elk.padding': isRoot ? '[top=6,left=6,bottom=6,right=6]' : `[top=${title_px + 8},left=12,bottom=12,right=12]`,
      'elk.nodeSize.constraints': 'MINIMUM_SIZE',
      'elk.nodeSize.minimum': `(${name_px}, ${state_height_px})`,
    },
    children: inOrder(state, chart.edges).map((inner) => boxOf(chart, inner, false)),
    edges: chart.edges
      .filter((edge) => edge.inside === state.id)
      .map((edge) => ({ id: edge.id, sources: [edge.from], targets: [edge.to] })),
  };
}

/**
 * Orders states as they usually follow each other, from the initial one, since the serialized definition loses their
 * order. An edge with many transitions is taken to be the usual one, and is followed first.
 */
function inOrder({ states, initial }: ChartState, edges: readonly Edge[]): readonly ChartState[] {
  const weight = ({ labels }: Edge): number => labels.reduce((sum, { events }) => sum + Math.max(1, events.length), 0);
  const byWeight = [...edges].sort((a, b) => weight(b) - weight(a));
  const seen = new Set<string>();
  const ended: ChartState[] = [];
  const follow = (id: string): void => {
    const state = states.find((each) => each.id === id);
    if (state === undefined || seen.has(id)) return;
    seen.add(id);
    for (const { from, to } of byWeight) if (from === id) follow(to);
    ended.push(state);
  };
  if (initial !== undefined) follow(initial);
  // Unreachable states come last.
  const unreached = states.filter(({ id }) => !seen.has(id));
  return [...ended.reverse(), ...unreached];
}

/** Converts ELK's coordinates, which are relative to the parent box, to absolute ones. */
export function drawingOf(chart: Chart, laid: ElkBox): Drawing {
  const states: DrawnState[] = [];
  const edges: DrawnEdge[] = [];
  const initialArrows: string[] = [];
  const walk = (box: ElkBox, at: Point, depth: number): void => {
    for (const edge of box.edges ?? []) {
      const points = (edge.sections ?? []).flatMap(({ startPoint, bendPoints, endPoint }) => [
        startPoint,
        ...(bendPoints ?? []),
        endPoint,
      ]);
      const moved = points.map(({ x, y }) => ({ x: x + at.x, y: y + at.y }));
      if (moved.length < 2) continue;
      const path = roundedPath(moved);
      if (edge.id.startsWith(initial_prefix)) initialArrows.push(path);
      else edges.push({ id: edge.id, path, middle: middleOf(moved), ...labelOf(edge, at) });
    }
    for (const inner of box.children ?? []) {
      const corner = { x: at.x + (inner.x ?? 0), y: at.y + (inner.y ?? 0) };
      const state = chart.byId.get(inner.id);
      if (state === undefined) continue;
      const isBox = inner.children !== undefined;
      states.push({ state, ...corner, width: inner.width ?? 0, height: inner.height ?? 0, depth, isBox });
      walk(inner, corner, depth + 1);
    }
  };
  walk(laid, { x: 0, y: 0 }, 0);
  return { width: laid.width ?? 0, height: laid.height ?? 0, states, edges, initialArrows };
}

function labelOf({ labels }: ElkEdge, corner: Point): Pick<DrawnEdge, 'label'> {
  if (labels?.[0] === undefined) return {};
  const { x = 0, y = 0, width = 0, height = 0 } = labels[0];
  return { label: { x: corner.x + x, y: corner.y + y, width, height } };
}

const corner_px = 6;

export function roundedPath(points: readonly Point[]): string {
  const [first] = points;
  if (first === undefined) return '';
  const parts = [`M${at(first)}`];
  for (let i = 1; i < points.length; i++) {
    const [before, here, after] = points.slice(i - 1, i + 2);
    if (before === undefined || here === undefined) continue;
    if (after === undefined) {
      parts.push(`L${at(here)}`);
      continue;
    }
    const reach = Math.min(corner_px, distance(before, here) / 2, distance(here, after) / 2);
    parts.push(`L${at(toward(here, before, reach))}`, `Q${at(here)} ${at(toward(here, after, reach))}`);
  }
  return parts.join(' ');
}

/** The middle of the longest segment, where a label hides the least. */
function middleOf(points: readonly Point[]): Point {
  let best: Point = points[0] ?? { x: 0, y: 0 };
  let longest = -1;
  for (let i = 1; i < points.length; i++) {
    const [from, to] = points.slice(i - 1, i + 1);
    if (from === undefined || to === undefined || distance(from, to) <= longest) continue;
    longest = distance(from, to);
    best = { x: (from.x + to.x) / 2, y: (from.y + to.y) / 2 };
  }
  return best;
}

const distance = (a: Point, b: Point): number => Math.hypot(a.x - b.x, a.y - b.y);

function toward(from: Point, to: Point, reach: number): Point {
  const whole = distance(from, to);
  if (whole === 0) return from;
  return { x: from.x + ((to.x - from.x) * reach) / whole, y: from.y + ((to.y - from.y) * reach) / whole };
}

const at = ({ x, y }: Point): string => `${x.toFixed(1)} ${y.toFixed(1)}`;
