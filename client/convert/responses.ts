/** Converts results to the client's public responses: camelCase, and `prevKv` only if the key existed. */
import { isBytes } from '../../common/base/realms.js';
import type {
  DeleteResult,
  Header,
  HashKvResult,
  KeyValue as WireKeyValue,
  OperationResult,
  PutResult,
  RangeResult,
  TxnResult,
} from '../../common/api/store-types.js';
import type { LeaseTimeToLiveResult } from '../../common/api/leases.js';
import type { StatusResult } from '../../common/operations/status.js';
import type { WatchEvent as WireEvent, WatchResponse as WireResponse } from '../../common/api/watch-types.js';
import type { ResultBody } from '../../common/operations/registry.js';
import type { Renewed } from '../lease-keepalive.js';
import type { GrantResponse, LeasesResponse, TimeToLiveResponse } from '../lease-types.js';
import type {
  DeleteResponse,
  GetResponse,
  HashKvResponse,
  KeyValue,
  OpResponse,
  PutResponse,
  ResponseHeader,
  StatusResponse,
  TxnResponse,
} from '../types.js';
import type { WatchEvent, WatchResponse } from '../watch-types.js';
import { withJson } from './to-json.js';

/** Copies bytes out of the socket's shared buffer, because a program may transfer or keep them. */
export const copyOf = (bytes: Uint8Array): Uint8Array => new Uint8Array(bytes);

export const toHeader = (header: Header): ResponseHeader =>
  withJson({
    clusterId: header.cluster_id,
    memberId: header.member_id,
    revision: header.revision,
    raftTerm: header.raft_term,
    raftIndex: header.raft_index,
    ...(header.age_ms !== undefined && { ageMs: header.age_ms }),
  });

export const toGrant = (header: ResponseHeader, { id, ttl_ms }: ResultBody<'lease.grant'>): GrantResponse =>
  withJson({
    header,
    id,
    ttlMs: ttl_ms,
  });

export const toRenewed = (header: ResponseHeader, result: ResultBody<'lease.keepalive'>): Renewed => ({
  header,
  leases: result.leases.map(({ id, ttl_ms }) => ({ id, ttlMs: ttl_ms })),
});

export const toTimeToLive = (header: ResponseHeader, result: LeaseTimeToLiveResult): TimeToLiveResponse =>
  withJson({
    header,
    id: result.id,
    ttlMs: result.ttl_ms,
    grantedTtlMs: result.granted_ttl_ms,
    keys: result.keys.map(copyOf),
  });

export const toLeases = (header: ResponseHeader, { leases }: ResultBody<'lease.list'>): LeasesResponse => ({
  header,
  leases: withJson([...leases]),
});

const toPair = (kv: WireKeyValue, key: Uint8Array, value: Uint8Array): KeyValue => ({
  key,
  value,
  createRevision: kv.create_revision,
  modRevision: kv.mod_revision,
  version: kv.version,
  lease: kv.lease,
});

/** A pair without `toJSON`, whose bytes are not copied: see `barePairs` in hidden.ts. */
const toBarePair = (kv: WireKeyValue): KeyValue => toPair(kv, kv.key, kv.value);

const toKeyValue = (kv: WireKeyValue): KeyValue => withJson(toPair(kv, copyOf(kv.key), copyOf(kv.value)));

const toWatchEvent = ({ event, prev_kv }: WireEvent): WatchEvent => ({
  type: event.type,
  kv: toKeyValue(event.kv),
  ...(prev_kv === null ? {} : { prevKv: toKeyValue(prev_kv) }),
  cause: event.cause,
});

export const toWatchResponse = (header: Header, { revision, events, initial }: WireResponse): WatchResponse => ({
  header: toHeader({ ...header, revision }),
  events: events.map(toWatchEvent),
  initial,
});

export const toGet = (header: ResponseHeader, result: RangeResult, convert = toKeyValue): GetResponse => ({
  header,
  kvs: result.kvs.map(convert),
  more: result.more,
  count: result.count,
});

export const toBareGet = (header: ResponseHeader, result: RangeResult): GetResponse =>
  toGet(header, result, toBarePair);

export const toPut = (header: ResponseHeader, { prev_kv, lease }: PutResult): PutResponse =>
  withJson({
    header,
    ...(prev_kv === null ? {} : { prevKv: toKeyValue(prev_kv) }),
    ...(lease === 0n ? {} : { lease }),
  });

export const toDelete = (header: ResponseHeader, result: DeleteResult): DeleteResponse => ({
  header,
  deleted: result.deleted,
  prevKvs: result.prev_kvs.map(toKeyValue),
});

export const toTxn = (header: ResponseHeader, result: TxnResult): TxnResponse => ({
  header,
  succeeded: result.succeeded,
  responses: result.responses.map((one) => toOperation(header, one)),
});

function toOperation(outer: ResponseHeader, result: OperationResult): OpResponse {
  const headerAt = (revision: number): ResponseHeader => withJson({ ...outer, revision });
  if ('range' in result) return { type: 'get', ...toGet(headerAt(result.range.revision), result.range) };
  if ('put' in result) return withJson({ type: 'put', ...toPut(headerAt(result.put.revision), result.put) });
  if ('delete' in result) return { type: 'delete', ...toDelete(headerAt(result.delete.revision), result.delete) };
  return { type: 'txn', ...toTxn(headerAt(result.txn.revision), result.txn) };
}

export const toStatus = (header: ResponseHeader, result: StatusResult): StatusResponse =>
  withJson({
    header,
    name: result.name,
    version: result.version,
    storageVersion: result.storage_version,
    dbSize: result.db_size,
    dbSizeInUse: result.db_size_in_use,
    dbSizeQuota: result.db_size_quota,
    leader: result.leader,
    raftIndex: result.raft_index,
    raftTerm: result.raft_term,
    raftAppliedIndex: result.raft_applied_index,
    isLearner: result.is_learner,
    errors: result.errors,
    ...(result.own_nats && { ownNats: true }),
    ...(result.backup_error !== '' && { backupError: result.backup_error }),
    role: result.role,
    revision: result.revision,
    ...(result.vitals === null ? {} : { vitals: camelCased(result.vitals) }),
    ...(result.nats_server !== null && { natsServer: camelCased(result.nats_server) }),
    ...(result.peers.length > 0 && { peers: camelCased(result.peers) }),
  });

export const toHashKv = (header: ResponseHeader, result: HashKvResult): HashKvResponse => ({
  header,
  hash: result.hash,
  compactRevision: result.compact_revision,
  hashRevision: result.hash_revision,
});

/* ---- from the wire's snake_case to the client's camelCase, at every depth ---------------------------------------- */

type CamelCase<Name> = Name extends `${infer Head}_${infer Rest}` ? `${Head}${Capitalize<CamelCase<Rest>>}` : Name;

export type CamelCased<T> = T extends Uint8Array | string | number | bigint | boolean | null
  ? T
  : T extends readonly (infer Item)[]
    ? readonly CamelCased<Item>[]
    : { readonly [Name in keyof T as CamelCase<Name>]: CamelCased<T[Name]> };

export const camelCased = <T>(value: T): CamelCased<T> => renamed(value) as CamelCased<T>;

function renamed(value: unknown): unknown {
  if (typeof value !== 'object' || value === null) return value;
  if (isBytes(value)) return copyOf(value);
  if (Array.isArray(value)) return withJson(value.map(renamed));
  return withJson(Object.fromEntries(Object.entries(value).map(([name, inner]) => [camelCase(name), renamed(inner)])));
}

const camelCase = (name: string): string => name.replace(/_(.)/g, (_, first: string) => first.toUpperCase());
