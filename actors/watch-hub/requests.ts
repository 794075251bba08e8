/** Handles the requests on a watch stream: create, cancel, progress, acknowledge and end. */
import { errors, NO_MEMORY_FOR_WATCHER } from '../../common/api/errors.js';
import { unreachable } from '../../common/base/invariant.js';
import { limits } from '../../common/limits.js';
import {
  assignId,
  type KeyRange,
  NO_WATCH_ID,
  type WatchCreate,
  type WatchRequest,
  watchResponse,
} from '../../common/api/watch-types.js';
import { normalize, toName } from '../../common/api/ranges.js';
import { newWatcher, hasBegun } from '../../machines/watchers.js';
import { EMPTY, isEmptyRange } from '../../common/base/bytes.js';
import { indexOf, type Principal } from '../../common/api/principal.js';
import { denial } from '../../machines/guard.js';
import { isFetchingState } from '../shared/views/raft.js';
import { startReads, releaseLagging } from './catch-up.js';
import { cancelWatcher, endSession, flushOrEnd, queueWatcher, releaseWaiting } from './sending.js';
import { channelOf, type Hub } from './hub-state.js';
import { acknowledge, refusalByStream, refusalOf, enqueue } from './served-stream.js';
import type { Bundle, WaitingRequest, WatcherRecord, Session } from './session.js';
import { countCreate } from './watch-traffic.js';

/** Requests are handled in order, except `acknowledge` and `end`, which need no store and never wait. */
export function receiveRequest(hub: Hub, session: Session, request: WatchRequest, principal: Principal): void {
  if (request.type === 'acknowledge' || request.type === 'end') return answer(hub, session, request, principal);
  const index = Math.max(indexNeeded(hub, request), indexOf(principal));
  if (session.waiting.length === 0 && index <= hub.applied.index) return answer(hub, session, request, principal);
  if (session.waiting.length >= limits.watchers_per_session_max) return endSession(hub, session);
  const queued = request.type === 'create' ? reserve(hub, request.create, principal) : request;
  session.waiting.push({ request: queued, principal, index });
}

/** A refusal waits too, because a client that chooses no ids matches responses by their order. */
function reserve(hub: Hub, create: WatchCreate, principal: Principal): WaitingRequest['request'] {
  if (hub.memory.admits(create)) {
    hub.memory.add(create, create.origin);
    return { type: 'create', create };
  }
  countCreate(hub, create, principal, true);
  return { type: 'noMemory', create: { ...create, ranges: [], filters: [], initial_after: EMPTY } };
}

/**
 * [safety] No watcher starts on a state older than what the client has seen, or what this member served before it
 * restarted. Otherwise "now" would be in the past, and compacted revisions would still be there.
 */
function indexNeeded(hub: Hub, request: WatchRequest): number {
  if (request.type !== 'create') return 0;
  // While a snapshot is being fetched, the next index to be applied is the snapshot's.
  const fetched = isFetchingState(hub.system) ? hub.applied.index + 1 : 0;
  return Math.max(hub.committed, fetched, request.create.after_index);
}

/** Handles the requests that waited for the state to reach their index. */
export function answerWaiting(hub: Hub): void {
  for (const session of hub.sessions.values()) {
    while (!session.ended && session.waiting.length > 0) {
      const [first] = session.waiting;
      if (first === undefined || first.index > hub.applied.index) break;
      session.waiting.shift();
      releaseWaiting(hub, first);
      answer(hub, session, first.request, first.principal);
    }
  }
}

function answer(hub: Hub, session: Session, request: WaitingRequest['request'], principal: Principal): void {
  switch (request.type) {
    case 'create':
      createWatcher(hub, session, request.create, principal);
      break;
    case 'noMemory':
      enqueue(
        session,
        refusalOf(session, request.create, hub.ports.kv.applied.revision, { cancel_reason: NO_MEMORY_FOR_WATCHER }),
      );
      break;
    case 'cancel': {
      // As in etcd, an unknown id gets no response.
      const watcher = session.watchers.get(request.watch_id);
      if (watcher !== undefined) cancelWatcher(hub, watcher);
      break;
    }
    case 'progress':
      session.progressRequested = true;
      sendProgress(hub, session);
      break;
    case 'acknowledge':
      acknowledge(session, request.number);
      releaseLagging(hub, session);
      startReads(hub);
      break;
    case 'end':
      return endSession(hub, session);
    default:
      return unreachable(request);
  }
  flushOrEnd(hub, session);
}

