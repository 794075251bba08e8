/**
 * Gathers applied writes, and delivers them in order to the *live* watchers, those that are not behind. The events come
 * from memory, not from the store.
 *
 * A *delivery* takes all the writes that have gathered since the last delivery. It runs as a generator (a `Job`) in
 * *slices*, one per turn of the event loop (shared/queues/backlog.ts). It feeds two *channels*, each an index of
 * watchers by key: `plain` at once, and `previous`, for watchers with `prev_kv`, after the previous values are read.
 */
import { eventsBytes } from '../../common/api/sizes.js';
import { grouped } from '../../common/api/sizes.js';
import type { RevisionEvents, WatchEvent } from '../../common/api/watch-types.js';
import type { Clock } from '../../common/base/clock.js';
import { limits } from '../../common/limits.js';
import type { AppliedChanges } from '../../store/ports.js';
import { failIn } from '../shared/messages/dispatch.js';
import { Backlog, type Job } from '../shared/queues/backlog.js';
import type { Channel } from './channels.js';
import { type HubContext, postToHub } from './context.js';
import type { FanOut } from './fan-out.js';
import { passesFilters } from './session.js';
import type { Sessions } from './sessions.js';

interface DeliveryContext extends Pick<HubContext, 'channels'> {
  readonly pause: DeliveryPause;
  readonly fanOut: FanOut;
  readonly previousValues: PreviousValues;
  /** Must lead to a call of `work` in a later turn of the event loop. */
  readonly later: () => void;
  /** Runs at the end of each delivery. */
  readonly onDelivered: () => void;
}

type Write = AppliedChanges['events'][number];
type Applied = Omit<AppliedChanges, 'events'>;

/** Groups whole revisions into slices: as many events as the hub handles in one turn of the event loop. */
const slicesOf = <Each extends { readonly events: readonly unknown[] }>(writes: readonly Each[]): Each[][] =>
  grouped(writes, ({ events }) => events.length, limits.watch_slice_events);

export class Delivery {
  #applied: Applied;
  /** The writes that wait for the next delivery, and the number of their events. */
  readonly #gathered: Write[] = [];
  #gatheredEvents = 0;
  /** Changes were received since the last delivery, perhaps without events. */
  #isDue = false;
  /** The deliveries that have begun. */
  readonly #backlog: Backlog;

  constructor(
    private readonly context: DeliveryContext,
    { index, revision }: Applied,
  ) {
    this.#applied = { index, revision };
    this.#backlog = new Backlog(context.later);
  }

  /** The log index of the last changes that the hub has received. The store may already be further. */
  get appliedIndex(): number {
    return this.#applied.index;
  }

  get appliedRevision(): number {
    return this.#applied.revision;
  }

