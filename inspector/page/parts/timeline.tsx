/** The timeline: each member's role, progress and load over time, with a slider to go back. */
import { useState } from 'react';
import { grouped } from '../../../common/text/amounts.js';
import { hasSpaceForGraphs } from '../browser.js';
import type { PageStore } from '../store.js';
import type { View } from '../view.js';
import { bandsOf, type Graph, graphsOf, positionOf, type Stretch } from '../model/curves.js';
import { agoText, missingTexts, rateText, timeText } from '../model/format.js';

interface Props {
  readonly store: PageStore;
  readonly view: View;
  readonly names: readonly string[];
}

/** The size of the graphs in SVG units. They are stretched to the available width. */
const width = 1000;
const graph_height = 46;
const stretches_ms = [15_000, 60_000, 300_000, Infinity] as const;
const stretchName = (ms: number): string =>
  ms === Infinity ? 'all' : ms < 60_000 ? `${ms / 1000} s` : `${ms / 60_000} min`;

export function Timeline({ store, view, names }: Props) {
  const [length_ms, setLength] = useState<number>(60_000);
  const [isFolded, fold] = useState(() => !hasSpaceForGraphs());
  const [end_ms, setEnd] = useState(0);
  // While the user views the past, the time range stays fixed unless the selected time leaves it.
  const stretch = stretchOf(view, length_ms, end_ms);
  if (stretch.to_ms !== end_ms) setEnd(stretch.to_ms);
  const graphs = graphsOf(store.eventLog, stretch, view.at_ms, { width, height: graph_height });
  const position = positionOf(view.at_ms, stretch) * 100;
  return (
    <footer className={isFolded ? 'timeline folded' : 'timeline'} aria-label="Recording">
      <div className="timeline-head">
        <h2>Recording</h2>
        <span className="hint">Drag or use the arrow keys to go back in time. Press End to return to live.</span>
        <span className="space" />
        <span className="tabs" role="group" aria-label="Time range">
          {stretches_ms.map((ms) => (
            <button
              key={ms}
              type="button"
              className="small"
              aria-pressed={ms === length_ms}
              onClick={() => setLength(ms)}
            >
              {stretchName(ms)}
            </button>
          ))}
        </span>
        <button type="button" className="small" aria-expanded={!isFolded} onClick={() => fold(!isFolded)}>
          {isFolded ? 'Show graphs' : 'Hide graphs'}
        </button>
      </div>
      <div className="lanes">
        <Roles store={store} names={names} stretch={stretch} />
        {!isFolded && <Graphs graphs={graphs} />}
        <div className="track">
          <div className="playhead" style={{ left: `${position}%` }} />
          <Handle store={store} view={view} stretch={stretch} />
        </div>
      </div>
      <div className="ends">
        <span>{timeText(stretch.from_ms)}</span>
        {!view.isLive && <span>{`viewing ${timeText(view.at_ms)}, ${pastText(view)}`}</span>}
        <span className="gaps">{missingTexts(view.missing).join(' · ')}</span>
        <span>
          {view.isLive && <b>{view.freshness.state === 'live' ? 'now' : 'last report'}, </b>}
          {timeText(stretch.to_ms)}
        </span>
      </div>
    </footer>
  );
}

function stretchOf({ isLive, at_ms, span }: View, length_ms: number, end_ms: number): Stretch {
  const length = Math.min(length_ms, Math.max(1_000, span.to_ms - span.from_ms));
  const still = isLive || end_ms === 0 ? span.to_ms : Math.min(end_ms, span.to_ms);
  const to_ms =
    at_ms > still ? at_ms : at_ms < still - length ? Math.max(at_ms + length / 2, span.from_ms + length) : still;
  return { from_ms: Math.max(span.from_ms, to_ms - length), to_ms };
}

