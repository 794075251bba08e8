/** The context and events of the contender chart. */
/** The contender's key in the queue. */
export interface QueuePosition {
  readonly key: string;
  /** The key's create revision: its order in the queue, and the holder's fencing token. */
  readonly revision: number;
}

export interface Claim extends QueuePosition {
  /** The queue was empty, so there is no need to wait. */
  readonly first: boolean;
  /** Another call of the same session created the key, and may hold the lock with it. */
  readonly found?: boolean;
}

/** How the contender got its key. A caller that gives up does not delete a key that it only found. */
export type KeyOrigin = 'put' | 'found' | 'won';

export interface OwnKey extends QueuePosition {
  readonly origin: KeyOrigin;
}

export interface ContenderContext {
  readonly position: QueuePosition | null;
  readonly origin: KeyOrigin;
  /** The lock was already held when it was requested again, so it stays held if the caller gives up. */
  readonly holding: boolean;
  /** Whether to wait in the queue, or to leave it at once. */
  readonly patient: boolean;
  /** The session has ended: no more claims are possible, and another client may hold the lock. */
  readonly sessionOver: boolean;
}

export type ContenderEvent =
  /** Sent by `lock`, `tryLock` and `campaign`. */
  | { readonly type: 'contend'; readonly patient: boolean }
  /** Takes over a key that won earlier, for example before a restart. */
  | { readonly type: 'resume'; readonly position: QueuePosition }
  /** The caller no longer waits. */
  | { readonly type: 'giveUp'; readonly error: Error }
  /** Sent by `unlock` and `resign`. */
  | { readonly type: 'leave' }
  /** The key no longer exists. */
  | { readonly type: 'deposed' }
  | { readonly type: 'sessionEnded' };
