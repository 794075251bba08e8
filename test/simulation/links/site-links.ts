/**
 * Links of limited bandwidth between sites. Each member is a site. As on a route between two NATS servers, all messages
 * from one site to another share one queue, which has no limit and keeps their order.
 */
import type { World } from '../../../test-kit/testing/simulated/world.js';

export interface LinkShape {
  /** In each direction. */
  readonly mbit: number;
  readonly round_trip_ms: number;
}

interface Queue {
  bytes: number;
  /** When the last message will have left, and when it will have arrived. */
  left_ms: number;
  arrived_ms: number;
}

/** The subject, and the headers of NATS, TCP and IP. */
const HEADER_BYTES = 100;
/** Keeps two arrivals in order in spite of rounding. */
const GAP_MS = 1e-6;

export const bytesPerMs = ({ mbit }: LinkShape): number => mbit * 125;

export class SiteLinks {
  readonly #queues = new Map<string, Queue>();
  readonly #sites = new Map<string, string>();

  constructor(
    private readonly world: World,
    private readonly shape: LinkShape,
    members: readonly string[],
  ) {
    for (const member of members) this.place(member, member);
  }

  /** A party without a site is near to all. */
  place(party: string, site: string): void {
    this.#sites.set(party, site);
  }

  /** Returns the time until the message arrives. `delay_ms` is added, and holds up the messages behind it too. */
  carry(from: string, to: string, bytes: number, delay_ms: number): number {
    const [source, target] = [this.#sites.get(from), this.#sites.get(to)];
    const isFar = source !== undefined && target !== undefined && source !== target;
    const queue = isFar ? this.#queue(source, target) : this.#queue(from, to);
    const sending_ms = isFar ? (bytes + HEADER_BYTES) / bytesPerMs(this.shape) : 0;
    const distance_ms = isFar ? this.shape.round_trip_ms / 2 : 0;
    const now_ms = this.world.now_ms();
    queue.bytes += bytes + HEADER_BYTES;
    queue.left_ms = Math.max(queue.left_ms, now_ms) + sending_ms;
    queue.arrived_ms = Math.max(queue.arrived_ms + GAP_MS, queue.left_ms + distance_ms + delay_ms);
    return queue.arrived_ms - now_ms;
  }

  /** All that one site has sent to another. */
  bytes(from: string, to: string): number {
    return this.#queue(from, to).bytes;
  }

  #queue(from: string, to: string): Queue {
    const queue = this.#queues.get(`${from}>${to}`) ?? { bytes: 0, left_ms: 0, arrived_ms: 0 };
    this.#queues.set(`${from}>${to}`, queue);
    return queue;
  }
}
