/**
 * Tells a client how far its watchers have been served while they get no events: by progress notifications, as in etcd,
 * and by heartbeats. A notification at revision R promises that all the watcher's events up to R were sent (B-36 in
 * docs/reference/semantics.md).
 */
import { watchResponse } from '../../common/api/watch-types.js';
import { advance, hasBegun } from '../../machines/watchers.js';
import type { HubContext } from './context.js';
import type { Session } from './session.js';
import type { Sessions } from './sessions.js';

interface ProgressContext extends Pick<HubContext, 'kv' | 'status' | 'channels'> {
  readonly watch_progress_ms: number;
  readonly sessions: Sessions;
}

export class Progress {
  constructor(private readonly context: ProgressContext) {}

  /** Responds to a progress request, once all the session's watchers have reached the same revision. */
  notifyIfRequested(session: Session): void {
    if (!session.awaitsProgress) return;
    const revision = this.#commonRevision(session);
    if (revision !== null) session.respondWithProgress(revision);
  }

  /** The revision up to which every watcher of the session was sent its events. Null if there is none right now. */
  #commonRevision({ watchers }: Session): number | null {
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
  notifyIdleWatchers(session: Session, now_ms: number): void {
    const { channels, watch_progress_ms } = this.context;
    for (const watcher of session.notified) {
      const { delivered } = channels.of(watcher.bundle);
      if (!hasBegun(watcher.state, delivered) || now_ms - watcher.responded_ms < watch_progress_ms) continue;
      watcher.responded_ms = now_ms;
      session.enqueue(watchResponse([watcher.id], delivered));
    }
  }

  /** Each second: cancels compacted watchers. The heartbeat has the delivered revision, and the watchers behind it. */
  sendHeartbeatIfDue(session: Session, now_ms: number): void {
    if (!session.isHeartbeatDue(now_ms)) return;
    const { kv, sessions, channels, status } = this.context;
    session.noteHeartbeat(now_ms);
    const { compact_revision } = kv.applied;
    const behind: number[] = [];
    for (const watcher of [...session.watchers.values()]) {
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
}
