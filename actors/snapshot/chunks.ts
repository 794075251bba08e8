/** Sends a snapshot in numbered chunks. The follower requests many at once, so that the link is never idle. */
import type { SnapshotSource } from '../../store/ports.js';

/** Null: after the last one. */
type Chunk = Uint8Array | null;

/** The most chunks that a follower requests at once, and that the leader keeps. Both ends rely on this number. */
const CHUNKS_AHEAD_MAX = 32;

/** A follower of 0.11.0 requests one chunk at a time unless the offer's id has this prefix. */
const PIPELINED = 'pipelined-';

export const offerId = (random: Uint8Array): string => PIPELINED + random.toHex();

/** The leader's side. Reads the chunks in order, and keeps the chunks that may be requested again. */
export class OfferedChunks {
  readonly #kept = new Map<number, Promise<Chunk>>();
  /** How many chunks have been read, or are being read. */
  #count = 0;
  #isClosed = false;

  constructor(private readonly source: SnapshotSource) {}

  /** Also null if the number is too far ahead or behind for a follower to request it. */
  get(number: number): Promise<Chunk> {
    if (number >= this.#count + CHUNKS_AHEAD_MAX) return Promise.resolve(null);
    for (; this.#count <= number; this.#count++) {
      this.#kept.set(this.#count, this.#readAfter(this.#kept.get(this.#count - 1)));
      this.#kept.delete(this.#count - CHUNKS_AHEAD_MAX);
    }
    return this.#kept.get(number) ?? Promise.resolve(null);
  }

  close(): Promise<void> {
    this.#isClosed = true;
    return this.source.close();
  }

  async #readAfter(previous: Promise<Chunk> | undefined): Promise<Chunk> {
    if ((await previous) === null) return null;
    return this.#isClosed ? null : this.source.next();
  }
}

/** The follower's side. Returns a function that gives one chunk after the other. */
export function pullAhead(pull: (number: number) => Promise<Chunk>): () => Promise<Chunk> {
  const pending: Promise<Chunk>[] = [];
  let requested = 0;
  return () => {
    for (; pending.length < CHUNKS_AHEAD_MAX; requested++) {
      const chunk = pull(requested);
      // The caller gets the error, if it reads that far.
      chunk.catch(() => undefined);
      pending.push(chunk);
    }
    return pending.shift() as Promise<Chunk>;
  };
}
