/**
 * Draws a chart, with its active states and recent transitions lit. Hovering over an edge shows its events. The chart
 * can be opened large, with the events and guards on all edges.
 */
import { useEffect, useId, useState } from 'react';
import { drawChart, type DrawnChart } from '../browser.js';
import { activeStates, type Chart, type Edge, edgeOf } from '../model/chart/chart.js';
import { labelText } from '../model/chart/edge-labels.js';
import { lastSteps } from '../model/chart/last-steps.js';
import type { DrawnEdge } from '../model/chart/layout.js';
import { onCard } from '../model/chart/raft-layout.js';
import type { Actor, Taken } from '../model/member.js';
import { timeText } from '../model/format.js';
import { ChartDialog } from './chart-dialog.js';
import { EdgeText, Heads, Label, States, TakenEvent } from './chart-parts.js';

interface Props {
  readonly actor: Pick<Actor, 'definition' | 'value' | 'taken'>;
  readonly at_ms: number;
  /** Names the chart when it is opened large. */
  readonly title?: string;
  /** Formats a time; by default as a time of day. */
  readonly whenText?: typeof timeText;
  /** Makes the arrows reachable with the keyboard. */
  readonly isLarge?: boolean;
  /** Only this top-level state shows its children, for charts that would otherwise be too small to read. */
  readonly unfolded?: string | undefined;
  /** Shown below the enlarged chart. */
  readonly children?: React.ReactNode;
}
/** How long an edge stays lit. */
const lit_ms = 2_500;

interface Lit {
  readonly taken: Taken;
  /** Fades from 1, when the transition was just taken, to 0. Absent if it stays lit until the next. */
  readonly strength?: number;
}

export function ChartView({ title = 'Statechart', children, ...props }: Props) {
  const [isOpen, setOpen] = useState(false);
  const small = useDrawn(props.actor.definition, props.unfolded, false);
  const large = useDrawn(isOpen ? props.actor.definition : undefined, undefined, true);
  return (
    <>
      <Figure {...props} drawn={small} enlarge={() => setOpen(true)} />
      {isOpen && (
        <ChartDialog title={title} drawing={large?.drawing} close={() => setOpen(false)}>
          <Figure {...props} drawn={large} isLarge isLabelled />
          {children}
        </ChartDialog>
      )}
    </>
  );
}

interface FigureProps extends Props {
  readonly drawn: DrawnChart | null | undefined;
  readonly isLabelled?: boolean;
  readonly enlarge?: () => void;
}

function Figure(props: FigureProps) {
  const { actor, at_ms, isLarge = false, isLabelled = false, drawn, enlarge, whenText = timeText } = props;
  if (drawn === undefined) return <p className="quiet">Drawing…</p>;
  if (drawn === null) return <p className="quiet">This actor has no statechart.</p>;
  const active = activeStates(drawn.chart.root.id, actor.value);
  const steps = props.unfolded === onCard ? lastSteps(drawn.chart, drawn.drawing, actor.taken, active) : undefined;
  const isCard = steps !== undefined && !isLabelled;
  return (
    <figure className="chart">
      <Picture
        drawn={drawn}
        active={active}
        lit={steps ?? litEdges(drawn.chart, actor.taken, at_ms)}
        isLarge={isLarge}
        isLabelled={isLabelled}
        isCard={isCard}
      >
        {isCard && [...steps].map(([id, step]) => <TakenEvent key={id} step={step} />)}
      </Picture>
      {enlarge !== undefined && (
        <button
          type="button"
          className="small enlarge"
          title="Open the chart with its events and guards"
          onClick={enlarge}
        >
          {isCard ? 'Enlarge' : 'Enlarge chart'}
        </button>
      )}
      <figcaption hidden={isCard}>
        {active.slice(1).map((id) => {
          const state = drawn.chart.byId.get(id);
          return state === undefined ? null : (
            <span key={id}>
              <b>{state.key}</b> {state.description}{' '}
            </span>
          );
        })}
        <LastStep taken={actor.taken.findLast((step) => step.at_ms <= at_ms)} whenText={whenText} />
      </figcaption>
    </figure>
  );
}

/** The transition that led to the current state. */
function LastStep({ taken, whenText }: { readonly taken: Taken | undefined; readonly whenText: typeof timeText }) {
  if (taken === undefined) return null;
  const { source, targets, event, guard } = taken;
  return (
    <span className="last-step" title={`at ${whenText(taken.at_ms)}`}>
      Last transition: {lastOf(source)} → {targets.map(lastOf).join(', ')} on <span className="code">{event}</span>
      {guard === '' ? '' : ` (${guard})`}
    </span>
  );
}

const lastOf = (id: string): string => id.slice(id.lastIndexOf('.') + 1);

