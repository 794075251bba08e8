/** Converts the caller's arguments and options to requests with every default filled in. */
import { isBytes } from '../../common/base/realms.js';
import { EMPTY, fromText, NUL, prefixEnd } from '../../common/base/bytes.js';
import type { DeleteRequest, PutRequest, RangeRequest } from '../../common/api/store-types.js';
import { badRequest } from '../../common/api/errors.js';
import { checkChoice, checkOptions, type OptionKinds } from '../arguments/options.js';
import { warnOnce } from '../arguments/warnings.js';
import type { RangeOptions } from '../base-types.js';
import type { Bytes, DeleteOptions, GetOptions, PutOptions } from '../types.js';
import { limits } from '../../common/limits.js';
import { defaultWatch } from '../../common/api/default-requests.js';
import { WATCH_FILTERS, type WatchCreate } from '../../common/api/watch-types.js';
import { hasMethods, listOf, objectOf, stringOf } from '../arguments/kinds.js';
import { positiveMs, wholeNumber } from '../arguments/numbers.js';
import { RANGE_OPTIONS } from '../arguments/option-names.js';
import type { WatchOptions, WatchRange } from '../watch-types.js';

/** Every key and value passes here. A buffer is copied: a request is sent later, while the caller may reuse its own. */
export function toBytes(what: string, value: Bytes): Uint8Array {
  if (typeof value === 'string') return fromText(stringOf(what, value));
  if (isBytes(value)) return new Uint8Array(value);
  const given: unknown = value;
  const wrong = `client: ${what} is ${given === null ? 'null' : typeof given}; it must be a string or a Uint8Array`;
  if (hasMethods(given, 'then')) throw badRequest(`${wrong}; await the promise first`);
  const isJson = what === 'the value' && given !== undefined;
  throw badRequest(isJson ? `${wrong}; client.json().put(key, value) stores other values as JSON` : wrong);
}

interface Range {
  readonly key: Uint8Array;
  readonly range_end: Uint8Array;
}

/** Key and range end. An empty key with prefix or fromKey means all keys, as in etcd's own client. */
export function rangeOf(key: Bytes, span: RangeOptions): Range {
  const from = toBytes('the key', key);
  const given = [span.rangeEnd !== undefined && 'rangeEnd', span.prefix && 'prefix', span.fromKey && 'fromKey'];
  const names = given.filter((name) => typeof name === 'string');
  if (names.length > 1) throw badRequest(`client: ${names.join(' and ')} cannot be combined; pass only one of them`);
  if (span.rangeEnd !== undefined) return { key: from, range_end: toBytes('rangeEnd', span.rangeEnd) };
  if (!span.prefix && !span.fromKey) return { key: from, range_end: EMPTY };
  if (from.length === 0) return { key: NUL, range_end: NUL };
  return { key: from, range_end: span.fromKey ? NUL : prefixEnd(from) };
}

const numberOrZero = (name: string, value = 0): number => wholeNumber(name, value);

const NO_GET_OPTIONS: GetOptions = {};
const NO_PUT_OPTIONS: PutOptions = {};
const NO_DELETE_OPTIONS: DeleteOptions = {};

export function rangeRequest(key: Bytes, given?: GetOptions): RangeRequest {
  const options = given ?? NO_GET_OPTIONS;
  const range = rangeOf(key, options);
  return {
    key: range.key,
    range_end: range.range_end,
    limit: numberOrZero('limit', options.limit),
    revision: numberOrZero('revision', options.revision),
    sort_order: options.sortOrder ?? 'none',
    sort_target: options.sortTarget ?? 'key',
    serializable: options.serializable === true,
    keys_only: options.keysOnly === true,
    count_only: options.countOnly === true,
    min_mod_revision: numberOrZero('minModRevision', options.minModRevision),
    max_mod_revision: numberOrZero('maxModRevision', options.maxModRevision),
    min_create_revision: numberOrZero('minCreateRevision', options.minCreateRevision),
    max_create_revision: numberOrZero('maxCreateRevision', options.maxCreateRevision),
  };
}

export function putRequest(key: Bytes, value: Bytes, given?: PutOptions): PutRequest {
  const options = given ?? NO_PUT_OPTIONS;
  return {
    key: toBytes('the key', key),
    value: toBytes('the value', value),
    lease: options.lease === undefined ? 0n : leaseId(options.lease),
    prev_kv: options.prevKv === true,
    ignore_value: options.ignoreValue === true,
    ignore_lease: options.ignoreLease === true,
    ttl_ms: options.ttlMs === undefined ? 0 : ttlOfPut(options.ttlMs),
  };
}

/** A shorter lease could hardly be renewed in time, so its TTL was probably meant in seconds. */
export const PLAUSIBLE_TTL_MS = 100;

const inSeconds = (given: number): string =>
  `a TTL of ${given} is in milliseconds; for ${given} seconds, pass ${given * 1000}`;

/** The option's name has the unit, and a computed TTL may really be that short. */
function ttlOfPut(given: number): number {
  if (positiveMs('the TTL', given) < PLAUSIBLE_TTL_MS) warnOnce('a TTL in seconds', inSeconds(given));
  return given;
}

/** etcd's clients take seconds here. */
export function ttlOfGrant(given: number): number {
  if (positiveMs('the TTL', given) >= PLAUSIBLE_TTL_MS) return given;
  throw badRequest(`client: ${inSeconds(given)}. A lease needs at least ${PLAUSIBLE_TTL_MS} ms`);
}

export function leaseId(lease: bigint): bigint {
  if (typeof lease === 'bigint' && BigInt.asIntN(64, lease) === lease) return lease;
  const wrong = `client: lease is ${String(lease)} (${typeof lease}); it must be a bigint of signed 64 bits`;
  throw badRequest(typeof lease === 'bigint' ? wrong : `${wrong}: the id that lease.grant() gave, or session.lease`);
}

export function deleteRequest(key: Bytes, given?: DeleteOptions): DeleteRequest {
  const options = given ?? NO_DELETE_OPTIONS;
  const range = rangeOf(key, options);
  return { key: range.key, range_end: range.range_end, prev_kv: options.prevKv === true };
}

const WATCH_RANGE: OptionKinds<WatchRange> = { key: 'bytes', ...RANGE_OPTIONS };

export function toCreate(key: Bytes, options: WatchOptions): WatchCreate {
  const filters = listOf('filters', options.filters ?? []);
  for (const filter of filters) checkChoice('a filter of watch', filter, WATCH_FILTERS);
  const others = listOf('ranges', options.ranges ?? []);
  if (others.length >= limits.watch_ranges_max) {
    throw badRequest(
      `client: ${others.length} ranges besides the key; a watcher takes at most ${limits.watch_ranges_max} in all`,
    );
  }
  for (const range of others) checkOptions('a range of watch', objectOf('a range of watch', range), WATCH_RANGE);
  const first = rangeOf(key, options);
  return {
    ...defaultWatch(first),
    ranges: [first, ...others.map((range) => rangeOf(range.key, range))],
    start_revision: numberOrZero('startRevision', options.startRevision),
    prev_kv: options.prevKv === true,
    filters: [...filters],
    progress_notify: options.progressNotify === true,
    initial_state: options.initialState === true,
  };
}
