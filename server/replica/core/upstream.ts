/** What a replica asks of the cluster with its own login. All of it needs only the right to read its prefixes. */
import {
  CompactedWatchError,
  type Connection,
  rangeOf,
  reading,
  routeTo,
  type StreamPool,
  streamPool,
  watchesOf,
} from '../../../client/internal.js';
import { defaultRange } from '../../../common/api/default-requests.js';
import { isError } from '../../../common/api/errors.js';
import { normalize } from '../../../common/api/ranges.js';
import type { Header, RangeRequest, RangeResult } from '../../../common/api/store-types.js';
import { type KeyRange, WATCH_FILTERS } from '../../../common/api/watch-types.js';
import { EMPTY, NUL } from '../../../common/base/bytes.js';

const bodyOf = reading('kv.range', (_header, body) => body);

export class Upstream {
  readonly ranges: readonly KeyRange[];
  readonly streams: StreamPool;

  constructor(
    readonly connection: Connection,
    prefixes: readonly Uint8Array[],
  ) {
    this.ranges = normalize((prefixes.length > 0 ? prefixes : [EMPTY]).map((key) => rangeOf(key, { prefix: true })));
    this.streams = streamPool(connection);
  }

  range(fields: Partial<RangeRequest>, signal?: AbortSignal): Promise<RangeResult & { readonly header: Header }> {
    const request = { op: 'kv.range', body: { ...defaultRange(NUL), ...fields } } as const;
    const { destination } = routeTo(request, undefined);
    return this.connection.request(request, false, destination, { signal }, (answer) => ({
      ...bodyOf(answer),
      header: answer.header,
    }));
  }

  /**
   * The header of a linearizable read. [safety] It reads a key that the replica may read, because a member answers a
   * denied header probe with its flushed revision, which may be old.
   */
  async header(): Promise<Header> {
    return (await this.range({ key: this.ranges[0]?.key ?? NUL, count_only: true })).header;
  }

  async checkRights(): Promise<void> {
    await Promise.all(this.ranges.map((range) => this.range({ ...range, count_only: true })));
  }

  /** The cluster's compact revision if it is above `revision`, or else 0. Only a watcher is told the number. */
  async compactedAfter(revision: number, signal: AbortSignal): Promise<number> {
    const key = this.ranges[0]?.key ?? NUL;
    const answer = await this.range({ key, revision, count_only: true }, signal).catch((error: unknown) => error);
    if (!isError(answer, 'Compacted')) return 0;
    const { watch } = watchesOf(this.connection, this.streams);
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
