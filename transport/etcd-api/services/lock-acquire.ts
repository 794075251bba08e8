/** The part that etcd's Lock and Election services share: waiting in a queue of keys that are bound to leases. */
import { QuorateError } from '../../../common/api/errors.js';
import { refusalFor } from '../auth/refusals.js';
import type { Caller, UnaryMethod } from '../service-types.js';
import type { QueuedKey } from '../cluster-port.js';
import { noteSeen } from '../connections.js';
import { type ServiceContext, resultOf } from '../service-context.js';
import { type FieldBytes, type Int64, toBytes, toId } from '../int64.js';

export interface ContendMessage {
  readonly name: FieldBytes;
  readonly lease: Int64;
}

/** The TTL of the lease made for a request that has none. That lease is not renewed. */
const LEASE_MS = 60_000;

/** In etcd these services call the server as clients, so errors lose their code. Clients match on the text. */
export function unmapped(method: UnaryMethod): UnaryMethod {
  return (request, caller) =>
    method(request, caller).catch((error: unknown) => {
      if (!(error instanceof QuorateError) || error.code === 'Unavailable') throw error;
      throw new QuorateError('Unknown', error.message, error.maybe_applied, { cause: error });
    });
}

export async function contend(
  context: ServiceContext,
  message: ContendMessage,
  value: Uint8Array | null,
  caller: Caller,
): Promise<QueuedKey & { readonly lease: bigint }> {
  const given = toId(message.lease);
  const lease = given === 0n ? await grant(context, caller) : given;
  const by = { principal: caller.principal, origin: caller.connection.origin, signal: caller.signal };
  const queued = await context.cluster.contend(toBytes(message.name), lease, value, by).catch((error: unknown) => {
    throw refusalFor(caller.principal, error);
  });
  noteSeen(caller.connection, queued.header);
  return { ...queued, lease };
}

async function grant(context: ServiceContext, caller: Caller): Promise<bigint> {
  const answered = await context.request({ op: 'lease.grant', body: { id: 0n, ttl_ms: LEASE_MS } }, caller);
  return resultOf(answered, 'lease.grant').id;
}
