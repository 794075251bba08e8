/** The lease operations. */
import { validateTtl } from '../validation.js';
import { always, field } from './field.js';
import { grantedTtl, leaseIds, listedLease, renewedLeases, requestedTtl, timeToLiveResponse } from './lease-fields.js';
import { message } from './message.js';
import { operation } from './operation.js';

const LEASE_COST_BYTES = 64;

export const leaseOperations = [
  operation('lease.grant', {
    request: {
      /** 0: the leader draws one. */
      id: field.leaseId,
      ttl_ms: requestedTtl,
    },
    response: message('lease', { revision: field.headerRevision, id: field.leaseId, ttl_ms: grantedTtl }),
    servedBy: 'leader',
    route: 'propose',
    effect: 'write',
    batched: true,
    validate: validateTtl,
    quotaCost: () => LEASE_COST_BYTES,
    metric: 'LeaseGrant',
  }),
  operation('lease.revoke', {
    request: { id: always(field.leaseId) },
    response: { revision: field.headerRevision },
    servedBy: 'leader',
    route: 'propose',
    effect: 'write',
    batched: true,
    metric: 'LeaseRevoke',
    grpc: { service: 'Lease', method: 'LeaseRevoke' },
  }),
  operation('lease.keepalive', {
    request: { ids: leaseIds },
    response: {
      /** In the order requested. `ttl_ms` is the full TTL after the renewal, or 0 if there is no such lease. */
      leases: renewedLeases,
    },
    servedBy: 'leader',
    route: 'leaderRead',
    effect: 'idempotent',
    batched: true,
  }),
  operation('lease.timetolive', {
    request: { id: always(field.leaseId), keys: field.flag },
    response: timeToLiveResponse,
    servedBy: 'leader',
    route: 'leaderRead',
    effect: 'read',
    batched: true,
  }),
  operation('lease.list', {
    request: {},
    response: { leases: field.list(listedLease) },
    servedBy: 'member',
    route: 'readIndex',
    effect: 'read',
  }),
] as const;
