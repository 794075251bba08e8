/**
 * One watch stream of a replica's NATS client. Some of its watchers are local and others are passed on, so their
 * responses are merged and numbered here.
 */
import type { Principal } from '../../common/api/principal.js';
import type { Header } from '../../common/api/store-types.js';
import {
  NO_WATCH_ID,
  type WatchCreate,
  type WatchEvent,
  type WatchMessage,
  type WatchRequest,
  type WatchResponse,
  watchResponse,
} from '../../common/api/watch-types.js';
import type { Clock } from '../../common/base/clock.js';
import { limits } from '../../common/limits.js';
import { encodeIfPossible } from '../../transport/client-api/responses.js';
import type * as cluster from '../../transport/etcd-api/cluster-port.js';
import type { WatchListener, WatchStream } from '../../transport/ports/client-api.js';

export interface WatchSource {
  readonly router: Pick<cluster.ClusterPort, 'watch'>;
  readonly clock: Clock;
  /** The streams that are open. */
  readonly streams: Set<MergedStream>;
  /** With the revision and the age of the replica's copy. */
  header(): Header;
  isConnected(): boolean;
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
  private readonly watchers = new Map<number, Watcher>();
  /** Responses that wait while the window is full. Their watchers are paused, so each has at most one here. */
  private readonly outbox: WatchResponse[] = [];
  private readonly paused = new Set<Watcher>();
  /** The bytes of each message, by its number. */
  private readonly unacknowledged = new Map<number, number>();
  private unacknowledged_bytes = 0;
  /** The watchers that have not answered the client's request for progress. Null: there is no such request. */
  private awaited: Set<Watcher> | null = null;
  private number = 0;
  private nextId = 0;
  private timer: unknown;

  constructor(
    private readonly source: WatchSource,
    private readonly stream: WatchStream,
    private readonly window_bytes: number,
  ) {
    source.streams.add(this);
    this.timer = source.clock.setTimeout(() => this.beat(), limits.watch_heartbeat_ms);
  }

  received(request: WatchRequest, principal: Principal): void {
    switch (request.type) {
      case 'create':
        return this.create(request.create, principal);
      case 'cancel':
        return this.remove(this.watchers.get(request.watch_id), {});
      case 'progress':
        this.awaited = new Set(this.created());
        for (const { watch } of this.created()) watch?.requestProgress(0);
        return this.answerProgress();
      case 'acknowledge':
        return this.acknowledge(request.number);
      case 'end':
        return this.gone();
    }
  }

  gone(): void {
    this.stream.close();
    this.source.streams.delete(this);
    this.source.clock.clearTimeout(this.timer);
    for (const { watch } of this.watchers.values()) watch?.cancel();
    this.watchers.clear();
    this.paused.clear();
    this.outbox.length = 0;
  }

  end(reason: string): void {
    this.send({ ended: reason });
    this.gone();
  }

  /* ---- watchers ------------------------------------------------------------------------------------------------- */

  private create(create: WatchCreate, principal: Principal): void {
    const most = limits.watchers_per_session_max;
    if (this.outbox.length >= 4 * most) return this.end('quorate: the client does not read its watch stream');
    if (this.watchers.size >= most)
      return this.refuse(create, `quorate: this stream has ${most} watchers; open another one`);
    if (create.watch_id !== 0 && this.watchers.has(create.watch_id))
      return this.refuse(create, 'mvcc: duplicate watch ID provided on the WatchStream');
    while (this.watchers.has(this.nextId)) this.nextId++;
    const watcher: Watcher = { id: create.watch_id || this.nextId++, create, isCreated: false, fragments: [] };
    this.watchers.set(watcher.id, watcher);
    watcher.watch = this.source.router.watch(create, principal, this.listenerOf(watcher));
  }

  private refuse({ watch_id }: WatchCreate, cancel_reason: string, compact_revision = 0): void {
    const rest = { created: true, canceled: true, cancel_reason, compact_revision, asked_id: watch_id };
    this.enqueue(watchResponse([NO_WATCH_ID], this.source.header().revision, rest));
  }

  private remove(watcher: Watcher | undefined, { cancel_reason = '', compact_revision = 0 }): void {
    if (watcher === undefined || !this.watchers.delete(watcher.id)) return;
    watcher.watch?.cancel();
    this.paused.delete(watcher);
    if (!watcher.isCreated) return this.refuse(watcher.create, cancel_reason, compact_revision);
    const rest = { canceled: true, cancel_reason, compact_revision };
    this.enqueue(watchResponse([watcher.id], this.source.header().revision, rest));
    this.awaited?.delete(watcher);
  }

