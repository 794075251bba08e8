/**
 * One watch stream of a replica's NATS client. Some of its watchers are local and others are passed on, so their
 * responses are merged here.
 */
import { ServedStream } from '../actors/watch-hub/served-stream.js';
import type { Principal } from '../common/api/principal.js';
import type { Header } from '../common/api/store-types.js';
import {
  NO_WATCH_ID,
  type WatchCreate,
  type WatchEvent,
  type WatchRequest,
  type WatchResponse,
  watchResponse,
} from '../common/api/watch-types.js';
import type { Clock } from '../common/base/clock.js';
import { limits } from '../common/limits.js';
import type { Position } from '../common/operations/timeline.js';
import type * as cluster from '../transport/etcd-api/cluster-port.js';
import type { WatchListener, WatchStream } from '../transport/ports/client-api.js';

export interface WatchSource {
  readonly router: Pick<cluster.ClusterPort, 'watch'>;
  readonly clock: Clock;
  /** The streams that are open. A stream removes itself when it is gone. */
  readonly streams: Set<MergedStream>;
  /** The header has the revision and the age of the replica's copy. */
  header(): Header;
  isConnected(): boolean;
  positions(): readonly Position[];
}

interface Watcher {
  readonly id: number;
  readonly create: WatchCreate;
  watch?: cluster.ClusterWatch;
  isCreated: boolean;
  /** The first parts of a response. They are held back, because a response may be dropped and begin again. */
  fragments: (readonly WatchEvent[])[];
}

export class MergedStream implements WatchListener {
  /** A replica does not know who its clients are. */
  readonly user = '';
  private readonly served: ServedStream<Watcher>;
  /** The watchers that are paused because the stream's flow-control window is full. */
  private readonly paused = new Set<Watcher>();
  /** The watchers that have not answered the client's request for progress. Null while there is no such request. */
  private awaited: Set<Watcher> | null = null;
  private timer: unknown;

  constructor(
    private readonly source: WatchSource,
    readonly stream: WatchStream,
    window_bytes: number,
  ) {
    this.served = new ServedStream(stream, window_bytes);
    this.timer = source.clock.setTimeout(() => this.sendHeartbeat(), limits.watch_heartbeat_ms);
  }

  received(request: WatchRequest, principal: Principal): void {
    switch (request.type) {
      case 'create':
        return this.create(request.create, principal);
      case 'cancel':
        return this.remove(this.served.watchers.get(request.watch_id), {});
      case 'progress':
        return this.requestProgress();
      case 'acknowledge':
        this.served.acknowledge(request.number);
        return this.resumePaused();
      case 'end':
        return this.gone();
    }
  }

  gone(): void {
    this.served.stream.close();
    this.source.streams.delete(this);
    this.source.clock.clearTimeout(this.timer);
    for (const { watch } of this.served.watchers.values()) watch?.cancel();
    this.served.watchers.clear();
    this.paused.clear();
  }

  end(reason: string): void {
    this.served.sendControl(this.source.header(), { heartbeat: null, ended: reason });
    this.gone();
  }

  /* ---- watchers ------------------------------------------------------------------------------------------------- */

  private create(create: WatchCreate, principal: Principal): void {
    const { served, source } = this;
    const cancel_reason = served.reasonToReject(create);
    if (cancel_reason !== null)
      return this.send([served.rejectionOf(create, source.header().revision, { cancel_reason })]);
    const watcher: Watcher = { id: served.assignId(create.watch_id), create, isCreated: false, fragments: [] };
    served.watchers.set(watcher.id, watcher);
    watcher.watch = source.router.watch(create, principal, this.listenerOf(watcher));
  }

  private remove(watcher: Watcher | undefined, why: Partial<WatchResponse>): void {
    if (watcher === undefined || this.served.watchers.get(watcher.id) !== watcher) return;
    this.served.watchers.delete(watcher.id);
    watcher.watch?.cancel();
    this.paused.delete(watcher);
    this.awaited?.delete(watcher);
    const { revision } = this.source.header();
    if (watcher.isCreated) this.send([watchResponse([watcher.id], revision, { ...why, canceled: true })]);
    else this.send([this.served.rejectionOf(watcher.create, revision, why)]);
  }

