/** A real etcd as the commands see a cluster, through its JSON gateway: etcdctl can be asked the same. */
import type { Leases } from '../../client/lease-types.js';
import type { WatchEvent, Watcher, WatchOptions, WatchResponse } from '../../client/watch-types.js';
import type {
  Bytes,
  GetResponse,
  HashKvResponse,
  KeyValue,
  MemberListResponse,
  OpResponse,
  ResponseHeader,
  StatusResponse,
} from '../../client/types.js';
import { deleteRequest, putRequest, rangeRequest } from '../../client/convert/requests.js';
import type { Connection } from '../../cli/quoratectl/cluster/connect.js';
import type { Held } from '../../cli/quoratectl/cluster/lock-session.js';
import type { Compare, RangeRequest, TxnOperation } from '../../common/api/store-types.js';
import { errorOf, QuorateError } from '../../common/api/errors.js';
import { fakeCluster } from '../cli/quoratectl/fake-cluster.js';
import { only } from '../model/replace.js';

/** What the gateway answers: 64-bit numbers are texts, zero fields are left out. */
interface Raw {
  readonly [name: string]: string | number | boolean | Raw | readonly Raw[] | readonly string[] | undefined;
}

export function etcdAccess(address: string): Connection {
  const ask = async (path: string, request: unknown): Promise<Raw> => {
    const answer = await fetch(`${address}/v3/${path}`, { method: 'POST', body: JSON.stringify(request) });
    const body = (await answer.json()) as Raw;
    if (answer.ok) return body;
    throw new QuorateError('Unknown', text(body['message'] ?? body['error']));
  };
  return fakeCluster({
    get: async (key, options) => getResponse(await ask('kv/range', rangeOf(rangeRequest(key, options)))),
    put: async (key, value, options) => putResponse(await ask('kv/put', asJson(putRequest(key, value, options)))),
    delete: async (key, options) => deleteResponse(await ask('kv/deleterange', asJson(deleteRequest(key, options)))),
    txn: async ({ compare, success, failure }) => {
      const request = { compare: compare.map(compareOf), success: success.map(opOf), failure: failure.map(opOf) };
      const raw = await ask('kv/txn', request);
      return {
        header: header(raw),
        succeeded: raw['succeeded'] === true,
        responses: list(raw['responses']).map(operationResponse),
      };
    },
    compact: async (revision, { physical = false } = {}) => ({
      header: header(await ask('kv/compaction', { revision, physical })),
    }),
    memberList: async () => memberListResponse(await ask('cluster/member/list', {})),
    status: async () => statusResponse(await ask('maintenance/status', {})),
    hashKv: async (_member, revision) => hashResponse(await ask('maintenance/hash', { revision })),
    moveLeader: async (member) => ({
      header: header(await ask('maintenance/transfer-leadership', { targetID: String(member) })),
    }),
    lease: leasesOver(ask),
    watch: (key, options = {}) => watchOver(address, key, options),
    lock: async (name, { ttlMs }) => lockOver(ask, name, ttlMs),
  });
}

const base64 = (bytes: Uint8Array): string => Buffer.from(bytes).toString('base64');
const bytes = (value: Raw[string]): Uint8Array => Buffer.from(typeof value === 'string' ? value : '', 'base64');
const number = (value: Raw[string]): number => Number(value ?? 0);
const id = (value: Raw[string]): bigint => BigInt((value as string | undefined) ?? 0);
const list = (value: Raw[string]): readonly Raw[] => (value as readonly Raw[] | undefined) ?? [];
const texts = (value: Raw[string]): readonly string[] => (value as readonly string[] | undefined) ?? [];
const text = (value: Raw[string]): string => (value as string | undefined) ?? '';

function header(raw: Raw): ResponseHeader {
  const inner = (raw['header'] ?? {}) as Raw;
  return {
    clusterId: id(inner['cluster_id']),
    memberId: id(inner['member_id']),
    revision: number(inner['revision']),
    raftTerm: number(inner['raft_term']),
    raftIndex: 0,
  };
}

const pair = (raw: Raw): KeyValue => ({
  key: bytes(raw['key']),
  value: bytes(raw['value']),
  createRevision: number(raw['create_revision']),
  modRevision: number(raw['mod_revision']),
  version: number(raw['version']),
  lease: id(raw['lease']),
});

