/** Codecs of range, put, delete and transaction requests. */
import type { Fields, Value } from '../decoding/msgpack-decode.js';
import {
  describe,
  isMap,
  readBytes,
  readFields,
  readId,
  readInteger,
  readList,
  readWord,
} from '../decoding/read-fields.js';
import type { Compare, DeleteRequest, PutRequest, RangeRequest, TxnOperation, TxnRequest } from '../api/store-types.js';
import { badRequest, errorOf, QuorateError } from '../api/errors.js';
import { always, field } from './field.js';
import { keyRange, readKeyRange } from './key-range.js';
import { putTtl } from './lease-fields.js';
import { type Field, listOf, message, propertiesOf, type RequestCodec, isZero } from './message.js';

export const NESTED_MAX = 64;
export const SORT_ORDERS = ['none', 'ascend', 'descend'] as const;
export const SORT_TARGETS = ['key', 'version', 'create', 'mod', 'value'] as const;
export const COMPARE_RESULTS = ['equal', 'greater', 'less', 'not_equal'] as const;
export const COMPARE_TARGETS = ['version', 'create', 'mod', 'value', 'lease'] as const;
const TXN_OPERATIONS = 'range, put, delete, txn';

const { bytes, flag, integer } = field;

/** etcd has a separate error for an unknown sort option. */
const sortOption = <Word extends string>(words: readonly Word[]): Field<Word> => ({
  ...field.oneOf(words),
  read: (_, body, name) => {
    const word = words.find((known) => known === (body[name] ?? words[0]));
    if (word === undefined) throw errorOf('InvalidSortOption');
    return word;
  },
  write: (word, name) => (word === words[0] ? {} : { [name]: word }),
});

export const rangeRequest: RequestCodec<RangeRequest> = message('range', {
  key: always(keyRange.key),
  range_end: keyRange.range_end,
  limit: integer,
  revision: integer,
  sort_order: sortOption(SORT_ORDERS),
  sort_target: sortOption(SORT_TARGETS),
  serializable: flag,
  keys_only: flag,
  count_only: flag,
  min_mod_revision: integer,
  max_mod_revision: integer,
  min_create_revision: integer,
  max_create_revision: integer,
});

const putFields = message('put', {
  key: bytes,
  value: bytes,
  lease: field.leaseId,
  prev_kv: flag,
  ignore_value: flag,
  ignore_lease: flag,
  ttl_ms: putTtl,
});

export const putRequest: RequestCodec<PutRequest> = { ...putFields, writeRequest: writePut };

export const deleteRequest: RequestCodec<DeleteRequest> = message('delete', { ...keyRange, prev_kv: flag });

export const txnRequest: RequestCodec<TxnRequest> = {
  properties: { compare: listOf('Compare'), success: listOf('TxnOperation'), failure: listOf('TxnOperation') },
  readRequest: (value) => readTxn(value, 0),
  writeRequest: writeTxn,
};

export const compareProperties = propertiesOf({
  result: field.oneOf(COMPARE_RESULTS),
  target: field.oneOf(COMPARE_TARGETS),
  ...keyRange,
  version: integer,
  create_revision: integer,
  mod_revision: integer,
  value: bytes,
  lease: field.leaseId,
});

const TXN_FIELDS = new Set(Object.keys(txnRequest.properties));
const COMPARE_FIELDS = new Set(Object.keys(compareProperties));

function readTxn(value: Value | undefined, nested: number): TxnRequest {
  if (nested > NESTED_MAX) throw errorOf('TooManyOps');
  const body = readFields('txn', value, TXN_FIELDS);
  return {
    compare: readEach('txn: compare', readList('txn', body, 'compare'), readCompare),
    success: readEach('txn: success', readList('txn', body, 'success'), (each) => readOperation(each, nested)),
    failure: readEach('txn: failure', readList('txn', body, 'failure'), (each) => readOperation(each, nested)),
  };
}

/** Errors say which item of the list is meant. */
export function readEach<T>(what: string, list: readonly Value[], read: (value: Value) => T): readonly T[] {
  return list.map((value, i) => {
    try {
      return read(value);
    } catch (error) {
      if (!(error instanceof QuorateError) || !error.message.startsWith('quorate: ')) throw error;
      const text = error.message.replace(/^quorate: /, '');
      throw badRequest(text.length > 400 ? text : `${what}[${i}]: ${text}`);
    }
  });
}

function readOperation(value: Value, nested: number): TxnOperation {
  const names = isMap(value) ? Object.keys(value) : [];
  if (!isMap(value) || names.length !== 1) {
    throw badRequest(
      `${describe(value)} with ${names.length} fields given; it must be a map with one of ${TXN_OPERATIONS}`,
    );
  }
  const [name = ''] = names;
  const body = value[name];
  switch (name) {
    case 'range':
      return { range: rangeRequest.readRequest(body) };
    case 'put':
      return { put: putRequest.readRequest(body) };
    case 'delete':
      return { delete: deleteRequest.readRequest(body) };
    case 'txn':
      return { txn: readTxn(body, nested + 1) };
    default:
      throw badRequest(`unknown operation ${JSON.stringify(name.slice(0, 40))}; known: ${TXN_OPERATIONS}`);
  }
}

/** Checks the keys first, although `result` and `target` come first on the wire. */
function readCompare(value: Value): Compare {
  const body = readFields('compare', value, COMPARE_FIELDS);
  const { key, range_end } = readKeyRange('compare', body);
  return {
    result: readWord('compare', body, 'result', COMPARE_RESULTS),
    target: readWord('compare', body, 'target', COMPARE_TARGETS),
    key,
    range_end,
    version: readInteger('compare', body, 'version'),
    create_revision: readInteger('compare', body, 'create_revision'),
    mod_revision: readInteger('compare', body, 'mod_revision'),
    value: readBytes('compare', body, 'value'),
    lease: readId('compare', body, 'lease', 'signed'),
  };
}

function writePut({ key, value, lease, ttl_ms, prev_kv, ignore_value, ignore_lease }: PutRequest): Fields {
  const options: Required<Omit<PutRequest, 'key' | 'value'>> = { lease, ttl_ms, prev_kv, ignore_value, ignore_lease };
  return { key, value, ...withoutDefaults(options) };
}

function writeTxn(txn: TxnRequest): Fields {
  return {
    compare: txn.compare.map(withoutDefaults),
    success: txn.success.map(writeOperation),
    failure: txn.failure.map(writeOperation),
  };
}

function writeOperation(operation: TxnOperation): Fields {
  if ('put' in operation) return { put: writePut(operation.put) };
  if ('range' in operation) return { range: rangeRequest.writeRequest(operation.range) };
  if ('delete' in operation) return { delete: deleteRequest.writeRequest(operation.delete) };
  return { txn: writeTxn(operation.txn) };
}

/** The defaults of a comparison's `result` and `target`. */
const DEFAULT_WORDS: ReadonlySet<Value> = new Set(['equal', 'version']);

/** Leaves out the fields that have one of these words, or the zero of their type. */
export function withoutDefaults(body: object): Fields {
  const fields: Record<string, Value> = {};
  for (const [name, value] of Object.entries(body) as [string, Value][]) {
    if (!isZero(value) && !DEFAULT_WORDS.has(value)) fields[name] = value;
  }
  return fields;
}