  private listenerOf(watcher: Watcher): cluster.WatcherCallbacks {
    const ids = [watcher.id];
    return {
      created: (header, revision) => {
        watcher.isCreated = true;
        this.send([watchResponse(ids, revision, { created: true })], this.headerFor(header, revision));
      },
      fragment: (_revision, events) => watcher.fragments.push(events),
      dropFragments: () => {
        watcher.fragments = [];
      },
      events: (header, revision, events) => this.deliver(watcher, header, watchResponse(ids, revision, { events })),
      response: (header, response) => this.deliver(watcher, header, { ...response, watch_ids: ids }),
      progress: (header, revision, requested) => {
        if (!requested) return this.deliver(watcher, header, watchResponse(ids, revision));
        if (!this.awaited?.has(watcher)) return;
        this.awaited.delete(watcher);
        // A passed-on watcher shows its new revision only after this call has returned.
        this.source.clock.soon(() => this.answerProgress());
      },
      ended: ({ compact_revision, error }) =>
        this.remove(watcher, compact_revision > 0 ? { compact_revision } : { cancel_reason: error.message }),
    };
  }

  /**
   * [safety] A passed-on response may be ahead of the copy, as during the first copy. Its header must give the
   * revision and timeline that the client has seen, or the client could not detect a rollback of the history.
   */
  private headerFor(given: Header, shown: number): Header {
    const own = this.source.header();
    const isLocal = given.age_ms !== undefined;
    if (isLocal || (given.timeline === own.timeline && shown <= own.revision)) return own;
    return { ...own, timeline: given.timeline, revision: Math.min(given.revision, Math.max(shown, own.revision)) };
  }

  private deliver(watcher: Watcher, given: Header, last: WatchResponse): void {
    const header = this.headerFor(given, last.revision);
    const parts = watcher.fragments.splice(0);
    if (watcher.create.fragment)
      this.send([...parts.map((events) => ({ ...last, events, fragment: true })), last], header);
    else this.send([{ ...last, events: [...parts, last.events].flat() }], header);
    if (this.served.hasCapacity) return;
    this.paused.add(watcher);
    watcher.watch?.pause();
  }

  /* ---- progress ------------------------------------------------------------------------------------------------- */

  private requestProgress(): void {
    this.awaited = new Set(this.createdWatchers());
    for (const { watch } of this.createdWatchers()) watch?.requestProgress(0);
    this.answerProgress();
  }

  private createdWatchers(): readonly Watcher[] {
    return [...this.served.watchers.values()].filter(({ isCreated }) => isCreated);
  }

  /**
   * The revision that all watchers have reached, except those in `behind`.
   * [safety] It is the lowest of their revisions, because the client resumes each of them after it.
   */
  private reached(): { readonly revision: number; readonly behind: readonly number[] } {
    let { revision } = this.source.header();
    const behind: number[] = [];
    for (const watcher of this.createdWatchers()) {
      const own = this.paused.has(watcher) ? undefined : watcher.watch?.revision;
      if (own === undefined) behind.push(watcher.id);
      else revision = Math.min(revision, own);
    }
    return { revision, behind };
  }

  private answerProgress(): void {
    if (this.awaited?.size !== 0) return;
    const { revision, behind } = this.reached();
    if (behind.length > 0) return;
    this.awaited = null;
    this.send([watchResponse([NO_WATCH_ID], revision)]);
  }

  private sendHeartbeat(): void {
    const { source } = this;
    this.timer = source.clock.setTimeout(() => this.sendHeartbeat(), limits.watch_heartbeat_ms);
    this.served.assumeRead(limits.watch_heartbeat_ms);
    this.resumePaused();
    // Stop waiting for progress responses: a watcher that is cut off, or starts in the future, would never send one.
    this.awaited?.clear();
    this.answerProgress();
    const { revision, behind } = this.reached();
    const leader = source.isConnected();
    const heartbeat = { leader, behind, ...(!leader && { positions: source.positions() }) };
    const isSent = this.served.sendControl({ ...source.header(), revision }, { heartbeat, ended: '' });
    if (!isSent) this.gone();
  }

  /* ---- sending -------------------------------------------------------------------------------------------------- */

  /** A message that cannot be sent ends the stream, and the client resumes on a new stream. */
  private send(responses: readonly WatchResponse[], header = this.source.header()): void {
    const { served } = this;
    if (!served.stream.isOpen) return;
    for (const response of responses) served.enqueue(response);
    const cancel = (watcher: Watcher, cancel_reason: string) => this.remove(watcher, { cancel_reason });
    const isSent = served.flush(header, cancel);
    if (!isSent) this.gone();
  }

  private resumePaused(): void {
    if (!this.served.isHalfFree) return;
    const paused = [...this.paused];
    this.paused.clear();
    for (const { watch } of paused) watch?.resume();
  }
}
