/**
 * Handles what a client sends on its watch stream: create, cancel, progress, acknowledge and end. `Progress`, below,
 * sends the stream's progress notifications and heartbeats.
 *
 * A *session* is the hub's record of one stream and its watchers. A watcher is *live* while it gets new events from
 * memory, *lagging* while the stream's window is full, and *catching up* while it reads past events from the store.
 */
import { errors, NO_MEMORY_FOR_WATCHER, stacklessError } from '../../common/api/errors.js';
import { indexOf, type Principal } from '../../common/api/principal.js';
import { normalize } from '../../common/api/ranges.js';
import { RequestTrace } from '../../common/api/trace.js';
import { type WatchCreate, type WatchRequest, watchResponse } from '../../common/api/watch-types.js';
import { check } from '../../common/base/assertions.js';
import { EMPTY, isEmptyRange } from '../../common/base/bytes.js';
import { unreachable } from '../../common/base/invariant.js';
import { limits } from '../../common/limits.js';
import { denial } from '../../machines/permission-checks.js';
import { advance, hasBegun } from '../../machines/watchers.js';
import type { RequestLog } from '../shared/services/request-log.js';
import { isFetchingState } from '../shared/views/raft.js';
import type { CatchUp } from './catch-up.js';
import type { HubContext } from './context.js';
import type { Delivery } from './delivery.js';
import type { PausedWatchers } from './hub-summary.js';
import { beginsInPast, type HubSession, type WaitingRequest, type WatcherRecord } from './session.js';
import type { Sessions } from './sessions.js';

interface StreamRequestsContext extends HubContext {
  readonly sessions: Sessions;
  readonly requestLog: RequestLog;
  readonly catchUp: CatchUp;
  readonly progress: Progress;
  readonly paused: PausedWatchers;
  readonly delivery: Pick<Delivery, 'appliedIndex' | 'appliedRevision'>;
  readonly isLearner: () => boolean;
}

export class StreamRequests {
  constructor(private readonly context: StreamRequestsContext) {}

  /** Requests are handled in order, except `acknowledge` and `end`, which need no store and never wait. */
  receive(session: HubSession, request: WatchRequest, principal: Principal): void {
    if (request.type === 'acknowledge' || request.type === 'end') return this.#handle(session, request, principal);
    const { delivery, sessions } = this.context;
    const index = Math.max(this.#indexNeeded(request), indexOf(principal));
    const mustWait = session.waiting.length > 0 || index > delivery.appliedIndex;
    if (!mustWait) return this.#handle(session, request, principal);
    if (session.waiting.length >= limits.watchers_per_session_max) return sessions.end(session);
    const queued = request.type === 'create' ? this.#reserveMemory(request.create, principal) : request;
    session.waiting.push({ request: queued, principal, index });
  }

  /** Handles the requests that waited for the state to reach their index. */
  resumeWaiting(): void {
    const { sessions, delivery, memory } = this.context;
    for (const session of sessions.all()) {
      while (!session.ended && session.waiting.length > 0) {
        const { request, principal, index } = session.waiting[0] as WaitingRequest;
        if (index > delivery.appliedIndex) break;
        session.waiting.shift();
        if (request.type === 'create') memory.remove(request.create, request.create.origin);
        this.#handle(session, request, principal);
      }
    }
  }

  /**
   * [safety] No watcher starts on a state older than what the client has seen, or what this member served before it
   * restarted. Otherwise "now" would be in the past, and compacted revisions would still be there.
   */
  #indexNeeded(request: WatchRequest): number {
    if (request.type !== 'create') return 0;
    const { system, delivery, committedAtStart } = this.context;
    // While a snapshot is being fetched, the next index to be applied is the snapshot's.
    const fetched = isFetchingState(system) ? delivery.appliedIndex + 1 : 0;
    return Math.max(committedAtStart, fetched, request.create.after_index);
  }

