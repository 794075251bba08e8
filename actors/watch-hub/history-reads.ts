/** Reads past events for a group of watchers. Catch-up and transfers both use it. */
import { QuorateError } from '../../common/api/errors.js';
import { limits } from '../../common/limits.js';
import { type WatchResponse, watchResponse } from '../../common/api/watch-types.js';
import { advance } from '../../machines/watchers.js';
import type { History, HistoryRequest } from '../../store/ports.js';
import { failIn } from '../shared/messages/dispatch.js';
import { type Reading, type HubMessage, postToHub } from './messages.js';
import { channelOf, type Hub } from './hub-state.js';
import { flushOrEnd, queueWatcher, sees } from './sending.js';
import type { Group, Bundle, Span, WatcherRecord } from './session.js';

/** The watchers of the group that were not cancelled during the read. */
export const openOf = ({ watchers }: Group): WatcherRecord[] =>
  watchers.filter(({ state }) => state.phase !== 'closed');

/** Reads from revision `from`. Stops before the revision of `span`; if it starts there, reads only the span. */
export async function readHistory(
  hub: Hub,
  bundle: Bundle,
  from: number,
  span: Span | null,
  portion?: Pick<HistoryRequest, 'bytes_max' | 'tally'>,
): Promise<Reading> {
  const history = await hub.ports.kv.history({
    ranges: bundle.ranges,
    from,
    prev_kv: bundle.create.prev_kv,
    bytes_max: limits.watch_read_bytes,
    revisions_max: limits.watch_read_revisions,
    in_parts: true,
    ...boundsOf(from, span),
    ...portion,
  });
  return { type: 'history', history };
}

function boundsOf(from: number, span: Span | null): Pick<HistoryRequest, 'sub' | 'before'> {
  if (span === null || span.revision < from) return {};
  if (span.revision > from) return { before: { main: span.revision, sub: 0 } };
  return { sub: span.from, before: span.to === Infinity ? { main: from + 1, sub: 0 } : { main: from, sub: span.to } };
}

/** Sends the hub the outcome of a read. */
export function reportTo(hub: Hub, reading: Promise<Reading>, messageOf: (found: Reading) => HubMessage): void {
  const done = (found: Reading): void => postToHub(hub.system, messageOf(found));
  reading.then(done, (error: unknown) => {
    if (error instanceof QuorateError && error.code === 'OutOfRange') done({ type: 'compacted' });
    else failIn(hub.system, 'watchHub')(error);
  });
}

export function responseOf(group: Group, { revisions, upTo, revision, next_sub }: History): WatchResponse {
  const events = revisions.flatMap((each) => each.events).filter(({ event }) => sees(group.bundle, event));
  const ids = openOf(group).map(({ id }) => id);
  const fragment = next_sub > 0;
  const last = upTo + Number(fragment);
  return watchResponse(ids, last, { events, fragment, store_revision: revision > last ? revision : 0 });
}

/** All events up to this revision were sent to the group. */
export function markRead(hub: Hub, group: Group, upTo: number): void {
  const published = channelOf(hub, group.bundle).settled;
  for (const watcher of group.watchers) watcher.state = advance(watcher.state, { type: 'caughtUp', upTo, published });
}

/** Sends what the read has queued. Watchers that are still behind read again. */
export function endReading(hub: Hub, { bundle, watchers }: Group): void {
  flushOrEnd(hub, bundle.session);
  for (const watcher of watchers) {
    watcher.reading = false;
    watcher.responded_ms = hub.ports.clock.now_ms();
    queueWatcher(hub, watcher);
  }
}
