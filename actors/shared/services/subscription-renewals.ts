/**
 * Renews a node's subscriptions while other members are missing. Their NATS server may have dropped the subscriptions
 * before it knew the account.
 *
 * A renewal may lose a message. So only the subscriptions for Raft's control messages are renewed on suspicion, and the
 * others only after that renewal has brought a member back.
 */
import type { NodePorts } from '../ports.js';

const PAUSE_MS = { min: 2_000, max: 60_000 };
const PAUSE_SHARE = 1 / 4;

/** The longer a member has been missing, the less often the subscriptions are renewed for it. */
const renewalPause_ms = (missing_ms: number): number =>
  Math.min(PAUSE_MS.max, Math.max(PAUSE_MS.min, Math.ceil(PAUSE_SHARE * missing_ms)));

export class SubscriptionRenewals {
  #missing = 0;
  /** When a member last went missing, and when the subscriptions were last renewed since then. */
  #since_ms = 0;
  #renewed_ms: number | undefined;

  constructor(private readonly ports: Pick<NodePorts, 'clock' | 'peers'>) {}

  /** Called regularly. If a member returns within `response_ms` of a renewal, the renewal counts as the cause. */
  noteMissing(missing: number, response_ms = Infinity): void {
    if (missing === 0 && this.#missing === 0) return;
    const { clock, peers } = this.ports;
    const now_ms = clock.now_ms();
    const followsRenewal = this.#renewed_ms !== undefined && now_ms - this.#renewed_ms <= response_ms;
    if (missing < this.#missing && followsRenewal) peers.renewSubscriptions?.('all');
    if (missing > this.#missing) {
      this.#since_ms = now_ms;
      this.#renewed_ms = undefined;
    }
    this.#missing = missing;
    const last_ms = this.#renewed_ms ?? this.#since_ms;
    if (missing === 0 || now_ms - last_ms < renewalPause_ms(last_ms - this.#since_ms)) return;
    this.#renewed_ms = now_ms;
    peers.renewSubscriptions?.('control');
  }
}
