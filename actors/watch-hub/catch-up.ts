/**
 * Watchers that are behind read their events from the store, a limited number at a time, until they are *live*: until
 * they get new events straight from memory.
 *
 * A *bundle* is those watchers of one client's stream (its *session*) that have the same ranges and options. A *group*
 * is those watchers of a bundle that resume from the same revision, and `CatchUp` makes one read for each group. If a
 * revision is too large for one read, the group becomes a *transfer*, and `RevisionTransfers` sends it part by part.
 * watch-hub.ts explains why no event is missed.
 */
import { newTally } from '../../common/api/cost.js';
import { eventsNotEncoded, QuorateError, revisionTooLarge } from '../../common/api/errors.js';
import type { KeyValue } from '../../common/api/store-types.js';
import { type WatchEvent, watchResponse, type WatchResponse } from '../../common/api/watch-types.js';
import { check } from '../../common/base/assertions.js';
import { invariant } from '../../common/base/invariant.js';
import { limits } from '../../common/limits.js';
import { advance } from '../../machines/watchers.js';
import type { History, HistoryRequest, Page } from '../../store/ports.js';
import type { LongResponse } from '../../transport/ports/client-api.js';
import { failIn } from '../shared/messages/dispatch.js';
import { type HubContext, type HubMessage, postToHub, type Reading } from './context.js';
import {
  type Bundle,
  type Group,
  holdBack,
  needsRead,
  openWatchers,
  passesFilters,
  type RevisionTransfer,
  type HubSession,
  type Span,
  type WatcherRecord,
} from './session.js';
import type { Sessions } from './sessions.js';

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
    const continuesHere = ({ state }: WatcherRecord) => state.phase === 'catchingUp' && state.next === group.next;
    check(openWatchers(group).every(continuesHere), 'a watcher gets no events from its channel during a read');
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
    const from = sent[0]?.event.kv.mod_revision ?? Infinity;
    check(from >= group.next, 'a read repeats no event that its watchers were sent', { from, next: group.next });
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

interface HistoryReadsContext extends Pick<HubContext, 'kv' | 'clock' | 'system' | 'channels' | 'queue'> {
  readonly sessions: Sessions;
}

/** The steps of a read that groups and transfers share. */
export class HistoryReads {
  constructor(private readonly context: HistoryReadsContext) {}

