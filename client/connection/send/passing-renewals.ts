/** A renewal may pass its client's earlier requests that wait, unless one of them grants or revokes its lease. */
import type { Request } from '../../../common/operations/registry.js';

/** It is given the requests in the order issued. */
export class PassingRenewals {
  #waitingLeases: Set<bigint> | undefined;

  noteWaiting({ op, body }: Request): void {
    if (op !== 'lease.grant' && op !== 'lease.revoke') return;
    this.#waitingLeases ??= new Set();
    this.#waitingLeases.add(body.id);
  }

  mayPass({ op, body }: Request): boolean {
    return op === 'lease.keepalive' && !body.ids.some((id) => this.#waitingLeases?.has(id));
  }
}
