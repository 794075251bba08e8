/**
 * Transfers: a revision that is too large for one read goes from the store to its watchers part by part. Each part is a
 * fragment, sent as the window allows. If a watcher accepts no fragments, the encoded parts are joined first.
 */
import { eventsNotEncoded, type QuorateError, revisionTooLarge } from '../../common/api/errors.js';
import type { WatchResponse } from '../../common/api/watch-types.js';
import { invariant } from '../../common/base/invariant.js';
import { limits } from '../../common/limits.js';
import type { History } from '../../store/ports.js';
import type { LongResponse } from '../../transport/ports/client-api.js';
import { failIn } from '../shared/messages/dispatch.js';
import type { HubContext } from './context.js';
import { type HistoryReads, responseOf } from './history-reads.js';
import { postToHub, type Reading } from './messages.js';
import { type Group, openWatchers, type Session, type RevisionTransfer } from './session.js';
import type { Sessions } from './sessions.js';

interface TransfersContext extends Pick<HubContext, 'kv' | 'clock' | 'system' | 'status' | 'traffic'> {
  readonly sessions: Sessions;
  readonly reads: HistoryReads;
}

/** Space reserved in a message for everything but events, including the ids of a full stream's watchers. */
const HEAD_BYTES = 256 * 1024;

const readSameRevision = (a: Group, b: Group): boolean => a.bundle === b.bundle && a.next === b.next;

export class RevisionTransfers {
  /** In the order of their next turns. */
  readonly #all = new Set<RevisionTransfer>();
  /** The sessions that have a transfer under way. */
  readonly #busySessions = new Set<Session>();
  #isReadingPart = false;
  /** A transfer is assembling one response for watchers that accept no fragments. */
  #isJoining = false;

  constructor(private readonly context: TransfersContext) {}

  get all(): ReadonlySet<Group> {
    return this.#all;
  }

  /** Queues the transfer of revision `next` to the group, or adds its watchers to the same one in the queue. */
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
    // One that has begun needs space in the window, unless its parts are only being joined.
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

  /** Adds a part to the joined response, and sends that after the last part. */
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
