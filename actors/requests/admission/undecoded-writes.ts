/**
 * Counts each sender's writes that wait without having been decoded. That makes a flood cheap, but hides their keys
 * from unfinished-writes.ts. So it is only for senders that have not been seen to renew a registration or a lock.
 */
import { ANY_SENDER, type Sender } from '../../../common/api/origin.js';
import { check } from '../../../common/base/assertions.js';
import type { EarlierWrites } from '../../../transport/ports/client-api.js';

/** With more, all are forgotten, and noted again at their next renewal. */
const RENEWERS_MAX = 65_536;

interface Count {
  writes: number;
  /** Called when none is left. */
  readonly waiters: (() => void)[];
}

export class UndecodedWrites {
  readonly #bySender = new Map<Sender, Count>();
  readonly #renewers = new Set<Sender>();

  allows(sender: Sender): boolean {
    const isAwaited = (this.#bySender.get(sender)?.waiters.length ?? 0) > 0;
    return sender !== ANY_SENDER && !isAwaited && !this.#renewers.has(sender);
  }

  begin(sender: Sender): void {
    const count = this.#bySender.get(sender) ?? { writes: 0, waiters: [] };
    count.writes++;
    this.#bySender.set(sender, count);
  }

  /** Counts a write that was just decoded once more, so that its waiters wait until it has a response. */
  prolong(sender: Sender): void {
    check(this.#bySender.has(sender), 'a write is decoded within its turn, and keeps its sender');
    this.begin(sender);
  }

  end(sender: Sender): void {
    const count = this.#bySender.get(sender);
    check(count !== undefined, 'an undecoded write ends once');
    if (count === undefined) return;
    count.writes--;
    if (count.writes > 0) return;
    this.#bySender.delete(sender);
    for (const resolve of count.waiters) resolve();
  }

  /** For a request that reads ahead. Adds the sender's undecoded writes to the `known` ones that it would miss. */
  before(sender: Sender, known: EarlierWrites | null): EarlierWrites | null {
    if (this.#renewers.size >= RENEWERS_MAX) this.#renewers.clear();
    this.#renewers.add(sender);
    // [safety] A request of an unknown sender must not wait for the count of another, which later writes raise.
    const count = this.#bySender.get(sender);
    if (sender === ANY_SENDER ? this.#bySender.size === 0 : count === undefined) return known;
    const counted = count && new Promise<void>((resolve) => count.waiters.push(resolve));
    return { finished: Promise.all([known?.finished, counted]), revokeLease: known?.revokeLease ?? false };
  }
}
