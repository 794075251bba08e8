/** Forwards the feed to the Stately inspector in a frame. */
import { counted } from '../../common/text/amounts.js';
import { readMessage } from './model/feed.js';
import { StatelyEvents } from './model/stately-events.js';

/** The page's content security policy lets the frame load only the origin that was given with --stately. */
const inspector = new URL(new URLSearchParams(location.search).get('inspector') ?? 'https://stately.ai/inspect');
const frame = document.querySelector('iframe');
const state = document.getElementById('state');
const routine = document.querySelector('input');
let feed: EventSource | undefined;

function forwardFeed(target: Window): EventSource {
  const runs = new Map<string, StatelyEvents>();
  let forwarded = 0;
  const opened = new EventSource('feed');
  opened.onmessage = ({ data }: MessageEvent<string>) => {
    const message = readMessage(data);
    if (message.kind !== 'frame') return;
    const runId = `${message.frame.member} ${message.frame.life}`;
    const run = runs.getOrInsertComputed(runId, () => new StatelyEvents());
    const events = run.of(message.frame, routine?.checked === true);
    for (const event of events) target.postMessage(event, inspector.origin);
    forwarded += events.length;
    if (state !== null) state.textContent = `${counted(forwarded, 'event')} forwarded`;
  };
  return opened;
}

addEventListener('message', ({ source, data }: MessageEvent<unknown>) => {
  const isHello = typeof data === 'object' && data !== null && 'type' in data && data.type === '@statelyai.connected';
  const target = frame?.contentWindow;
  if (!target || source !== target || !isHello) return;
  // Stately's page knows no actors after it has loaded or reloaded. A new feed begins with all of them.
  feed?.close();
  feed = forwardFeed(target);
});

if (frame !== null) frame.src = inspector.href;
