/**
 * The reads whose handlers are running. A client repeats a read that takes a second, and each copy of a large one takes
 * its memory again. So while a large read makes progress, its client is told to wait.
 */
import type { Tally } from '../../../common/api/cost.js';
import { TransientMap } from '../../../common/base/transient-map.js';
import type { PendingRequest } from '../../../transport/ports/client-api.js';

/** A client gets a notice each time its read has examined this much more. */
const NOTICE_BYTES = 1024 * 1024;

export class RunningReads {
  readonly #reads = new TransientMap<Tally, { readonly pending: PendingRequest; noticed_bytes: number }>();

  get size(): number {
    return this.#reads.size;
  }

  /** The read's handler counts the bytes that it examines in `tally`. */
  track<Result>(pending: PendingRequest, tally: Tally, result: Promise<Result>): Promise<Result> {
    this.#reads.set(tally, { pending, noticed_bytes: 0 });
    return result.finally(() => this.#reads.delete(tally));
  }

  reportProgress(): void {
    for (const [{ examined_bytes }, read] of this.#reads) {
      if (examined_bytes - read.noticed_bytes < NOTICE_BYTES) continue;
      read.noticed_bytes = examined_bytes;
      read.pending.batch?.progressed?.(read.pending.request);
    }
  }
}
