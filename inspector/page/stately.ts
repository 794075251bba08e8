/** Forwards the feed to the Stately inspector in a frame, with the member's name added to ids and names. */
import type { ActorReport, Inspected, InspectionFrame } from '../../common/api/inspection.js';
import { counted } from '../../common/text/amounts.js';

/** Events buffered until the inspector listens; actor events are always kept. */
const WAITING_MAX = 2_000;

/** The page's content security policy lets the frame load only the origin that was given with --stately. */
const inspector = new URL(new URLSearchParams(location.search).get('inspector') ?? 'https://stately.ai/inspect');
const frame = document.querySelector('iframe');
const state = document.getElementById('state');
let connected = false;
let forwarded = 0;
let waiting: object[] = [];

const showStatus = (text: string): void => {
  if (state !== null) state.textContent = text;
};

const post = (event: object): void => {
  forwarded += 1;
  frame?.contentWindow?.postMessage(event, inspector.origin);
  showStatus(`${counted(forwarded, 'event')} forwarded`);
};

/** Session ids are unique only within a process, so they are prefixed with the member's name. */
function handedOn(member: string, event: Inspected): object | null {
  if (!event.type.startsWith('@xstate.') || !('sessionId' in event)) return null;
  const ids = ['sessionId', 'sourceId', 'parentId', 'rootId'].flatMap((name) => {
    const id = (event as unknown as Record<string, unknown>)[name];
    return typeof id === 'string' ? [[name, `${member} ${id}`]] : [];
  });
  const name = 'name' in event ? { name: `${member} ${event.name}` } : {};
  return { ...event, ...(Object.fromEntries(ids) as object), ...name };
}

/** The actors without a chart, by member and system id, each with the last summary that was forwarded for it. */
const chartless = new Map<string, { readonly actor: ActorReport; summary: string }>();

/** Stately shows an actor's context, so the summary of an actor without a chart is sent as that. */
function summariesAsSnapshots(member: string, event: Inspected): readonly Inspected[] {
  if (event.type === '@xstate.actor' && event.snapshot.value === undefined) {
    chartless.set(`${member} ${event.name}`, { actor: event, summary: '' });
  }
  if (event.type !== 'quorate.standing') return [];
  return Object.entries(event.actors ?? {}).flatMap(([name, context]: [string, unknown]): Inspected[] => {
    const known = chartless.get(`${member} ${name}`);
    const summary = JSON.stringify(context);
    if (known === undefined || known.summary === summary) return [];
    known.summary = summary;
    const { sessionId, rootId, _version } = known.actor;
    const common = { sessionId, rootId, _version, id: null, createdAt: event.createdAt };
    return [
      { ...common, type: '@xstate.snapshot', event: { type: 'summary' }, snapshot: { status: 'active', context } },
    ];
  });
}

function receive({ member, events }: InspectionFrame): void {
  const withSummaries = events.flatMap((event) => [event, ...summariesAsSnapshots(member, event)]);
  const all = withSummaries.map((event) => handedOn(member, event)).filter((event) => event !== null);
  if (connected) all.forEach(post);
  else {
    waiting.push(...all);
    const isActor = (event: object): boolean => 'type' in event && event.type === '@xstate.actor';
    const oldest = waiting.length - WAITING_MAX / 2;
    if (waiting.length > WAITING_MAX) waiting = waiting.filter((event, i) => i >= oldest || isActor(event));
  }
}

addEventListener('message', ({ source, data }: MessageEvent<unknown>) => {
  const isHello = typeof data === 'object' && data !== null && 'type' in data && data.type === '@statelyai.connected';
  if (source !== frame?.contentWindow || !isHello) return;
  connected = true;
  waiting.splice(0).forEach(post);
});

new EventSource('feed').addEventListener('message', ({ data }: MessageEvent<string>) => {
  const given = JSON.parse(data) as { readonly kind: string; readonly frame?: InspectionFrame };
  if (given.kind === 'frame' && given.frame !== undefined) receive(given.frame);
});

if (frame !== null) frame.src = inspector.href;
