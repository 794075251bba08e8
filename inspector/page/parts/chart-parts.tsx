/** The static parts of a chart's picture: states, arrowheads and the edges' labels. */
import { memo } from 'react';
import { type Edge, labelLines } from '../model/chart.js';
import { type Drawing, type DrawnState, type DrawnEdge, label_line_px } from '../model/layout.js';

export const Heads = memo(function Heads({ id }: { readonly id: string }) {
  return (
    <defs>
      {['plain', 'lit'].map((kind) => (
        <marker
          key={kind}
          id={`${id}${kind}`}
          className={`head-${kind}`}
          viewBox="0 0 8 8"
          refX="7"
          refY="4"
          markerWidth="7"
          markerHeight="7"
          markerUnits="userSpaceOnUse"
          orient="auto"
        >
          <path d="M0 0.5L8 4L0 7.5z" />
        </marker>
      ))}
    </defs>
  );
});

export const States = memo(function States({
  states,
  active,
}: {
  readonly states: readonly DrawnState[];
  readonly active: string;
}) {
  const lit = new Set(active.split(' '));
  return states.map(({ state, x, y, width, height, depth, isBox }) => {
    const isActive = lit.has(state.id);
    const role = depth === 0 ? state.key : state.id.split('.')[1];
    return (
      <g
        key={state.id}
        className={`state${isActive ? ' active' : ''}${isBox ? ' box' : ''}`}
        data-role={role}
        data-state={state.id}
        data-active={isActive}
      >
        <title>{`${state.key}${state.description === '' ? '' : `: ${state.description}`}`}</title>
        <rect x={x} y={y} width={width} height={height} rx={7} />
        <text x={x + width / 2} y={isBox ? y + 20 : y + height / 2 + 5} textAnchor="middle">
          {state.key}
        </text>
      </g>
    );
  });
});

interface EdgeTextProps {
  readonly box: DrawnEdge['label'];
  readonly edge: Edge | undefined;
  readonly isLit: boolean;
}

/** The events and guards on an arrow. */
export const EdgeText = memo(function EdgeText({ box, edge, isLit }: EdgeTextProps) {
  if (box === undefined || edge === undefined) return null;
  return (
    <g className={isLit ? 'edge-text lit' : 'edge-text'}>
      <rect {...box} rx={4} />
      {edge.labels.flatMap(labelLines).map(({ events, guard }, line) => (
        <text key={line} x={box.x + 5} y={box.y + (line + 1) * label_line_px - 1}>
          {events}
          <tspan>{guard}</tspan>
        </text>
      ))}
    </g>
  );
});

const lines_max = 7;

export function Label({
  drawn,
  lines,
  drawing,
}: {
  readonly drawn: DrawnEdge;
  readonly lines: readonly string[];
  readonly drawing: Drawing;
}) {
  const shown =
    lines.length > lines_max ? [...lines.slice(0, lines_max - 1), `and ${lines.length - lines_max + 1} more`] : lines;
  return (
    <ul className="edge-label" style={{ top: `${(drawn.middle.y / drawing.height) * 100}%` }}>
      {shown.map((line) => (
        <li key={line}>{line}</li>
      ))}
    </ul>
  );
}
