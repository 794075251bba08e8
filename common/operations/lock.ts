/** The lock and election operations. */
import { isMap, readMap } from '../decoding/read-fields.js';
import { errorOf, QuorateError } from '../api/errors.js';
import { validateTtl } from '../api/validation.js';
import { always, checked, field } from '../fields/field.js';
import { keyValue } from '../fields/kv-response-codec.js';
import { requestedTtl } from '../fields/lease-fields.js';
import { single } from '../auth/key-rules.js';
import type { KeyValue } from '../api/store-types.js';
import { asRead, asWrite, type Keys, listOfPairs, noKeys, operation, small } from './operation.js';
import { message, propertiesOf } from '../fields/message.js';
import type { Rights } from '../auth/rights.js';
import { contenders } from './lock-transactions.js';
import { lockList } from '../fields/lock-fields.js';

const key = always(
  checked(field.bytes, (bytes) => {
    if (bytes.length === 0) throw errorOf('EmptyKey');
  }),
);
const value = always(field.bytes);
/** 0: a lease of `ttl_ms` (0: the default TTL) is granted, and its id is in the response. */
const lease = always(field.leaseId);
const revision = field.headerRevision;

/** Proves leadership. `rev` is the create revision of the key, and serves as fencing token. */
const leaderKey = field.map('leader', { name: field.bytes, key, rev: field.integer, lease });

/** A missing `leader` gets etcd's own error. Clients send the field back, so it is always checked as a request. */
const leader: typeof leaderKey = {
  ...leaderKey,
  read: (scope, fields, name) => {
    if (!scope.isRequest) readMap(scope.what, fields[name]);
    if (!isMap(fields[name])) throw new QuorateError('InvalidArgument', '"leader" field must be provided');
    return leaderKey.read({ ...scope, isRequest: true }, fields, name);
  },
};

/** A campaign's value is read and written after its TTL, but listed before it. */
const campaignProperties = propertiesOf({ name: key, lease, value, ttl_ms: requestedTtl });

/** A contender's key is named after its lease, so no renewal has to wait for this request: `orderedAs` is empty. */
const joinsQueue: Keys<{ readonly name: Uint8Array; readonly value?: Uint8Array }> = {
  ...noKeys,
  writes: ({ name }) => [contenders(name)],
  orderedAs: () => [],
  chargedAs: ({ name, value }) => asWrite(contenders(name).key, value),
};
const readsQueue: Keys<{ readonly name: Uint8Array }> = {
  ...noKeys,
  reads: ({ name }) => [contenders(name)],
  shownAs: ({ name }) => single(name),
};
const writesLeader: Keys<{ readonly leader: { readonly key: Uint8Array } }> = {
  ...noKeys,
  writes: ({ leader }) => [single(leader.key)],
};

/** The lock service runs each step as a request of the caller, with its own permissions and effect on leases. */
const inSteps = { servedBy: 'leader', route: 'delegate', leases: null, size: small } as const;
const writes = { ...inSteps, effect: 'write', needs: 'user', blocks: false } as const;
const queues = { ...inSteps, effect: 'write', needs: mayQueue, keys: joinsQueue, blocks: true } as const;
const reads = { ...inSteps, effect: 'read', needs: mayReadQueue } as const;

/** Only the last step uses the lease. Its permission is checked first, so that the contender does not wait in vain. */
function mayQueue(contender: { readonly name: Uint8Array; readonly lease: bigint }, rights: Rights): boolean {
  return mayReadQueue(contender, rights) && rights.hasLease('write', contender.lease);
}

function mayReadQueue({ name }: { readonly name: Uint8Array }, { has }: Rights): boolean {
  return has('read', contenders(name));
}

export const lockOperations = [
  operation('lock.lock', {
    request: { name: key, lease, ttl_ms: requestedTtl },
    response: {
      revision,
      key: field.bytes,
      rev: field.integer,
      lease,
    },
    ...queues,
    validate: validateTtl,
  }),
  operation('lock.unlock', {
    request: { key },
    response: { revision },
    ...writes,
    keys: { ...noKeys, writes: ({ key }) => [single(key)] },
    urgent: 'prepares',
  }),
  operation('lock.list', {
    request: { prefix: field.bytes },
    response: lockList,
    servedBy: 'leader',
    route: 'leaderRead',
    effect: 'read',
    // The handler leaves out the locks that the caller may not read.
    needs: 'user',
    keys: noKeys,
    size: small,
    batched: true,
  }),
  operation('election.campaign', {
    request: message('campaign', { name: key, lease, ttl_ms: requestedTtl, value }, campaignProperties),
    response: { revision, leader },
    ...queues,
    validate: validateTtl,
  }),
  operation('election.proclaim', {
    request: { leader, value },
    response: { revision },
    ...writes,
    keys: { ...writesLeader, chargedAs: ({ leader, value }) => asWrite(leader.key, value) },
  }),
  operation('election.leader', {
    request: { name: key },
    response: { revision, kv: keyValue },
    ...reads,
    blocks: false,
    keys: { ...readsQueue, chargedAs: ({ name }) => asRead(contenders(name)) },
    size: { ...listOfPairs(({ kv }: { readonly kv: KeyValue }) => [kv]), hasFreeRows: true },
  }),
  operation('election.observe', {
    request: {
      name: key,
      after_revision: always(field.integer),
    },
    response: { revision, kv: keyValue },
    ...reads,
    blocks: true,
    keys: readsQueue,
  }),
  operation('election.resign', { request: { leader }, response: { revision }, ...writes, keys: writesLeader }),
] as const;
