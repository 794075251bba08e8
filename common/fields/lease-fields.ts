/** Lease fields that have two forms on the wire: etcd's (seconds, one lease) and ours (milliseconds, many leases). */
import type { Fields } from '../decoding/msgpack-decode.js';
import { describe, readBytes, readFlag, readId, readInteger, readList, readMap } from '../decoding/read-fields.js';
import { badRequest } from '../api/errors.js';
import type { LeaseTimeToLiveResult } from '../api/leases.js';
import { limits } from '../limits.js';
import { SECOND_MS } from '../text/durations.js';
import { field, valueField } from './field.js';
import { type Field, message, presentIf, propertiesOf, type ResponseCodec, type TypeOf, writeAll } from './message.js';

/** `ttl_ms`, or `ttl` in seconds. The leader raises a TTL that is too small, or negative, when it grants the lease. */
function readTtl(what: string, body: Fields): number {
  const seconds = readInteger(what, body, 'ttl');
  const ttl_ms = readInteger(what, body, 'ttl_ms');
  if (seconds !== 0 && ttl_ms !== 0) throw badRequest(`${what}: ttl and ttl_ms cannot be used together`);
  return Math.max(0, ttl_ms, Math.min(seconds * SECOND_MS, Number.MAX_SAFE_INTEGER));
}

export const requestedTtl: Field<number> = {
  properties: () => propertiesOf({ ttl: field.integer, ttl_ms: field.integer }),
  read: ({ what }, fields) => readTtl(what, fields),
  write: (ttl_ms) => ({ ttl_ms }),
  alwaysWritten: true,
};

/** [safety] A put's TTL of 0 or less must not store the key for ever. Beside a lease, 0 only fills the field. */
export const putTtl: Field<number> = {
  ...requestedTtl,
  read: ({ what }, fields) => {
    const ttl_ms = readTtl(what, fields);
    const given = fields['ttl'] ?? fields['ttl_ms'] ?? null;
    if (ttl_ms > 0 || given === null) return ttl_ms;
    if (readId(what, fields, 'lease', 'signed') !== 0n || readFlag(what, fields, 'ignore_lease')) return 0;
    throw badRequest(
      `${what}: the TTL is ${describe(given)}; it must be above 0, or left out for a key that never expires`,
    );
  },
};

/** Rounded up, because 0 would mean that there is no such lease. */
export const grantedSeconds = (ttl_ms: number): number => Math.ceil(ttl_ms / SECOND_MS);

export const grantedTtl: Field<number> = {
  ...field.integer,
  properties: (name) => requestedTtl.properties(name),
  write: (ttl_ms) => ({ ttl: grantedSeconds(ttl_ms), ttl_ms }),
};

const idList = field.list(field.leaseId);

/** `id`, `ids` or both. */
export const leaseIds: Field<readonly bigint[]> = {
  properties: () => propertiesOf({ id: field.leaseId, ids: idList }),
  read: (scope, fields) => {
    const id = field.leaseId.read(scope, fields, 'id');
    const { length } = readList(scope.what, fields, 'ids');
    if (length > limits.keepalive_leases_max) {
      throw badRequest(`${scope.what}: ${length} ids given; the limit is ${limits.keepalive_leases_max} per request`);
    }
    const ids = idList.read(scope, fields, 'ids');
    return id === 0n && ids.length > 0 ? ids : [id, ...ids];
  },
  write: (ids) => ({ ids }),
  alwaysWritten: true,
};

const leaseFields = { id: field.leaseId, ttl_ms: grantedTtl };
const lease = message('lease', leaseFields);

/** The fields of a single lease are repeated at the top, where etcd has them. */
export const renewedLeases: Field<readonly TypeOf<typeof leaseFields>[]> = {
  properties: (name) => ({
    ...presentIf('one lease was asked for', leaseFields),
    [name]: field.list(field.map('lease', leaseFields)).schema,
  }),
  read: ({ what, revision }, fields, name) =>
    readList(what, fields, name).map((each) => lease.readResponse(readMap(what, each), revision)),
  write: (leases, name) => {
    const written = leases.map((each) => lease.writeResponse(each, writeAll));
    return { ...(written.length === 1 ? written[0] : {}), [name]: written };
  },
};

/** An id, written as `{ id }`. */
export const listedLease = valueField(
  { type: 'object', properties: { id: field.leaseId.schema } },
  ({ what }, fields, name) => readId(what, readMap(what, fields[name]), 'id', 'signed'),
  (id) => ({ id }),
);

export const timeToLiveResponse: ResponseCodec<LeaseTimeToLiveResult> = {
  properties: propertiesOf({
    ...leaseFields,
    granted_ttl: field.integer,
    granted_ttl_ms: field.integer,
    keys: field.list(field.bytes),
  }),
  readResponse: (fields, revision) => ({
    ...lease.readResponse(fields, revision),
    granted_ttl_ms: readInteger('timetolive', fields, 'granted_ttl_ms'),
    keys: readList('timetolive', fields, 'keys').map((key) => readBytes('timetolive', { key }, 'key')),
  }),
  writeResponse: ({ id, ttl_ms, granted_ttl_ms, keys }, list) => ({
    id,
    // The remaining time is rounded down (B-55).
    ttl: Math.floor(ttl_ms / SECOND_MS),
    ttl_ms,
    granted_ttl: grantedSeconds(granted_ttl_ms),
    granted_ttl_ms,
    keys: list(keys, (key) => key),
  }),
};
