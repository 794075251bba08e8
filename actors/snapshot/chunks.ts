/** Both ends of a snapshot's pieces. The follower requests many at once, so that the link is never idle. */
import { toHex } from '../../common/base/bytes.js';
import type { SnapshotOffer } from '../../common/raft-types.js';
import type { SnapshotSource } from '../../store/ports.js';

/** Null: after the last one. */
type Piece = Uint8Array | null;

/** As many as fill the largest window. Both ends rely on this number. */
const PIECES_AHEAD_MAX = 32;

/** Earlier versions serve one piece at a time, and the ids of their offers lack this prefix. */
const PIPELINED = 'pipelined-';

export const offerId = (random: Uint8Array): string => PIPELINED + toHex(random);

/** The leader's end. Reads the pieces in order, and keeps those that may be requested again. */
export class OfferedPieces {
  readonly #kept = new Map<number, Promise<Piece>>();
  #count = 0;
  #isOver = false;

  constructor(private readonly source: SnapshotSource) {}

  /** Null also for a number that no follower can need now. */
  get(number: number): Promise<Piece> {
    if (number >= this.#count + PIECES_AHEAD_MAX) return Promise.resolve(null);
    for (; this.#count <= number; this.#count++) {
      this.#kept.set(this.#count, this.#readAfter(this.#kept.get(this.#count - 1)));
      this.#kept.delete(this.#count - PIECES_AHEAD_MAX);
    }
    return this.#kept.get(number) ?? Promise.resolve(null);
  }

  close(): Promise<void> {
    this.#isOver = true;
    return this.source.close();
  }

  async #readAfter(previous: Promise<Piece> | undefined): Promise<Piece> {
    if ((await previous) === null) return null;
    return this.#isOver ? null : this.source.next();
  }
}

/** The follower's end. Returns a function that gives one piece after the other. */
export function pullAhead({ id }: SnapshotOffer, pull: (number: number) => Promise<Piece>): () => Promise<Piece> {
  const ahead_max = id.startsWith(PIPELINED) ? PIECES_AHEAD_MAX : 1;
  const pending: Promise<Piece>[] = [];
  let requested = 0;
  return () => {
    for (; pending.length < ahead_max; requested++) {
      const piece = pull(requested);
      // The caller gets the error, if it reads that far.
      piece.catch(() => undefined);
      pending.push(piece);
    }
    return pending.shift() as Promise<Piece>;
  };
}
