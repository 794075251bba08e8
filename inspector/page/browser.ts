/** The page's access to the browser: the feed, files, the layout engine and the theme. */
import ELK from 'elkjs/lib/elk-api.js';
import layoutWorker from 'elkjs/lib/elk-worker.min.js?url';
import { followFeed } from './follow-feed.js';
import type { PageStore } from './store.js';
import { type Chart, readChart } from './model/chart/chart.js';
import { type Drawing, drawingOf, type ElkBox, labelledLayoutInput, layoutInput } from './model/chart/layout.js';
import { createLineCutter } from './model/lines.js';
import { cardDrawing, onCard, raftDrawing } from './model/chart/raft-layout.js';

/** The page is redrawn this often even without messages, so that the ages on it keep growing. */
const passing_ms = 250;

/** Listens until the returned function is called. */
export function listen(store: PageStore): () => void {
  const stopFeed = followFeed(store);
  let passed_ms = 0;
  const pass = (now_ms: number): void => {
    frame = requestAnimationFrame(pass);
    if (now_ms - passed_ms < passing_ms) return;
    passed_ms = now_ms;
    store.passed();
  };
  let frame = requestAnimationFrame(pass);
  return () => {
    stopFeed();
    cancelAnimationFrame(frame);
    store.suspend();
  };
}

export interface DrawnChart {
  readonly chart: Chart;
  readonly drawing: Drawing;
}
let engine: InstanceType<typeof ELK> | undefined;
const drawn = new Map<string, Promise<DrawnChart | null>>();

/** Lays out a chart, and caches the result for each definition and style. A labelled chart is never folded. */
export function drawChart(
  definition: string,
  unfolded: string | undefined,
  isLabelled: boolean,
): Promise<DrawnChart | null> {
  const key = `${unfolded} ${isLabelled} ${definition}`;
  return drawn.getOrInsertComputed(key, () => {
    const chart = readChart(definition);
    return chart === null ? Promise.resolve(null) : layOut(chart, unfolded, isLabelled);
  });
}

async function layOut(chart: Chart, unfolded: string | undefined, isLabelled: boolean): Promise<DrawnChart> {
  const fixed = isLabelled ? raftDrawing(chart) : unfolded === onCard ? cardDrawing(chart) : undefined;
  if (fixed !== undefined) return { chart, drawing: fixed };
  engine ??= new ELK({ workerUrl: layoutWorker });
  const input = isLabelled ? labelledLayoutInput(chart) : layoutInput(chart, unfolded);
  const laid = await engine.layout(input as Parameters<typeof engine.layout>[0]);
  return { chart, drawing: drawingOf(chart, laid as ElkBox) };
}

/** Downloads the whole recording as a file, with one frame per line. */
export function saveRecording(store: PageStore): void {
  const lines = store.recording.frames().map((frame) => `${JSON.stringify(frame)}\n`);
  const name = `quorate-${new Date(store.view().span.to_ms).toISOString().replace(/[:.]/g, '-')}.ndjson`;
  saveFile(name, new Blob(lines, { type: 'application/x-ndjson' }));
}

export function saveFile(name: string, content: Blob): void {
  const url = URL.createObjectURL(content);
  const link = document.createElement('a');
  link.href = url;
  link.download = name;
  link.click();
  URL.revokeObjectURL(url);
}

/** The lines of a file, as they are read. */
export async function* linesOf(file: File): AsyncGenerator<string> {
  const reader = file.stream().getReader();
  const cutter = createLineCutter();
  for (;;) {
    const { value } = await reader.read();
    yield* cutter.add(value);
    if (value === undefined) return;
  }
}

/** Whether the graphs fit beside everything else that must stay visible. */
export const hasSpaceForGraphs = (): boolean => matchMedia('(min-width: 1100px) and (min-height: 1000px)').matches;

/** The user prefers reduced motion. */
export const prefersReducedMotion = (): boolean => matchMedia('(prefers-reduced-motion: reduce)').matches;

export type Theme = 'light' | 'dark';

/** The user's choice, or else the system's. */
export function themeNow(): Theme {
  const chosen = localStorage.getItem('theme');
  if (chosen === 'light' || chosen === 'dark') return chosen;
  return matchMedia('(prefers-color-scheme: dark)').matches ? 'dark' : 'light';
}

/** Calls `changed` when the system turns light or dark, until the returned function is called. */
export function onSystemTheme(changed: () => void): () => void {
  const query = matchMedia('(prefers-color-scheme: dark)');
  query.addEventListener('change', changed);
  return () => query.removeEventListener('change', changed);
}

export function applyTheme(theme: Theme, isChosen: boolean): void {
  document.documentElement.dataset['theme'] = theme;
  if (isChosen) localStorage.setItem('theme', theme);
}