/** The whole track is a native range input, so it also works with the keyboard. */
function Handle({
  store,
  view,
  stretch,
}: {
  readonly store: PageStore;
  readonly view: View;
  readonly stretch: Stretch;
}) {
  return (
    <input
      type="range"
      aria-label="Time shown"
      aria-valuetext={view.isLive ? 'now' : agoText(view.span.to_ms - view.at_ms)}
      min={Math.floor(stretch.from_ms)}
      max={Math.ceil(stretch.to_ms)}
      step={1}
      value={Math.round(view.at_ms)}
      onChange={({ target }) => go(store, view, Number(target.value))}
      onKeyDown={(event) => {
        const step = keys_ms[event.key];
        if (event.key === 'End') store.goLive();
        else if (step !== undefined) go(store, view, view.at_ms + step * (event.shiftKey ? 10 : 1));
        else return;
        event.preventDefault();
      }}
    />
  );
}

const keys_ms: Readonly<Record<string, number>> = {
  ArrowLeft: -100,
  ArrowDown: -100,
  ArrowRight: 100,
  ArrowUp: 100,
  PageDown: -5_000,
  PageUp: 5_000,
  Home: -Infinity,
};

/** Moving to the end returns to the live view. */
function go(store: PageStore, view: View, at_ms: number): void {
  if (at_ms >= view.span.to_ms && view.file === null) store.goLive();
  else store.goTo(at_ms);
}

function Roles({
  store,
  names,
  stretch,
}: {
  readonly store: PageStore;
  readonly names: readonly string[];
  readonly stretch: Stretch;
}) {
  return names.map((name) => (
    <div className="lane" key={name} data-lane={name}>
      <span className="lane-name">{name}</span>
      <div className="bands">
        {bandsOf(store.eventLog.of(name), stretch).map(({ at_ms, role, term, from, to }) => (
          <span
            key={at_ms + role}
            className="band"
            data-role={role === '' ? 'silent' : role}
            style={{ left: `${from * 100}%`, width: `max(3px, ${(to - from) * 100}%)` }}
            title={`${name}: ${role || 'no reports'}, term ${term}, since ${timeText(at_ms)}`}
          >
            {to - from > 0.06 && (role === 'leader' ? `leader, term ${term}` : role || 'no reports')}
          </span>
        ))}
      </div>
    </div>
  ));
}

function Graphs({ graphs }: { readonly graphs: ReturnType<typeof graphsOf> }) {
  return (
    <>
      <GraphLane name="commit index" why="Highest committed log index" graph={graphs.commit} format={grouped} />
      <GraphLane
        name="lag"
        why="Entries that a follower has not acknowledged yet"
        graph={graphs.lag}
        format={(value) => grouped(value)}
      />
      <GraphLane
        name="requests"
        why="Clients’ requests per second at each member"
        graph={graphs.requests}
        format={rateText}
      />
    </>
  );
}

/** A file has an end, but no live view. */
const pastText = ({ file, span, at_ms }: View): string =>
  file === null ? agoText(span.to_ms - at_ms) : agoText(span.to_ms - at_ms).replace('ago', 'before the end');

interface GraphProps {
  readonly name: string;
  readonly why: string;
  readonly graph: Graph;
  readonly format: (value: number) => string;
}

function GraphLane({ name, why, graph, format }: GraphProps) {
  return (
    <div className="lane graph" title={why}>
      <span className="lane-name">
        {name}
        <small>
          {graph.curves.map((curve) => (
            <span key={curve.member} data-curve={curve.colour}>
              {curve.member} {curve.value === null ? '–' : format(curve.value)}{' '}
            </span>
          ))}
        </small>
      </span>
      <svg
        viewBox={`0 0 ${width} ${graph_height}`}
        preserveAspectRatio="none"
        role="img"
        aria-label={`${name}: ${why}`}
      >
        {graph.curves.map((curve) => (
          <path key={curve.member} d={curve.path.replace(/^L/, 'M')} data-curve={curve.colour} />
        ))}
      </svg>
    </div>
  );
}
