/** Copies a replica's prefixes to its disk, page by page. After an outage it goes on at the page where it stopped. */
import { PagedRead } from '../../../client/internal.js';
import type { Header } from '../../../common/api/store-types.js';
import { concatBytes, NUL } from '../../../common/base/bytes.js';
import type { ReplicaStore } from '../../../store/replica/replica-store.js';
import type { Upstream } from './upstream.js';

/** A page should not fill a narrow link for longer, because probes wait behind it. */
const PAGE_MS = 500;

export class Copier {
  #read = new PagedRead();
  #range = 0;
  #copy: Awaited<ReturnType<ReplicaStore['beginCopy']>> | null = null;
  #fastest_ms = Infinity;

  /** `check` throws if a page with this header must not be stored. */
  constructor(
    private readonly upstream: Upstream,
    private readonly store: ReplicaStore,
    private readonly check: (header: Header) => void,
  ) {}

  /** One call at a time. Resolves when the new copy serves. */
  async run(signal: AbortSignal): Promise<void> {
    for (;;) {
      const page = await this.#nextPage(signal);
      try {
        this.#copy ??= await this.store.beginCopy(page.header.cluster_id, this.#read.revision);
        await this.#copy.add(page.kvs);
        if (page.more || ++this.#range < this.upstream.ranges.length) continue;
        await this.#copy.finish();
        this.#read = new PagedRead();
        return;
      } catch (error) {
        this.#read = new PagedRead();
        await this.#copy?.abort();
        throw error;
      }
    }
  }

  async #nextPage(signal: AbortSignal): ReturnType<Upstream['range']> {
    const { clock } = this.upstream.connection.state;
    for (const read = this.#read; ;) {
      const { revision, limit, after } = read;
      if (revision === 0) [this.#range, this.#copy] = [0, null];
      const range = { ...this.upstream.ranges[this.#range], ...(after && { key: concatBytes([after, NUL]) }) };
      const began_ms = clock.now_ms();
      try {
        const page = await this.upstream.range({ ...range, revision, limit }, signal);
        this.check(page.header);
        const took_ms = clock.now_ms() - began_ms;
        this.#fastest_ms = Math.min(this.#fastest_ms, took_ms);
        read.advance(page.header.cluster_id, page.revision, page, Math.min(4, PAGE_MS / (took_ms - this.#fastest_ms)));
        return page;
      } catch (error) {
        if (clock.now_ms() - began_ms > PAGE_MS) read.shrink();
        read.recover(error);
      }
    }
  }
}
