/** Service discovery: endpoints register on a lease, clients see the live list. Keys and records as in etcd. */
import { badRequest } from '../../common/api/errors.js';
import { callOptionsOf, SIGNAL_OPTION } from '../arguments/option-names.js';
import { checkOptions, type OptionKinds, optionsOf } from '../arguments/options.js';
import { checkClient, nameOf, objectOf, stringOf } from '../arguments/kinds.js';
import { type Closing, disposable } from '../convert/disposable.js';
import type { CallOptions, Client } from '../types.js';
import { all, decodeEntry } from '../values/codec.js';
import { mirror } from '../values/mirror.js';
import { openPresence, type Presence, type PresenceOptions } from './presence.js';
import { RECORD_OPTIONS, toJson, recordDecoder, type RecordOptions, validOnly } from './records.js';
import { Scope } from '../scope/scope.js';

/** One instance of a service. */
export interface Endpoint {
  /** Unique in its service. */
  readonly id: string;
  readonly address: string;
  /** Whatever JSON can hold. */
  readonly metadata?: unknown;
}

/** `await using` deregisters it. */
export interface Registration extends Pick<Presence, 'here'>, Closing {
  /** Changes the address and metadata. */
  update(change: Omit<Endpoint, 'id'>, options?: CallOptions): Promise<void>;
  /** Removes the endpoint at once. */
  deregister(): Promise<void>;
}

/** The endpoints of one service. A dead process's endpoint stays listed until its lease expires. */
export interface ServiceRegistry {
  /**
   * Registered for as long as this process lives, and again after its lease is lost or its key deleted. If two
   * processes use one id, the later process is listed. The other is listed again once that has gone.
   */
  register(endpoint: Endpoint, options?: PresenceOptions): Promise<Registration>;
  /** The endpoints, by id. Values that are not endpoint records are left out, here and in `watch`. */
  list(options?: CallOptions): Promise<readonly Endpoint[]>;
  /** The list now, and the whole list again after each change. */
  watch(options?: { readonly signal?: AbortSignal | undefined }): AsyncIterable<readonly Endpoint[]>;
}

/** The endpoints of `service`, which are stored below `<service>/`. */
export function createServiceRegistry(client: Client, service: string, options: RecordOptions = {}): ServiceRegistry {
  checkClient('createServiceRegistry', client, service);
  options = optionsOf('createServiceRegistry', options, RECORD_OPTIONS);
  const prefix = `${service}/`;
  const decode = recordDecoder<Endpoint>(({ Addr: address, Metadata: metadata, Id: ownId }, key) => {
    if (typeof address !== 'string') return 'it has no address; "Addr" must be a string';
    const id = key.slice(prefix.length);
    // etcd's users often take the address as the id.
    const isNested = id.includes('/') && id !== ownId && id !== address;
    if (isNested) return 'it belongs to a nested service; an id with a slash must also be in "Id"';
    return { id, address, ...(metadata != null && { metadata }) };
  });
  return {
    register: async (endpoint, presenceOptions) => {
      const id = nameOf('the id of the endpoint', objectOf('the endpoint', endpoint).id);
      const presence = await openPresence(client, `${prefix}${id}`, encode(id, endpoint), presenceOptions);
      const registration: Omit<Registration, keyof Closing> = {
        get here() {
          return presence.here;
        },
        update: async (change, call) => presence.update(encode(id, change), call),
        deregister: () => presence.leave(),
      };
      return disposable(registration, () => presence[Symbol.asyncDispose]());
    },
    list: async (given) => {
      const { kvs } = await Scope.ofCall(client, callOptionsOf('list', given)).get(prefix, { prefix: true });
      const records = await all(kvs.map((kv) => decodeEntry(decode, kv)));
      return records.flatMap((record) => validOnly(record, options)?.value ?? []);
    },
    async *watch(given) {
      const { signal } = optionsOf('watch', given, SIGNAL_OPTION);
      const endpoints = new Map<string, Endpoint>();
      // The first list is yielded even if it is empty.
      let hasChanged = true;
      const what = `the watch of the service ${JSON.stringify(String(service))}`;
      for await (const { changes } of mirror(client, { what, key: prefix, prefix: true, decode, signal })) {
        for (const { key, now } of changes) {
          const endpoint = validOnly(now, options)?.value;
          const wasListed = endpoints.delete(key);
          if (wasListed || endpoint !== undefined) hasChanged = true;
          if (endpoint !== undefined) endpoints.set(key, endpoint);
        }
        if (hasChanged) yield [...endpoints.values()].sort((a, b) => (a.id < b.id ? -1 : 1));
        hasChanged = false;
      }
    },
  };
}

const ENDPOINT: OptionKinds<Record<keyof Endpoint, unknown>> = { id: 'any', address: 'any', metadata: 'any' };

/** An id with a slash is repeated in the record, because its key alone looks like that of a nested service. */
function encode(id: string, endpoint: Partial<Endpoint>): string {
  checkOptions('an endpoint', objectOf('the endpoint', endpoint), ENDPOINT);
  if (String(endpoint.id ?? id) !== id) throw badRequest('client: update cannot change the id; register the new one');
  const record = { Op: 0, Addr: stringOf('the address', endpoint.address), Metadata: endpoint.metadata ?? null };
  return toJson(id.includes('/') ? { ...record, Id: id } : record, 'the metadata of an endpoint');
}
