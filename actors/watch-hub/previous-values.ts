/** Feeds the channel of watchers with `prev_kv`. Each write waits here until its previous values are read. */
import { eventsBytes } from '../../common/api/sizes.js';
import type { RevisionEvents, WatchEvent } from '../../common/api/watch-types.js';
import { limits } from '../../common/limits.js';
import { failIn } from '../shared/messages/dispatch.js';
import type { Channel } from './channels.js';
import type { HubContext } from './context.js';
import { type FanOut, slicesOf } from './fan-out.js';
import { postToHub } from './messages.js';
import { passesFilters } from './session.js';

interface PreviousValuesContext extends Pick<HubContext, 'kv' | 'system'> {
  readonly channel: Channel;
  readonly fanOut: FanOut;
}

export class PreviousValues {
  /** Oldest first. */
  #waiting: RevisionEvents[] = [];
  #waiting_bytes = 0;
  #isReading = false;
  /** Rises whenever the waiting writes are dropped. The result of a read from an earlier round is ignored. */
  #round = 0;

  constructor(private readonly context: PreviousValuesContext) {}

  get waitingEvents(): number {
    return this.#waiting.reduce((sum, write) => sum + write.events.length, 0);
  }

  /** Takes the writes up to `revision`, which the plain channel has just delivered. */
  add(writes: readonly RevisionEvents[], revision: number): void {
    const { channel } = this.context;
    if (channel.isEmpty && this.#waiting.length === 0) return channel.markDelivered(revision);
    for (const write of writes) {
      this.#waiting.push(write);
      this.#waiting_bytes += eventsBytes(write.events);
    }
    if (this.#waiting_bytes > limits.watch_previous_bytes_max) this.skipTo(revision);
    else this.#readNext();
  }

  /** Drops the waiting writes. The channel's watchers catch up from the store instead. */
  skipTo(revision: number): void {
    this.#waiting = [];
    this.#waiting_bytes = 0;
    this.#isReading = false;
    this.#round++;
    this.context.fanOut.skipTo(this.context.channel, revision);
  }

  /** `writes` are the oldest waiting writes. Empty if the first write's previous values do not fit in one read. */
  receive(round: number, writes: readonly RevisionEvents[]): void {
    if (round !== this.#round) return;
    this.#isReading = false;
    const taken = this.#waiting.splice(0, Math.max(1, writes.length));
    for (const { events } of taken) this.#waiting_bytes -= eventsBytes(events);
    if (writes.length > 0) this.context.fanOut.send(this.context.channel, writes);
    else this.#divert(taken[0] as RevisionEvents);
    this.#readNext();
  }

  #divert({ revision, events }: RevisionEvents): void {
    const { channel, fanOut } = this.context;
    const changes = events.map(({ event }) => event);
    // The revision has at most one slice of events, so all steps of the job run at once.
    Array.from(fanOut.divert([channel], revision, changes));
    channel.markDelivered(revision);
  }

  /** Reads the previous values of the first slice of waiting writes, for the events that a watcher wants. */
  #readNext(): void {
    if (this.#isReading) return;
    const { kv, system, channel } = this.context;
    const [writes] = slicesOf(this.#waiting);
    if (writes === undefined) return;
    const wanted = watchedEvents(channel, writes);
    // [safety] A watcher that joins from now on reads these from the store: its previous values were not fetched.
    channel.markSettled(writes.at(-1)?.revision ?? 0);
    const round = this.#round;
    if (wanted.length === 0) return this.receive(round, writes);
    this.#isReading = true;
    kv.previous(wanted.map(({ event }) => event)).then(
      (found) => postToHub(system, { type: 'previous', round, writes: withPrevious(writes, wanted, found) }),
      failIn(system, 'watchHub', 'readPreviousValues'),
    );
  }
}

function watchedEvents(channel: Channel, writes: readonly RevisionEvents[]): WatchEvent[] {
  const watched = new Set<WatchEvent>();
  for (const { events } of writes) {
    for (const each of events) {
      channel.find(each.event.kv.key, (bundle) => {
        if (passesFilters(bundle, each.event)) watched.add(each);
      });
    }
  }
  return [...watched];
}

/** `found` has the first of the `wanted` events, with their previous values. Returns the writes that it completes. */
function withPrevious(
  writes: readonly RevisionEvents[],
  wanted: readonly WatchEvent[],
  found: readonly WatchEvent[],
): RevisionEvents[] {
  const completed = new Map(found.map((event, n) => [wanted[n], event]));
  const firstUnread = wanted[found.length]?.event.kv.mod_revision ?? Infinity;
  return writes
    .filter(({ revision }) => revision < firstUnread)
    .map(({ revision, events }) => ({ revision, events: events.map((event) => completed.get(event) ?? event) }));
}
