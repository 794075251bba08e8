/** Forwards the feed to the Stately inspector in a frame, adding only the member's name to ids and names. */
import type { Inspected, InspectionFrame } from '../../common/api/inspection.js';

/** Events buffered until the inspector listens; actor events are always kept. */
const WAITING_MAX = 2_000;

/** Only pages of the origin that the server was started for are let into the frame: its policy says so. */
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
  showStatus(`${forwarded} events forwarded`);
};

/** Session ids count per process: the member in front makes them different. */
function handedOn(member: string, event: Inspected): object | null {
  if (!event.type.startsWith('@xstate.') || !('sessionId' in event)) return null;
  const ids = ['sessionId', 'sourceId', 'parentId', 'rootId'].flatMap((name) => {
    const id = (event as unknown as Record<string, unknown>)[name];
    return typeof id === 'string' ? [[name, `${member} ${id}`]] : [];
  });
  const name = 'name' in event ? { name: `${member} ${event.name}` } : {};
  return { ...event, ...(Object.fromEntries(ids) as object), ...name };
}

function receive({ member, events }: InspectionFrame): void {
  const all = events.map((event) => handedOn(member, event)).filter((event) => event !== null);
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
