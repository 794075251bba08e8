/** Forwards the feed to the Stately inspector in a frame. */
import { counted } from '../../common/text/amounts.js';
import { followFeed, type FeedReader } from './follow-feed.js';
import { StatelyEvents } from './model/stately-events.js';

/** The page's content security policy lets the frame load only the origin that was given with --stately. */
const inspector = new URL(new URLSearchParams(location.search).get('inspector') ?? 'https://stately.ai/inspect');
const frame = document.querySelector('iframe');
const state = document.getElementById('state');
const routine = document.querySelector('input');
let stopFeed: (() => void) | undefined;

function forwardFeed(target: Window): () => void {
  const runs = new Map<string, StatelyEvents>();
  let forwarded = 0;
  const receive: FeedReader['receive'] = (message) => {
    if (message.kind === 'trouble' && message.isForbidden && state !== null) state.textContent = message.text;
    if (message.kind !== 'frame') return;
    const runId = `${message.frame.member} ${message.frame.life}`;
    const run = runs.getOrInsertComputed(runId, () => new StatelyEvents());
    const events = run.of(message.frame, routine?.checked === true);
    for (const event of events) target.postMessage(event, inspector.origin);
    forwarded += events.length;
    if (state !== null) state.textContent = `${counted(forwarded, 'event')} forwarded`;
  };
  return followFeed({ receive, connected: () => undefined });
}

addEventListener('message', ({ source, data }: MessageEvent<unknown>) => {
  const isHello = typeof data === 'object' && data !== null && 'type' in data && data.type === '@statelyai.connected';
  const target = frame?.contentWindow;
  if (!target || source !== target || !isHello) return;
  // Stately's page knows no actors after it has loaded or reloaded. A new feed begins with all of them.
  stopFeed?.();
  stopFeed = forwardFeed(target);
});

if (frame !== null) frame.src = inspector.href;
