/**
 * Sends the events of new revisions to the *live* watchers, which get each write as it happens. A watcher that cannot
 * get them now stops being live, and later catches up by reading them from the store.
 *
 * - A *session* is one client's stream. It has capacity until too many of its bytes are unacknowledged.
 * - A *bundle* is those watchers of a session that have the same ranges and options, and so can share a response.
 * - A *channel* finds the bundles that watch a key. Its live watchers were sent all revisions up to `delivered`.
 */
import { eventsBytes, grouped } from '../../common/api/sizes.js';
import type { StoreEvent } from '../../common/api/store-types.js';
import { type RevisionEvents, type WatchEvent, watchResponse } from '../../common/api/watch-types.js';
import { check } from '../../common/base/assertions.js';
import { limits } from '../../common/limits.js';
import { advance } from '../../machines/watchers.js';
import type { Job } from '../shared/queues/backlog.js';
import type { Channel } from './channels.js';
import type { HubContext } from './context.js';
import { type Bundle, holdBack, passesFilters, type HubSession, type Span, type WatcherRecord } from './session.js';
import type { Sessions } from './sessions.js';

interface FanOutContext extends Pick<HubContext, 'clock' | 'rates' | 'channels' | 'queue'> {
  readonly sessions: Sessions;
}

/** A long job yields its cost in events, so that the hub can pause it. Visiting this many bundles costs one event. */
export const VISITS_PER_EVENT = 8;

export class FanOut {
  constructor(private readonly context: FanOutContext) {}

  /** Sends in steps of whole revisions, so that a session that runs out of capacity is noticed between two steps. */
  send(channel: Channel, writes: readonly RevisionEvents[]): void {
    if (channel.isEmpty) return channel.markDelivered(writes.at(-1)?.revision ?? channel.delivered);
    for (const step of grouped(writes, ({ events }) => eventsBytes(events), limits.watch_message_bytes)) {
      this.#sendStep(channel, step);
    }
  }

  /** For a revision that is too large to send at once: the live watchers that it affects read it from the store. */
  *divert(channels: readonly Channel[], revision: number, events: readonly StoreEvent[]): Job {
    // [safety] This comes first, so that a watcher that is created while the job yields reads this revision too.
    for (const channel of channels) channel.markReceiversChosen(revision);
    const spans = yield* spansByBundle(channels, revision, events);
    for (const [{ watchers }, span] of spans) {
      for (const watcher of watchers) {
        if (watcher.state.phase !== 'live' || watcher.state.next > revision) continue;
        watcher.span = span;
        this.#startCatchingUp(watcher);
      }
    }
  }

  /** Moves the channel to the revision without sending events. All its watchers read them from the store. */
  skipTo(channel: Channel, revision: number): void {
    const { sessions, channels } = this.context;
    for (const session of sessions.all()) {
      for (const watcher of session.watchers.values()) {
        if (channels.of(watcher.bundle) === channel) this.#startCatchingUp(watcher);
      }
    }
    channel.markDelivered(revision);
  }

  /** Queues the watcher for a read from the store. If it was live, the read begins after `delivered`. */
  #startCatchingUp(watcher: WatcherRecord): void {
    const { delivered } = this.context.channels.of(watcher.bundle);
    watcher.state = advance(watcher.state, { type: 'passedOver', published: delivered });
    this.context.queue.add(watcher);
  }

  #sendStep(channel: Channel, writes: readonly RevisionEvents[]): void {
    const upTo = writes.at(-1)?.revision ?? channel.delivered;
    const from = writes[0]?.revision ?? Infinity;
    check(from > channel.delivered, 'a channel delivers each revision once', from);
    const receivers = new Set<HubSession>();
    const now_ms = this.context.clock.now_ms();
    for (const [bundle, events] of eventsByBundle(channel, writes)) {
      receivers.add(bundle.session);
      if (bundle.session.hasCapacity) this.#sendToBundle(bundle, events, upTo, now_ms);
      else holdBackLive(bundle, channel.delivered);
    }
    channel.markDelivered(upTo);
    for (const session of receivers) this.context.sessions.flushOrEnd(session);
  }

  /** Watchers that want all events share one response, encoded once. A watcher that starts midway is served alone. */
  #sendToBundle(bundle: Bundle, events: readonly WatchEvent[], upTo: number, now_ms: number): void {
    const { sessions, rates } = this.context;
    const firstRevision = events[0]?.event.kv.mod_revision ?? 0;
    const sharingIds: number[] = [];
    for (const watcher of bundle.watchers) {
      if (watcher.state.phase !== 'live') {
        // The watcher will read these events from the store. The credit keeps that from counting against its rate.
        rates.credit(watcher, events);
        continue;
      }
      const wantedFrom = watcher.state.next;
      watcher.responded_ms = now_ms;
      if (wantedFrom <= firstRevision) {
        sharingIds.push(watcher.id);
        continue;
      }
      const later = events.filter(({ event }) => event.kv.mod_revision >= wantedFrom);
      if (later.length > 0) sessions.enqueueEvents(bundle, watchResponse([watcher.id], upTo, { events: later }));
    }
    if (sharingIds.length > 0) sessions.enqueueEvents(bundle, watchResponse(sharingIds, upTo, { events }));
  }
}

function eventsByBundle(channel: Channel, writes: readonly RevisionEvents[]): Map<Bundle, WatchEvent[]> {
  const byBundle = new Map<Bundle, WatchEvent[]>();
  for (const { events } of writes) {
    for (const event of events) {
      channel.find(event.event.kv.key, (bundle) => {
        if (!passesFilters(bundle, event.event)) return;
        const earlier = byBundle.get(bundle);
        if (earlier === undefined) byBundle.set(bundle, [event]);
        else earlier.push(event);
      });
    }
  }
  return byBundle;
}

/** Each bundle's span: the positions in `events` from its first event to its last. It need read only that part. */
function* spansByBundle(channels: readonly Channel[], revision: number, events: readonly StoreEvent[]) {
  const spans = new Map<Bundle, Span>();
  for (const [position, event] of events.entries()) {
    let visits = 1;
    const visit = (bundle: Bundle): void => {
      visits++;
      if (!passesFilters(bundle, event)) return;
      const span = spans.get(bundle);
      if (span === undefined) spans.set(bundle, { revision, from: position, to: position + 1 });
      else span.to = position + 1;
    };
    for (const channel of channels) if (!channel.isEmpty) channel.find(event.kv.key, visit);
    yield visits / VISITS_PER_EVENT;
  }
  return spans;
}

/** The session has no capacity, so its live watchers stop, and later resume after `delivered`. */
function holdBackLive({ watchers }: Bundle, delivered: number): void {
  for (const watcher of watchers) if (watcher.state.phase === 'live') holdBack(watcher, delivered);
}