  /** A rejection waits too, because a client that chooses no ids matches responses by their order. */
  #reserveMemory(create: WatchCreate, principal: Principal): WaitingRequest['request'] {
    const { memory, traffic } = this.context;
    if (memory.admits(create)) {
      memory.add(create, create.origin);
      return { type: 'create', create };
    }
    traffic.countCreate(create, principal, true);
    return { type: 'noMemory', create: { ...create, ranges: [], filters: [], initial_after: EMPTY } };
  }

  #handle(session: HubSession, request: WaitingRequest['request'], principal: Principal): void {
    const { sessions, progress, queue, catchUp, paused, delivery } = this.context;
    switch (request.type) {
      case 'create':
        this.#create(session, request.create, principal);
        break;
      case 'noMemory':
        this.#log(request.create, principal, NO_MEMORY_FOR_WATCHER);
        this.#reject(session, request.create, NO_MEMORY_FOR_WATCHER);
        break;
      case 'cancel': {
        paused.remove(session, request.watch_id);
        // As in etcd, an unknown id gets no response.
        const watcher = session.watchers.get(request.watch_id);
        if (watcher === undefined) break;
        if (request.paused === true) paused.add(watcher, delivery.appliedRevision);
        sessions.cancel(watcher);
        break;
      }
      case 'progress':
        session.requestProgress();
        progress.notifyIfRequested(session);
        break;
      case 'acknowledge':
        session.acknowledge(request.number);
        queue.releaseLagging(session);
        catchUp.startReads();
        break;
      case 'end':
        return sessions.end(session);
      default:
        return unreachable(request);
    }
    sessions.flushOrEnd(session);
  }

  #create(session: HubSession, create: WatchCreate, principal: Principal): void {
    const { kv, traffic, sessions, catchUp } = this.context;
    const { revision, compact_revision } = kv.applied;
    const reason = this.#reasonToReject(session, create, principal);
    traffic.countCreate(create, principal, reason !== null);
    this.#log(create, principal, reason);
    if (reason !== null) return this.#reject(session, create, reason);
    const id = session.assignId(create.watch_id);
    session.enqueue(watchResponse([id], revision, { created: true }));
    const startsNow = create.start_revision === 0;
    const start = startsNow ? revision : create.start_revision;
    // The first revision whose events the watcher gets. An initial state already includes those of `start`.
    const first = startsNow || create.initial_state ? start + 1 : start;
    // Checks `start`, not `first`: an initial state is read at that revision, so it must not be compacted.
    if (!startsNow && start < compact_revision) {
      sessions.logCompacted(create.ranges, create.origin);
      return session.enqueue(watchResponse([id], revision, { canceled: true, compact_revision }));
    }
    sessions.addWatcher(session, { id, create, principal, first });
    catchUp.startReads();
  }

  #log({ ranges, origin }: WatchCreate, principal: Principal, reason: string | null): void {
    const { requestLog, clock } = this.context;
    const answer =
      reason === null
        ? undefined
        : ({ ok: false, error: stacklessError({ code: 'Canceled', message: reason }, false) } as const);
    requestLog.note({ op: 'watch.create', keys: ranges[0], principal, origin, answer, trace: new RequestTrace(clock) });
  }

  #reasonToReject(session: HubSession, create: WatchCreate, principal: Principal): string | null {
    const { kv, isLearner, memory, rates } = this.context;
    const { revision } = kv.applied;
    const denied = denial(kv, principal, { op: 'watch.create', body: create });
    if (denied !== null) return denied.message;
    if (isLearner()) return errors.NotSupportedForLearner.message;
    if (create.ranges.some(isEmptyRange)) return 'mvcc: watcher range is empty';
    if (create.start_revision < 0) return errors.Compacted.message;
    if (create.initial_state && create.start_revision > revision) return errors.FutureRev.message;
    const byStream = session.reasonToReject(create);
    if (byStream !== null) return byStream;
    if (!memory.admits(create)) return NO_MEMORY_FOR_WATCHER;
    return rates.refusalOfWatcher(principal, normalize(create.ranges), beginsInPast(create, revision))?.message ?? null;
  }

  #reject(session: HubSession, create: WatchCreate, cancel_reason: string): void {
    session.enqueue(session.rejectionOf(create, this.context.kv.applied.revision, { cancel_reason }));
  }
}

