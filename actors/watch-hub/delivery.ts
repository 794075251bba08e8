/** Delivers writes to live watchers, without reading the events back from the store. */
import type { StoreEvent } from '../../common/api/store-types.js';
import { limits } from '../../common/limits.js';
import { eventsBytes, grouped } from '../../common/api/sizes.js';
import { type RevisionEvents, type WatchEvent, watchResponse } from '../../common/api/watch-types.js';
import { advance } from '../../machines/watchers.js';
import type { AppliedChanges } from '../../store/ports.js';
import { failIn } from '../shared/messages/dispatch.js';
import { type Channel, channelOf, type Hub, isWatched, type WatchPace } from './hub-state.js';
import { flushOrEnd, holdBack, queueWatcher, sees, sendEvents } from './sending.js';
import { hasCapacity } from './served-stream.js';
import type { Bundle, Session, Span, WatcherRecord } from './session.js';
import { postToHub } from './messages.js';

/* ---- new writes ------------------------------------------------------------------------------------------------ */

/** A job that delivers writes in order. [safety] After a gap in the revisions, all watchers catch up from the store. */
export function* receiveWrites(hub: Hub, { revision, events }: AppliedChanges): Generator<number, void> {
  if (revision <= hub.plain.delivered) return;
  beginDelivery(hub);
  const writes = events.filter((each) => each.revision > hub.plain.delivered);
  const follows = writes[0]?.revision === hub.plain.delivered + 1 && writes.at(-1)?.revision === revision;
  if (!follows || !isWatched(hub)) return replaceState(hub, revision);
  for (const slice of slicesOf(writes)) {
    const [first] = slice as [AppliedChanges['events'][number]];
    if (first.events.length > limits.watch_slice_events) {
      yield* divert(hub, [hub.plain, hub.previous], first.revision, first.events);
      publish(hub, [{ revision: first.revision, events: [] }]);
      continue;
    }
    publish(hub, slice.map(withoutPrevious));
    yield slice.reduce((sum, each) => sum + each.events.length, 0);
  }
}

const slicesOf = <Write extends { readonly events: readonly unknown[] }>(writes: readonly Write[]): Write[][] =>
  grouped(writes, ({ events }) => events.length, limits.watch_slice_events);

const withoutPrevious = ({ revision, events }: AppliedChanges['events'][number]): RevisionEvents => ({
  revision,
  events: events.map((event) => ({ event, prev_kv: null })),
});

function publish(hub: Hub, writes: readonly RevisionEvents[]): void {
  deliver(hub, hub.plain, writes);
  const revision = hub.plain.delivered;
  if (hub.previous.index.isEmpty && hub.waiting.length === 0) return moveTo(hub.previous, revision);
  for (const write of writes) {
    hub.waiting.push(write);
    hub.waiting_bytes += eventsBytes(write.events);
  }
  if (hub.waiting_bytes > limits.watch_previous_bytes_max) catchUpAll(hub, hub.previous, revision);
  else readPrevious(hub);
}

/** Handles a revision that is too large to deliver at once: the watchers that it affects read it from the store. */
function* divert(
  hub: Hub,
  channels: readonly Channel[],
  revision: number,
  events: readonly StoreEvent[],
): Generator<number, void> {
  // [safety] Set first, so that a watcher created between two steps reads this revision before it goes live.
  for (const channel of channels) channel.settled = Math.max(channel.settled, revision);
  const spans = new Map<Bundle, Span>();
  for (const [sub, event] of events.entries()) {
    let visits = 1;
    const visit = (bundle: Bundle): void => {
      visits++;
      if (!sees(bundle, event)) return;
      const span = spans.get(bundle);
      if (span === undefined) spans.set(bundle, { revision, from: sub, to: sub + 1 });
      else span.to = sub + 1;
    };
    for (const { index } of channels) if (!index.isEmpty) index.find(event.kv.key, visit);
    yield visits / VISITS_PER_EVENT;
  }
  for (const [{ watchers }, span] of spans) {
    for (const watcher of watchers) {
      if (watcher.state.phase !== 'live' || watcher.state.next > revision) continue;
      watcher.span = span;
      fallBehind(hub, watcher);
    }
  }
}

/** This many lookups cost about as much as delivering one event. */
const VISITS_PER_EVENT = 8;

function fallBehind(hub: Hub, watcher: WatcherRecord): void {
  const { delivered } = channelOf(hub, watcher.bundle);
  watcher.state = advance(watcher.state, { type: 'passedOver', published: delivered });
  queueWatcher(hub, watcher);
}

/** [safety] The state has changed without events, so every watcher catches up before it sees more. */
function replaceState(hub: Hub, revision: number): void {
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
      if (channelOf(hub, watcher.bundle) === channel) fallBehind(hub, watcher);
    }
  }
  moveTo(channel, revision);
}

