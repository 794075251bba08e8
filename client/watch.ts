/** The client's watch API, and the pool of streams that its watchers share. */
import type { QuorateError } from '../common/api/errors.js';
import { rangeBytes } from '../common/api/sizes.js';
import type { WatchCreate } from '../common/api/watch-types.js';
import type { ClientLink } from '../transport/ports/link.js';
import { WATCH_OPTIONS } from './arguments/option-names.js';
import { optionsOf } from './arguments/options.js';
import type { Connection } from './connection/connection.js';
import { wholeBytes } from './connection/send/large-request.js';
import { toCreate } from './convert/requests.js';
import type { Namespace } from './namespace.js';
import type { Bytes } from './types.js';
import type { Watcher, WatchOptions } from './watch-types.js';
import { openWatchStream } from './watch/stream.js';
import type { StreamSource, SubscribedStream } from './watch/subscription.js';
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

/**
 * When a member accepts a watcher that was rejected for lack of memory, each stream retries this many waiting watchers.
 * So the number of retries grows with each round trip, until the members are full again.
 */
const RETRIES_PER_ACCEPTED = 2;

/** A large watcher must be the first of its stream, because only the opening request can be sent in chunks. */
function isLarge({ ranges }: WatchCreate, link: ClientLink): boolean {
  const bytes = ranges.reduce((sum, range) => sum + rangeBytes(range), 0);
  return link.connected && bytes > wholeBytes(link) / 2;
}

export function createStreamPool({ state }: Connection): StreamPool {
  const streams = new Set<SubscribedStream>();
  const endAll: StreamPool['endAll'] = (error) => {
    for (const stream of streams) stream.endAll(error);
  };
  state.lifecycle.onCutOff(endAll);
  const pool: StreamPool = {
    endAll,
    take: (create, requireLeader, fullMembers) => {
      const needsEmptyStream = isLarge(create, state.link);
      for (const stream of streams) {
        // Without a leader, a stream that requires a leader ends its watchers, while the others wait.
        if (stream.requireLeader !== requireLeader) continue;
        if (stream.member !== undefined && fullMembers?.includes(stream.member)) continue;
        if (needsEmptyStream ? stream.isEmpty : stream.hasCapacity) return stream;
      }
      const stream = openWatchStream(state, requireLeader, pool);
      streams.add(stream);
      return stream;
    },
    noteFreeMemory: () => {
      for (const stream of [...streams]) stream.retryWaiting(RETRIES_PER_ACCEPTED);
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
      const options = optionsOf('watch', given, WATCH_OPTIONS);
      const create = toCreate(key, options);
      const prefixed = namespace === undefined ? create : { ...create, ranges: create.ranges.map(namespace.range) };
      const takeStream = () => streams.take(prefixed, options.requireLeader === true);
      const parts = { create: { ...prefixed, origin }, takeStream, connection: connection.state, principal };
      return createWatcher({ ...parts, transform: namespace?.response }, options);
    },
    close: () => streams.close(),
  };
}
