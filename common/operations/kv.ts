/** The key-value operations and commands. */
import { integer } from '../decoding/decode-checks.js';
import { deleteTuple, kind, putTuple, txnTuple } from './kv-codec.js';
import { digestOperation } from './kv-digest.js';
import { deleteResult, putResult, txnResult } from './kv-results.js';
import { withNewLease, withNewLeases } from './new-leases.js';
import { putCost, txnCost } from '../api/sizes.js';
import { isReadOnly, isSerializable, makesLease } from '../api/transactions.js';
import { validateKey, validatePut, validateTxn } from '../api/validation.js';
import { command, tupleOf } from './command.js';
import { field } from '../fields/field.js';
import { deleteRequest, putRequest, rangeRequest, txnRequest } from '../fields/kv-request-codec.js';
import { deleteResponse, putResponse, rangeResponse, txnResponse } from '../fields/kv-response-codec.js';
import { linearizableRead, loggedWrite, operation } from './operation.js';
import { keyChange } from '../fields/watch-fields.js';
import { mayDelete, mayPut, mayRead, mayTransact, single } from '../auth/key-rules.js';

export const kvOperations = [
  operation('kv.range', {
    request: rangeRequest,
    response: rangeResponse,
    servedBy: 'leader',
    route: ({ serializable }) => (serializable ? 'local' : 'readIndex'),
    effect: 'read',
    needs: mayRead,
    batched: true,
    validate: validateKey,
    metric: 'Range',
  }),
  operation('kv.put', {
    request: putRequest,
    response: putResponse,
    ...loggedWrite,
    validate: validatePut,
    toCommand: (put, leader) => ({ type: 'put', put: withNewLease(put, leader) }),
    quotaCost: putCost,
    metric: 'Put',
  }),
  operation('kv.delete', {
    request: deleteRequest,
    response: deleteResponse,
    ...loggedWrite,
    validate: validateKey,
    toCommand: (request) => ({ type: 'delete', delete: request }),
    metric: 'DeleteRange',
  }),
  operation('kv.txn', {
    request: txnRequest,
    response: txnResponse,
    servedBy: 'leader',
    route: (txn) => {
      if (!isReadOnly(txn)) return 'propose';
      return isSerializable(txn) ? 'local' : 'readIndex';
    },
    effect: 'write',
    needs: mayTransact,
    batched: true,
    validate: (txn, { txn_ops_max }) => validateTxn(txn, txn_ops_max),
    toCommand: (txn, leader) => ({ type: 'txn', txn: withNewLeases(txn, leader) }),
    quotaCost: txnCost,
    metric: 'Txn',
  }),
  operation('kv.compact', {
    request: {
      revision: field.integer,
      /** Answer only when the old data is gone from this member's store. */
      physical: field.flag,
    },
    response: { revision: field.headerRevision },
    ...loggedWrite,
    toCommand: ({ revision }) => ({ type: 'compact', revision }),
    metric: 'Compaction',
  }),
  operation('kv.history', {
    request: {
      key: field.bytes,
      /** Only changes up to this revision; 0: the latest. */
      revision: field.integer,
      /** The most changes; 0: as many as fit in one response. */
      limit: field.integer,
    },
    response: {
      revision: field.headerRevision,
      /** Newest first. */
      events: field.list(keyChange),
      /** There are older changes, the newest of them at `next_revision`. */
      more: field.flag,
      next_revision: field.integer,
      /** 0 before any compaction. */
      compact_revision: field.integer,
      /** The member that answered has an archive. */
      archived: field.flag,
    },
    ...linearizableRead,
    needs: ({ key }, rights) => mayRead(single(key), rights),
    validate: validateKey,
  }),
  operation('kv.revision', {
    request: { time_ms: field.integer },
    response: { revision: field.headerRevision, revision_then: field.integer },
    ...linearizableRead,
    needs: 'user',
  }),
] as const;

export const kvCommands = [
  command('put', {
    tuple: putTuple,
    needs: ({ put }, rights) => mayPut(put, rights),
    format: 2,
    formatOf: ({ put }) => (put.ttl_ms > 0 ? 2 : 1),
    digest: digestOperation,
    result: putResult,
  }),
  command('delete', {
    tuple: deleteTuple,
    needs: (body, rights) => mayDelete(body.delete, rights),
    format: 1,
    digest: digestOperation,
    result: deleteResult,
  }),
  command('txn', {
    tuple: txnTuple,
    needs: ({ txn }, rights) => mayTransact(txn, rights),
    format: 2,
    formatOf: ({ txn }) => (makesLease(txn) ? 2 : 1),
    digest: digestOperation,
    result: txnResult,
  }),
  command('compact', {
    tuple: tupleOf([kind.compact], 'compact', { revision: integer }),
    needs: 'root',
    format: 1,
    digest: ({ revision }, digest) => digest.number(4).number(revision),
  }),
] as const;
