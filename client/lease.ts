/** The client's lease API. */
import { badRequest, errorOf } from '../common/api/errors.js';
import { checkCallOptions } from './arguments/option-names.js';
import { type OptionKinds, optionsOf } from './arguments/options.js';
import type { Connection } from './connection/connection.js';
import { closedClient } from './connection/errors.js';
import { timeoutError } from './connection/scheduler.js';
import { leaseId, ttlOfGrant } from './convert/requests.js';
import { toGrant, toRenewed, toLeases, toTimeToLive } from './convert/responses.js';
import { withJson } from './convert/to-json.js';
import { openKeeper } from './lease-keepalive.js';
import type { KeepAliveOptions, KeepAliveResponse, Leases } from './lease-types.js';
import type { CallOptions } from './types.js';
import { checkName } from '../transport/subjects.js';
import type { Destination } from './connection/destination.js';
import { readHeader, createReader, rejectOnThrow, send } from './operation-call.js';

const readGrant = createReader('lease.grant', toGrant);
const readRenewals = createReader('lease.keepalive', toRenewed);
const readTimeToLive = createReader('lease.timetolive', toTimeToLive);
const readLeases = createReader('lease.list', toLeases);

const KEEP_ALIVE_OPTIONS: OptionKinds<KeepAliveOptions> = { ttlMs: 'number', signal: 'signal' };

/** Unlike in a put, 0 cannot mean "no lease" here. */
function requireLeaseId(id: bigint): bigint {
  if (id === 0n) throw badRequest('client: lease is 0; it must be the id of a lease');
  return leaseId(id);
}

const renew = (connection: Connection, ids: readonly bigint[], options?: CallOptions) =>
  send(connection, { op: 'lease.keepalive', body: { ids } }, options, readRenewals);

/** The error that a renewal under way would get if its time were up. */
function errorOfOpenRenewal({ state }: Connection): Error | undefined {
  for (const call of state.calls.values()) {
    if (call.request.op === 'lease.keepalive') return timeoutError(state, call);
  }
  return undefined;
}

export const createTimeToLive =
  (connection: Connection): Leases['timeToLive'] =>
  (id, options) =>
    rejectOnThrow(() => {
      const body = { id: requireLeaseId(id), keys: options?.keys === true };
      return send(connection, { op: 'lease.timetolive', body }, options, readTimeToLive);
    });

/** The lease API, and a `close` that ends all keepalives. Their periodic renewals are sent over `background`. */
export function createLeaseApi(
  connection: Connection,
  background: Connection,
): { readonly leases: Leases; readonly close: () => void } {
  const keeper = openKeeper({
    clock: connection.state.clock,
    stalls: connection.state.stalls,
    renew: (ids, options) => renew(background, ids, options),
    explainWait: () => errorOfOpenRenewal(connection),
  });
  connection.state.lifecycle.onCutOff(keeper.loseAll);
  connection.state.routeCheck.protectLeases(keeper.renewalNeeded_ms);
  const leases: Leases = {
    grant: (ttl, options) =>
      rejectOnThrow(() => {
        const body = { id: leaseId(options?.id ?? 0n), ttl_ms: ttlOfGrant(ttl) };
        return send(connection, { op: 'lease.grant', body }, options, readGrant);
      }),
    revoke: (id, options) =>
      rejectOnThrow(() => {
        const body = { id: requireLeaseId(id) };
        return send(connection, { op: 'lease.revoke', body }, options, readHeader);
      }),
    keepAliveOnce: (id, options) =>
      rejectOnThrow(async (): Promise<KeepAliveResponse> => {
        const { header, leases } = await renew(connection, [requireLeaseId(id)], options);
        const [lease] = leases;
        if (lease === undefined || lease.ttlMs === 0) throw errorOf('LeaseNotFound');
        return withJson({ header, ...lease });
      }),
    keepAlive: (id, options) =>
      keeper.keep(requireLeaseId(id), optionsOf('lease.keepAlive', options, KEEP_ALIVE_OPTIONS)),
    timeToLive: createTimeToLive(connection),
    list: (options) =>
      rejectOnThrow(() => {
        checkCallOptions('lease.list', options);
        // A request to a named member goes in a batch, which keeps it in order with the other calls to that member.
        const destination: Destination =
          options?.member === undefined
            ? { type: 'single', op: 'lease.list', member: undefined }
            : { type: 'member', member: checkName('member name', options.member), endpoint: 'batch' };
        return connection.request({ op: 'lease.list', body: {} }, false, destination, options, readLeases);
      }),
  };
  return { leases, close: () => keeper.loseAll(closedClient()) };
}
