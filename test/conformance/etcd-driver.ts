/** Asks a real etcd through its JSON gateway: bytes as base64, 64-bit numbers as strings, defaults left out. */
import { Caller } from '../interop/auth/calls.js';
import { startEtcd } from '../support/etcd.js';
import { outputOf, run } from '../support/programs.js';
import {
  Refused,
  type CompareAsked,
  type DeleteAnswer,
  type Driver,
  type HashAnswer,
  type OpAnswer,
  type OpAsked,
  type PutAnswer,
  type PutAsked,
  type RangeAnswer,
  type RangeAsked,
  type TxnAnswer,
  type TxnAsked,
} from './driver.js';
import { bytes, type Json, list, number, object, pair, text } from './etcd-json.js';
import { etcdWatch } from './etcd-watch.js';

const idOf = (value: unknown): bigint => BigInt((value as string | undefined) ?? 0);

/* ---- what is asked --------------------------------------------------------------------------------------------- */

/** A word that the reference does not know becomes a number that etcd does not know. */
const word = (value: string | undefined, known: readonly string[]): string | number | undefined =>
  value === undefined ? undefined : known.includes(value) ? value.toUpperCase() : 99;

const rangeBody = (asked: RangeAsked): Json => ({
  ...asked,
  key: bytes(asked.key),
  range_end: bytes(asked.range_end),
  sort_order: word(asked.sort_order, ['none', 'ascend', 'descend']),
  sort_target: word(asked.sort_target, ['key', 'version', 'create', 'mod', 'value']),
});

const putBody = (asked: PutAsked): Json => ({
  ...asked,
  key: bytes(asked.key),
  value: bytes(asked.value),
  lease: String(asked.lease ?? 0n),
});

function compareBody(asked: CompareAsked): Json {
  const { key, range_end, result, target, given } = asked;
  const field = { version: 'version', create: 'create_revision', mod: 'mod_revision', value: 'value', lease: 'lease' };
  return {
    key: bytes(key),
    range_end: bytes(range_end),
    result: result.toUpperCase(),
    target: target.toUpperCase(),
    [field[target]]: typeof given === 'string' ? bytes(given) : String(given),
  };
}

function opBody(asked: OpAsked): Json {
  if ('range' in asked) return { request_range: rangeBody(asked.range) };
  if ('put' in asked) return { request_put: putBody(asked.put) };
  if ('txn' in asked) return { request_txn: txnBody(asked.txn) };
  const { key, range_end, prev_kv } = asked.delete;
  return { request_delete_range: { key: bytes(key), range_end: bytes(range_end), prev_kv } };
}

const txnBody = (asked: TxnAsked): Json => ({
  compare: asked.compare?.map(compareBody),
  success: asked.success?.map(opBody),
  failure: asked.failure?.map(opBody),
});

/* ---- what is answered ------------------------------------------------------------------------------------------ */

const rangeAnswer = (body: Json): RangeAnswer => ({
  kvs: list(body['kvs']).map(pair),
  more: body['more'] === true,
  count: number(body['count']),
});
const putAnswer = (body: Json): PutAnswer => ({
  prev_kv: body['prev_kv'] === undefined ? null : pair(object(body['prev_kv'])),
});
const deleteAnswer = (body: Json): DeleteAnswer => ({
  deleted: number(body['deleted']),
  prev_kvs: list(body['prev_kvs']).map(pair),
});
const txnAnswer = (body: Json): TxnAnswer => ({
  succeeded: body['succeeded'] === true,
  responses: list(body['responses']).map(opAnswer),
});
function opAnswer(body: Json): OpAnswer {
  if ('response_range' in body) return { range: rangeAnswer(object(body['response_range'])) };
  if ('response_put' in body) return { put: putAnswer(object(body['response_put'])) };
  if ('response_txn' in body) return { txn: txnAnswer(object(body['response_txn'])) };
  return { delete: deleteAnswer(object(body['response_delete_range'])) };
}
const at = (body: Json): { revision: number } => ({ revision: number(object(body['header'])['revision']) });

