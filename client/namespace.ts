/**
 * Key namespaces, as in etcd's client: a prefix is added to the keys of requests and removed from those of responses,
 * so that callers and recipes never see it.
 */
import { concatBytes, isNul, prefixEnd } from '../common/base/bytes.js';
import type { Compare, KeyValue, OperationResult, TxnOperation, TxnRequest } from '../common/api/store-types.js';
import { errorOf } from '../common/api/errors.js';
import type { KeyRange } from '../common/api/watch-types.js';
import type { Administration } from '../common/operations/registry.js';
import type { Request, Result } from '../transport/ports/client-api.js';
import type { Connection } from './connection/connection.js';
import { withJson } from './convert/to-json.js';
import { HIDDEN } from './hidden.js';
import type { KeyValue as ShownKeyValue } from './types.js';
import type { WatchEvent, WatchResponse } from './watch-types.js';

export interface Namespace {
  /** Adds the prefix. Throws on an empty key, which would address the prefix itself. */
  readonly range: <R extends KeyRange>(range: R) => R;
  readonly request: (request: Request) => Request;
  /** Removes the prefix. */
  readonly result: (result: Result) => Result;
  readonly response: (response: WatchResponse) => WatchResponse;
}

/** These operations have no keys. */
type WithoutKeys =
  Administration | `kv.${'compact' | 'revision' | 'timeline'}` | `lease.${'grant' | 'revoke' | 'keepalive' | 'list'}`;

/** A namespace never sends these. Its recipes use the calls of `kv`, and its watchers use streams. */
type NeverSent =
  | 'kv.register'
  | `watch.${'history' | 'follow'}`
  | `lock.${'lock' | 'unlock' | 'list' | 'hold' | 'leave'}`
  | `election.${'campaign' | 'proclaim' | 'leader' | 'observe' | 'resign' | 'hold' | 'leave'}`;

export const createNamespace = (prefix: Uint8Array): Namespace => ({
  ...addingPrefix(prefix),
  ...removingPrefix(prefix),
});

/** A comparison may carry the prefix that its key already has. No namespace adds its own to such a comparison. */
export type ClientCompare = Compare & { readonly [HIDDEN]?: Uint8Array };

/** The end of a range, with the prefix of its namespace. */
export function prefixedEnd(prefix: Uint8Array, end: Uint8Array): Uint8Array {
  if (end.length === 0 || prefix.length === 0) return end;
  // NUL means "to the last key", which here is the last of the namespace.
  return isNul(end) ? prefixEnd(prefix) : concatBytes([prefix, end]);
}

/** Wraps a connection so that its requests stay inside the namespace. */
export const confineConnection = (connection: Connection, { request, result }: Namespace): Connection => ({
  state: connection.state,
  request: (inner, write, destination, options, read) =>
    connection.request(request(inner), write, destination, options, (answer) =>
      read('truncated' in answer ? answer : { ...answer, result: result(answer.result) }),
    ),
  close: () => connection.close(),
});

function addingPrefix(prefix: Uint8Array): Pick<Namespace, 'range' | 'request'> {
  const prefixKey = <Keyed extends { readonly key: Uint8Array }>(keyed: Keyed): Keyed => {
    if (keyed.key.length === 0) throw errorOf('EmptyKey');
    return { ...keyed, key: concatBytes([prefix, keyed.key]) };
  };
  const prefixRange: Namespace['range'] = (range) => ({
    ...prefixKey(range),
    range_end: prefixedEnd(prefix, range.range_end),
  });
  const prefixOperation = (operation: TxnOperation): TxnOperation => {
    if ('range' in operation) return { range: prefixRange(operation.range) };
    if ('put' in operation) return { put: prefixKey(operation.put) };
    if ('delete' in operation) return { delete: prefixRange(operation.delete) };
    return { txn: prefixTxn(operation.txn) };
  };
  const prefixTxn = ({ compare, success, failure }: TxnRequest): TxnRequest => ({
    compare: compare.map((each) => (HIDDEN in each ? each : prefixRange(each))),
    success: success.map(prefixOperation),
    failure: failure.map(prefixOperation),
  });
  const prefixRequest = (request: Request): Request => {
    if (request.op === 'kv.range') return { op: request.op, body: prefixRange(request.body) };
    if (request.op === 'kv.put') return { op: request.op, body: prefixKey(request.body) };
    if (request.op === 'kv.delete') return { op: request.op, body: prefixRange(request.body) };
    if (request.op === 'kv.history') return { op: request.op, body: prefixKey(request.body) };
    if (request.op === 'kv.txn') return { op: request.op, body: prefixTxn(request.body) };
    request.op satisfies WithoutKeys | NeverSent | 'lease.timetolive';
    return request;
  };
  return { range: prefixRange, request: prefixRequest };
}

function removingPrefix(prefix: Uint8Array): Pick<Namespace, 'result' | 'response'> {
  const hasPrefix = (key: Uint8Array): boolean => prefix.every((byte, at) => key[at] === byte);
  const stripKey = (key: Uint8Array): Uint8Array => key.subarray(prefix.length);
  const stripPair = <Pair extends KeyValue | ShownKeyValue>(kv: Pair): Pair => ({ ...kv, key: stripKey(kv.key) });
  const stripOperation = <Done extends OperationResult>(done: Done): Done => {
    if ('range' in done) {
      const kvs = done.range.kvs.map(stripPair);
      return { ...done, range: { ...done.range, kvs } };
    }
    if ('put' in done) {
      const prev_kv = done.put.prev_kv && stripPair(done.put.prev_kv);
      return { ...done, put: { ...done.put, prev_kv } };
    }
    if ('delete' in done) {
      const prev_kvs = done.delete.prev_kvs.map(stripPair);
      return { ...done, delete: { ...done.delete, prev_kvs } };
    }
    const responses = done.txn.responses.map(stripOperation);
    return { ...done, txn: { ...done.txn, responses } };
  };
  const stripResult = (result: Result): Result => {
    switch (result.op) {
      case 'kv.range':
        return { op: result.op, body: stripOperation({ range: result.body }).range };
      case 'kv.put':
        return { op: result.op, body: stripOperation({ put: result.body }).put };
      case 'kv.delete':
        return { op: result.op, body: stripOperation({ delete: result.body }).delete };
      case 'kv.txn':
        return { op: result.op, body: stripOperation({ txn: result.body }).txn };
      case 'kv.history': {
        const events = result.body.events.map((event) => ({ ...event, kv: stripPair(event.kv) }));
        return { op: result.op, body: { ...result.body, events } };
      }
      case 'lease.timetolive': {
        // A lease may also have keys outside the namespace.
        const keys = result.body.keys.filter(hasPrefix).map(stripKey);
        return { op: result.op, body: { ...result.body, keys } };
      }
      default:
        result.op satisfies WithoutKeys | NeverSent;
        return result;
    }
  };
  const stripEvent = (event: WatchEvent): WatchEvent => {
    const stripped = { ...event, kv: withJson(stripPair(event.kv)) };
    if (event.prevKv === undefined) return stripped;
    return { ...stripped, prevKv: withJson(stripPair(event.prevKv)) };
  };
  return {
    result: stripResult,
    response: (response) => ({ ...response, events: response.events.map(stripEvent) }),
  };
}
