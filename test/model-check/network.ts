/**
 * The network never forgets a message: each member has an inbox with all that was ever sent to it.
 *
 * Any message in an inbox may arrive next. So a message may arrive late, out of order, several times or never, and
 * the checker needs no steps for losing or repeating one.
 */
import type { MemberId, PeerMessage } from '../../common/raft-types.js';
import { describe } from './fingerprint.js';
import { Table } from './table.js';

/** A message for the member `at`. Delivering it is a step. */
export interface Delivery {
  readonly at: MemberId;
  readonly message: PeerMessage;
  readonly bit: bigint;
}

/** An immutable set of messages. */
export class Inbox {
  readonly #larger = new Map<Delivery, Inbox>();

  constructor(
    private readonly all: Table<Inbox>,
    readonly deliveries: readonly Delivery[],
    /** The same set, with one bit for each message. */
    private readonly bits: bigint,
  ) {}

  with(delivery: Delivery): Inbox {
    let larger = this.#larger.get(delivery);
    if (larger === undefined) {
      const bits = this.bits | delivery.bit;
      const make = () => new Inbox(this.all, [...this.deliveries, delivery], bits);
      larger = this.all.get(bits.toString(32), make);
      this.#larger.set(delivery, larger);
    }
    return larger;
  }

  includes(other: Inbox): boolean {
    if (this.deliveries.length <= other.deliveries.length) return this === other;
    return (this.bits & other.bits) === other.bits;
  }
}

/** All messages that one member has been sent in any state. */
export class Mail {
  readonly #deliveries = new Table<Delivery>();
  readonly emptyInbox = new Inbox(new Table(), [], 0n);

  constructor(private readonly at: MemberId) {}

  deliveryOf(message: PeerMessage): Delivery {
    return this.#deliveries.get(describe(message), (number) => ({ at: this.at, message, bit: 1n << BigInt(number) }));
  }
}