function createWatcher(hub: Hub, session: Session, create: WatchCreate, principal: Principal): void {
  const { applied } = hub.ports.kv;
  const refused =
    denial(hub.ports.kv, principal, { op: 'watch.create', body: create })?.message ??
    reasonAgainst(hub, session, create) ??
    hub.rates.refusalOfWatcher(principal, normalize(create.ranges), beginsInPast(hub, create))?.message ??
    null;
  countCreate(hub, create, principal, refused !== null);
  if (refused !== null)
    return enqueue(session, refusalOf(session, create, applied.revision, { cancel_reason: refused }));
  const id = assignId(session, create.watch_id);
  enqueue(session, watchResponse([id], applied.revision, { created: true }));
  const start = create.start_revision === 0 ? applied.revision : create.start_revision;
  const first = create.start_revision === 0 || create.initial_state ? start + 1 : start;
  // Checks `start`, not `first`: an initial state is read at that revision, so it must not be compacted.
  if (create.start_revision !== 0 && start < applied.compact_revision) {
    const rest = { canceled: true, compact_revision: applied.compact_revision };
    return enqueue(session, watchResponse([id], applied.revision, rest));
  }
  addWatcher(hub, session, create, principal, id, first);
  startReads(hub);
}

const beginsInPast = (hub: Hub, { initial_state, start_revision }: WatchCreate): boolean =>
  initial_state || (start_revision > 0 && start_revision <= hub.ports.kv.applied.revision);

function addWatcher(
  hub: Hub,
  session: Session,
  create: WatchCreate,
  principal: Principal,
  id: number,
  first: number,
): void {
  const bundle = bundleFor(hub, session, create);
  const initialState = newWatcher(first, channelOf(hub, bundle).settled);
  const watcher: WatcherRecord = {
    id,
    principal,
    origin: create.origin,
    bundle,
    created_revision: hub.ports.kv.applied.revision,
    state: create.initial_state ? { phase: 'catchingUp', next: first } : initialState,
    initial: create.initial_state ? { revision: first - 1, after: create.initial_after } : null,
    reading: false,
    span: null,
    responded_ms: hub.ports.clock.now_ms(),
  };
  hub.rates.addWatcher(watcher, beginsInPast(hub, create));
  hub.memory.add(bundle.create, watcher.origin);
  bundle.watchers.add(watcher);
  session.watchers.set(id, watcher);
  if (create.progress_notify) session.notified.add(watcher);
  queueWatcher(hub, watcher);
}

function reasonAgainst(hub: Hub, session: Session, create: WatchCreate): string | null {
  if (hub.chart.snapshot.hasTag('learner')) return errors.NotSupportedForLearner.message;
  if (create.ranges.some(isEmptyRange)) return 'mvcc: watcher range is empty';
  if (create.start_revision < 0) return errors.Compacted.message;
  if (create.initial_state && create.start_revision > hub.ports.kv.applied.revision) return errors.FutureRev.message;
  return refusalByStream(session, create) ?? (hub.memory.admits(create) ? null : NO_MEMORY_FOR_WATCHER);
}

function bundleFor(hub: Hub, session: Session, create: WatchCreate): Bundle {
  const ranges = normalize(create.ranges);
  const name = bundleName(ranges, create);
  const known = session.bundles.get(name);
  if (known !== undefined) return known;
  const bundle: Bundle = { session, name, ranges, create, watchers: new Set() };
  session.bundles.set(name, bundle);
  for (const range of ranges) channelOf(hub, bundle).index.add(range, bundle);
  return bundle;
}

/** [safety] The lengths are included so that different ranges never get the same name, whatever their keys contain. */
function bundleName(ranges: readonly KeyRange[], { prev_kv, fragment, filters }: WatchCreate): string {
  const options = [prev_kv, fragment, filters.includes('noput'), filters.includes('nodelete')].map(Number).join('');
  const bounds = ranges.flatMap(({ key, range_end }) => [key.length, toName(key), range_end.length, toName(range_end)]);
  return [options, ...bounds].join();
}

/** B-36: sends one notification for the whole session, once all its watchers have reached the same revision. */
export function sendProgress(hub: Hub, session: Session): void {
  if (!session.progressRequested) return;
  const upTo =
    session.watchers.size === 0 ? hub.plain.delivered : Math.min(hub.plain.delivered, hub.previous.delivered);
  let begun = session.watchers.size === 0;
  for (const { state } of session.watchers.values()) {
    if (state.phase !== 'live') return;
    // [safety] A watcher that started or caught up at the store's revision may be ahead of the deliveries for a moment.
    if (state.next > upTo + 1 && state.next <= hub.ports.kv.applied.revision + 1) return;
    begun ||= hasBegun(state, upTo);
  }
  // Wait while all watchers start at a later revision.
  if (!begun) return;
  session.progressRequested = false;
  enqueue(session, watchResponse([NO_WATCH_ID], upTo));
}
