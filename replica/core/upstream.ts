/** The requests that a replica sends with its own login. They need only the permission to read its prefixes. */
import type { Logger } from '../../actors/shared/ports.js';
import {
  CompactedWatchError,
  type Connection,
  destinationOf,
  pause,
  type StreamPool,
  createStreamPool,
  createWatchApi,
} from '../../client/internal.js';
import { defaultRange } from '../../common/api/default-requests.js';
import { errorOf, isError, isOverRate, type QuorateError } from '../../common/api/errors.js';
import type { Header, RangeRequest, RangeResult } from '../../common/api/store-types.js';
import { type KeyRange, WATCH_FILTERS } from '../../common/api/watch-types.js';
import { NUL } from '../../common/base/bytes.js';
import type { Clock } from '../../common/base/clock.js';
import type { StatusResult } from '../../common/operations/status.js';
import type { Answered } from '../../transport/etcd-api/cluster-port.js';
import { resultOf } from '../../transport/etcd-api/service-context.js';
import type { Request } from '../../transport/ports/client-api.js';
import type { Probes } from './probes.js';

/** The pause after a refusal by a rate limit. */
const OVER_RATE_MS = 1_000;

export class Upstream {
  readonly streams: StreamPool;
  readonly clock: Clock;
  /** How many keys `checkRights` has last counted in `ranges`. */
  keyCount = 0;

  constructor(
    readonly connection: Connection,
    readonly ranges: readonly KeyRange[],
    readonly probes: Probes,
    private readonly logger: Logger,
  ) {
    this.streams = createStreamPool(connection);
    this.clock = connection.state.clock;
  }

  read(request: Request, signal?: AbortSignal, timeoutMs?: number): Promise<Answered> {
    return this.connection.request(request, false, destinationOf(request), { signal, timeoutMs }, (answer) => answer);
  }

  async range(
    fields: Partial<RangeRequest>,
    signal?: AbortSignal,
    timeout_ms?: number,
  ): Promise<RangeResult & { readonly header: Header }> {
    const answered = await this.read({ op: 'kv.range', body: { ...defaultRange(NUL), ...fields } }, signal, timeout_ms);
    return { ...resultOf(answered, 'kv.range'), header: answered.header };
  }

  async status(): Promise<StatusResult & { readonly header: Header }> {
    const answered = await this.read({ op: 'maintenance.status', body: {} });
    return { ...resultOf(answered, 'maintenance.status'), header: answered.header };
  }

  /** The header of a linearizable read. It is a header probe, because no rate limit refuses that. */
  async header(): Promise<Header> {
    return (await this.range({ keys_only: true, limit: 1 })).header;
  }

  /** Changes whenever the revisions that the cluster has shown so far lose their meaning. */
  get history(): number {
    return this.connection.state.history.generation;
  }

  /** Resolves when `history` accounts for this header. Throws if the cluster does not answer the check for that. */
  async confirm(header: Header): Promise<void> {
    const { history } = this.connection.state;
    while (!history.accepts(header)) {
      if (history.check === null) throw errorOf('NoLeader');
      await history.check;
    }
  }

  /** A timeline that has this revision of `history`, or 0. Throws if that history is lost. */
  timelineOf(revision: number, history: number): number {
    if (history !== this.history) throw errorOf('ClusterIDMismatch');
    const { furthest } = this.connection.state.history;
    return revision <= furthest.revision ? furthest.timeline : 0;
  }

  /** Repeats `run` after a refusal by a rate limit and after the loss of one member, because neither is an outage. */
  async insist<T>(signal: AbortSignal, run: () => Promise<T>): Promise<T> {
    const { clock, logger } = this;
    let logged = '';
    for (;;) {
      try {
        return await run();
      } catch (error) {
        if (isError(error, 'LeaderChanged')) continue;
        if (!isOverRate(error)) throw error;
        const { message } = error as QuorateError;
        if (message !== logged) logger.warn('replication is throttled by a rate limit', { reason: message });
        logged = message;
      }
      await pause(clock, OVER_RATE_MS, signal);
    }
  }

  /** Throws if the replica's user may not read all of its prefixes. */
  async checkRights(): Promise<void> {
    try {
      const counted = await Promise.all(this.ranges.map((range) => this.range({ ...range, count_only: true })));
      this.keyCount = counted.reduce((sum, { count }) => sum + count, 0);
    } catch (error) {
      // A rate limit hides the answer. A missing permission then shows when the feed is refused.
      if (!isOverRate(error)) throw error;
    }
  }

  /** The cluster's compact revision if it is above `revision`, or else 0. A refused read does not name it. */
  async compactedAfter(revision: number, signal: AbortSignal): Promise<number> {
    const key = this.ranges[0]?.key ?? NUL;
    const answer = await this.range({ key, revision, count_only: true }, signal).catch((error: unknown) => error);
    if (!isError(answer, 'Compacted')) return 0;
    const { watch } = createWatchApi(this.connection, this.streams);
    const watcher = watch(key, { startRevision: revision, filters: WATCH_FILTERS, signal });
    try {
      // A member that has not compacted yet answers with its progress.
      await watcher.requestProgress();
      await watcher[Symbol.asyncIterator]().next();
      return 0;
    } catch (error) {
      return error instanceof CompactedWatchError ? error.compactRevision : 0;
    } finally {
      await watcher.cancel();
    }
  }

  close(): Promise<void> {
    this.streams.close();
    return this.connection.close();
  }
}
