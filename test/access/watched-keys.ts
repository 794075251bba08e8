/** Reads a watcher in the tests of logins. */
import type { Watcher } from '../../client/index.js';

/** The keys of its next `count` events, or of all until it ends. */
export async function keysOf(watcher: Watcher, count = Infinity): Promise<string[]> {
  const keys: string[] = [];
  for await (const { events } of watcher) {
    keys.push(...events.map(({ kv }) => Buffer.from(kv.key).toString()));
    if (keys.length >= count) break;
  }
  return keys;
}
