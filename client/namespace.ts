/**
 * Key namespaces, as in etcd's client: a prefix is added to the keys of requests and removed from those of answers, so
 * that callers and recipes never see it.
 */
import { concatBytes, EMPTY, isNul, prefixEnd } from '../common/base/bytes.js';
import type { KeyValue, OperationResult, TxnOperation, TxnRequest } from '../common/api/store-types.js';
import { errorOf } from '../common/api/errors.js';
import type { KeyRange } from '../common/api/watch-types.js';
import type { Request, Result } from '../transport/ports/client-api.js';
import type { Connection } from './connection/connection.js';
import { withJson } from './convert/to-json.js';
import type { KeyValue as ShownKeyValue } from './types.js';
import type { WatchResponse } from './watch-types.js';

export interface Namespace {
  /** Adds the prefix. Throws on an empty key, which would stand for the prefix itself. */
  readonly range: <R extends KeyRange>(range: R) => R;
  readonly request: (request: Request) => Request;
  /** Removes the prefix. */
  readonly result: (result: Result) => Result;
  readonly response: (response: WatchResponse) => WatchResponse;
}

export const createNamespace = (prefix: Uint8Array): Namespace => ({
  ...addingPrefix(prefix),
  ...removingPrefix(prefix),
});

/** On a namespace's client, where both packages find it. */
const PREFIX = Symbol.for('quorate.namespace');

export function attachNamespacePrefix(client: object, prefix: Uint8Array): void {
  Object.assign(client, { [PREFIX]: prefix });
}

/** Empty for a client that is no namespace. */
export const namespacePrefixOf = (client: object): Uint8Array => (client as { [PREFIX]?: Uint8Array })[PREFIX] ?? EMPTY;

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
  const keyed = <Keyed extends { readonly key: Uint8Array }>(given: Keyed): Keyed => {
    if (given.key.length === 0) throw errorOf('EmptyKey');
    return { ...given, key: concatBytes([prefix, given.key]) };
  };
  const endOf = (end: Uint8Array): Uint8Array => {
    if (end.length === 0) return EMPTY;
    return isNul(end) ? prefixEnd(prefix) : concatBytes([prefix, end]);
  };
  const range: Namespace['range'] = (given) => ({ ...keyed(given), range_end: endOf(given.range_end) });
  const operation = (given: TxnOperation): TxnOperation => {
    if ('range' in given) return { range: range(given.range) };
    if ('put' in given) return { put: keyed(given.put) };
    return 'delete' in given ? { delete: range(given.delete) } : { txn: txn(given.txn) };
  };
  const txn = ({ compare, success, failure }: TxnRequest): TxnRequest => ({
    compare: compare.map(range),
    success: success.map(operation),
    failure: failure.map(operation),
  });
  const request = (given: Request): Request => {
    if (given.op === 'kv.range') return { op: given.op, body: range(given.body) };
    if (given.op === 'kv.put') return { op: given.op, body: keyed(given.body) };
    if (given.op === 'kv.delete') return { op: given.op, body: range(given.body) };
    if (given.op === 'kv.history') return { op: given.op, body: keyed(given.body) };
    return given.op === 'kv.txn' ? { op: given.op, body: txn(given.body) } : given;
  };
  return { range, request };
}

function removingPrefix(prefix: Uint8Array): Pick<Namespace, 'result' | 'response'> {
  const inner = (key: Uint8Array): Uint8Array => key.subarray(prefix.length);
  const isInside = (key: Uint8Array): boolean => prefix.every((byte, at) => key[at] === byte);
  const pair = <Pair extends KeyValue | ShownKeyValue>(kv: Pair): Pair => ({ ...kv, key: inner(kv.key) });
  const outcome = <Outcome extends OperationResult>(given: Outcome): Outcome => {
    if ('range' in given) return { ...given, range: { ...given.range, kvs: given.range.kvs.map(pair) } };
    if ('put' in given)
      return { ...given, put: { ...given.put, prev_kv: given.put.prev_kv && pair(given.put.prev_kv) } };
    if ('delete' in given) return { ...given, delete: { ...given.delete, prev_kvs: given.delete.prev_kvs.map(pair) } };
    return { ...given, txn: { ...given.txn, responses: given.txn.responses.map(outcome) } };
  };
  const result = (given: Result): Result => {
    switch (given.op) {
      case 'kv.range':
        return { op: given.op, body: outcome({ range: given.body }).range };
      case 'kv.put':
        return { op: given.op, body: outcome({ put: given.body }).put };
      case 'kv.delete':
        return { op: given.op, body: outcome({ delete: given.body }).delete };
      case 'kv.txn':
        return { op: given.op, body: outcome({ txn: given.body }).txn };
      case 'kv.history': {
        const events = given.body.events.map((event) => ({ ...event, kv: pair(event.kv) }));
        return { op: given.op, body: { ...given.body, events } };
      }
      case 'lease.timetolive':
        return { op: given.op, body: { ...given.body, keys: given.body.keys.filter(isInside).map(inner) } };
      default:
        return given;
    }
  };
  const response = (given: WatchResponse): WatchResponse => ({
    ...given,
    events: given.events.map((event) => ({
      ...event,
      kv: withJson(pair(event.kv)),
      ...(event.prevKv === undefined ? {} : { prevKv: withJson(pair(event.prevKv)) }),
    })),
  });
  return { result, response };
}