  /**
   * Reads from revision `from` on. `span` is the part of a large revision that has the watchers' events. A read that
   * starts before that revision stops short of it, and a read that starts at it reads only the span.
   */
  async read(
    bundle: Bundle,
    from: number,
    span: Span | null,
    portion?: Pick<HistoryRequest, 'bytes_max' | 'tally'>,
  ): Promise<Reading> {
    const history = await this.context.kv.history({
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

  /** Sends the hub the outcome of a read. */
  report(reading: Promise<Reading>, messageOf: (found: Reading) => HubMessage): void {
    const { system } = this.context;
    const done = (found: Reading): void => postToHub(system, messageOf(found));
    reading.then(done, (error: unknown) => {
      if (error instanceof QuorateError && error.code === 'OutOfRange') done({ type: 'compacted' });
      else failIn(system, 'watchHub', 'readHistory')(error);
    });
  }

  /** All events up to this revision were sent to the group. Its watchers go live if they have reached their channel. */
  markSent({ bundle, watchers }: Group, upTo: number): void {
    const published = this.context.channels.of(bundle).receiversChosen;
    for (const watcher of watchers) watcher.state = advance(watcher.state, { type: 'caughtUp', upTo, published });
  }

  /** Sends what the read has put into the outbox. Watchers that are still behind read again. */
  finish({ bundle, watchers }: Group): void {
    const { sessions, clock, queue } = this.context;
    sessions.flushOrEnd(bundle.session);
    for (const watcher of watchers) {
      watcher.reading = false;
      watcher.responded_ms = clock.now_ms();
      queue.add(watcher);
    }
  }
}

/** As in etcd, a change is addressed by its revision, `main`, and its position within that revision, `sub`. */
function boundsOf(from: number, span: Span | null): Pick<HistoryRequest, 'sub' | 'before'> {
  if (span === null || span.revision < from) return {};
  if (span.revision > from) return { before: { main: span.revision, sub: 0 } };
  return { sub: span.from, before: span.to === Infinity ? { main: from + 1, sub: 0 } : { main: from, sub: span.to } };
}

/** If the read has stopped inside a revision, the response is a fragment of that revision. */
function responseOf(group: Group, { revisions, upTo, revision, next_sub }: History): WatchResponse {
  const events = revisions.flatMap((each) => each.events).filter(({ event }) => passesFilters(group.bundle, event));
  const ids = openWatchers(group).map(({ id }) => id);
  const fragment = next_sub > 0;
  const last = fragment ? upTo + 1 : upTo;
  return watchResponse(ids, last, { events, fragment, store_revision: revision > last ? revision : 0 });
}

interface TransfersContext extends Pick<HubContext, 'kv' | 'clock' | 'system' | 'status' | 'traffic'> {
  readonly sessions: Sessions;
  readonly reads: HistoryReads;
}

/** Space reserved in a message for everything but events, including the ids of a full stream's watchers. */
const HEAD_BYTES = 256 * 1024;

const readSameRevision = (a: Group, b: Group): boolean => a.bundle === b.bundle && a.next === b.next;

/**
 * A revision that is too large for one read goes from the store to its watchers part by part. Each part is a
 * fragment, sent as the window allows. If a watcher accepts no fragments, the encoded parts are joined first.
 */
export class RevisionTransfers {
  /** In the order of their next turns. */
  readonly #all = new Set<RevisionTransfer>();
  /** The sessions that have a transfer under way. */
  readonly #busySessions = new Set<HubSession>();
  #isReadingPart = false;
  /** A transfer is assembling one response for watchers that accept no fragments. */
  #isJoining = false;

  constructor(private readonly context: TransfersContext) {}

  get all(): ReadonlySet<Group> {
    return this.#all;
  }

  /** Queues the transfer of revision `next` to the group, or adds its watchers to an identical queued transfer. */
  add(group: Group): void {
    const { watchers, next: revision } = group;
    for (const other of this.#all) {
      if (other.phase !== 'queued' || !readSameRevision(other, group)) continue;
      other.watchers = [...other.watchers, ...watchers];
      return;
    }
    const known = watchers[0]?.span;
    const rest = known?.revision === revision ? known : { revision, from: 0, to: Infinity };
    this.#all.add({ ...group, rest, phase: 'queued', hasEvents: false, whole: null });
  }

  /** Reads the next part of one transfer. Transfers take turns, and leave half of the window to other watchers. */
  readNextPart(catchingUp: ReadonlySet<Group>): void {
    if (this.#isReadingPart) return;
    for (const transfer of this.#all) {
      if (transfer.phase === 'sending') continue;
      if (transfer.watchers.every(({ state }) => state.phase === 'closed')) this.#end(transfer);
      else if (this.#mayRead(transfer, catchingUp)) return this.#readPart(transfer);
    }
  }

  receivePart(transfer: RevisionTransfer, reading: Reading): void {
    invariant(transfer.phase === 'reading', 'a transfer gets only the part that it is reading', transfer.phase);
    const { sessions } = this.context;
    this.#isReadingPart = false;
    transfer.phase = 'idle';
    if (reading.type === 'history') this.#sendPart(transfer, reading.history);
    else for (const watcher of openWatchers(transfer)) sessions.cancelCompacted(watcher);
    sessions.flushOrEnd(transfer.bundle.session);
  }

  /** The joined response has been sent. `bytes` is 0 if a part of it was lost. */
  responseSent(transfer: RevisionTransfer, bytes: number): void {
    const { session } = transfer.bundle;
    session.endLongMessage(bytes);
    if (bytes === 0) this.context.sessions.end(session);
    this.#complete(transfer);
  }

  /** Whether the transfer may read its next part now. `catchingUp` has the groups whose reads are in progress. */
  #mayRead(transfer: RevisionTransfer, catchingUp: ReadonlySet<Group>): boolean {
    const { session, create } = transfer.bundle;
    // A transfer that has begun needs space in the window, unless its parts are only being joined.
    if (transfer.phase !== 'queued') return transfer.whole !== null || session.isHalfFree;
    // Memory is bounded because a stream has one transfer at a time, and a member joins one response at a time.
    if (this.#busySessions.has(session) || (this.#isJoining && !create.fragment) || !session.isHalfFree) return false;
    // A mass delete is in memory until it is flushed, and its response may be as large again.
    if (this.context.kv.unflushed_bytes > limits.unflushed_bytes_max) return false;
    // Wait for similar groups that are still reading: they will reach the same revision, and can share the transfer.
    return ![...catchingUp].some((group) => readSameRevision(group, transfer));
  }

  #begin(transfer: RevisionTransfer): void {
    const { session, create } = transfer.bundle;
    this.#busySessions.add(session);
    if (create.fragment) return;
    this.#isJoining = true;
    transfer.whole = session.stream.beginResponse();
  }

  #readPart(transfer: RevisionTransfer): void {
    const { clock, reads } = this.context;
    const { bundle, rest } = transfer;
    if (transfer.phase === 'queued') this.#begin(transfer);
    transfer.phase = 'reading';
    this.#isReadingPart = true;
    // The transfer moves to the end of the line.
    this.#all.delete(transfer);
    this.#all.add(transfer);
    const nextTurn = new Promise<void>((resolve) => clock.soon(resolve));
    const reading = nextTurn.then(() => reads.read(bundle, rest.revision, rest));
    reads.report(reading, (found) => ({ type: 'partRead', transfer, reading: found }));
  }

  #sendPart(transfer: RevisionTransfer, history: History): void {
    const { bundle, whole } = transfer;
    const response = responseOf(transfer, history);
    if (response.watch_ids.length === 0) return;
    const isLast = !response.fragment;
    transfer.rest = { ...transfer.rest, from: history.next_sub };
    transfer.hasEvents ||= response.events.length > 0;
    if (whole !== null && transfer.hasEvents) return this.#join(transfer, whole, response);
    // The last part is sent even without events, because it completes the earlier fragments.
    const isNeeded = isLast ? transfer.hasEvents : response.events.length > 0;
    if (isNeeded) this.context.sessions.enqueueEvents(bundle, response);
    if (isLast) this.#complete(transfer);
  }

  /** Adds a part to the joined response, and sends the response after the last part. */
  #join(transfer: RevisionTransfer, whole: LongResponse, response: WatchResponse): void {
    const { sessions, traffic, status, system } = this.context;
    const { session } = transfer.bundle;
    const error = tryAdd(whole, response);
    if (error !== null) {
      for (const watcher of openWatchers(transfer)) sessions.cancel(watcher, { cancel_reason: error.message });
      return;
    }
    traffic.countEvents(session, response);
    if (response.fragment) return;
    transfer.phase = 'sending';
    whole
      .send(session.beginLongMessage(status.header(), { ...response, events: [] }))
      .then(
        (bytes) => postToHub(system, { type: 'responseSent', transfer, bytes }),
        failIn(system, 'watchHub', 'sendResponse'),
      );
  }

  #complete(transfer: RevisionTransfer): void {
    this.context.reads.markSent(transfer, transfer.next);
    this.#end(transfer);
  }

  #end(transfer: RevisionTransfer): void {
    this.#all.delete(transfer);
    if (transfer.phase !== 'queued') this.#busySessions.delete(transfer.bundle.session);
    if (transfer.whole !== null) this.#isJoining = false;
    this.context.reads.finish(transfer);
  }
}

/** Returns an error if the events cannot be encoded, or make the response too large. */
function tryAdd(whole: LongResponse, { events, revision }: WatchResponse): QuorateError | null {
  try {
    const fits = whole.add(events) + HEAD_BYTES <= limits.answer_bytes_max;
    return fits ? null : revisionTooLarge(revision, limits.answer_bytes_max, 'watch it with fragment');
  } catch (error) {
    return eventsNotEncoded(error);
  }
}
