/**
 * The leader's bound on what the members keep in memory. Every member applies the same log, so a write that does not
 * fit would end them all. Deletes, revocations and compactions always pass: they are the way out.
 */
import { detailedError } from '../../../common/api/errors.js';
import { memoryCosts, newKeyBytes } from '../../../common/api/memory.js';
import type { PutRequest } from '../../../common/api/store-types.js';
import { isKeyOperation, putsOf } from '../../../common/api/transactions.js';
import { limits } from '../../../common/limits.js';
import type { CommandBody } from '../../../common/operations/commands.js';
import { sizeText } from '../../../common/text/amounts.js';
import type { NodePorts } from '../../shared/ports.js';
import type { Verdict } from './size-limits.js';

const ADVICE = 'delete keys or revoke leases and then compact, or give the members more memory';

export class MemoryLimit {
  /** What the admitted writes will take once they are applied. */
  #in_flight_bytes = 0;
  #in_flight_puts = 0;

  get in_flight_puts(): number {
    return this.#in_flight_puts;
  }

  /** Null if the command adds nothing. */
  check({ kv }: Pick<NodePorts, 'kv'>, operation: CommandBody): Verdict | null {
    const puts = isKeyOperation(operation) ? putsOf(operation) : [];
    const bytes = puts.reduce((sum, put) => sum + putBytes(put), otherBytes(operation));
    if (bytes === 0) return null;
    const { memory_limit } = kv.memory;
    if (kv.memoryAfter(this.#in_flight_bytes + bytes) > memory_limit) {
      const full = `the leader's memory for keys, history and leases is full (${sizeText(memory_limit)})`;
      return { error: detailedError('NoSpace', `${full}; ${ADVICE}`) };
    }
    const usesLease = operation.type === 'lease.grant' || puts.some(({ lease }) => lease !== 0n);
    if (usesLease && Math.max(kv.leases.size, kv.leases.attached_keys) + this.#in_flight_puts >= limits.leases_max) {
      const full = `the cluster has ${limits.leases_max} leases or keys with a lease, which is the limit`;
      return { error: detailedError('NoSpace', `${full}; revoke some leases`) };
    }
    return { error: null, release: this.#reserve(bytes, puts.length) };
  }

  #reserve(bytes: number, puts: number): () => void {
    this.#in_flight_bytes += bytes;
    this.#in_flight_puts += puts;
    return () => {
      this.#in_flight_bytes -= bytes;
      this.#in_flight_puts -= puts;
    };
  }
}

function otherBytes(operation: CommandBody): number {
  switch (operation.type) {
    case 'lease.grant':
      return memoryCosts.lease;
    case 'auth.useradd':
    case 'auth.roleadd':
    case 'auth.usergrantrole':
      return operation.name.length * memoryCosts.account_byte;
    case 'auth.rolegrantpermission':
      return (operation.key.length + operation.range_end.length) * memoryCosts.account_byte;
    default:
      return 0;
  }
}

/** Every put counts as a new key. */
function putBytes({ key, lease, ttl_ms }: PutRequest): number {
  const indexed = newKeyBytes(key.length);
  if (lease === 0n) return indexed;
  return indexed + memoryCosts.attachment + key.length + (ttl_ms > 0 ? memoryCosts.lease : 0);
}
