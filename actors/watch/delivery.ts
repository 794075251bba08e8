/** Delivers writes to live watchers, without reading the events back from the store. */
import { limits } from '../../machines/common/limits.js';
import {
  type RevisionEvents,
  type WatchEvent,
  type WatchFilter,
  type WatchResponse,
  watchResponse,
} from '../../machines/common/watch-types.js';
import { advance } from '../../machines/watchers.js';
import { failIn, postIfOpen } from '../dispatch.js';
import {
  type Bundle,
  flush,
  fragmented,
  hasCapacity,
  type WatcherRecord,
  type Session,
  enqueue,
  weightOf,
} from './session.js';
import { type Channel, channelOf, headerNow, type Hub } from './hub-state.js';
import { beginDelivery } from './throttle.js';
import type { FlushResult } from '../../store/ports.js';

/* ---- new writes ------------------------------------------------------------------------------------------------ */

/** Delivers writes in order. [safety] After a gap in the revisions, all watchers catch up from the store. */
export function receiveWrites(hub: Hub, { revision, events }: FlushResult): void {
  if (revision <= hub.plain.delivered) return;
  beginDelivery(hub);
  const writes = events
    .filter((each) => each.revision > hub.plain.delivered)
    .map((each) => ({ revision: each.revision, events: each.events.map((event) => ({ event, prev_kv: null })) }));
  const follows = writes[0]?.revision === hub.plain.delivered + 1 && writes.at(-1)?.revision === revision;
  if (!follows) return replaceState(hub, revision);
  deliver(hub, hub.plain, writes);
  if (hub.previous.index.isEmpty && !hub.readingPrevious) {
    moveTo(hub.previous, revision);
    return;
  }
  for (const write of writes) {
    hub.waiting.push(write);
    hub.waiting_bytes += weightOf(write.events);
  }
  if (hub.waiting_bytes > limits.watch_previous_bytes_max) catchUpAll(hub, hub.previous, revision);
  else readPrevious(hub);
}

/** [safety] The state has changed without events, so every watcher catches up before it sees more. */
export function replaceState(hub: Hub, revision: number): void {
  for (const channel of [hub.plain, hub.previous]) catchUpAll(hub, channel, revision);
}

function catchUpAll(hub: Hub, channel: Channel, revision: number): void {
  if (channel === hub.previous) {
    hub.waiting = [];
    hub.waiting_bytes = 0;
    hub.readingPrevious = false;
    hub.round++;
  }
  for (const session of hub.sessions.values()) {
    for (const watcher of session.watchers.values()) {
      if (channelOf(hub, watcher.bundle) !== channel) continue;
      watcher.state = advance(watcher.state, { type: 'stateReplaced', published: channel.delivered });
      if (watcher.state.phase === 'catchingUp' && !watcher.reading) hub.behind.add(watcher);
    }
  }
  moveTo(channel, revision);
}

function moveTo(channel: Channel, revision: number): void {
  channel.delivered = revision;
  channel.settled = Math.max(channel.settled, revision);
}

/* ---- previous values ------------------------------------------------------------------------------------------- */

const sees = (filters: readonly WatchFilter[], { event }: WatchEvent): boolean =>
  filters.length === 0 || !filters.includes(event.type === 'put' ? 'noput' : 'nodelete');

/** Reads the previous values of the waiting writes, for the events that a watcher wants. */
function readPrevious(hub: Hub): void {
  if (hub.readingPrevious || hub.waiting.length === 0) return;
  const writes = hub.waiting;
  const wanted = new Set<WatchEvent>();
  for (const { events } of writes) {
    for (const event of events) {
      hub.previous.index.find(event.event.kv.key, ({ create }) => sees(create.filters, event) && wanted.add(event));
    }
  }
  hub.waiting = [];
  // [safety] A watcher that joins from now on reads these from the store: its previous values were not fetched.
  hub.previous.settled = writes.at(-1)?.revision ?? hub.previous.settled;
  if (wanted.size === 0) return receivePrevious(hub, hub.round, writes);
  hub.readingPrevious = true;
  const { round } = hub;
  const list = [...wanted];
  hub.ports.kv.previous(list.map(({ event }) => event)).then(
    (found) => {
      const known = new Map(list.map((event, n) => [event, found[n] ?? event]));
      const filled = writes.map(({ revision, events }) => ({
        revision,
        events: events.map((event) => known.get(event) ?? event),
      }));
      postIfOpen(hub.system, 'watchHub', { type: 'previous', round, writes: filled });
    },
    failIn(hub.system, 'watchHub'),
  );
}

export function receivePrevious(hub: Hub, round: number, writes: readonly RevisionEvents[]): void {
  if (round !== hub.round) return;
  hub.readingPrevious = false;
  for (const { events } of writes) for (const each of events) hub.waiting_bytes -= weightOf([withoutPrevious(each)]);
  deliver(hub, hub.previous, writes);
  readPrevious(hub);
}

