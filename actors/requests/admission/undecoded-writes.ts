/**
 * Counts each sender's writes that wait in the queue without having been decoded. That makes a flood cheap, but hides
 * which keys they change. A *renewer*, which has renewed a registration or a lock, needs to know that, so its writes
 * are always decoded at once.
 */
import { ANY_SENDER, type Sender } from '../../../common/api/origin.js';
import { check } from '../../../common/base/assertions.js';
import type { EarlierWrites } from '../../../transport/ports/client-api.js';

/** Beyond this many renewers, the set is cleared. Each sender is added again at its next renewal. */
const RENEWERS_MAX = 65_536;

interface Count {
  writes: number;
  /** Called when `writes` reaches 0. */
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
    this.#bySender.getOrInsertComputed(sender, () => ({ writes: 0, waiters: [] })).writes++;
  }

  /** Counts a write again when it is decoded, so that requests that wait for it go on only after its response. */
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

  /** For a renewal: adds the sender's undecoded writes to the `known` writes that it would miss. */
  before(sender: Sender, known: EarlierWrites | null): EarlierWrites | null {
    if (this.#renewers.size >= RENEWERS_MAX) this.#renewers.clear();
    this.#renewers.add(sender);
    // [safety] A request of an unknown sender must not wait for another sender's count, which later writes raise.
    const count = this.#bySender.get(sender);
    if (sender === ANY_SENDER ? this.#bySender.size === 0 : count === undefined) return known;
    const counted = count && new Promise<void>((resolve) => count.waiters.push(resolve));
    return { finished: Promise.all([known?.finished, counted]), revokeLease: known?.revokeLease ?? false };
  }
}
