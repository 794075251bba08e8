/** Sends responses to a session's watchers, holds watchers back, and ends them. */
import type { StoreEvent } from '../../common/api/store-types.js';
import { type WatchResponse, watchResponse } from '../../common/api/watch-types.js';
import { advance } from '../../machines/watchers.js';
import { channelOf, headerNow, type Hub } from './hub-state.js';
import { enqueue, flush } from './served-stream.js';
import { type Bundle, fragmented, type Session, type WaitingRequest, type WatcherRecord } from './session.js';
import { denialOfOpen } from '../../machines/guard.js';
import { countEvents } from './watch-traffic.js';

export function sendEvents(hub: Hub, session: Session, create: Bundle['create'], response: WatchResponse): void {
  const { length } = response.watch_ids;
  hub.pace.receivers += length;
  countEvents(hub, session, response);
  hub.events += length * response.events.length;
  for (const part of fragmented(create, response)) enqueue(session, part);
}

/** Pauses a watcher whose window is full. Only the revision to resume from is kept. */
export function holdBack(watcher: WatcherRecord, delivered: number): void {
  watcher.state = advance(watcher.state, { type: 'windowFull', published: delivered });
  watcher.bundle.session.lagging.add(watcher);
}

export function queueWatcher(hub: Hub, watcher: WatcherRecord): void {
  if (watcher.state.phase !== 'catchingUp' || watcher.reading) return;
  if (hub.rates.holdsBack(watcher)) waitForRate(hub, watcher);
  else hub.behind.add(watcher);
}

export function waitForRate(hub: Hub, watcher: WatcherRecord): void {
  hub.overRate.add(watcher);
  hub.rates.keepTurn(watcher);
}

export const sees = ({ create: { filters } }: Bundle, { type }: StoreEvent): boolean =>
  filters.length === 0 || !filters.includes(type === 'put' ? 'noput' : 'nodelete');

/** A failed send leaves a gap, so the session ends and its client resumes elsewhere. */
export function flushOrEnd(hub: Hub, session: Session): void {
  if (session.outbox.length === 0 || session.blocked || session.ended) return;
  const cancel = (watcher: WatcherRecord, cancel_reason: string) => cancelWatcher(hub, watcher, { cancel_reason });
  if (!flush(session, headerNow(hub), cancel)) endSession(hub, session);
  flushOrEnd(hub, session);
}

export function cancelWatcher(hub: Hub, watcher: WatcherRecord, why: Partial<WatchResponse> = {}): void {
  enqueue(
    watcher.bundle.session,
    watchResponse([watcher.id], hub.ports.kv.applied.revision, { ...why, canceled: true }),
  );
  removeWatcher(hub, watcher);
}

/** Reports the oldest revision that can still be watched. */
export const cancelCompacted = (hub: Hub, watcher: WatcherRecord): void =>
  cancelWatcher(hub, watcher, { compact_revision: hub.ports.kv.applied.compact_revision });

/**
 * [safety] Called before each step of the hub. A change of rights is applied before any later event is, so a watcher
 * that has lost its right sees none of them.
 */
export function cancelDenied(hub: Hub): void {
  const { kv } = hub.ports;
  if (hub.sessions.size === 0 || hub.generation === kv.auth.generation) return;
  hub.generation = kv.auth.generation;
  for (const session of [...hub.sessions.values()]) {
    for (const watcher of [...session.watchers.values()]) {
      const denied = denialOfOpen(kv, watcher.principal, { op: 'watch.create', body: watcher.bundle });
      if (denied !== null) cancelWatcher(hub, watcher, { cancel_reason: denied.message });
    }
    flushOrEnd(hub, session);
  }
}

export function endSession(hub: Hub, session: Session): void {
  if (session.ended) return;
  session.ended = true;
  hub.sessions.delete(session.stream);
  for (const watcher of [...session.watchers.values()]) removeWatcher(hub, watcher);
  for (const waiting of session.waiting.splice(0)) releaseWaiting(hub, waiting);
  session.stream.close();
}

export function releaseWaiting(hub: Hub, { request }: WaitingRequest): void {
  if (request.type === 'create') hub.memory.remove(request.create, request.create.origin);
}

function removeWatcher(hub: Hub, watcher: WatcherRecord): void {
  const { bundle } = watcher;
  const { session } = bundle;
  if (watcher.state.phase !== 'closed') watcher.state = advance(watcher.state, { type: 'cancelled' });
  if (session.watchers.get(watcher.id) === watcher) hub.memory.remove(bundle.create, watcher.origin);
  session.watchers.delete(watcher.id);
  session.lagging.delete(watcher);
  session.notified.delete(watcher);
  hub.behind.delete(watcher);
  hub.overRate.delete(watcher);
  hub.rates.removeWatcher(watcher);
  bundle.watchers.delete(watcher);
  if (bundle.watchers.size > 0) return;
  session.bundles.delete(bundle.name);
  for (const range of bundle.ranges) channelOf(hub, bundle).index.remove(range, bundle);
}
