/** The public types of `client.text` and `client.json()`. */
import type { Bytes, CallOptions, ResponseHeader } from '../base-types.js';
import type { Closing } from '../convert/disposable.js';
import type { DeleteOptions, DeleteResponse, GetOptions, PutOptions, PutResponse } from '../kv-types.js';
import type { EventCause, WatchOptions } from '../watch-types.js';
import type { InvalidValueError } from './errors.js';

/** A key with its decoded value. */
export interface Entry<T> {
  readonly key: string;
  readonly value: T;
  readonly createRevision: number;
  readonly modRevision: number;
  readonly version: number;
  /** 0n: none. */
  readonly lease: bigint;
}

/** Options of `get` and `entry`. */
export type ValueGetOptions = Pick<GetOptions, 'revision' | 'serializable'> & CallOptions;

/** Options of `put`. */
export type ValuePutOptions = Omit<PutOptions, 'ignoreValue'> & CallOptions;

/** The result of `compareAndSet`. */
export interface CompareAndSetResponse extends PutResponse {
  /** False if the key had another revision; nothing was written then. */
  readonly succeeded: boolean;
}

/** Options of `list`. */
export interface ListOptions
  extends Omit<GetOptions, 'rangeEnd' | 'prefix' | 'fromKey' | 'keysOnly' | 'countOnly'>, CallOptions {
  /**
   * Only keys that follow this one, in the list's order. For the next page, pass the last page's `next`, and the first
   * page's revision. It is refused with a `sortTarget` other than `key`.
   */
  readonly after?: Bytes | undefined;
}

/** The result of `list`. */
export interface Listing<T> {
  readonly header: ResponseHeader;
  /** The keys whose values are valid. */
  readonly entries: readonly Entry<T>[];
  /** An error for each of the other keys. */
  readonly invalid: readonly InvalidValueError[];
  /** `limit` has left keys out. */
  readonly more: boolean;
  /** With `more`: the last key of this page, valid or not. */
  readonly next?: Bytes;
  /** The number of keys in the range, valid or not, whatever the `limit`. */
  readonly count: number;
}

/** A put of a valid value. */
export interface ValuePut<T> extends Entry<T> {
  readonly type: 'put';
  /** The revision of the change: `modRevision`. */
  readonly revision: number;
  /** Part of the state that a watch with `initialState` begins with. */
  readonly initial: boolean;
  /** With `prevKv`: the previous value, if it was valid. */
  readonly previous?: T;
}

/** The deletion of a key. */
export interface ValueDelete<T> {
  readonly type: 'delete';
  readonly key: string;
  readonly revision: number;
  readonly cause: EventCause;
  /** With `prevKv`: the previous value, if it was valid. */
  readonly previous?: T;
}

/** A put of a value that cannot be decoded, or that the schema refuses. It has replaced the value before. */
export interface ValueInvalid<T> {
  readonly type: 'invalid';
  readonly key: string;
  readonly revision: number;
  readonly error: InvalidValueError;
  /** With `prevKv`: the previous value, if it was valid. */
  readonly previous?: T;
}

/** What a watch of values yields. */
export type ValueEvent<T> = ValuePut<T> | ValueDelete<T> | ValueInvalid<T>;

/** Options of `watch`. */
export type ValueWatchOptions = Omit<WatchOptions, 'progressNotify'>;

/** Yields single events, in order. It resumes and ends as a `Watcher` does; leaving the loop cancels it. */
export interface ValueWatcher<T> extends AsyncIterable<ValueEvent<T>>, Closing {
  /** Resolves when a member has accepted the watcher. The watch begins after this header's revision. */
  readonly created: Promise<ResponseHeader>;
  /** Cancels the watcher. The iteration ends without an error. */
  cancel(): Promise<void>;
}

/** Keys whose values are read as `T` and written as `Input`. The two differ where a schema transforms. */
export interface Values<T, Input = T> {
  /** Undefined if there is no such key. Rejects with `InvalidValueError` if its value is not valid. */
  get(key: Bytes, options?: ValueGetOptions): Promise<T | undefined>;
  /** Like `get`, with the key's revisions and lease. */
  entry(key: Bytes, options?: ValueGetOptions): Promise<Entry<T> | undefined>;
  /** The keys that begin with `prefix`, at one revision. An invalid value does not fail it. */
  list(prefix: Bytes, options?: ListOptions): Promise<Listing<T>>;
  /**
   * Validates the value, and stores it as given: not the schema's output, so that transforms and defaults apply once,
   * on reading. Rejects with `InvalidValueError`, without writing, if the value is not valid.
   */
  put(key: Bytes, value: Input, options?: ValuePutOptions): Promise<PutResponse>;
  /** Like `put`, but only if the key's `modRevision` is still the one that `entry` gave. 0: only if it is missing. */
  compareAndSet(
    key: Bytes,
    modRevision: number,
    value: Input,
    options?: ValuePutOptions,
  ): Promise<CompareAndSetResponse>;
  /** Deletes a key, or with `prefix: true` all that begin with it, whether their values are valid or not. */
  delete(key: Bytes, options?: DeleteOptions & CallOptions): Promise<DeleteResponse>;
  /** Watches a key, or with `prefix: true` all that begin with it. An invalid value is reported as an event. */
  watch(key: Bytes, options?: ValueWatchOptions): ValueWatcher<T>;
}
