/**
 * Watchers that are behind read their events from the store, a limited number at a time, until they are live.
 * watch-hub.ts defines bundle, group and transfer.
 */
import { newTally } from '../../common/api/cost.js';
import type { KeyValue } from '../../common/api/store-types.js';
import { type WatchEvent, watchResponse } from '../../common/api/watch-types.js';
import { limits } from '../../common/limits.js';
import type { History, Page } from '../../store/ports.js';
import type { HubContext } from './context.js';
import { type HistoryReads, responseOf } from './history-reads.js';
import type { Reading } from './messages.js';
import { type Group, holdBack, needsRead, openWatchers, type WatcherRecord } from './session.js';
import type { Sessions } from './sessions.js';
import type { RevisionTransfers } from './transfers.js';

interface CatchUpContext extends Pick<HubContext, 'kv' | 'rates' | 'traffic' | 'queue'> {
  readonly sessions: Sessions;
  readonly reads: HistoryReads;
  readonly transfers: RevisionTransfers;
}

export class CatchUp {
  /** The groups whose reads are in progress. */
  readonly #reading = new Set<Group>();

  constructor(private readonly context: CatchUpContext) {}

  get reading(): ReadonlySet<Group> {
    return this.#reading;
  }

  /** Continues the transfers, and starts reads for queued watchers, up to the limit on concurrent reads. */
  startReads(): void {
    const { transfers, queue } = this.context;
    transfers.readNextPart(this.#reading);
    for (const watcher of queue.ready) {
      if (this.#reading.size >= limits.watch_reads_max) return;
      if (!queue.take(watcher)) continue;
      if (watcher.bundle.session.hasCapacity) this.#startRead(watcher, watcher.state.next);
      else holdBack(watcher, watcher.state.next - 1);
    }
  }

  receive(group: Group, reading: Reading): void {
    this.#reading.delete(group);
    if (reading.type === 'history' && reading.history.next_sub > 0) {
      return this.#transfer(group, reading.history.upTo + 1);
    }
    if (reading.type === 'history') this.#sendHistory(group, reading.history);
    else if (reading.type === 'page') this.#sendPage(group, reading.page);
    else for (const watcher of openWatchers(group)) this.context.sessions.cancelCompacted(watcher);
    this.context.reads.finish(group);
  }

  /** Watchers of a bundle that resume from the same revision share one read. An initial state is read alone. */
  #startRead(first: WatcherRecord, next: number): void {
    const { kv, rates, queue, reads } = this.context;
    const { bundle, initial } = first;
    const mayShare = (other: WatcherRecord): boolean =>
      needsRead(other) && other.state.next === next && other.initial === null && !rates.holdsBack(other);
    const watchers = initial === null ? [...bundle.watchers].filter(mayShare) : [first];
    const group = { bundle, next, watchers, tally: newTally() };
    let bytes_max: number = limits.watch_read_bytes;
    for (const watcher of watchers) {
      watcher.reading = true;
      queue.unthrottle(watcher);
      bytes_max = Math.min(bytes_max, rates.beginRead(watcher));
    }
    this.#reading.add(group);
    const portion = { bytes_max, tally: group.tally };
    const reading =
      initial === null
        ? reads.read(bundle, next, first.span, portion)
        : kv.page({ ranges: bundle.ranges, ...portion, ...initial }).then((page): Reading => ({ type: 'page', page }));
    reads.report(reading, (found) => ({ type: 'read', group, reading: found }));
  }

  /** The read has stopped inside a revision that is too large for one read. */
  #transfer(group: Group, revision: number): void {
    // The group keeps catching up, even if the live watchers have not reached this revision yet.
    for (const watcher of openWatchers(group)) watcher.state = { phase: 'catchingUp', next: revision };
    this.context.traffic.countUnsent(group, []);
    this.context.transfers.add({ ...group, next: revision });
  }

  #sendHistory(group: Group, history: History): void {
    const { sessions, traffic, reads } = this.context;
    const response = responseOf(group, history);
    const sent = response.watch_ids.length > 0 ? response.events : [];
    if (sent.length > 0) sessions.enqueueEvents(group.bundle, response);
    traffic.countUnsent(group, sent);
    reads.markSent(group, history.upTo);
  }

  /** Sends a page of the initial state to the group's only watcher. */
  #sendPage(group: Group, { kvs, more }: Page): void {
    const { traffic } = this.context;
    const [watcher] = openWatchers(group);
    if (watcher === undefined) return traffic.countUnsent(group, []);
    if (watcher.initial === null) return;
    const { session } = group.bundle;
    const { revision, after } = watcher.initial;
    const events = kvs.map(initialEvent);
    traffic.charge(session, { watch_ids: [watcher.id], events });
    traffic.countUnsent(group, events);
    session.enqueue(watchResponse([watcher.id], revision, { initial: true, more, events }));
    watcher.initial = more ? { revision, after: kvs.at(-1)?.key ?? after } : null;
  }
}

const initialEvent = (kv: KeyValue): WatchEvent => ({ event: { type: 'put', kv, cause: 'user' }, prev_kv: null });
