/**
 * The leader's bound on what the members keep in memory. Every member applies the same log, so a write that does not
 * fit would end them all. Deletes, revocations and compactions always pass: they are the way out.
 */
import { detailedError } from '../../common/api/errors.js';
import { memoryCosts, newKeyBytes } from '../../common/api/memory.js';
import type { PutRequest } from '../../common/api/store-types.js';
import { forEachOperation } from '../../common/api/transactions.js';
import type { CommandBody } from '../../common/operations/commands.js';
import { sizeText } from '../../common/text/amounts.js';
import type { NodePorts } from '../ports.js';
import type { Verdict } from './size-limits.js';

const ADVICE = 'delete keys or revoke leases and then compact, or give the members more memory';

export class MemoryLimit {
  /** What the admitted writes will take once they are applied. */
  #in_flight_bytes = 0;

  /** Null if the command adds nothing. */
  check({ kv }: Pick<NodePorts, 'kv'>, operation: CommandBody): Verdict | null {
    const bytes = addedBytes(operation);
    if (bytes === 0) return null;
    const { memory_in_use, memory_limit } = kv.memory;
    if (memory_in_use + this.#in_flight_bytes + bytes > memory_limit) {
      const full = `the leader's memory for keys, history and leases is full (${sizeText(memory_limit)})`;
      return { error: detailedError('NoSpace', `${full}; ${ADVICE}`) };
    }
    this.#in_flight_bytes += bytes;
    const release = (): void => {
      this.#in_flight_bytes -= bytes;
    };
    return { error: null, release };
  }
}

/** Every put counts as a new key, and both branches of a transaction count. */
function addedBytes(operation: CommandBody): number {
  switch (operation.type) {
    case 'put':
      return putBytes(operation.put);
    case 'txn': {
      let bytes = 0;
      forEachOperation(operation.txn, (each) => {
        if ('put' in each) bytes += putBytes(each.put);
      });
      return bytes;
    }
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

function putBytes({ key, lease, ttl_ms }: PutRequest): number {
  const indexed = newKeyBytes(key.length);
  if (lease === 0n) return indexed;
  return indexed + memoryCosts.attachment + key.length + (ttl_ms > 0 ? memoryCosts.lease : 0);
}
