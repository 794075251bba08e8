/** The client's watch API, and the pool of streams that its watchers share. */
import type { QuorateError } from '../common/api/errors.js';
import { rangeBytes } from '../common/api/sizes.js';
import type { Connection } from './connection/connection.js';
import { wholeBytes } from './connection/send/large-request.js';
import { toCreate } from './convert/requests.js';
import type { Namespace } from './namespace.js';
import type { Bytes } from './types.js';
import type { Watcher, WatchOptions } from './watch-types.js';
import { openWatchStream } from './watch/stream.js';
import type { StreamSource, WatchStream } from './watch/subscription.js';
import { createWatcher } from './watch/watcher.js';
import type { Origin } from '../common/api/origin.js';

export interface WatchApi {
  /** With `namespace`, keys in the request and in events are relative to it. */
  readonly watch: (key: Bytes, options?: WatchOptions, namespace?: Namespace) => Watcher;
  /** Ends all watchers. */
  close(): void;
}

export interface StreamPool extends StreamSource {
  endAll(error: QuorateError): void;
  close(): void;
}

export function createStreamPool({ state }: Connection): StreamPool {
  const streams = new Set<WatchStream>();
  const endAll: StreamPool['endAll'] = (error) => {
    for (const stream of streams) stream.endAll(error);
  };
  state.lifecycle.onCutOff(endAll);
  const pool: StreamPool = {
    endAll,
    /** Watchers that require a leader get their own streams, which end without one while the others wait. */
    take: (create, requireLeader, fullMembers) => {
      // Only the request that opens a stream can go in pieces, and it has the stream's first watcher.
      const bytes = create.ranges.reduce((sum, range) => sum + rangeBytes(range), 0);
      const mustOpen = state.link.connected && bytes > wholeBytes(state.link) / 2;
      for (const stream of streams) {
        if (stream.member !== undefined && fullMembers?.includes(stream.member)) continue;
        if (stream.requireLeader === requireLeader && (mustOpen ? stream.isEmpty : stream.hasCapacity)) return stream;
      }
      const stream = openWatchStream(state, requireLeader, pool);
      streams.add(stream);
      return stream;
    },
    // Two for one: the retries double with each round trip, until the members are full again.
    noteFreeMemory: () => {
      for (const stream of [...streams]) stream.retryWaiting(2);
    },
    close: () => {
      for (const stream of streams) stream.close();
    },
  };
  return pool;
}

export function createWatchApi(
  connection: Connection,
  streams = createStreamPool(connection),
  principal = connection.state.principal,
  origin?: Origin,
): WatchApi {
  return {
    watch: (key, given, namespace) => {
      const options = given ?? {};
      const create = toCreate(key, options);
      const within = namespace === undefined ? create : { ...create, ranges: create.ranges.map(namespace.range) };
      const takeStream = () => streams.take(within, options.requireLeader === true);
      const parts = { create: { ...within, origin }, takeStream, connection: connection.state, principal };
      return createWatcher({ ...parts, view: namespace?.response }, options);
    },
    close: () => streams.close(),
  };
}