const getResponse = (raw: Raw): GetResponse => ({
  header: header(raw),
  kvs: list(raw['kvs']).map(pair),
  more: raw['more'] === true,
  count: number(raw['count']),
});

const putResponse = (raw: Raw) => ({
  header: header(raw),
  ...(raw['prev_kv'] === undefined ? {} : { prevKv: pair(raw['prev_kv'] as Raw) }),
});

const deleteResponse = (raw: Raw) => ({
  header: header(raw),
  deleted: number(raw['deleted']),
  prevKvs: list(raw['prev_kvs']).map(pair),
});

function operationResponse(raw: Raw): OpResponse {
  if (raw['response_range'] !== undefined) return { type: 'get', ...getResponse(raw['response_range'] as Raw) };
  if (raw['response_put'] !== undefined) return { type: 'put', ...putResponse(raw['response_put'] as Raw) };
  return { type: 'delete', ...deleteResponse(raw['response_delete_range'] as Raw) };
}

const memberListResponse = (raw: Raw): MemberListResponse => ({
  header: header(raw),
  members: list(raw['members']).map((member) => ({
    id: id(member['ID']),
    name: text(member['name']),
    peerUrls: texts(member['peerURLs']),
    clientUrls: texts(member['clientURLs']),
    isLearner: member['isLearner'] === true,
  })),
});

const statusResponse = (raw: Raw): StatusResponse => ({
  header: header(raw),
  name: '',
  version: text(raw['version']),
  storageVersion: text(raw['storageVersion']),
  dbSize: number(raw['dbSize']),
  dbSizeInUse: number(raw['dbSizeInUse']),
  dbSizeQuota: number(raw['dbSizeQuota']),
  leader: id(raw['leader']),
  raftIndex: number(raw['raftIndex']),
  raftTerm: number(raw['raftTerm']),
  raftAppliedIndex: number(raw['raftAppliedIndex']),
  isLearner: raw['isLearner'] === true,
  errors: texts(raw['errors']),
  role: '',
  revision: 0,
});

const hashResponse = (raw: Raw): HashKvResponse => ({
  header: header(raw),
  hash: number(raw['hash']),
  compactRevision: number(raw['compact_revision']),
  hashRevision: number(raw['hash_revision']),
});

/* ---- requests ---------------------------------------------------------------------------------------------------- */

/** The fields of requests have etcd's names. */
const asJson = (request: object): object =>
  Object.fromEntries(
    Object.entries(request).map(([name, value]: [string, unknown]) => [
      name,
      value instanceof Uint8Array ? base64(value) : typeof value === 'bigint' ? String(value) : value,
    ]),
  );

const rangeOf = (range: RangeRequest): object => ({
  ...asJson(range),
  sort_order: range.sort_order.toUpperCase(),
  sort_target: range.sort_target.toUpperCase(),
});

function opOf(operation: TxnOperation): object {
  if ('range' in operation) return { request_range: rangeOf(operation.range) };
  if ('put' in operation) return { request_put: asJson(operation.put) };
  if ('delete' in operation) return { request_delete_range: asJson(operation.delete) };
  throw new Error('quoratectl nests no transactions');
}

function compareOf(compare: Compare): object {
  const { key, target, result } = compare;
  const field = target === 'create' || target === 'mod' ? (`${target}_revision` as const) : target;
  return asJson({ key, target: target.toUpperCase(), result: result.toUpperCase(), [field]: compare[field] });
}

/* ---- leases, locks, watches -------------------------------------------------------------------------------------- */

type PendingRequest = (path: string, request: unknown) => Promise<Raw>;

const milliseconds = (value: Raw[string]): number => number(value) * 1_000;

