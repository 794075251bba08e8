/** Makes a new copy of a replica's prefixes: in a draft, which then replaces the state that serves. */
import type { Logger } from '../../../actors/ports.js';
import { type Changes, type CopyEnds, type Page, PagedCopy, type PageRequest } from '../../../client/internal.js';
import { errorOf, QuorateError } from '../../../common/api/errors.js';
import type { CopyProgress } from '../../../common/api/replica-status.js';
import type { KeyValue } from '../../../common/api/store-types.js';
import { compareBytes, concatBytes, NUL } from '../../../common/base/bytes.js';
import type { Clock } from '../../../common/base/clock.js';
import type { ClusterId } from '../../../common/raft-types.js';
import type { ReplicaStore } from '../../../store/replica/replica-store.js';
import { DivergedError, Feed } from './feed.js';
import type { Upstream } from './upstream.js';

interface Parts {
  readonly upstream: Upstream;
  readonly store: ReplicaStore;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly cluster: ClusterId;
  /** The highest revision that a client of the replica has seen. The new copy must not be older. */
  readonly floor: () => number;
}

interface RangePage extends Page {
  readonly kvs: readonly KeyValue[];
  readonly endsRange: boolean;
}

/** A long copy logs its progress at this interval. */
const REPORT_MS = 30_000;

/** Makes one copy. After an outage it goes on at the page where it stopped. */
export class Copier implements CopyEnds<RangePage> {
  /** The new copy's revision is fixed, so a write that is answered from now on would be missing from it. */
  isFinishing = false;
  /** A write has failed, so the draft is of no use. */
  hasFailed = false;
  readonly #copy: PagedCopy<RangePage>;
  readonly #began_ms: number;
  #reported_ms: number;
  /** The position in `upstream.ranges` of the range that is being read. */
  #rangeIndex = 0;
  #keys = 0;
  /** The last change in the draft. Undefined while the draft is empty. */
  #newest: KeyValue | undefined;
  #feed: Feed | null = null;
  #isInstalled = false;

  constructor(private readonly parts: Parts) {
    this.#copy = new PagedCopy(parts.clock, this);
    this.#began_ms = parts.clock.now_ms();
    this.#reported_ms = this.#began_ms;
  }

  get cluster(): ClusterId {
    return this.parts.cluster;
  }

  get progress(): CopyProgress {
    const { upstream, clock } = this.parts;
    const elapsed_ms = Math.round(clock.now_ms() - this.#began_ms);
    return { keys: this.#keys, keys_total: Math.max(this.#keys, upstream.keyCount), elapsed_ms };
  }

  /** Resolves when the new copy serves, with the feed that goes on from it, if there is one. Calls must not overlap. */
  async run(signal: AbortSignal): Promise<Feed | null> {
    try {
      if (this.#newest === undefined) await this.parts.store.draft.clear();
      const revision = await this.#copy.run(signal);
      await this.#install(revision);
      return this.#feed;
    } catch (error) {
      this.hasFailed = !(error instanceof QuorateError);
      throw error;
    } finally {
      this.isFinishing = false;
    }
  }

  close(): void {
    this.#copy.close();
  }

  async #install(revision: number): Promise<void> {
    const { store, cluster } = this.parts;
    const copy = await store.beginCopy(cluster, revision, store.cluster);
    try {
      for await (const kvs of store.draft.pages()) await copy.add(kvs);
      await copy.finish();
      this.#isInstalled = true;
    } finally {
      await copy.abort();
    }
    // A draft that cannot be removed now is removed by the next copy or start.
    await store.draft.clear().catch(() => undefined);
  }

  /* ---- called by the paged copy --------------------------------------------------------------------------------- */

  async readPage({ revision, limit, after }: PageRequest, signal: AbortSignal): Promise<RangePage> {
    const { upstream, cluster } = this.parts;
    const { key = NUL, range_end } = upstream.ranges[this.#rangeIndex] ?? {};
    // At the beginning of a range, `after` is the last key of the range before.
    const from = after !== undefined && compareBytes(after, key) >= 0 ? concatBytes([after, NUL]) : key;
    const page = await upstream.range({ key: from, ...(range_end && { range_end }), revision, limit }, signal);
    // [safety] Another cluster has answered. The next probe decides whether that one may be copied.
    if (page.header.cluster_id !== cluster) throw errorOf('NoLeader');
    upstream.probes.noteData();
    const more = page.more || this.#rangeIndex + 1 < upstream.ranges.length;
    return { clusterId: cluster, revision: page.revision, kvs: page.kvs, more, endsRange: !page.more };
  }

  async storePage({ kvs, endsRange }: RangePage): Promise<void> {
    const { clock, logger } = this.parts;
    await this.#store(kvs);
    this.#keys += kvs.length;
    if (endsRange) this.#rangeIndex++;
    if (clock.now_ms() - this.#reported_ms < REPORT_MS) return;
    this.#reported_ms = clock.now_ms();
    logger.info('the replica is still copying', { ...this.progress });
  }

  latest(): Promise<number> {
    return this.parts.upstream.probes.revision();
  }

  watchAfter(revision: number): Changes {
    const { upstream, cluster } = this.parts;
    const feed = new Feed(upstream, cluster, revision, () => this.#describe());
    this.#feed = feed;
    return {
      get isInterrupted() {
        return feed.isInterrupted;
      },
      storeNext: async (wanted, signal) => {
        feed.want(wanted);
        const { revisions, upTo } = await feed.next(signal).catch((error: unknown) => {
          // A history that went back halts a copy that serves. A draft only starts over, as in another cluster.
          throw error instanceof DivergedError ? errorOf('ClusterIDMismatch') : error;
        });
        await this.#store(revisions.flatMap(({ events }) => events.map(({ kv }) => kv)));
        return upTo;
      },
      close: () => {
        feed.close();
        this.#feed = null;
      },
    };
  }

  lastRevision(): number {
    this.isFinishing = true;
    return this.parts.floor();
  }

  async startOver(why: unknown): Promise<void> {
    const { logger, store } = this.parts;
    logger.warn('the copy starts over, because it cannot follow the changes since it began', { reason: String(why) });
    this.isFinishing = false;
    this.#rangeIndex = 0;
    this.#keys = 0;
    this.#newest = undefined;
    await store.draft.clear();
  }

  /** Describes the draft to the feed. The feed outlives the draft, and then gets the description of the store. */
  async #describe(): ReturnType<ReplicaStore['describe']> {
    const { store, upstream } = this.parts;
    return this.#isInstalled ? store.describe() : { newest: this.#newest && [this.#newest], ranges: upstream.ranges };
  }

  #store(kvs: readonly KeyValue[]): Promise<void> {
    for (const kv of kvs) if (kv.mod_revision >= (this.#newest?.mod_revision ?? 0)) this.#newest = kv;
    return this.parts.store.draft.write(kvs);
  }
}