  private listenerOf(watcher: Watcher): cluster.WatchListener {
    const ids = [watcher.id];
    return {
      created: (_header, revision) => {
        watcher.isCreated = true;
        this.enqueue(watchResponse(ids, revision, { created: true }));
      },
      fragment: (_revision, events) => void watcher.fragments.push(events),
      dropFragments: () => void (watcher.fragments = []),
      events: (_header, revision, events) => this.deliver(watcher, watchResponse(ids, revision, { events })),
      response: (_header, response) => this.deliver(watcher, { ...response, watch_ids: ids }),
      progress: (_header, revision, requested) => {
        if (!requested) return this.deliver(watcher, watchResponse(ids, revision));
        // A passed-on watcher shows its revision only after this call.
        if (this.awaited?.delete(watcher)) this.source.clock.soon(() => this.answerProgress());
      },
      ended: ({ compact_revision, error }) =>
        this.remove(watcher, compact_revision > 0 ? { compact_revision } : { cancel_reason: error.message }),
    };
  }

  private deliver(watcher: Watcher, last: WatchResponse): void {
    const parts = watcher.fragments.splice(0);
    if (watcher.create.fragment) {
      for (const events of parts) this.enqueue({ ...last, events, fragment: true });
      this.enqueue(last);
    } else this.enqueue({ ...last, events: [...parts, last.events].flat() });
    if (this.outbox.length === 0) return;
    this.paused.add(watcher);
    watcher.watch?.pause();
  }

  /* ---- progress ------------------------------------------------------------------------------------------------- */

  private created(): readonly Watcher[] {
    return [...this.watchers.values()].filter(({ isCreated }) => isCreated);
  }

  /** [safety] The lowest revision that the watchers have reached, because the client resumes each of them after it. */
  private reached(): { readonly revision: number; readonly behind: readonly number[] } {
    let { revision } = this.source.header();
    const behind: number[] = [];
    for (const watcher of this.created()) {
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
    this.enqueue(watchResponse([NO_WATCH_ID], revision));
  }

  private beat(): void {
    const { source } = this;
    this.timer = source.clock.setTimeout(() => this.beat(), limits.watch_heartbeat_ms);
    this.flush();
    // A watcher that is cut off, or starts in the future, never answers.
    this.awaited?.clear();
    this.answerProgress();
    const { revision, behind } = this.reached();
    // [safety] The heartbeat overtakes the outbox, which may hold responses of watchers that have ended.
    const waiting = this.outbox.flatMap(({ watch_ids }) => watch_ids.filter((id) => id !== NO_WATCH_ID));
    const heartbeat = { leader: source.isConnected(), behind: [...new Set([...behind, ...waiting])] };
    this.send({ header: { ...source.header(), revision }, heartbeat });
  }

  /* ---- sending -------------------------------------------------------------------------------------------------- */

  private enqueue(response: WatchResponse): void {
    if (this.stream.isOpen && this.outbox.push(response) === 1) this.flush();
  }

  private acknowledge(upTo: number): void {
    for (const [number, bytes] of this.unacknowledged) {
      if (number > upTo) break;
      this.unacknowledged.delete(number);
      this.unacknowledged_bytes -= bytes;
    }
    this.flush();
  }

  private flush(): void {
    const window_bytes = Math.min(this.window_bytes, limits.watch_window_bytes_max);
    while (this.outbox.length > 0) {
      if (this.stream.isCongested || this.unacknowledged_bytes > window_bytes) return;
      const bytes = this.send({ number: ++this.number, responses: this.outbox.splice(0, 1) });
      if (window_bytes === 0) continue;
      this.unacknowledged.set(this.number, bytes);
      this.unacknowledged_bytes += bytes;
    }
    for (const watcher of [...this.paused]) if (this.paused.delete(watcher)) watcher.watch?.resume();
  }

  /** Returns the bytes sent. A message that cannot be sent ends the stream, and the client resumes on a new one. */
  private send(fields: Partial<WatchMessage>): number {
    const message = { header: this.source.header(), number: this.number, responses: [], heartbeat: null, ended: '' };
    const bytes = encodeIfPossible(() => this.stream.send({ ...message, ...fields })) ?? 0;
    if (bytes === 0) this.gone();
    return bytes;
  }
}
