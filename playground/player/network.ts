/** The network of a scenario. A message waits in it until a command delivers or drops it. */
import type { MemberId, PeerMessage } from '../../common/raft-types.js';

/** A message on its way. */
export interface Waiting {
  readonly serial: number;
  readonly from: MemberId;
  readonly to: MemberId;
  readonly message: PeerMessage;
}

export class Network {
  /** The oldest first. */
  messages: Waiting[] = [];
  /** These messages wait until a command selects them. */
  readonly delayed = new WeakSet<Waiting>();
  readonly isolated = new Set<MemberId>();
  /** One side of a partition. These nodes reach only each other. */
  side: readonly MemberId[] = [];
  private lastSerial = 0;

  constructor(
    private readonly isRunning: (id: MemberId) => boolean,
    private readonly onLost: (envelope: Waiting) => void,
  ) {}

  /** A message leaves. It is lost if its receiver is cut off or stopped. */
  post(from: MemberId, to: MemberId, message: PeerMessage): void {
    this.lastSerial += 1;
    const envelope = { serial: this.lastSerial, from, to, message };
    if (this.connects(from, to) && this.isRunning(to)) this.messages.push(envelope);
    else this.onLost(envelope);
  }

  /** Takes out the first message that fits and whose receiver runs. */
  take(fits: (envelope: Waiting) => boolean): Waiting | undefined {
    const at = this.messages.findIndex((envelope) => fits(envelope) && this.isRunning(envelope.to));
    return at < 0 ? undefined : this.messages.splice(at, 1)[0];
  }

  drop(fits: (envelope: Waiting) => boolean): void {
    for (const envelope of this.messages.filter(fits)) this.onLost(envelope);
    this.messages = this.messages.filter((envelope) => !fits(envelope));
  }

  /** The messages to these nodes that are not delayed. */
  dueAt(ids: readonly MemberId[]): readonly Waiting[] {
    return this.messages.filter((envelope) => ids.includes(envelope.to) && !this.delayed.has(envelope));
  }

  connects(from: MemberId, to: MemberId): boolean {
    if (this.isolated.has(from) || this.isolated.has(to)) return false;
    return this.side.includes(from) === this.side.includes(to);
  }

  partition(side: readonly MemberId[]): void {
    this.side = side;
    this.drop(({ from, to }) => !this.connects(from, to));
  }

  isolate(id: MemberId): void {
    this.isolated.add(id);
    this.drop(({ from, to }) => !this.connects(from, to));
  }
}
