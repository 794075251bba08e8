/** Waits for a single put or delete. */
import type { Bytes } from '../types.js';
import type { EventCause, WatchEvent, WatchOptions } from '../watch-types.js';
import { canceledError, needsPolling, POLL_MS } from '../connection/wait.js';
import { isCompacted, orPolling } from '../watch/watcher.js';
import type { Scope } from '../scope/scope.js';

/**
 * Waits for the key's deletion, and resolves to its cause. The key must exist just before `startRevision`. Resolves to
 * undefined if the watch ends without an event, as after a compaction or at the limit of watchers. The caller must then
 * read again, which fails if the client was closed.
 */
export function awaitDeletion(scope: Scope, key: Bytes, startRevision: number): Promise<EventCause | undefined> {
  return firstEvent(scope, key, { startRevision, filters: ['noput'] });
}

/** Like `awaitDeletion`, but waits for a put. With `prefix`, a put to any key under `key` counts. */
export async function awaitPut(scope: Scope, key: Bytes, prefix: boolean, startRevision: number): Promise<void> {
  await firstEvent(scope, key, { prefix, startRevision, filters: ['nodelete'] });
}

/** Like `awaitDeletion`, but waits for any event that `isAwaited` accepts. */
export async function firstEvent(
  scope: Scope,
  key: Bytes,
  options: WatchOptions,
  isAwaited: (event: WatchEvent) => boolean = () => true,
): Promise<EventCause | undefined> {
  const { client, signal } = scope;
  const watcher = client.watch(key, orPolling({ ...options, signal }));
  try {
    for await (const { events } of watcher) {
      const event = events.find(isAwaited);
      if (event !== undefined) return event.cause;
    }
  } catch (error) {
    if (needsPolling(error)) await scope.pause(POLL_MS);
    else if (!isCompacted(error)) throw error;
  } finally {
    void watcher.cancel();
  }
  if (signal.aborted) throw canceledError(signal.reason);
  return undefined;
}
