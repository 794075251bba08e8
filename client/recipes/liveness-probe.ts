/** Tracks which processes are alive, by a leased key for each. */
import type { CallOptions, Client } from '../types.js';
import { mapLiveView } from './live-view.js';
import { openPresence, type Presence, type PresenceOptions } from './presence.js';
import { textOf } from './reads.js';

export interface LivenessChange {
  readonly name: string;
  /** `left`: it left deliberately; `died`: its lease expired. */
  readonly what: 'appeared' | 'left' | 'died';
}

export interface LivenessProbe {
  /** Marks `name` as alive, until it leaves or this process dies. */
  join(name: string, options?: PresenceOptions): Promise<Pick<Presence, 'here' | 'leave'>>;
  /** The names that are alive now. */
  alive(options?: CallOptions): Promise<readonly string[]>;
  /** Yields `appeared` for each live name, then the changes. */
  watch(options?: { readonly signal?: AbortSignal | undefined }): AsyncIterable<LivenessChange>;
}

export function createLivenessProbe(client: Client, prefix: string): LivenessProbe {
  const keys = `${prefix}/`;
  return {
    join: (name, options) => openPresence(client, `${keys}${name}`, '', options),
    alive: async (options) => {
      const { kvs } = await client.kv.get(keys, { prefix: true, keysOnly: true, ...options });
      return kvs.map((kv) => textOf(kv.key).slice(keys.length));
    },
    watch: ({ signal } = {}) => changes(client, keys, signal),
  };
}

async function* changes(client: Client, keys: string, signal: AbortSignal | undefined): AsyncGenerator<LivenessChange> {
  let known: ReadonlySet<string> = new Set();
  for await (const view of mapLiveView(client, { key: keys, prefix: true }, signal, (shown) => shown)) {
    const now = new Set([...view.kvs.keys()].map((key) => key.slice(keys.length)));
    const deletes = view.events.filter(({ type }) => type === 'delete');
    const causes = new Map(deletes.map(({ kv, cause }) => [textOf(kv.key).slice(keys.length), cause]));
    for (const name of known) {
      // After a full read the cause is unknown, and a missing name counts as dead.
      const byItself = causes.get(name) === 'user' || causes.get(name) === 'lease revoked';
      if (!now.has(name)) yield { name, what: byItself ? 'left' : 'died' };
    }
    for (const name of now) if (!known.has(name)) yield { name, what: 'appeared' };
    known = now;
  }
}
