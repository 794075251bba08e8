/** The lease commands of the log, as tuples. */
import type { CommandBody } from '../api/store-types.js';
import type { LeaseCheckpoint } from '../api/leases.js';
import { unreachable } from '../base/invariant.js';
import { operationKinds } from './operation-codec.js';
import { count, flag, list, refuse, type Tuple, tuple, signed64 } from './decode-checks.js';

export type LeaseOperation = Extract<CommandBody, { readonly type: `lease.${string}` }>;

const what = { grant: 0, revoke: 1, checkpoint: 2 } as const;

export const isLeaseOperation = (operation: CommandBody): operation is LeaseOperation =>
  operation.type.startsWith('lease.');

export function leaseToTuple(operation: LeaseOperation): Tuple {
  const kind = operationKinds.lease;
  switch (operation.type) {
    case 'lease.grant':
      return [kind, what.grant, operation.grant.id, operation.grant.ttl_ms];
    case 'lease.revoke':
      return [kind, what.revoke, operation.id, operation.expired];
    case 'lease.checkpoint':
      return [kind, what.checkpoint, operation.leases.map(({ id, remaining_ms }) => [id, remaining_ms])];
    default:
      return unreachable(operation);
  }
}

export function leaseFromTuple(values: Tuple): LeaseOperation {
  switch (values[1]) {
    case what.grant: {
      const [, , id, ttl_ms] = tuple(values, 4, 'lease grant');
      return { type: 'lease.grant', grant: { id: idFrom(id), ttl_ms: count(ttl_ms, 'lease.ttl_ms') } };
    }
    case what.revoke: {
      const [, , id, expired] = tuple(values, 4, 'lease revoke');
      return { type: 'lease.revoke', id: idFrom(id), expired: flag(expired, 'lease.expired') };
    }
    case what.checkpoint: {
      const leases = list(tuple(values, 3, 'lease checkpoint')[2], 'lease checkpoint');
      return { type: 'lease.checkpoint', leases: leases.map(checkpointFrom) };
    }
    default:
      return refuse('lease operation', 'a grant, revoke or checkpoint', values[1]);
  }
}

function checkpointFrom(value: unknown): LeaseCheckpoint {
  const [id, remaining_ms] = tuple(value, 2, 'lease checkpoint');
  return { id: idFrom(id), remaining_ms: count(remaining_ms, 'lease.remaining_ms') };
}

const idFrom = (value: unknown): bigint => signed64(value, 'lease.id');