function moveTo(channel: Channel, revision: number): void {
  channel.delivered = revision;
  channel.settled = Math.max(channel.settled, revision);
}

/* ---- previous values ------------------------------------------------------------------------------------------- */

/** Reads the previous values of the first waiting writes, for the events that a watcher wants. */
function readPrevious(hub: Hub): void {
  if (hub.readingPrevious) return;
  const [writes] = slicesOf(hub.waiting);
  if (writes === undefined) return;
  const wanted = new Set<WatchEvent>();
  for (const { events } of writes) {
    for (const each of events) {
      hub.previous.index.find(each.event.kv.key, (bundle) => {
        if (sees(bundle, each.event)) wanted.add(each);
      });
    }
  }
  // [safety] A watcher that joins from now on reads these from the store: its previous values were not fetched.
  hub.previous.settled = Math.max(hub.previous.settled, writes.at(-1)?.revision ?? 0);
  if (wanted.size === 0) return receivePrevious(hub, hub.round, writes);
  hub.readingPrevious = true;
  const { round } = hub;
  const list = [...wanted];
  hub.ports.kv.previous(list.map(({ event }) => event)).then(
    (found) => {
      const known = new Map(found.map((event, n) => [list[n], event]));
      const unread = list[found.length]?.event.kv.mod_revision ?? Infinity;
      const filled = writes
        .filter(({ revision }) => revision < unread)
        .map(({ revision, events }) => ({ revision, events: events.map((event) => known.get(event) ?? event) }));
      postToHub(hub.system, { type: 'previous', round, writes: filled });
    },
    failIn(hub.system, 'watchHub'),
  );
}

/** `writes` are the oldest waiting writes. Empty if the first write's previous values do not fit in one read. */
export function receivePrevious(hub: Hub, round: number, writes: readonly RevisionEvents[]): void {
  if (round !== hub.round) return;
  hub.readingPrevious = false;
  const taken = hub.waiting.splice(0, Math.max(1, writes.length));
  for (const { events } of taken) hub.waiting_bytes -= eventsBytes(events);
  if (writes.length > 0) deliver(hub, hub.previous, writes);
  else {
    const [{ revision, events }] = taken as [RevisionEvents];
    const changes = events.map(({ event }) => event);
    // The revision has at most one slice of events, so all steps of the job run at once.
    Array.from(divert(hub, [hub.previous], revision, changes));
    moveTo(hub.previous, revision);
  }
  readPrevious(hub);
}

/* ---- sending --------------------------------------------------------------------------------------------------- */

/** Delivers in steps of whole revisions, so that a full window is noticed between two steps. */
function deliver(hub: Hub, channel: Channel, writes: readonly RevisionEvents[]): void {
  if (channel.index.isEmpty) {
    moveTo(channel, writes.at(-1)?.revision ?? channel.delivered);
    return;
  }
  for (const step of grouped(writes, ({ events }) => eventsBytes(events), limits.watch_message_bytes)) {
    deliverStep(hub, channel, step);
  }
}

function deliverStep(hub: Hub, channel: Channel, writes: readonly RevisionEvents[]): void {
  const hits = new Map<Bundle, WatchEvent[]>();
  for (const { events } of writes) {
    for (const event of events) {
      channel.index.find(event.event.kv.key, (bundle) => {
        if (!sees(bundle, event.event)) return;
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
    if (watcher.state.phase !== 'live') {
      hub.rates.credit(watcher, events);
      continue;
    }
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

/* ---- pacing ------------------------------------------------------------------------------------------------------ */

/** Sending to thousands of watchers is costly, so the next delivery waits a little, and carries more. */
export const newPace = (): WatchPace => ({ receivers: 0, since_ms: -Infinity, timer: null });

/** Returns true if the next delivery may begin. Otherwise the hub receives `rested` when the pause is over. */
export function requestDelivery({ pace, ports, system }: Hub): boolean {
  if (pace.timer !== null) return false;
  const rest_ms = Math.min(pace.receivers * limits.watch_rest_each_ms, limits.watch_rest_ms_max);
  const left_ms = pace.since_ms + rest_ms - ports.clock.now_ms();
  // Timers cannot wait less than a millisecond, so a few watchers cause no delay.
  if (left_ms < 1) return true;
  pace.timer = ports.clock.setTimeout(() => {
    pace.timer = null;
    postToHub(system, { type: 'rested' });
  }, left_ms);
  return false;
}

/** Restarts the count of receivers at each delivery. */
function beginDelivery({ pace, ports }: Hub): void {
  pace.receivers = 0;
  pace.since_ms = ports.clock.now_ms();
}

export const endPace = ({ pace, ports }: Hub): void => ports.clock.clearTimeout(pace.timer);
