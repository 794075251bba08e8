/**
 * Gathers applied writes, and delivers them to the live watchers in order, without reading them from the store.
 *
 * A *delivery* takes all the writes that have gathered since the last one. It runs in *slices*, one per turn of the
 * event loop (shared/queues/backlog.ts). watch-hub.ts defines channel and live watcher.
 */
import type { RevisionEvents } from '../../common/api/watch-types.js';
import { limits } from '../../common/limits.js';
import type { AppliedChanges } from '../../store/ports.js';
import { Backlog, type Job } from '../shared/queues/backlog.js';
import type { HubContext } from './context.js';
import type { DeliveryPause } from './delivery-pause.js';
import { type FanOut, slicesOf } from './fan-out.js';
import type { PreviousValues } from './previous-values.js';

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

  /** In place of `gather` while nobody watches. The next delivery finds a gap, as after a snapshot. */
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
        // A large revision is alone in its slice. For the watchers that it does not affect, it has no events.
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
