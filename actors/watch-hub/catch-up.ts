/** Watchers that are behind read their events from the store, a limited number at a time, until they are live. */
import { limits } from '../../common/limits.js';
import type { KeyValue } from '../../common/api/store-types.js';
import { type WatchEvent, watchResponse } from '../../common/api/watch-types.js';
import { advance } from '../../machines/watchers.js';
import type { History, Page } from '../../store/ports.js';
import type { Reading } from './messages.js';
import { endReading, markRead, openOf, readHistory, reportTo, responseOf } from './history-reads.js';
import type { Hub } from './hub-state.js';
import { cancelCompacted, holdBack, queueWatcher, sendEvents, waitForRate } from './sending.js';
import { enqueue, hasCapacity, isHalfFree } from './served-stream.js';
import type { Group, Session, WatcherRecord } from './session.js';
import { continueTransfers, queueTransfer } from './transfers.js';
import { countEvents, countUnsent } from './watch-traffic.js';
import { newTally } from '../../common/api/cost.js';

/** Starts reads for queued watchers, up to the limit on concurrent reads. */
export function startReads(hub: Hub): void {
  continueTransfers(hub);
  for (const watcher of hub.behind) {
    if (hub.reading.size >= limits.watch_reads_max) return;
    hub.behind.delete(watcher);
    if (watcher.state.phase !== 'catchingUp' || watcher.reading) continue;
    if (hub.rates.holdsBack(watcher)) waitForRate(hub, watcher);
    else if (hasCapacity(watcher.bundle.session)) startReading(hub, watcher, watcher.state.next);
    else holdBack(watcher, 0);
  }
}

/** Watchers of a bundle that resume from the same revision share one read and one response. */
function startReading(hub: Hub, first: WatcherRecord, next: number): void {
  const { bundle, initial } = first;
  const isAlike = (other: WatcherRecord): boolean => {
    const isDue = other.state.phase === 'catchingUp' && other.state.next === next && !other.reading;
    return isDue && other.initial === null && !hub.rates.holdsBack(other);
  };
  const watchers = initial === null ? [...bundle.watchers].filter(isAlike) : [first];
  const group = { bundle, next, watchers, tally: newTally() };
  let bytes_max: number = limits.watch_read_bytes;
  for (const watcher of watchers) {
    watcher.reading = true;
    hub.overRate.delete(watcher);
    bytes_max = Math.min(bytes_max, hub.rates.beginRead(watcher));
  }
  hub.reading.add(group);
  const portion = { bytes_max, tally: group.tally };
  const request = { ranges: bundle.ranges, ...portion };
  const reading =
    initial === null
      ? readHistory(hub, bundle, next, first.span, portion)
      : hub.ports.kv.page({ ...request, ...initial }).then((page): Reading => ({ type: 'page', page }));
  reportTo(hub, reading, (found) => ({ type: 'read', group, reading: found }));
}

export function receiveHistory(hub: Hub, group: Group, reading: Reading): void {
  hub.reading.delete(group);
  if (reading.type === 'history' && reading.history.next_sub > 0) {
    // The group keeps catching up, even if the live watchers have not reached this revision yet.
    for (const watcher of openOf(group)) watcher.state = { phase: 'catchingUp', next: reading.history.upTo + 1 };
    countUnsent(hub, group, []);
    queueTransfer(hub, { ...group, next: reading.history.upTo + 1 });
  } else {
    if (reading.type === 'history') sendHistory(hub, group, reading.history);
    if (reading.type === 'page' && openOf(group).length === 0) countUnsent(hub, group, []);
    for (const watcher of openOf(group)) {
      if (reading.type === 'compacted') cancelCompacted(hub, watcher);
      else if (reading.type === 'page') sendPage(hub, group, watcher, reading.page);
    }
    endReading(hub, group);
  }
  startReads(hub);
}

function sendPage(hub: Hub, group: Group, watcher: WatcherRecord, { kvs, more }: Page): void {
  if (watcher.initial === null) return;
  const { revision } = watcher.initial;
  const events = kvs.map(initialEvent);
  countEvents(hub, watcher.bundle.session, { watch_ids: [watcher.id], events });
  countUnsent(hub, group, events);
  enqueue(watcher.bundle.session, watchResponse([watcher.id], revision, { initial: true, more, events }));
  watcher.initial = more ? { revision, after: kvs.at(-1)?.key ?? watcher.initial.after } : null;
}

const initialEvent = (kv: KeyValue): WatchEvent => ({ event: { type: 'put', kv, cause: 'user' }, prev_kv: null });

function sendHistory(hub: Hub, group: Group, history: History): void {
  const { session, create } = group.bundle;
  const response = responseOf(group, history);
  if (response.events.length > 0 && response.watch_ids.length > 0) sendEvents(hub, session, create, response);
  countUnsent(hub, group, response.watch_ids.length > 0 ? response.events : []);
  markRead(hub, group, history.upTo);
}

/** Queues the watchers whose rates have tokens again, in the order in which they began to wait. */
export function releaseOverRate(hub: Hub): void {
  const waiting = [...hub.overRate];
  hub.overRate.clear();
  hub.rates.beginTurn();
  for (const watcher of waiting) queueWatcher(hub, watcher);
}

/** Queues the lagging watchers of a session, if its window has space again. */
export function releaseLagging(hub: Hub, session: Session): void {
  if (session.lagging.size === 0 || !isHalfFree(session)) return;
  for (const watcher of session.lagging) {
    watcher.state = advance(watcher.state, { type: 'windowOpened' });
    queueWatcher(hub, watcher);
  }
  session.lagging.clear();
}