const withoutPrevious = ({ event }: WatchEvent): WatchEvent => ({ event, prev_kv: null });

/* ---- sending --------------------------------------------------------------------------------------------------- */

/** In steps of whole revisions, so that a window that fills up is noticed in between. */
function deliver(hub: Hub, channel: Channel, writes: readonly RevisionEvents[]): void {
  if (channel.index.isEmpty) {
    moveTo(channel, writes.at(-1)?.revision ?? channel.delivered);
    return;
  }
  for (let from = 0; from < writes.length;) {
    let bytes = 0;
    let to = from;
    while (to < writes.length && bytes < limits.watch_message_bytes) {
      bytes += weightOf((writes[to++] as RevisionEvents).events);
    }
    deliverStep(hub, channel, writes.slice(from, to));
    from = to;
  }
}

function deliverStep(hub: Hub, channel: Channel, writes: readonly RevisionEvents[]): void {
  const hits = new Map<Bundle, WatchEvent[]>();
  for (const { events } of writes) {
    for (const event of events) {
      channel.index.find(event.event.kv.key, (bundle) => {
        if (!sees(bundle.create.filters, event)) return;
        const seen = hits.get(bundle);
        if (seen === undefined) hits.set(bundle, [event]);
        else seen.push(event);
      });
    }
  }
  const upTo = writes.at(-1)?.revision ?? channel.delivered;
  const sessions = new Set<Session>();
  const now_ms = hub.ports.clock.now_ms();
  for (const [bundle, events] of hits) {
    sessions.add(bundle.session);
    if (hasCapacity(bundle.session)) sendToBundle(hub, bundle, events, upTo, now_ms);
    else
      for (const watcher of bundle.watchers) if (watcher.state.phase === 'live') holdBack(watcher, channel.delivered);
  }
  moveTo(channel, upTo);
  for (const session of sessions) flushOrEnd(hub, session);
}

/** Watchers that want all events share one response, encoded once. One that starts midway gets its own. */
function sendToBundle(hub: Hub, bundle: Bundle, events: readonly WatchEvent[], upTo: number, now: number): void {
  const { session, watchers, create } = bundle;
  const first = events[0]?.event.kv.mod_revision ?? 0;
  const ids: number[] = [];
  for (const watcher of watchers) {
    if (watcher.state.phase !== 'live') continue;
    const { next } = watcher.state;
    watcher.responded_ms = now;
    if (next <= first) {
      ids.push(watcher.id);
      continue;
    }
    const later = events.filter(({ event }) => event.kv.mod_revision >= next);
    if (later.length > 0) sendEvents(hub, session, create, watchResponse([watcher.id], upTo, { events: later }));
  }
  if (ids.length > 0) sendEvents(hub, session, create, watchResponse(ids, upTo, { events }));
}

export function sendEvents(hub: Hub, session: Session, create: Bundle['create'], response: WatchResponse): void {
  const { length } = response.watch_ids;
  hub.pace.receivers += length;
  hub.events += length * response.events.length;
  for (const part of fragmented(create, response)) enqueue(session, part);
}

/** Pauses a watcher whose window is full. Only the revision to resume from is kept. */
export function holdBack(watcher: WatcherRecord, delivered: number): void {
  watcher.state = advance(watcher.state, { type: 'windowFull', published: delivered });
  watcher.bundle.session.lagging.add(watcher);
}

export const seenBy = (bundle: Bundle, event: WatchEvent): boolean => sees(bundle.create.filters, event);

/** A failed send leaves a gap, so the session ends and its client resumes elsewhere. */
export function flushOrEnd(hub: Hub, session: Session): void {
  if (session.outbox.length > 0 && !flush(session, headerNow(hub))) endSession(hub, session);
}

export function endSession(hub: Hub, session: Session): void {
  if (session.ended) return;
  session.ended = true;
  hub.sessions.delete(session.stream);
  for (const watcher of [...session.watchers.values()]) removeWatcher(hub, watcher);
  session.stream.close();
}

export function removeWatcher(hub: Hub, watcher: WatcherRecord): void {
  const { bundle } = watcher;
  const { session } = bundle;
  if (watcher.state.phase !== 'closed') watcher.state = advance(watcher.state, { type: 'cancelled' });
  session.watchers.delete(watcher.id);
  session.lagging.delete(watcher);
  session.notified.delete(watcher);
  hub.behind.delete(watcher);
  bundle.watchers.delete(watcher);
  if (bundle.watchers.size > 0) return;
  session.bundles.delete(bundle.name);
  for (const range of bundle.ranges) channelOf(hub, bundle).index.remove(range, bundle);
}
