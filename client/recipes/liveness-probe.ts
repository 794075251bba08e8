/** Tracks which processes are alive, by a leased key for each. */
import { callOptionsOf, SIGNAL_OPTION } from '../arguments/option-names.js';
import { optionsOf, refuseOptions } from '../arguments/options.js';
import { checkClient, nameOf } from '../arguments/kinds.js';
import type { Closing } from '../convert/disposable.js';
import type { CallOptions, Client } from '../types.js';
import { all, type Decoded, decodeEntry, isInvalid, textCodec } from '../values/codec.js';
import { mirror } from '../values/mirror.js';
import { openPresence, type Presence, type PresenceOptions } from './presence.js';
import { Scope } from '../scope/scope.js';

/** A process has appeared or is gone. */
export interface LivenessChange {
  readonly name: string;
  /** `left`: it left deliberately; `died`: its lease expired. */
  readonly what: 'appeared' | 'left' | 'died';
}

/** Tells which processes are alive. A death shows when the process's lease expires. */
export interface LivenessProbe {
  /** Marks `name` as alive, until it leaves or this process dies. Closing the client without leaving is a death. */
  join(name: string, options?: PresenceOptions): Promise<Pick<Presence, 'here' | 'leave'> & Closing>;
  /** The names that are alive now. Other keys below the prefix are left out, here and in `watch`. */
  alive(options?: CallOptions): Promise<readonly string[]>;
  /** Yields `appeared` for each live name, then the changes. */
  watch(options?: { readonly signal?: AbortSignal | undefined }): AsyncIterable<LivenessChange>;
}

/** Tracks the processes that have joined under `prefix`. */
export function createLivenessProbe(client: Client, prefix: string): LivenessProbe;
export function createLivenessProbe(client: Client, prefix: string, surplus?: unknown): LivenessProbe {
  refuseOptions('createLivenessProbe', surplus);
  checkClient('createLivenessProbe', client, prefix);
  const keys = `${prefix}/`;
  return {
    join: async (given, options) => {
      const name = nameOf('the name to join with', given);
      return openPresence(client, `${keys}${name}`, markOf(name), options, 'expires');
    },
    alive: async (given) => {
      const { kvs } = await Scope.ofCall(client, callOptionsOf('alive', given)).get(keys, { prefix: true });
      const entries = await all(kvs.map((kv) => decodeEntry(textCodec.decode, kv)));
      return entries.filter((entry) => isMember(keys, entry)).map(({ key }) => key.slice(keys.length));
    },
    watch: (options) => changesOf(client, keys, optionsOf('watch', options, SIGNAL_OPTION).signal),
  };
}

/** The value of a member's key. A name with a slash is repeated, because its key alone looks like a nested probe's. */
const markOf = (name: string): string => (name.includes('/') ? name : '');

function isMember(keys: string, entry: Decoded<string> | undefined): boolean {
  if (entry === undefined || isInvalid(entry)) return false;
  return entry.lease !== 0n && entry.value === markOf(entry.key.slice(keys.length));
}

async function* changesOf(
  client: Client,
  keys: string,
  signal: AbortSignal | undefined,
): AsyncGenerator<LivenessChange> {
  const what = `the watch of the liveness probe ${JSON.stringify(keys)}`;
  const steps = mirror(client, { what, key: keys, prefix: true, decode: textCodec.decode, signal });
  for await (const { changes } of steps) {
    for (const { key, before, now, cause } of changes) {
      const name = key.slice(keys.length);
      const wasMember = isMember(keys, before);
      if (wasMember === isMember(keys, now)) continue;
      // After a compaction the cause is unknown, and a missing name counts as dead.
      const hasLeft = cause === 'user' || cause === 'lease revoked';
      if (wasMember) yield { name, what: hasLeft ? 'left' : 'died' };
      else yield { name, what: 'appeared' };
    }
  }
}