  gather({ index, revision, events }: AppliedChanges): void {
    // [safety] A snapshot skips revisions. The next delivery must start with that gap, so that all watchers catch up.
    const first = events[0]?.revision ?? revision + 1;
    if (first !== this.#applied.revision + 1) this.#takeGathered();
    for (const write of events) {
      this.#gathered.push(write);
      this.#gatheredEvents += write.events.length;
    }
    this.#applied = { index, revision };
    this.#isDue = true;
  }

  /** Replaces `gather` while there are no watchers. The next delivery finds a gap, as after a snapshot. */
  skip({ index, revision }: Applied): void {
    this.#takeGathered();
    this.#applied = { index, revision };
    this.#isDue = true;
  }

  /** A delivery waits for the previous one and for the pause after it, unless a whole slice of events has gathered. */
  beginIfDue(): void {
    if (!this.#isDue) return;
    const { channels, pause } = this.context;
    const isFull = this.#gatheredEvents >= limits.watch_slice_events;
    const mayBegin = isFull || channels.isEmpty || (this.#backlog.isEmpty && pause.requestDelivery());
    if (!mayBegin) return;
    const writes = this.#takeGathered();
    this.#isDue = false;
    this.#backlog.add(this.#deliver(writes, this.#applied.revision), writes);
  }

  /** Continues the deliveries that have begun, by one slice. */
  work(): void {
    this.#backlog.work();
  }

  #takeGathered(): Write[] {
    this.#gatheredEvents = 0;
    return this.#gathered.splice(0);
  }

  *#deliver(writes: readonly Write[], revision: number): Job {
    if (revision > this.context.channels.plain.delivered) yield* this.#advanceTo(revision, writes);
    this.context.onDelivered();
  }

  *#advanceTo(revision: number, gathered: readonly Write[]): Job {
    const { channels, fanOut, previousValues, pause } = this.context;
    const { plain, previous } = channels;
    pause.beginDelivery();
    const writes = gathered.filter((write) => write.revision > plain.delivered);
    const hasEveryRevision = writes[0]?.revision === plain.delivered + 1 && writes.at(-1)?.revision === revision;
    if (!hasEveryRevision || channels.isEmpty) {
      // [safety] The state has changed without events, so every watcher catches up before it sees more.
      fanOut.skipTo(plain, revision);
      return previousValues.skipTo(revision);
    }
    for (const slice of slicesOf(writes)) {
      const [first] = slice as [Write];
      if (first.events.length > limits.watch_slice_events) {
        // A large revision is alone in its slice. The watchers that it affects read it from the store, and the others
        // just move past it.
        yield* fanOut.divert([plain, previous], first.revision, first.events);
        this.#publish([{ revision: first.revision, events: [] }]);
      } else {
        this.#publish(slice.map(withoutPrevious));
        yield slice.reduce((sum, write) => sum + write.events.length, 0);
      }
    }
  }

  #publish(writes: readonly RevisionEvents[]): void {
    const { channels, fanOut, previousValues } = this.context;
    fanOut.send(channels.plain, writes);
    previousValues.add(writes, channels.plain.delivered);
  }
}

const withoutPrevious = ({ revision, events }: Write): RevisionEvents => ({
  revision,
  events: events.map((event) => ({ event, prev_kv: null })),
});

/** Sending to thousands of watchers is costly, so the next delivery waits a little, and carries more. */
export class DeliveryPause {
  /** The sessions' count of receivers when the last delivery began. */
  #receiversBefore = 0;
  #began_ms = -Infinity;
  /** Set during a pause. */
  #timer: unknown = null;

  constructor(
    private readonly clock: Clock,
    private readonly sessions: Pick<Sessions, 'receivers'>,
    private readonly onEnded: () => void,
  ) {}

  /** Returns true if the next delivery may begin. Otherwise `onEnded` is called when the pause is over. */
  requestDelivery(): boolean {
    if (this.#timer !== null) return false;
    const receivers = this.sessions.receivers - this.#receiversBefore;
    const pause_ms = Math.min(receivers * limits.watch_rest_each_ms, limits.watch_rest_ms_max);
    const left_ms = this.#began_ms + pause_ms - this.clock.now_ms();
    // Timers cannot wait less than a millisecond, so a few watchers cause no delay.
    if (left_ms < 1) return true;
    this.#timer = this.clock.setTimeout(() => {
      this.#timer = null;
      this.onEnded();
    }, left_ms);
    return false;
  }

  beginDelivery(): void {
    this.#receiversBefore = this.sessions.receivers;
    this.#began_ms = this.clock.now_ms();
  }

  close(): void {
    this.clock.clearTimeout(this.#timer);
  }
}

interface PreviousValuesContext extends Pick<HubContext, 'kv' | 'system'> {
  readonly channel: Channel;
  readonly fanOut: FanOut;
}

/** Feeds the channel of watchers with `prev_kv`. Each write waits here until its previous values are read. */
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
    // [safety] A watcher that joins from now on reads these writes from the store: its previous values are not fetched.
    channel.markReceiversChosen(writes.at(-1)?.revision ?? 0);
    const round = this.#round;
    if (wanted.length === 0) return this.receive(round, writes);
    this.#isReading = true;
    kv.previous(wanted.map(({ event }) => event)).then(
      (found) => postToHub(system, { type: 'previousValuesRead', round, writes: withPrevious(writes, wanted, found) }),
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

/** `found` is a prefix of the `wanted` events, with their previous values. Returns the writes that it completes. */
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
