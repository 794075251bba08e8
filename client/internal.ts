/** All that `server/` uses of the client. It is no part of the packages' API. */
export { clientOn, connectionOver } from './client.js';
export { clientClock, clientRandom, clockOf, countingSleep } from './clock.js';
export { canceledError, onAbort, onTimeoutOrAbort, pause, retryUntilDone, unlessAborted } from './connection/wait.js';
export { UNTIL_OUTCOME } from './connection/call.js';
export { adoptCluster } from './connection/lost-history.js';
export { type Connection, dialled } from './connection/connection.js';
export { destinationOf, forwardingDestination, needsRequestId, subjectOf } from './connection/destination.js';
export { requestLeaderlessStatus } from './connection/leaderless.js';
export { isOutcome } from './connection/retry-policy.js';
export { FORWARDING, type OwnMember, type WatchSession } from './connection/server-options.js';
export { type ConnectionState, newRequestId, noteAnswer, pinCluster, undialled } from './connection/state.js';
export { judgePosition } from './connection/timeline-check.js';
export { continuesHistory, historyNumber, lossOf } from './connection/timelines.js';
export { subjectRootOf } from './convert/connect-options.js';
export { kvOf } from './kv.js';
export {
  awaitTurn,
  claim,
  type Claimed,
  confirmTurn,
  type Contestant,
  stillHolds,
  takeBack,
} from './recipes/locks/lock-queue.js';
export type { Client, ResponseHeader } from './types.js';
export { type Changes, type CopyEnds, type Page, PagedCopy, type PageRequest } from './values/paged-copy.js';
export type { Watcher } from './watch-types.js';
export { type StreamPool, streamPool, watchesOf } from './watch.js';
export { type SharedResponse, type Subscriber, Subscription, type WatchStream } from './watch/subscription.js';
export { CompactedWatchError, isCompacted } from './watch/watcher.js';
