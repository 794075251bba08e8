/**
 * The watch hub's summary for the inspection feed. It looks at each stream, as every tick does, but never at each
 * watcher: one watcher stands for its stream.
 */
import { SUMMARY_ROWS_MAX, type WatcherSummary, type WatchHubSummary } from '../../common/api/actor-summaries.js';
import type { Poll } from '../shared/messages/watch-hub.js';
import type { CatchUp } from './catch-up.js';
import type { HubContext } from './context.js';
import type { Delivery } from './delivery.js';
import type { PausedWatchers } from './paused-watchers.js';
import type { Polls } from './polls.js';
import type { Sessions } from './sessions.js';
import type { RevisionTransfers } from './transfers.js';
import type { Session, WatcherRecord } from './session.js';
import { clientText, rangesText } from './watcher-text.js';

interface SummarizedParts extends Pick<HubContext, 'queue' | 'channels' | 'traffic'> {
  readonly sessions: Sessions;
  readonly polls: Polls;
  readonly catchUp: CatchUp;
  readonly transfers: RevisionTransfers;
  readonly delivery: Delivery;
  readonly paused: PausedWatchers;
}

/** Of each queue of watchers that catch up, only this many are looked at. */
const QUEUED_MAX = 64;

export function hubSummary(parts: SummarizedParts): WatchHubSummary {
  const { sessions, polls, queue, catchUp, transfers, delivery, channels, traffic, paused } = parts;
  const revision = delivery.appliedRevision;
  let watchers = polls.size;
  let lagging = 0;
  for (const session of sessions.all()) {
    watchers += session.watchers.size;
    lagging += session.lagging.size;
  }
  const reading = [...catchUp.reading, ...transfers.all].reduce((sum, group) => sum + group.watchers.length, 0);
  // A watcher that is being read for may have been cancelled, or may still be in the queue.
  const catching_up = Math.min(queue.ready.size + queue.throttled.size + reading, watchers - lagging);
  const rows = [
    ...paused.summaries(sessions.all(), revision),
    ...slowestOf(parts, revision).map((watcher) => watcherSummary(watcher, revision)),
    ...firstOf(polls.all(), SUMMARY_ROWS_MAX).map(pollSummary),
  ];
  return {
    queued: sessions.size === 0 ? 0 : Math.max(0, revision - channels.delivered),
    streams: sessions.size,
    live: watchers - lagging - catching_up,
    lagging,
    catching_up,
    events_sent: traffic.eventsSent,
    slowest: rows.sort((a, b) => b.lag - a.lag).slice(0, SUMMARY_ROWS_MAX),
  };
}

function firstOf<Item>(items: Iterable<Item>, count: number): readonly Item[] {
  const first: Item[] = [];
  for (const item of items) {
    if (first.length === count) break;
    first.push(item);
  }
  return first;
}

/** One watcher of each of the slowest streams. Among streams with equal lag, more unread bytes are slower. */
function slowestOf(parts: SummarizedParts, revision: number): readonly WatcherRecord[] {
  const catchingUp = catchingUpByStream(parts);
  const isSlower = (a: WatcherRecord, b: WatcherRecord): boolean => {
    const extraLag = lagOf(a, revision) - lagOf(b, revision);
    return extraLag === 0 ? unreadOf(a) > unreadOf(b) : extraLag > 0;
  };
  const slowest: WatcherRecord[] = [];
  for (const session of parts.sessions.all()) {
    // The first in the set was held back first.
    const [lagging] = session.lagging;
    const [any] = session.watchers.values();
    const watcher = lagging ?? catchingUp.get(session) ?? any;
    if (watcher === undefined) continue;
    // Inserts it into `slowest`, which stays sorted and bounded.
    const position = slowest.findLastIndex((other) => !isSlower(watcher, other)) + 1;
    if (position === SUMMARY_ROWS_MAX) continue;
    slowest.splice(position, 0, watcher);
    slowest.splice(SUMMARY_ROWS_MAX);
  }
  return slowest;
}

function catchingUpByStream({ queue, catchUp, transfers }: SummarizedParts): ReadonlyMap<Session, WatcherRecord> {
  const groups = [...catchUp.reading, ...firstOf(transfers.all, QUEUED_MAX)];
  const found = [
    ...firstOf(queue.ready, QUEUED_MAX),
    ...firstOf(queue.throttled, QUEUED_MAX),
    ...groups.flatMap(({ watchers }) => watchers.slice(0, 1)),
  ];
  const open = found.filter(({ state }) => state.phase === 'catchingUp');
  return new Map(open.map((watcher) => [watcher.bundle.session, watcher]));
}

const lagOf = ({ state }: WatcherRecord, revision: number): number =>
  state.phase === 'lagging' || state.phase === 'catchingUp' ? Math.max(0, revision + 1 - state.next) : 0;

const unreadOf = ({ bundle }: WatcherRecord): number => bundle.session.in_flight_bytes;

const watcherSummary = (watcher: WatcherRecord, revision: number): WatcherSummary => ({
  client: clientText(watcher),
  keys: rangesText(watcher.bundle.create.ranges),
  phase: watcher.state.phase === 'closed' ? 'live' : watcher.state.phase,
  lag: lagOf(watcher, revision),
  unread_bytes: Math.round(unreadOf(watcher)),
});

const pollSummary = (poll: Poll): WatcherSummary => ({
  client: clientText(poll),
  keys: rangesText(poll.ranges),
  phase: 'polling',
  lag: 0,
  unread_bytes: 0,
});