function leasesOver(ask: PendingRequest): Leases {
  const renew = async (lease: bigint) => {
    const raw = (await ask('lease/keepalive', { ID: String(lease) }))['result'] as Raw;
    return { header: header(raw), id: lease, ttlMs: milliseconds(raw['TTL']) };
  };
  return only({
    grant: async (ttlMs) => {
      const raw = await ask('lease/grant', { TTL: String(Math.floor(ttlMs / 1_000)) });
      return { header: header(raw), id: id(raw['ID']), ttlMs: milliseconds(raw['TTL']) };
    },
    revoke: async (lease) => ({ header: header(await ask('lease/revoke', { ID: String(lease) })) }),
    keepAliveOnce: async (lease) => {
      const kept = await renew(lease);
      if (kept.ttlMs === 0) throw errorOf('LeaseNotFound');
      return kept;
    },
    keepAlive: (lease) => ({
      id: lease,
      alive: true,
      lost: renew(lease).then(({ ttlMs }) =>
        ttlMs === 0 ? errorOf('LeaseNotFound') : Promise.reject(new Error('renewed, and that does not end by itself')),
      ),
      onRenewed: () => () => undefined,
      stop: () => undefined,
    }),
    timeToLive: async (lease, { keys = false } = {}) => {
      const raw = await ask('lease/timetolive', { ID: String(lease), keys });
      return {
        header: header(raw),
        id: id(raw['ID']),
        ttlMs: raw['TTL'] === '-1' ? -1 : milliseconds(raw['TTL']),
        grantedTtlMs: milliseconds(raw['grantedTTL']),
        keys: texts(raw['keys']).map(bytes),
      };
    },
    list: async () => {
      const raw = await ask('lease/leases', {});
      return { header: header(raw), leases: list(raw['leases']).map((lease) => id(lease['ID'])) };
    },
  });
}

async function lockOver(ask: PendingRequest, name: string, ttlMs: number): Promise<Held> {
  const { ID } = await ask('lease/grant', { TTL: String(ttlMs / 1_000) });
  const raw = await ask('lock/lock', { name: base64(Buffer.from(name)), lease: ID });
  return {
    key: Buffer.from(bytes(raw['key'])).toString(),
    revision: header(raw).revision,
    lost: new Promise(() => undefined),
    renew: async () => ttlMs,
    release: async () => void (await ask('lease/revoke', { ID })),
  };
}

function watchOver(address: string, key: Bytes, options: WatchOptions): Watcher {
  const over = new AbortController();
  const range = rangeRequest(key, options);
  const request = {
    key: base64(range.key),
    range_end: base64(range.range_end),
    start_revision: String(options.startRevision ?? 0),
    prev_kv: options.prevKv ?? false,
  };
  const opened = openWatch(address, request, over.signal);
  const created = opened.then(({ first }) => header(first));
  created.catch(() => undefined);
  const notHere = (): never => {
    throw new Error('the commands do not use this');
  };
  return {
    [Symbol.asyncDispose]() {
      return this.cancel();
    },
    created,
    revision: 0,
    /** It never loses its connection, so no other event matters. */
    on(event, listener) {
      if (event === 'connected') created.then(listener as () => void, () => undefined);
      return this;
    },
    off: notHere,
    requestProgress: notHere,
    cancel: async () => over.abort(),
    async *[Symbol.asyncIterator]() {
      const { rest } = await opened;
      for await (const raw of rest) yield watchResponse(raw);
    },
  };
}

async function openWatch(address: string, request: unknown, signal: AbortSignal) {
  const body = JSON.stringify({ create_request: request });
  const answer = await fetch(`${address}/v3/watch`, { method: 'POST', body, signal });
  const lines = linesOf(answer.body as unknown as AsyncIterable<Uint8Array>);
  const read = async (): Promise<Raw> => {
    const { value } = await lines.next();
    const raw = (JSON.parse(String(value)) as Raw)['result'] as Raw;
    if (raw['canceled'] !== true) return raw;
    const compactRevision = number(raw['compact_revision']);
    if (compactRevision > 0) throw Object.assign(errorOf('Compacted'), { compactRevision });
    throw new QuorateError('Unknown', text(raw['cancel_reason']));
  };
  const rest = async function* (): AsyncGenerator<Raw> {
    for (;;) yield await read();
  };
  return { first: await read(), rest: rest() };
}

async function* linesOf(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<string, undefined> {
  let read = '';
  for await (const chunk of chunks) {
    const lines = (read + Buffer.from(chunk).toString()).split('\n');
    read = lines.pop() ?? '';
    yield* lines;
  }
}

const watchResponse = (raw: Raw): WatchResponse => ({
  header: header(raw),
  events: list(raw['events']).map(watchEvent),
  initial: false,
});

const watchEvent = (raw: Raw): WatchEvent => ({
  type: raw['type'] === 'DELETE' ? 'delete' : 'put',
  kv: pair(raw['kv'] as Raw),
  ...(raw['prev_kv'] === undefined ? {} : { prevKv: pair(raw['prev_kv'] as Raw) }),
  cause: 'user',
});
