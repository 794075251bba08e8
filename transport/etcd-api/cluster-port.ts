/** The port through which the etcd API reaches the cluster. server/cluster-client/ implements it. */
import type { Header, RequestId } from '../../common/api/store-types.js';
import type { QuorateError } from '../../common/api/errors.js';
import type { Principal } from '../../common/api/principal.js';
import type { WatchCreate, WatchEvent, WatchResponse } from '../../common/api/watch-types.js';
import type { Answer, Request } from '../ports/client-api.js';
import type { Origin, Sender } from '../../common/api/origin.js';
import type { RequestTrace } from '../../common/api/trace.js';

export type Answered = Extract<Answer, { readonly ok: true }>;

export interface RequestOptions {
  readonly principal: Principal;
  readonly origin?: Origin | undefined;
  /** For a write that came over NATS, as in `PendingRequest`. */
  readonly sender?: Sender | undefined;
  readonly isPublisher?: boolean | undefined;
  readonly trace?: RequestTrace | undefined;
  /** The time budget over all attempts. */
  readonly timeout_ms: number;
  readonly signal?: AbortSignal | undefined;
  /** The id that the caller gave its write. */
  readonly id?: RequestId | undefined;
  /** The name of the member to send the request to. */
  readonly member?: string | undefined;
}

/** Receives one watcher's notifications in order; `ended` is the last. */
export interface WatcherCallbacks {
  /** The watcher was accepted, and watches from the state at `revision`. */
  created(header: Header, revision: number): void;
  /** The first events of a large response, which `events` completes. Watchers that share it get the same lists. */
  fragment(revision: number, events: readonly WatchEvent[]): void;
  /** The response will not be completed. It is sent again from its start, if the watcher goes on. */
  dropFragments(): void;
  /**
   * Events of whole revisions. As in etcd, `revision` is the store's: a watcher that is catching up may still get more
   * events up to it.
   */
  events(header: Header, revision: number, events: readonly WatchEvent[]): void;
  /** If present, it is called instead of `events`, with the fields that etcd's API lacks. */
  response?(header: Header, response: WatchResponse): void;
  /** Everything up to `revision` was delivered. `requested`: this answers `requestProgress`. */
  progress(header: Header, revision: number, requested: boolean): void;
  ended(end: WatchEnd): void;
}

export interface WatchEnd {
  /** If not 0, the revisions before this one are compacted. */
  readonly compact_revision: number;
  readonly error: QuorateError;
}

export interface ClusterWatch {
  /** Everything up to this revision was delivered. Undefined until the watcher has its initial state. */
  readonly revision?: number | undefined;
  /**
   * Stops delivery without buffering; `resume` continues from the same revision.
   * `unread`: the client is the cause, so the inspector names it.
   */
  pause(why?: 'unread'): void;
  resume(): void;
  /** Requests a call of `progress`, which comes once everything up to at least `from` was delivered. */
  requestProgress(from: number): void;
  /** Cancels the watcher; `ended` is not called. */
  cancel(): void;
}

/** A key in the queue of a lock or an election. */
export interface QueuedKey {
  readonly header: Header;
  readonly key: Uint8Array;
  /** The key's create revision. */
  readonly revision: number;
}

export interface Contender {
  readonly principal: Principal;
  readonly origin?: Origin | undefined;
  readonly signal: AbortSignal;
}

export interface ClusterPort {
  /** Rejects with a QuorateError. */
  request(request: Request, options: RequestOptions): Promise<Answered>;
  /** True if the server's own node knows a leader. Otherwise only a request for the status can tell. */
  hasLeader?(): boolean;
  /**
   * Whether some member had a leader and has been without one for longer than an election takes. A member that has
   * restarted since does not count: it is waiting for the others to start.
   */
  hasLostLeader(): Promise<boolean>;
  /** Creates a watcher. Many watchers share a stream from one member. Without a leader, the watcher waits. */
  watch(create: WatchCreate, principal: Principal, listener: WatcherCallbacks): ClusterWatch;
  /**
   * Waits in the queue of keys below `name` until the lease's own key, `name/LEASE`, is the oldest. Deletes the key if
   * the signal aborts.
   */
  contend(name: Uint8Array, lease: bigint, value: Uint8Array | null, caller: Contender): Promise<QueuedKey>;
}
