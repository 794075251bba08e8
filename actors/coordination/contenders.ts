/** The lock and campaign requests that this leader is serving, and the keys with which they wait. */
import type { RequestId, TxnRequest } from '../../common/api/store-types.js';
import type { Contender } from '../../common/operations/lock-transactions.js';
import type { PendingRequest } from '../../transport/ports/client-api.js';

/** The transaction that puts a contender's key into the queue. The store records its result under `id`. */
export interface EnterTxn {
  readonly caller: PendingRequest;
  readonly contender: Contender;
  readonly body: TxnRequest;
  readonly id: RequestId;
}

export class Contenders {
  #active = 0;
  /** The transactions of failed requests. They may have left a key, and could not be undone yet. */
  readonly #abandoned: EnterTxn[] = [];

  /** The number of requests in progress. */
  get active(): number {
    return this.#active;
  }

  get abandoned(): number {
    return this.#abandoned.length;
  }

  begin(): void {
    this.#active++;
  }

  end(): void {
    this.#active--;
  }

  abandon(txn: EnterTxn): void {
    this.#abandoned.push(txn);
  }

  takeAbandoned(): readonly EnterTxn[] {
    return this.#abandoned.splice(0);
  }
}

/**
 * A key waits in its queue on a short lease, its waiting lease, which identifies it here. The requests of one client
 * lease share the key, and the last of them deletes it.
 */
export class QueuedKeys {
  /** The number of requests that share each key. */
  readonly #requests = new Map<bigint, number>();

  has(waiting_lease: bigint): boolean {
    return this.#requests.has(waiting_lease);
  }

  isShared(waiting_lease: bigint): boolean {
    return (this.#requests.get(waiting_lease) ?? 0) > 1;
  }

  leases(): Set<bigint> {
    return new Set(this.#requests.keys());
  }

  share(waiting_lease: bigint): void {
    this.#requests.set(waiting_lease, (this.#requests.get(waiting_lease) ?? 0) + 1);
  }

  /** Returns true if this was the key's last request. The key may then be deleted. */
  release(waiting_lease: bigint): boolean {
    const requests = this.#requests.get(waiting_lease) ?? 0;
    if (requests > 1) this.#requests.set(waiting_lease, requests - 1);
    else this.#requests.delete(waiting_lease);
    return requests === 1;
  }
}
