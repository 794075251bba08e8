/** Watches as the client's callers see them: an async iterator and an event emitter in one. */
import type { Bytes, KeyValue, RangeOptions, ResponseHeader } from './base-types.js';
import type { Closing } from './convert/disposable.js';

/** A key, or a range that begins with it. */
export interface WatchRange extends RangeOptions {
  readonly key: Bytes;
}

/** Options of `client.watch`. */
export interface WatchOptions extends RangeOptions {
  /** Further ranges, watched by the same watcher: one order for all of them. */
  readonly ranges?: readonly WatchRange[] | undefined;
  /** The first revision to deliver, which may be in the past or the future. By default, the watch begins now. */
  readonly startRevision?: number | undefined;
  /** Begin with the current state, as puts, in responses whose `initial` is true; then go on with what follows it. */
  readonly initialState?: boolean | undefined;
  /** Each event also has the key's previous pair. */
  readonly prevKv?: boolean | undefined;
  /** Leave out puts, or deletes. */
  readonly filters?: readonly ('noput' | 'nodelete')[] | undefined;
  /** Responses without events from time to time, that say up to where everything was delivered. */
  readonly progressNotify?: boolean | undefined;
  /** End the watch when no member has a leader, like etcd's `hasleader`; default: wait for one. */
  readonly requireLeader?: boolean | undefined;
  readonly signal?: AbortSignal | undefined;
}

/** What caused an event: a request, or the end of the key's lease. */
export type EventCause = 'user' | 'lease expired' | 'lease revoked';

/** One change of one key. */
export interface WatchEvent {
  readonly type: 'put' | 'delete';
  readonly kv: KeyValue;
  readonly prevKv?: KeyValue;
  /** Why a key was deleted; `user` for puts. */
  readonly cause: EventCause;
}

/** What a watcher yields. */
export interface WatchResponse {
  /** Everything up to `header.revision` was delivered once the events of this response are. */
  readonly header: ResponseHeader;
  /** All events of one or more whole revisions, in order; none in a progress notification. */
  readonly events: readonly WatchEvent[];
  /** Part of the state that the watch began with. */
  readonly initial: boolean;
}

/** The listeners that `watcher.on` takes, by event. */
export interface WatcherEvents {
  /** A response, with or without events. */
  response: (response: WatchResponse) => void;
  /** A key was created or changed. */
  put: (event: WatchEvent) => void;
  /** A key was deleted. */
  delete: (event: WatchEvent) => void;
  /** The watcher has connected or reconnected to a member. */
  connected: (member: string) => void;
  /** The watcher has lost its member, and looks for another. */
  disconnected: (reason: string) => void;
  /** The watcher ended by itself: compacted, refused, or no leader. */
  error: (error: Error) => void;
  /** The watcher ended. */
  end: () => void;
}

/**
 * Resumes by itself, without a gap or a repeat, after losing its member or NATS, and after a stall. `await using`
 * cancels it.
 */
export interface Watcher extends AsyncIterable<WatchResponse>, Closing {
  /** Resolves when the first member has accepted the watcher. The watch begins after this header's revision. */
  readonly created: Promise<ResponseHeader>;
  /** Everything up to this revision was delivered; 0 before the first response. */
  readonly revision: number;
  /** Adds a listener. */
  on<E extends keyof WatcherEvents>(event: E, listener: WatcherEvents[E]): this;
  /** Removes a listener. */
  off<E extends keyof WatcherEvents>(event: E, listener: WatcherEvents[E]): this;
  /** Asks for a response that says up to where everything was delivered. */
  requestProgress(): Promise<void>;
  /** Cancels the watcher. The iteration ends without an error. */
  cancel(): Promise<void>;
}

/** The type of `client.watch`. */
export interface Watches {
  /** Watches a key or a range, by default from now on. */
  watch(key: Bytes, options?: WatchOptions): Watcher;
}
