/** Watchers that are behind: a bounded number of them at a time read from the store, in turn, until they are live. */
import { limits } from '../../common/limits.js';
import type { KeyValue } from '../../common/api/store-types.js';
import { type WatchEvent, watchResponse } from '../../common/api/watch-types.js';
import { advance } from '../../machines/watchers.js';
import type { History, Page } from '../../store/ports.js';
import { postIfOpen } from '../dispatch.js';
import type { Reading } from './messages.js';
import { endReading, markRead, openOf, readHistory, reportTo, responseOf } from './history-reads.js';
import type { Hub } from './hub-state.js';
import { cancelCompacted, holdBack, queueWatcher, sendEvents } from './sending.js';
import { enqueue, hasCapacity, isHalfFree } from './served-stream.js';
import type { Group, Session, WatcherRecord } from './session.js';
import { continueTransfers, queueTransfer } from './transfers.js';
import { countEvents } from './watch-traffic.js';

/** Starts reads for queued watchers, up to the limit on concurrent reads. */
export function startReads(hub: Hub): void {
  continueTransfers(hub);
  // [safety] The store must have all that the live watchers were sent.
  if (hub.behind.size > 0 && hub.ahead.index > hub.flushed) {
    return postIfOpen(hub.system, 'state', { type: 'flushRequested' });
  }
  for (const watcher of hub.behind) {
    if (hub.reading.size >= limits.watch_reads_max) return;
    hub.behind.delete(watcher);
    if (watcher.state.phase !== 'catchingUp' || watcher.reading) continue;
    if (hasCapacity(watcher.bundle.session)) startReading(hub, watcher, watcher.state.next);
    else holdBack(watcher, 0);
  }
}

/** The watchers of a bundle that go on from the same revision share the read, and its response. */
function startReading(hub: Hub, first: WatcherRecord, next: number): void {
  const { bundle, initial } = first;
  const isAlike = ({ state, reading, initial: own }: WatcherRecord): boolean =>
    state.phase === 'catchingUp' && state.next === next && !reading && own === null;
  const group = { bundle, next, watchers: initial === null ? [...bundle.watchers].filter(isAlike) : [first] };
  for (const watcher of group.watchers) watcher.reading = true;
  hub.reading.add(group);
  const request = { ranges: bundle.ranges, bytes_max: limits.watch_read_bytes };
  const reading =
    initial === null
      ? readHistory(hub, bundle, next, first.span)
      : hub.ports.kv.page({ ...request, ...initial }).then((page): Reading => ({ type: 'page', page }));
  reportTo(hub, reading, (found) => ({ type: 'read', group, reading: found }));
}

export function receiveHistory(hub: Hub, group: Group, reading: Reading): void {
  hub.reading.delete(group);
  if (reading.type === 'history' && reading.history.next_sub > 0) {
    // It stays behind, even where the live watchers have not come as far as this revision.
    for (const watcher of openOf(group)) watcher.state = { phase: 'catchingUp', next: reading.history.upTo + 1 };
    queueTransfer(hub, { ...group, next: reading.history.upTo + 1 });
  } else {
    if (reading.type === 'history') sendHistory(hub, group, reading.history);
    for (const watcher of openOf(group)) {
      if (reading.type === 'compacted') cancelCompacted(hub, watcher);
      else if (reading.type === 'page') sendPage(hub, watcher, reading.page);
    }
    endReading(hub, group);
  }
  startReads(hub);
}

function sendPage(hub: Hub, watcher: WatcherRecord, { kvs, more }: Page): void {
  if (watcher.initial === null) return;
  const { revision } = watcher.initial;
  const events = kvs.map(initialEvent);
  countEvents(hub, watcher.bundle.session, { watch_ids: [watcher.id], events });
  enqueue(watcher.bundle.session, watchResponse([watcher.id], revision, { initial: true, more, events }));
  watcher.initial = more ? { revision, after: kvs.at(-1)?.key ?? watcher.initial.after } : null;
}

const initialEvent = (kv: KeyValue): WatchEvent => ({ event: { type: 'put', kv, cause: 'user' }, prev_kv: null });

function sendHistory(hub: Hub, group: Group, history: History): void {
  const { session, create } = group.bundle;
  const response = responseOf(group, history);
  if (response.events.length > 0 && response.watch_ids.length > 0) sendEvents(hub, session, create, response);
  markRead(hub, group, history.upTo);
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
