/** Watchers that are behind: a bounded number of them at a time read from the store, in turn, until they are live. */
import { QuorateError } from '../../machines/common/errors.js';
import { limits } from '../../machines/common/limits.js';
import type { KeyValue } from '../../machines/common/commands.js';
import { type WatchEvent, watchResponse } from '../../machines/common/watch-types.js';
import { advance } from '../../machines/watchers.js';
import type { History, Page } from '../../store/ports.js';
import { failIn, postIfOpen } from '../dispatch.js';
import type { Reading } from '../messages.js';
import { flushOrEnd, holdBack, removeWatcher, seenBy, sendEvents } from './delivery.js';
import { channelOf, type Hub } from './hub-state.js';
import { hasCapacity, type WatcherRecord, enqueue } from './session.js';

export function queueWatcher(hub: Hub, watcher: WatcherRecord): void {
  if (watcher.state.phase === 'catchingUp' && !watcher.reading) hub.behind.add(watcher);
}

/** Starts reads for queued watchers, up to the limit on concurrent reads. */
export function startReads(hub: Hub): void {
  // [safety] The store must have all that the live watchers were sent.
  if (hub.behind.size > 0 && hub.ahead.applied > hub.applied) {
    return postIfOpen(hub.system, 'state', { type: 'flushRequested' });
  }
  for (const watcher of hub.behind) {
    if (hub.reading >= limits.watch_reads_max) return;
    hub.behind.delete(watcher);
    if (watcher.state.phase !== 'catchingUp' || watcher.reading) continue;
    if (hasCapacity(watcher.bundle.session)) startReading(hub, watcher, watcher.state.next);
    else holdBack(watcher, 0);
  }
}

function startReading(hub: Hub, watcher: WatcherRecord, next: number): void {
  watcher.reading = true;
  hub.reading++;
  const done = (reading: Reading): void => postIfOpen(hub.system, 'watchHub', { type: 'read', row: watcher, reading });
  read(hub, watcher, next).then(done, (error: unknown) => {
    const gone = error instanceof QuorateError && error.code === 'OutOfRange';
    if (gone) done({ type: 'compacted' });
    else failIn(hub.system, 'watchHub')(error);
  });
}

async function read(hub: Hub, { initial, bundle }: WatcherRecord, next: number): Promise<Reading> {
  const { kv } = hub.ports;
  const { ranges, create } = bundle;
  const bytes_max = limits.watch_read_bytes;
  if (initial !== null) return { type: 'page', page: await kv.page({ ranges, ...initial, bytes_max }) };
  const request = { ranges, from: next, prev_kv: create.prev_kv, bytes_max };
  return { type: 'history', history: await kv.history({ ...request, revisions_max: limits.watch_read_revisions }) };
}

export function receiveHistory(hub: Hub, watcher: WatcherRecord, reading: Reading): void {
  watcher.reading = false;
  hub.reading--;
  const { session } = watcher.bundle;
  if (watcher.state.phase !== 'closed') {
    watcher.responded_ms = hub.ports.clock.now_ms();
    if (reading.type === 'compacted') cancelCompacted(hub, watcher);
    else if (reading.type === 'page') sendPage(watcher, reading.page);
    else sendHistory(hub, watcher, reading.history);
    flushOrEnd(hub, session);
    // An acknowledgement may have come during the read, and only an acknowledgement requeues `lagging` watchers.
    queueWatcher(hub, watcher);
  }
  startReads(hub);
}

function sendPage(watcher: WatcherRecord, { kvs, more }: Page): void {
  if (watcher.initial === null) return;
  const { revision } = watcher.initial;
  const events = kvs.map(initialEvent);
  enqueue(watcher.bundle.session, watchResponse([watcher.id], revision, { initial: true, more, events }));
  watcher.initial = more ? { revision, after: kvs.at(-1)?.key ?? watcher.initial.after } : null;
}

const initialEvent = (kv: KeyValue): WatchEvent => ({ event: { type: 'put', kv, cause: 'user' }, prev_kv: null });

function sendHistory(hub: Hub, watcher: WatcherRecord, { revisions, upTo, revision }: History): void {
  const { bundle } = watcher;
  const events = revisions.flatMap((each) => each.events).filter((event) => seenBy(bundle, event));
  if (events.length > 0) {
    const store_revision = revision > upTo ? revision : 0;
    sendEvents(hub, bundle.session, bundle.create, watchResponse([watcher.id], upTo, { events, store_revision }));
  }
  watcher.state = advance(watcher.state, { type: 'caughtUp', upTo, published: channelOf(hub, bundle).settled });
}

/** Cancels the watcher and reports the oldest revision that can still be watched. */
export function cancelCompacted(hub: Hub, watcher: WatcherRecord): void {
  const { status } = hub.ports.kv;
  watcher.state = { phase: 'closed', reason: 'compacted', compact_revision: status.compact_revision };
  const rest = { canceled: true, compact_revision: status.compact_revision };
  enqueue(watcher.bundle.session, watchResponse([watcher.id], status.revision, rest));
  removeWatcher(hub, watcher);
}

/** Resumes lagging watchers once the window has space again. */
export function releaseLagging(hub: Hub, watchers: Set<WatcherRecord>): void {
  for (const watcher of watchers) {
    watcher.state = advance(watcher.state, { type: 'windowOpened' });
    queueWatcher(hub, watcher);
  }
  watchers.clear();
  startReads(hub);
}
