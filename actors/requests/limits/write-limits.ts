/** The leader's limits on a write, in the order of their errors: the cost of applying it, memory, prefixes, leases. */
import { type ErrorName, isError, type QuorateError } from '../../../common/api/errors.js';
import { deletesRange, isKeyOperation } from '../../../common/api/transactions.js';
import { limits } from '../../../common/limits.js';
import type { CommandBody } from '../../../common/operations/commands.js';
import type { PendingRequest } from '../../../transport/ports/client-api.js';
import type { Context } from '../context.js';
import { LeaseLimit } from './lease-limit.js';
import { MemoryLimit } from './memory-limit.js';
import { SizeLimits } from './size-limits.js';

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
      services.logs.prefixFull.note(size.error.message, { error: size.error.message });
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
