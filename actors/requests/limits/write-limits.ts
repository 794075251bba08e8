/** The leader's limits on a write, in the order of checking: the cost of applying it, memory, prefix sizes, leases. */
import { detailedError, type ErrorName, isError, type QuorateError } from '../../../common/api/errors.js';
import { memoryCosts, newKeyBytes } from '../../../common/api/memory.js';
import type { PutRequest } from '../../../common/api/store-types.js';
import { deletesRange, isKeyOperation, isWide, putsOf } from '../../../common/api/transactions.js';
import { limits } from '../../../common/limits.js';
import type { CommandBody } from '../../../common/operations/commands.js';
import { sizeText } from '../../../common/text/amounts.js';
import type { PendingRequest } from '../../../transport/ports/client-api.js';
import type { NodePorts } from '../../shared/ports.js';
import type { Context } from '../context.js';
import { LeaseLimit } from './lease-limit.js';
import { SizeLimits, type Verdict } from './size-limits.js';

type WriteVerdict =
  /** The write fits, and holds its space until `release` is called. */
  | { readonly error: null; readonly release: () => void }
  /** `loggedAs` is the error's name in the log. Null: the error is temporary, so it is not the request's outcome. */
  | { readonly error: QuorateError; readonly loggedAs: ErrorName | null };

export class WriteLimits {
  readonly #memory = new MemoryLimit();
  readonly #sizes = new SizeLimits();
  readonly #leases = new LeaseLimit();

  constructor(private readonly context: Pick<Context, 'ports' | 'settings' | 'services'>) {}

  get prefixRejections(): SizeLimits['rejections'] {
    return this.#sizes.rejections;
  }

  get lastLeaseRejection(): LeaseLimit['lastRejection'] {
    return this.#leases.lastRejection;
  }

  /** `inherited_entries` is the number of entries of earlier terms that are not applied yet. */
  check(pending: PendingRequest, operation: CommandBody, inherited_entries: number): WriteVerdict {
    const { ports, settings, services } = this.context;
    const tooCostly = ports.kv.errorInCost(operation, this.#unappliedPuts(operation, inherited_entries));
    if (tooCostly !== null) {
      return { error: tooCostly, loggedAs: isError(tooCostly, 'RequestTooManyRequests') ? null : 'RequestTooLarge' };
    }
    const memory = this.#memory.check(ports, operation);
    if (memory?.error) return { error: memory.error, loggedAs: 'NoSpace' };
    const size = this.#sizes.check(ports, pending);
    if (size?.error) {
      memory?.release();
      const { message } = size.error;
      const willNarrow = isKeyOperation(operation) && isWide(operation);
      if (!willNarrow) services.logs.prefixFull.note(message, { error: message });
      return { error: size.error, loggedAs: 'NoSpace' };
    }
    const leases = this.#leases.check(ports, settings.quota_bytes, pending, operation);
    if (leases?.error) {
      memory?.release();
      size?.release();
      services.logs.leasesFull.note('lease', { error: leases.error.message });
      return { error: leases.error, loggedAs: 'NoSpace' };
    }
    const release = (): void => {
      memory?.release();
      size?.release();
      leases?.release();
    };
    return { error: null, release };
  }

  /**
   * The most keys that may be put before this operation is applied, which a range delete would have to delete too. A
   * new leader has not admitted the entries of earlier terms, so it assumes that each is a transaction full of puts.
   */
  #unappliedPuts(operation: CommandBody, inherited_entries: number): number {
    const mayDeleteMany = isKeyOperation(operation) && deletesRange(operation);
    return this.#memory.in_flight_puts + (mayDeleteMany ? inherited_entries * limits.txn_ops_max : 0);
  }
}

const ADVICE = 'delete keys or revoke leases and then compact, or give the members more memory';

/**
 * The leader's bound on what the members keep in memory. Every member applies the same log, so a write that does not
 * fit would crash them all. Deletes, revocations and compactions always pass, because they free memory.
 */
class MemoryLimit {
  /** The memory that the admitted writes will take once they are applied. */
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
