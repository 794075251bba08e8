/**
 * The leader's side of a snapshot transfer. If a follower needs entries that the log no longer has, Raft sends it only
 * an *offer*, which names a snapshot. The follower then pulls the snapshot in numbered chunks (fetcher.ts). This file
 * keeps the open offers and serves their chunks.
 */
import { findMember, hasVoter } from '../../common/api/members.js';
import { limits } from '../../common/limits.js';
import { createThrottle } from '../../common/network/throttle.js';
import type { MemberId } from '../../common/raft-types.js';
import type { SnapshotSource } from '../../store/ports.js';
import { failIn, post, type System } from '../shared/messages/dispatch.js';
import type { NodePorts } from '../shared/ports.js';
import { OfferedChunks, offerId } from './chunks.js';

interface Offer {
  readonly to: MemberId;
  readonly chunks: OfferedChunks;
  /** When the offer was made, or when its follower last requested a chunk. */
  used_ms: number;
}

export class Offers {
  readonly #byId = new Map<string, Offer>();

  constructor(
    private readonly ports: Pick<NodePorts, 'log' | 'clock' | 'random' | 'logger'>,
    private readonly system: System,
  ) {}

  get size(): number {
    return this.#byId.size;
  }

  /** Records an offer and notifies Raft, which sends the offer to the follower. */
  add(to: MemberId, source: SnapshotSource): void {
    const { random, clock, logger } = this.ports;
    const { mark, size_bytes } = source;
    const id = offerId(random.bytes(8));
    this.#byId.set(id, { to, chunks: new OfferedChunks(paced(source, to, this.ports)), used_ms: clock.now_ms() });
    logger.info('snapshot offered', {
      code: 'catching-up',
      subcode: 'snapshot-offered',
      to,
      index: mark.index,
      size_bytes,
    });
    post(this.system, 'raft', { type: 'snapshot.prepared', to, snapshot: { ...mark, id, size_bytes } });
  }

  /** Null after the last chunk, and if this member has no such offer for the sender. */
  chunk(from: MemberId, id: string, number: number): Promise<Uint8Array | null> {
    const offer = this.#byId.get(id);
    if (offer?.to !== from) return Promise.resolve(null);
    offer.used_ms = this.ports.clock.now_ms();
    return offer.chunks.get(number);
  }

  drop(to: MemberId): void {
    this.#closeWhere((offer) => offer.to === to).catch(failIn(this.system, 'snapshot', 'dropSnapshot'));
  }

  dropIdle(now_ms: number): void {
    const isIdle = (offer: Offer): boolean => now_ms - offer.used_ms >= limits.snapshot_idle_ms;
    const idle = [...this.#byId.values()].filter(isIdle);
    if (idle.length === 0) return;
    this.#closeWhere(isIdle).catch(failIn(this.system, 'snapshot', 'tick'));
    for (const { to } of idle) post(this.system, 'raft', { type: 'snapshot.dropped', to });
  }

  close(): void {
    this.#closeWhere(() => true).catch((error: unknown) => {
      this.ports.logger.warn('failed to close a snapshot stream', { error: String(error) });
    });
  }

  async #closeWhere(matches: (offer: Offer) => boolean): Promise<void> {
    const closing = [...this.#byId].filter(([, offer]) => matches(offer));
    for (const [id] of closing) this.#byId.delete(id);
    await Promise.all(closing.map(([, { chunks }]) => chunks.close()));
  }
}

/** A higher rate shortens a join, but costs the clients more throughput meanwhile. */
const PACED_BYTES_PER_SECOND = 20 * 1024 * 1024;
/** The leader keeps only a limited log for the receiver. Once the log is this long, the snapshot goes at full speed. */
const PACED_LOG_BYTES_MAX = 3 * limits.log_bytes_before_trim;

/**
 * Slows the snapshot for a new member while clients write, so that they keep most of their throughput.
 * A voter or a replacement gets its snapshot at full speed, because until then the cluster survives fewer failures.
 */
export function paced(
  source: SnapshotSource,
  to: MemberId,
  { clock, log }: Pick<NodePorts, 'clock' | 'log'>,
): SnapshotSource {
  const { configuration } = source.mark;
  if (hasVoter(configuration, to) || findMember(configuration, to)?.replaces !== undefined) return source;
  let lastIndex = log.last;
  const throttle = createThrottle(clock, 0);
  let readAhead: Promise<Uint8Array | null> | undefined;
  return {
    ...source,
    next: async () => {
      const chunk = await (readAhead ?? source.next());
      // The next chunk is read during the pause, because on a busy leader a read alone would lower the rate.
      readAhead = source.next();
      // The next call gets the error, if there is a next call.
      readAhead.catch(() => undefined);
      const isWriting = log.last !== lastIndex;
      lastIndex = log.last;
      const isPaced = isWriting && log.bytes < PACED_LOG_BYTES_MAX;
      await throttle(chunk?.length ?? 0, isPaced ? PACED_BYTES_PER_SECOND : Infinity);
      return chunk;
    },
  };
}