function useDrawn(
  definition: string | undefined,
  unfolded: string | undefined,
  isLabelled: boolean,
): DrawnChart | null | undefined {
  const [drawn, setDrawn] = useState<{ readonly of: string; readonly chart: DrawnChart | null }>();
  useEffect(() => {
    if (definition === undefined) return undefined;
    let isWanted = true;
    const show = (chart: DrawnChart | null): void => {
      if (isWanted) setDrawn({ of: definition, chart });
    };
    drawChart(definition, unfolded, isLabelled).then(show, () => show(null));
    return () => {
      isWanted = false;
    };
  }, [definition, unfolded, isLabelled]);
  if (definition === undefined) return null;
  return drawn?.of === definition ? drawn.chart : undefined;
}

function litEdges(chart: Chart, taken: readonly Taken[], at_ms: number): ReadonlyMap<string, Lit> {
  const lit = new Map<string, Lit>();
  for (const step of taken) {
    const age_ms = at_ms - step.at_ms;
    if (age_ms > lit_ms || age_ms < 0) continue;
    for (const target of step.targets) {
      const edge = edgeOf(step.source, target, chart.parents);
      if (edge !== undefined) lit.set(edge.id, { taken: step, strength: 1 - age_ms / lit_ms });
    }
  }
  return lit;
}

interface PictureProps {
  readonly drawn: DrawnChart;
  readonly active: readonly string[];
  readonly lit: ReadonlyMap<string, Lit>;
  readonly isLarge: boolean;
  readonly isLabelled: boolean;
  readonly isCard: boolean;
  readonly children: React.ReactNode;
}

function Picture({ drawn: { chart, drawing }, active, lit, isLarge, isLabelled, isCard, children }: PictureProps) {
  const [pointed, point] = useState<string | null>(null);
  const arrow = useId();
  const edge = chart.edges.find(({ id }) => id === pointed);
  const lines = edge?.labels.map(labelText);
  const drawn = drawing.edges.find(({ id }) => id === pointed);
  return (
    <div className="canvas">
      <div className="sideways">
        <svg
          viewBox={`0 0 ${drawing.width} ${drawing.height}`}
          className="picture"
          style={{ '--width': `${drawing.width}px`, '--height': `${drawing.height}px` } as React.CSSProperties}
          role={isLarge ? 'group' : 'img'}
          aria-label={`Statechart ${chart.root.key}; active: ${active
            .slice(1)
            .map((id) => chart.byId.get(id)?.key ?? id)
            .join(', ')}`}
          onPointerLeave={() => point(null)}
        >
          <Heads id={arrow} size={isLabelled ? 10 : 7} />
          <States states={drawing.states} finals={chart.finals} active={active.join(' ')} isCard={isCard} />
          {drawing.initialArrows.map((path) => (
            <path
              key={path}
              className="initial"
              d={path}
              markerStart={`url(#${arrow}dot)`}
              markerEnd={`url(#${arrow}plain)`}
            />
          ))}
          {drawing.edges.map((drawnEdge) => (
            <EdgeLine
              key={drawnEdge.id}
              edge={drawnEdge}
              meaning={chart.edges.find(({ id }) => id === drawnEdge.id)}
              lit={lit.get(drawnEdge.id)}
              arrow={arrow}
              isPointed={pointed === drawnEdge.id}
              point={point}
              isLarge={isLarge}
            />
          ))}
          {drawing.edges.map(({ id, label }) => (
            <EdgeText
              key={id}
              box={label}
              edge={chart.edges.find((each) => each.id === id)}
              isLit={lit.has(id) || id === pointed}
            />
          ))}
          {children}
        </svg>
      </div>
      {drawn !== undefined && !isLabelled && lines !== undefined && (
        <Label drawn={drawn} lines={lines} drawing={drawing} />
      )}
    </div>
  );
}

interface EdgeProps {
  readonly edge: DrawnEdge;
  readonly meaning: Edge | undefined;
  readonly lit: Lit | undefined;
  readonly arrow: string;
  readonly isPointed: boolean;
  readonly isLarge: boolean;
  readonly point: (id: string | null) => void;
}

function EdgeLine({ edge, meaning, lit, arrow, isPointed, point, isLarge }: EdgeProps) {
  const help = (): string => {
    const labels = meaning?.labels.map(labelText).join('; ') ?? '';
    return `${lastOf(meaning?.from ?? '')} to ${lastOf(meaning?.to ?? '')}: ${labels}`;
  };
  const kind = lit !== undefined || isPointed ? 'lit' : 'plain';
  return (
    <g
      className={`way ${kind}`}
      data-edge={edge.id}
      tabIndex={isLarge ? 0 : undefined}
      role={isLarge ? 'img' : undefined}
      aria-label={isLarge ? help() : undefined}
      onPointerEnter={() => point(edge.id)}
      onFocus={() => point(edge.id)}
      onBlur={() => point(null)}
    >
      <path className="reach" d={edge.path} />
      <path
        className="line"
        d={edge.path}
        markerEnd={`url(#${arrow}${kind})`}
        style={{ opacity: 0.55 + (lit?.strength ?? 1) * 0.45 }}
      />
      {/* A new key each time the transition is taken restarts the animation. */}
      {lit !== undefined && <path key={lit.taken.at_ms} className="spark" d={edge.path} pathLength={100} />}
    </g>
  );
}
