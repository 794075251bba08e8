/** Transactions as callers write them: operations, comparisons, and the builder that puts them together. */
import { concatBytes, EMPTY, NUL, prefixEnd } from '../common/base/bytes.js';
import type { Compare, CompareResult, CompareTarget, TxnOperation, TxnRequest } from '../common/api/store-types.js';
import { badRequest } from '../common/api/errors.js';
import { listOf } from './arguments/kinds.js';
import { wholeNumber } from './arguments/numbers.js';
import { DELETE_OPTIONS, GET_OPTIONS, PUT_OPTIONS } from './arguments/option-names.js';
import { checkOptions, withoutOptions } from './arguments/options.js';
import { deleteRequest, leaseId, putRequest, rangeRequest, toBytes } from './convert/requests.js';
import { HIDDEN } from './hidden.js';
import { type ClientCompare, prefixedEnd } from './namespace.js';
import type {
  Bytes,
  CallOptions,
  Comparison,
  DeleteOptions,
  GetOptions,
  Op,
  PutOptions,
  TxnBuilder,
  TxnResponse,
} from './types.js';

/* ---- operations ------------------------------------------------------------------------------------------------ */

/** An `Op` or a `Comparison` is opaque to callers. Any copy of the client finds its part of the request here. */
type Made = { readonly [HIDDEN]?: { readonly operation?: TxnOperation; readonly compare?: Compare } } | undefined;

const opOf = (operation: TxnOperation): Op => Object.freeze({ [HIDDEN]: { operation } }) as unknown as Op;

function operationOf(made: Op): TxnOperation {
  const operation = (made as Made)?.[HIDDEN]?.operation;
  if (operation === undefined) throw badRequest('client: an operation of a transaction must be made by op.get, …');
  return operation;
}

/** Makes the operations of a transaction; they take the options that the same calls of `kv` take. */
export const op = {
  /** Reads a key or a range. */
  get: (key: Bytes, options?: GetOptions): Op => {
    checkOptions('op.get', options, GET_OPTIONS);
    return opOf({ range: rangeRequest(key, options) });
  },
  /** Writes a key. */
  put: (key: Bytes, value: Bytes, options?: PutOptions): Op => {
    checkOptions('op.put', options, PUT_OPTIONS);
    return opOf({ put: putRequest(key, value, options) });
  },
  /** Deletes a key or a range. */
  delete: (key: Bytes, options?: DeleteOptions): Op => {
    checkOptions('op.delete', options, DELETE_OPTIONS);
    return opOf({ delete: deleteRequest(key, options) });
  },
  /** A transaction within the transaction: if all of `comparisons` hold then `success`, else `failure`. */
  txn: (comparisons: readonly Comparison[], success: readonly Op[], failure: readonly Op[] = []): Op =>
    opOf({ txn: txnOf(comparisons, success, failure) }),
} as const;

/* ---- comparisons ----------------------------------------------------------------------------------------------- */

function comparisonOf(compare: ClientCompare): Comparison {
  const withEnd = (range_end: Uint8Array): Comparison => comparisonOf({ ...compare, range_end });
  return Object.freeze({
    [HIDDEN]: { compare },
    withRange: (end: Bytes) => withEnd(prefixedEnd(compare[HIDDEN] ?? EMPTY, toBytes('the range end', end))),
    withPrefix: () =>
      compare.key.length === 0
        ? comparisonOf({ ...compare, key: NUL, range_end: NUL })
        : withEnd(prefixEnd(compare.key)),
  }) as unknown as Comparison;
}

function compareOf(made: Comparison): Compare {
  const found = (made as Made)?.[HIDDEN]?.compare;
  if (found === undefined) throw badRequest('client: a comparison of a transaction must be made by compare.version, …');
  return found;
}

/** Ties the comparison of one key to the namespace with this prefix, also in the transactions of other namespaces. */
export function anchored(made: Comparison, prefix: Uint8Array): Comparison {
  const compare = compareOf(made);
  return comparisonOf({ ...compare, key: concatBytes([prefix, compare.key]), [HIDDEN]: prefix });
}

/** What the stored key is compared with. A comparison sets the one field of its target. */
type Operand = Pick<Compare, 'version' | 'create_revision' | 'mod_revision' | 'value' | 'lease'>;
const ZERO_OPERAND: Operand = { version: 0, create_revision: 0, mod_revision: 0, value: EMPTY, lease: 0n };