interface ProgressContext extends Pick<HubContext, 'kv' | 'status' | 'channels' | 'queue'> {
  readonly watch_progress_ms: number;
  readonly sessions: Sessions;
}

/**
 * Tells a client how far its watchers have been served while they get no events: by progress notifications, as in etcd,
 * and by heartbeats. A notification at revision R promises that all the watcher's events up to R were sent (B-36 in
 * docs/reference/semantics.md).
 */
export class Progress {
  constructor(private readonly context: ProgressContext) {}

  /** Responds to a progress request, once all the session's watchers have reached the same revision. */
  notifyIfRequested(session: HubSession): void {
    if (!session.awaitsProgress) return;
    const revision = this.#commonRevision(session);
    if (revision !== null) session.respondWithProgress(revision);
  }

  /** The revision up to which every watcher of the session was sent its events. Null if there is none right now. */
  #commonRevision({ watchers }: HubSession): number | null {
    const { channels, kv } = this.context;
    if (watchers.size === 0) return channels.plain.delivered;
    const { delivered } = channels;
    let hasAnyBegun = false;
    for (const { state } of watchers.values()) {
      if (state.phase !== 'live') return null;
      // [safety] A watcher that started or caught up at the store's revision may be ahead of the deliveries briefly.
      const lastSeen = state.next - 1;
      if (lastSeen > delivered && lastSeen <= kv.applied.revision) return null;
      hasAnyBegun ||= hasBegun(state, delivered);
    }
    // Watchers that start at a future revision have reached none yet.
    return hasAnyBegun ? delivered : null;
  }

  /** Sends a notification to each watcher with `progress_notify` that has been idle. */
  notifyIdleWatchers(session: HubSession, now_ms: number): void {
    const { channels, watch_progress_ms } = this.context;
    for (const watcher of session.notified) {
      const { delivered } = channels.of(watcher.bundle);
      if (!hasBegun(watcher.state, delivered) || now_ms - watcher.responded_ms < watch_progress_ms) continue;
      watcher.responded_ms = now_ms;
      session.enqueue(watchResponse([watcher.id], delivered));
    }
  }

  /** Each second: cancels compacted watchers. The heartbeat has the delivered revision, and the watchers behind it. */
  sendHeartbeatIfDue(session: HubSession, now_ms: number): void {
    if (!session.isHeartbeatDue(now_ms)) return;
    const { kv, sessions, channels, status } = this.context;
    session.noteHeartbeat(now_ms);
    const { compact_revision } = kv.applied;
    const behind: number[] = [];
    for (const watcher of [...session.watchers.values()]) {
      if (watcher.state.phase !== 'live') this.#checkWillResume(watcher);
      watcher.state = advance(watcher.state, { type: 'compacted', revision: compact_revision });
      if (watcher.state.phase === 'closed') sessions.cancelCompacted(watcher);
      // [safety] The heartbeat may overtake events in the outbox of a blocked session.
      else if (watcher.state.phase !== 'live' || session.isBlocked) behind.push(watcher.id);
    }
    sessions.flushOrEnd(session);
    if (session.ended) return;
    const heartbeat = { leader: status.hasLeader, behind };
    if (!session.sendControl(status.header(channels.delivered), { heartbeat, ended: '' })) sessions.end(session);
  }

  /** Asserts that a watcher which is not live can resume. Otherwise it would silently miss all further events. */
  #checkWillResume(watcher: WatcherRecord): void {
    const { state, reading, bundle } = watcher;
    if (state.phase === 'lagging') {
      check(bundle.session.lagging.has(watcher) && !reading, 'a lagging watcher waits only for its window');
    } else {
      check(reading || this.context.queue.has(watcher), 'a watcher that catches up reads, or waits to read', state);
    }
  }
}
