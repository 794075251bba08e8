/** The client's lease API. */
import { badRequest, errorOf } from '../common/api/errors.js';
import { checkCallOptions } from './arguments/option-names.js';
import { checkOptions, type OptionNames } from './arguments/options.js';
import type { Connection } from './connection/connection.js';
import { closedClient } from './connection/retry-policy.js';
import { leaseId, ttlMs } from './convert/requests.js';
import { toGrant, toKept, toLeases, toTimeToLive } from './convert/responses.js';
import { withJson } from './convert/to-json.js';
import { openKeeper } from './lease-keepalive.js';
import type { KeepAliveOptions, KeepAliveResponse, Leases } from './lease-types.js';
import type { CallOptions } from './types.js';
import { checkName } from '../transport/subjects.js';
import type { Destination } from './connection/destination.js';
import { readHeader, reading, rejecting, send } from './operation-call.js';

const readGrant = reading('lease.grant', toGrant);
const readKept = reading('lease.keepalive', toKept);
const readTimeToLive = reading('lease.timetolive', toTimeToLive);
const readLeases = reading('lease.list', toLeases);

const KEEP_ALIVE_OPTIONS: OptionNames<KeepAliveOptions> = { ttlMs: true, signal: true };

function idOf(id: bigint): bigint {
  if (id === 0n) throw badRequest('client: lease is 0; it must be the id of a lease');
  return leaseId(id);
}

export const createTimeToLive =
  (connection: Connection): Leases['timeToLive'] =>
  (id, options) =>
    rejecting(() => {
      const body = { id: idOf(id), keys: options?.keys === true };
      return send(connection, { op: 'lease.timetolive', body }, options, readTimeToLive);
    });

/** The lease API, and a `close` that ends all keepalives. These are sent over `background`. */
export function createLeaseApi(
  connection: Connection,
  background: Connection,
): { readonly leases: Leases; readonly close: () => void } {
  const renew = (ids: readonly bigint[], options?: CallOptions, over = background) =>
    send(over, { op: 'lease.keepalive', body: { ids } }, options, readKept);
  const keeper = openKeeper(connection.state.clock, renew);
  connection.state.lifecycle.onCutOff(keeper.loseAll);
  const leases: Leases = {
    grant: (ttl, options) =>
      rejecting(() => {
        const body = { id: leaseId(options?.id), ttl_ms: ttlMs(ttl) };
        return send(connection, { op: 'lease.grant', body }, options, readGrant);
      }),
    revoke: (id, options) =>
      rejecting(() => {
        const body = { id: idOf(id) };
        return send(connection, { op: 'lease.revoke', body }, options, readHeader);
      }),
    keepAliveOnce: (id, options) =>
      rejecting(async (): Promise<KeepAliveResponse> => {
        const { header, leases } = await renew([idOf(id)], options, connection);
        const [lease] = leases;
        if (lease === undefined || lease.ttlMs === 0) throw errorOf('LeaseNotFound');
        return withJson({ header, ...lease });
      }),
    keepAlive: (id, options) => {
      checkOptions('lease.keepAlive', options, KEEP_ALIVE_OPTIONS);
      return keeper.keep(idOf(id), options);
    },
    timeToLive: createTimeToLive(connection),
    list: (options) =>
      rejecting(() => {
        checkCallOptions('lease.list', options);
        // A named member gets it in a batch, in order with the other calls to that member.
        const destination: Destination =
          options?.member === undefined
            ? { type: 'single', op: 'lease.list', member: undefined }
            : { type: 'member', member: checkName('member name', options.member), serializable: false };
        return connection.request({ op: 'lease.list', body: {} }, false, destination, options, readLeases);
      }),
  };
  return { leases, close: () => keeper.loseAll(closedClient()) };
}