/** Each method states what must be true of the stored field, compared with `given`. */
export interface Comparable<T> {
  /** What is stored equals `given`. */
  equals(given: T): Comparison;
  /** The stored field is greater than `given`. */
  greater(given: T): Comparison;
  /** The stored field is less than `given`. */
  less(given: T): Comparison;
  /** The stored field differs from `given`. */
  notEqual(given: T): Comparison;
}

function comparable<T>(
  target: CompareTarget,
  toOperand: (given: T) => Partial<Operand>,
): (key: Bytes) => Comparable<T> {
  return withoutOptions('a comparison', (key) => {
    const base = { key: toBytes('the key', key), range_end: EMPTY, target, ...ZERO_OPERAND };
    const make = (result: CompareResult) =>
      withoutOptions('a comparison', (given: T) => comparisonOf({ ...base, result, ...toOperand(given) }));
    return { equals: make('equal'), greater: make('greater'), less: make('less'), notEqual: make('not_equal') };
  });
}

/** A database gives a stored revision back as a bigint. */
const counterOf = (name: string, given: number | bigint): number =>
  wholeNumber(name, typeof given === 'bigint' ? Number(given) : given);

const revisionOf = (given: number): number => counterOf('the revision to compare', given);

/** Makes the comparisons of a transaction. The numbers of a missing key are 0; comparing its value gives false. */
export const compare = {
  /** The number of puts since the key was created. */
  version: comparable<number>('version', (given) => ({ version: counterOf('the version to compare', given) })),
  /** The revision at which the key was created. */
  createRevision: comparable<number>('create', (given) => ({ create_revision: revisionOf(given) })),
  /** The revision of the key's last change. */
  modRevision: comparable<number>('mod', (given) => ({ mod_revision: revisionOf(given) })),
  /** The value, compared byte by byte. */
  value: comparable<Bytes>('value', (value) => ({ value: toBytes('the value to compare', value) })),
  /** The id of the key's lease; 0n is none. */
  lease: comparable<bigint>('lease', (lease) => ({ lease: leaseId(lease) })),
} as const;

/** A comparison that holds if the key exists. */
export const keyExists = withoutOptions('keyExists', (key: Bytes): Comparison => compare.version(key).greater(0));
/** A comparison that holds if the key does not exist. */
export const keyMissing = withoutOptions('keyMissing', (key: Bytes): Comparison => compare.version(key).equals(0));

/* ---- the builder ----------------------------------------------------------------------------------------------- */

const txnOf = (comparisons: readonly Comparison[], success: readonly Op[], failure: readonly Op[]): TxnRequest => ({
  compare: listOf('the list of comparisons', comparisons).map(compareOf),
  success: listOf('the list of operations', success).map(operationOf),
  failure: listOf('the list of operations', failure).map(operationOf),
});

export type Commit = (request: TxnRequest, options: CallOptions | undefined) => Promise<TxnResponse>;

/** The parts in the order in which they may be given. */
const parts = ['if', 'then', 'else', 'commit'] as const;

export function txnBuilder(commit: Commit): TxnBuilder {
  let comparisons: readonly Comparison[] = [];
  let success: readonly Op[] = [];
  let failure: readonly Op[] = [];
  let last = -1;
  const begin = (part: (typeof parts)[number]): void => {
    const at = parts.indexOf(part);
    const before = parts[last];
    if (last === at) throw badRequest(`client: txn: ${part}() was called twice`);
    if (before !== undefined && last > at) throw badRequest(`client: txn: ${part}() must come before ${before}()`);
    last = at;
  };
  const builder: TxnBuilder = {
    if: (...given) => {
      begin('if');
      comparisons = given;
      return builder;
    },
    then: (...given) => {
      // A builder that is awaited by mistake is treated as a promise, and called with two functions.
      if (typeof given[0] === 'function') throw badRequest('client: txn: await its commit(), not the transaction');
      begin('then');
      success = given;
      return builder;
    },
    else: (...given) => {
      begin('else');
      failure = given;
      return builder;
    },
    commit: async (options) => {
      begin('commit');
      return commit(txnOf(comparisons, success, failure), options);
    },
  };
  return builder;
}
