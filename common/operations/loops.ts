/**
 * The requests that a program without a client library repeats: to follow keys, to hold a lock or lead an election,
 * and to stay registered. Each is a variant of an older operation and shares its subject, so NATS permissions keep
 * their meaning. A field that the older operation refuses selects the variant.
 */
import { badRequest, errorOf, withDetail } from '../api/errors.js';
import { isSingle } from '../api/ranges.js';
import { pairBytes } from '../api/sizes.js';
import { validateKey, validateTtl } from '../api/validation.js';
import { mayReadAll, single } from '../auth/key-rules.js';
import type { Rights } from '../auth/rights.js';
import { isNul } from '../base/bytes.js';
import { always, checked, field } from '../fields/field.js';
import { cursor, followedEvent, optionalCursor } from '../fields/follow-fields.js';
import { grantedTtl, requestedTtl } from '../fields/lease-fields.js';
import type { Field } from '../fields/message.js';
import { keyRanges } from '../fields/watch-fields.js';
import { limits } from '../limits.js';
import { contenders, type NamedContender, placeOf } from './lock-transactions.js';
import { type Keys, listOfEvents, noKeys, operation, small, watchedKeys } from './operation.js';

const revision = field.headerRevision;

const count: Field<number> = {
  ...field.integer,
  read: (scope, fields, name) => {
    const given = field.integer.read(scope, fields, name);
    if (given < 0) throw badRequest(`${scope.what}: field "${name}": ${given} given; it must be 0 or more`);
    return given;
  },
};

/** A longer wait is cut short. The caller just gets an earlier response. */
const wait_ms: Field<number> = {
  ...count,
  read: (scope, fields, name) => Math.min(count.read(scope, fields, name), limits.loop_wait_ms_max),
};

const ttl_ms: Field<number> = {
  ...requestedTtl,
  read: (scope, fields, name) => {
    const given = requestedTtl.read(scope, fields, name);
    if (given === 0) throw badRequest(`${scope.what}: a TTL above 0 is required; give "ttl" in seconds, or "ttl_ms"`);
    return given;
  },
};

function checkLength(name: string, bytes: Uint8Array, bytes_max: number): void {
  if (bytes.length > bytes_max) throw badRequest(`"${name}" has ${bytes.length} bytes; the limit is ${bytes_max}`);
}

/** `advice` says which fields would do. */
const contender = (advice: string) => ({
  name: checked(field.bytes, (bytes) => {
    if (bytes.length === 0) throw errorOf('EmptyKey');
    checkLength('name', bytes, limits.held_name_bytes_max);
  }),
  holder: checked(field.bytes, (bytes) => {
    if (bytes.length === 0) {
      throw withDetail(badRequest('"holder" is required; it must be a name that only this process uses'), advice);
    }
    checkLength('holder', bytes, limits.holder_bytes_max);
  }),
});

const joiner = contender('"wait_ms" needs a "holder"; to wait once, send the header Quorate-Timeout-Ms instead');
const unlocker = contender('send only the "key" that lock.lock returned, or "name" and the "holder" you locked with');
const resigner = contender('send only the "leader" that election.campaign returned, or "name" and your "holder"');

const renew = checked(field.flag, (isSet) => {
  if (!isSet) throw badRequest('"renew" is false; set it to true, or leave it out for a plain put');
});

const mayLeave = (named: NamedContender, { has }: Rights): boolean => has('write', single(placeOf(named).key));

const mayHold = (named: NamedContender, rights: Rights): boolean =>
  rights.has('read', contenders(named.name)) && mayLeave(named, rights);

/** Rate limits ignore these requests, which usually only renew a lease. A resulting write is charged separately. */
const holderKeys: Keys<NamedContender> = {
  ...noKeys,
  writes: ({ name }) => [contenders(name)],
  orderedAs: (named) => [single(placeOf(named).key)],
};

/** The lock service runs each step as a request of the caller, with its own permissions and effect on leases. */
const atLeader = { servedBy: 'leader', route: 'delegate', effect: 'idempotent', leases: null, blocks: false } as const;
const renewing = { ...atLeader, urgent: 'prepares' } as const;

const holding = {
  ...renewing,
  response: {
    revision,
    held: field.flag,
    /** The fencing token; 0 unless `held`. */
    rev: field.integer,
    /** How long the caller may act, counted from when it sent the request; 0 unless `held`. */
    valid_ms: field.integer,
    key: field.bytes,
    lease: field.leaseId,
  },
  needs: mayHold,
  keys: holderKeys,
  size: small,
  validate: validateTtl,
};

const leaving = {
  ...atLeader,
  response: { revision },
  needs: mayLeave,
  keys: holderKeys,
  size: small,
};

export const loopOperations = [
  operation('watch.follow', {
    variantOf: { name: 'watch.history', selectedBy: ['cursor', 'wait_ms'] },
    request: {
      ranges: keyRanges,
      cursor: optionalCursor,
      wait_ms,
      /** The size of the largest response. The client API lowers it to what NATS carries in one message. */
      max_bytes: count,
    },
    response: {
      revision,
      reset: field.flag,
      events: field.list(followedEvent),
      complete: field.flag,
      cursor_revision: field.integer,
      cursor,
    },
    servedBy: 'member',
    // Like a watch stream, a cursor is continued from the member's own state.
    route: (request) => (request.cursor === null ? 'readIndex' : 'local'),
    effect: 'read',
    needs: mayReadAll,
    keys: watchedKeys,
    size: listOfEvents,
    // A missing key is read as the single key \0.
    validate: ({ ranges }) => (ranges.some((range) => isSingle(range) && isNul(range.key)) ? 'EmptyKey' : null),
  }),
  operation('kv.register', {
    variantOf: { name: 'kv.put', selectedBy: ['renew'] },
    request: { renew: always(renew), key: field.bytes, value: field.bytes, ttl_ms },
    response: { revision, lease: field.leaseId, ttl_ms: grantedTtl },
    ...renewing,
    needs: ({ key }, { has }) => has('read', single(key)) && has('write', single(key)),
    keys: { ...noKeys, writes: ({ key }) => [single(key)] },
    size: { ...small, requestBytes: pairBytes },
    validate: (request) => validateKey(request) ?? validateTtl(request),
  }),
  operation('lock.hold', {
    variantOf: { name: 'lock.lock', selectedBy: ['holder', 'wait_ms'] },
    request: { ...joiner, ttl_ms, wait_ms },
    ...holding,
  }),
  operation('election.hold', {
    variantOf: { name: 'election.campaign', selectedBy: ['holder', 'wait_ms'] },
    request: { ...joiner, value: field.bytes, ttl_ms, wait_ms },
    ...holding,
  }),
  operation('lock.leave', {
    variantOf: { name: 'lock.unlock', selectedBy: ['holder', 'name'] },
    request: unlocker,
    ...leaving,
  }),
  operation('election.leave', {
    variantOf: { name: 'election.resign', selectedBy: ['holder', 'name'] },
    request: resigner,
    ...leaving,
  }),
] as const;