/** gRPC's numbers. */
const codes =
  'OK Canceled Unknown InvalidArgument DeadlineExceeded NotFound AlreadyExists PermissionDenied ResourceExhausted';
const moreCodes = 'FailedPrecondition Aborted OutOfRange Unimplemented Internal Unavailable DataLoss Unauthenticated';
const codeNames = `${codes} ${moreCodes}`.split(' ');

/* ---- the driver ------------------------------------------------------------------------------------------------ */

export function gatewayDriver(url: string, version: string, close: () => Promise<void>): Driver {
  const ask = async (path: string, body: Json): Promise<Json> => {
    const answer = await fetch(`${url}/v3/${path}`, { method: 'POST', body: JSON.stringify(body) });
    const json = (await answer.json()) as Json;
    if (!answer.ok) throw new Refused(String(json['error'] ?? json['message']), codeNames[number(json['code'])]);
    return json;
  };
  const answered = async <T>(path: string, body: Json, read: (answer: Json) => T) => {
    const answer = await ask(path, body);
    return { ...at(answer), ...read(answer) };
  };
  return {
    name: `etcd ${version}`,
    version,
    range: (asked) => answered('kv/range', rangeBody(asked), rangeAnswer),
    put: (asked) => answered('kv/put', putBody(asked), putAnswer),
    delete: (asked) =>
      answered('kv/deleterange', { ...asked, key: bytes(asked.key), range_end: bytes(asked.range_end) }, deleteAnswer),
    txn: (asked) => answered('kv/txn', txnBody(asked), txnAnswer),
    compact: async (revision, physical) => at(await ask('kv/compaction', { revision, physical })),
    hashKv: (revision = 0) => hashByGrpc(url, revision),
    grant: (TTL, ID) =>
      answered('lease/grant', { TTL, ID: String(ID ?? 0n) }, (answer) => ({
        id: idOf(answer['ID']),
        ttl: number(answer['TTL']),
      })),
    revoke: async (ID) => at(await ask('lease/revoke', { ID: String(ID) })),
    keepAlive: async (ID) => {
      const { result } = await ask('lease/keepalive', { ID: String(ID) });
      return number(object(result)['TTL']);
    },
    timeToLive: async (ID, keys) => {
      const answer = await ask('lease/timetolive', { ID: String(ID), keys });
      const all = Array.isArray(answer['keys']) ? answer['keys'] : [];
      return { ttl: number(answer['TTL']), granted: number(answer['grantedTTL']), keys: all.map(text) };
    },
    leases: async () => list((await ask('lease/leases', {}))['leases']).map(({ ID }) => idOf(ID)),
    watch: etcdWatch(url),
    close,
  };
}

/** The gateway of etcd 3.4 has no route to HashKV, so this one call goes by gRPC. */
async function hashByGrpc(url: string, revision: number): Promise<HashAnswer> {
  const answer = await new Caller(new URL(url).host).call('HashKV', { revision }).catch((error: Error) => {
    const [reason] = /etcdserver: .*/.exec(error.message) ?? [];
    throw reason === undefined ? error : new Refused(reason);
  });
  return { hash: answer.hash, compact_revision: Number(answer.compact_revision) };
}

/** The version of the etcd on PATH (with etcdctl beside it), or undefined. */
export async function etcdVersion(): Promise<string | undefined> {
  const versions = [run('etcd', ['--version']), run('etcdctl', ['version'], { env: { ETCDCTL_API: '3' } })];
  const [server = ''] = await Promise.all(versions.map(outputOf)).catch(() => []);
  return /etcd Version: (\S+)/.exec(server)?.[1];
}

export async function startEtcdDriver(version: string): Promise<Driver> {
  const etcd = await startEtcd('--log-level=error');
  return gatewayDriver(etcd.url, version, () => etcd.stop());
}
