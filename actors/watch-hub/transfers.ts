/**
 * Transfers: a revision that is too large for one read goes from the store to its watchers part by part. Each part is a
 * fragment, sent as the window allows. If a watcher accepts no fragments, the encoded parts are joined first.
 */
import { eventsNotEncoded, type QuorateError, revisionTooLarge } from '../../common/api/errors.js';
import { limits } from '../../common/limits.js';
import type { WatchResponse } from '../../common/api/watch-types.js';
import type { History } from '../../store/ports.js';
import type { LongResponse } from '../../transport/ports/client-api.js';
import { failIn } from '../shared/messages/dispatch.js';
import { type Reading, postToHub } from './messages.js';
import { endReading, markRead, openOf, readHistory, reportTo, responseOf } from './history-reads.js';
import { headerNow, type Hub } from './hub-state.js';
import { cancelCompacted, cancelWatcher, endSession, flushOrEnd, sendEvents } from './sending.js';
import { isHalfFree, nextMessage, noteSent } from './served-stream.js';
import type { Group, Transfer } from './session.js';
import { countEvents } from './watch-traffic.js';

/** Space reserved in a message for everything but events, including the ids of a full stream's watchers. */
const HEAD_BYTES = 256 * 1024;

const areAlike = (a: Group, b: Group): boolean => a.bundle === b.bundle && a.next === b.next;

export function queueTransfer(hub: Hub, group: Group): void {
  const { watchers, next: revision } = group;
  for (const other of hub.transfers) {
    if (other.phase !== 'queued' || !areAlike(other, group)) continue;
    other.watchers = [...other.watchers, ...watchers];
    return;
  }
  const known = watchers[0]?.span;
  const rest = known?.revision === revision ? known : { revision, from: 0, to: Infinity };
  hub.transfers.add({ ...group, rest, phase: 'queued', hasEvents: false, whole: null });
}

/** Reads the next part of one transfer. Transfers take turns, and leave half of the window to other watchers. */
export function continueTransfers(hub: Hub): void {
  if (hub.readingPart) return;
  for (const transfer of hub.transfers) {
    const { bundle, phase, rest } = transfer;
    if (phase === 'sending') continue;
    if (transfer.watchers.every(({ state }) => state.phase === 'closed')) {
      end(hub, transfer);
      continue;
    }
    const mayRead =
      phase === 'queued' ? mayBegin(hub, transfer) : transfer.whole !== null || isHalfFree(bundle.session);
    if (!mayRead) continue;
    if (phase === 'queued') begin(hub, transfer);
    transfer.phase = 'reading';
    hub.readingPart = true;
    // The transfer moves to the end of the line.
    hub.transfers.delete(transfer);
    hub.transfers.add(transfer);
    const turn = new Promise<void>((resolve) => hub.ports.clock.soon(resolve));
    const reading = turn.then(() => readHistory(hub, bundle, rest.revision, rest));
    return reportTo(hub, reading, (found) => ({ type: 'partRead', transfer, reading: found }));
  }
}

/** Memory is bounded because a stream has one transfer at a time, and a member joins one response at a time. */
function mayBegin(hub: Hub, transfer: Transfer): boolean {
  const { session, create } = transfer.bundle;
  if (session.transferring || (hub.joiningResponse && !create.fragment) || !isHalfFree(session)) return false;
  // A mass delete is in memory until it is flushed, and its response may be as large again.
  if (hub.ports.kv.unflushed_bytes > limits.unflushed_bytes_max) return false;
  // Wait for similar groups that are still reading: they will reach the same revision, and can share the transfer.
  return ![...hub.reading].some((group) => areAlike(group, transfer));
}

function begin(hub: Hub, transfer: Transfer): void {
  const { session, create } = transfer.bundle;
  session.transferring = true;
  if (create.fragment) return;
  hub.joiningResponse = true;
  transfer.whole = session.stream.beginResponse();
}

function end(hub: Hub, transfer: Transfer): void {
  hub.transfers.delete(transfer);
  if (transfer.phase !== 'queued') transfer.bundle.session.transferring = false;
  if (transfer.whole !== null) hub.joiningResponse = false;
  endReading(hub, transfer);
}

export function receivePart(hub: Hub, transfer: Transfer, reading: Reading): void {
  hub.readingPart = false;
  transfer.phase = 'idle';
  if (reading.type === 'history') takePart(hub, transfer, reading.history);
  else for (const watcher of openOf(transfer)) cancelCompacted(hub, watcher);
  flushOrEnd(hub, transfer.bundle.session);
}

function takePart(hub: Hub, transfer: Transfer, history: History): void {
  const { bundle, whole } = transfer;
  const response = responseOf(transfer, history);
  const { events, fragment, watch_ids } = response;
  if (watch_ids.length === 0) return;
  transfer.rest = { ...transfer.rest, from: history.next_sub };
  transfer.hasEvents ||= events.length > 0;
  if (whole !== null && transfer.hasEvents) return join(hub, transfer, whole, response);
  if (fragment ? events.length > 0 : transfer.hasEvents) sendEvents(hub, bundle.session, bundle.create, response);
  if (!fragment) complete(hub, transfer);
}

function complete(hub: Hub, transfer: Transfer): void {
  markRead(hub, transfer, transfer.next);
  end(hub, transfer);
}

function join(hub: Hub, transfer: Transfer, whole: LongResponse, response: WatchResponse): void {
  const { session } = transfer.bundle;
  const refusal = add(whole, response);
  if (refusal !== null) {
    for (const watcher of openOf(transfer)) cancelWatcher(hub, watcher, { cancel_reason: refusal.message });
    return;
  }
  countEvents(hub, session, response);
  hub.events += response.watch_ids.length * response.events.length;
  if (response.fragment) return;
  transfer.phase = 'sending';
  session.blocked = true;
  whole
    .send(nextMessage(session, headerNow(hub), [{ ...response, events: [] }]))
    .then((bytes) => postToHub(hub.system, { type: 'responseSent', transfer, bytes }), failIn(hub.system, 'watchHub'));
}

function add(whole: LongResponse, { events, revision }: WatchResponse): QuorateError | null {
  try {
    const fits = whole.add(events) + HEAD_BYTES <= limits.answer_bytes_max;
    return fits ? null : revisionTooLarge(revision, limits.answer_bytes_max, 'watch it with fragment');
  } catch (error) {
    return eventsNotEncoded(error);
  }
}

/** The joined response has been sent. `bytes` is 0 if a part of it was lost. */
export function noteResponseSent(hub: Hub, transfer: Transfer, bytes: number): void {
  const { session } = transfer.bundle;
  session.blocked = false;
  // The pieces were paced, so they take no space in the window of a client that does not acknowledge.
  noteSent(session, session.acknowledges ? bytes : 0);
  if (bytes === 0) endSession(hub, session);
  complete(hub, transfer);
}
