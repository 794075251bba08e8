/** The public types of `openView`. */
import type { QuorateError } from '../../common/api/errors.js';
import type { ResponseHeader } from '../base-types.js';
import type { Closing } from '../convert/disposable.js';
import type { WaitOptions } from '../connection/wait.js';
import type { EventCause } from '../watch-types.js';
import type { InvalidValueError } from './errors.js';

/** Options of `openView`, besides `schema` and `as`. */
export interface ViewOptions {
  /** The most keys below the prefix, valid or not; default 100,000. May be Infinity. */
  readonly maxKeys?: number | undefined;
  /** The most bytes of keys and values, as stored; default 64 MiB. Decoded values take several times that. */
  readonly maxBytes?: number | undefined;
  /** Ends the opening, or closes the view. */
  readonly signal?: AbortSignal | undefined;
  /** A key keeps its last valid value while an invalid value is stored, as in `openConfig`. Default: it is left out. */
  readonly keepLastValid?: boolean | undefined;
  /** Called for each invalid value, including those at the start. By default, one a minute is logged. */
  readonly onInvalid?: ((error: InvalidValueError) => void) | undefined;
  /** Gets what a listener throws or rejects with; default `console.error`. */
  readonly onListenerError?: ((error: unknown) => void) | undefined;
}

/** `previous` is the value that the view had for the key, if any. */
export type ViewChange<T> = { readonly key: string; readonly revision: number; readonly previous?: T } & (
  | { readonly type: 'put'; readonly value: T }
  | { readonly type: 'delete'; readonly cause?: EventCause }
  | { readonly type: 'invalid'; readonly error: InvalidValueError }
);

/**
 * The keys below a prefix with their values, by full key and in no particular order. It always holds the whole state
 * of one revision. The values are shared with all readers: do not change them. `await using` closes it.
 */
export interface View<T> extends ReadonlyMap<string, T>, Closing {
  /** The revision whose state it holds. It goes back only if the cluster is restored to a lower one. */
  readonly revision: number;
  /**
   * True while the view is not known to follow the cluster: from the loss of its connection, its member or that
   * member's leader until it has caught up, while it reads again after a compaction or a restore, after the process was
   * frozen for over 1.5 s, from a failure until it follows again, and once it has closed. A silent loss takes about 3 s
   * to notice, and a validator that hangs 10 s. When false, the view may still lag by the events on their way.
   */
  readonly stale: boolean;
  /** The keys whose values are not valid. They are not in the map, except with `keepLastValid`. */
  readonly invalid: ReadonlyMap<string, InvalidValueError>;
  /**
   * Resolves with the reason for the first failure that is not an outage: `ViewTooLargeError`, a lost permission, or a
   * closed client. The view keeps its last state, and follows again when the cause has passed, so close it if you open
   * another in its place. Never rejects, and never resolves after `close`.
   */
  readonly failed: Promise<QuorateError>;
  /**
   * Resolves once the view includes that revision, whichever keys it changed. To read your own write, pass its
   * response. Rejects if the view closes first, while a failure keeps it from following, or if the cluster that gave
   * the response is replaced.
   */
  reached(
    revision: number | ResponseHeader | { readonly header: ResponseHeader },
    options?: WaitOptions,
  ): Promise<void>;
  /**
   * Calls the listener after each update, with the changes of one or more whole revisions. After a compaction these are
   * the differences from the state before, and deletions have no `cause`. After a restore there is also a change for
   * every key that exists. Returns a function that removes the listener.
   */
  onChange(listener: (changes: readonly ViewChange<T>[]) => unknown): () => void;
  /** Stops following. The last state can still be read. */
  close(): void;
}
