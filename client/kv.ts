/** Keys and values: reads, writes, transactions, compaction and history. */
import type { TxnRequest } from '../common/api/store-types.js';
import { toBareGet, toDelete, toGet, toPut, toTxn } from './convert/responses.js';
import type { Connection } from './connection/connection.js';
import { deleteRequest, putRequest, rangeRequest } from './convert/requests.js';
import { HIDDEN, type HiddenOptions } from './hidden.js';
import { readDiff, readHistory } from './history/reads.js';
import { undo } from './history/undo.js';
import { createTimeToLive } from './lease.js';
import { txnBuilder } from './txn.js';
import type { CallOptions, Kv } from './types.js';
import { readHeader, createReader, rejectOnThrow, send } from './operation-call.js';
import { revisionAt } from './history/times.js';
import { wholeNumber } from './arguments/numbers.js';

const readGet = createReader('kv.range', toGet);
const readBareGet = createReader('kv.range', toBareGet);
const readPut = createReader('kv.put', toPut);
const readDelete = createReader('kv.delete', toDelete);
const readTxn = createReader('kv.txn', toTxn);

export function createKvApi(connection: Connection): Kv {
  const commit = (body: TxnRequest, options: CallOptions | undefined) =>
    send(connection, { op: 'kv.txn', body }, options, readTxn);
  const kv: Kv = {
    get: (key, options) =>
      rejectOnThrow(() => {
        const body = rangeRequest(key, options);
        const read = (options as HiddenOptions | undefined)?.[HIDDEN]?.barePairs ? readBareGet : readGet;
        return send(connection, { op: 'kv.range', body }, options, read);
      }),
    put: (key, value, options) =>
      rejectOnThrow(() => {
        const body = putRequest(key, value, options);
        // Other puts need only the header, which a node has even when it no longer keeps a resent write's result.
        const read = body.prev_kv || body.ttl_ms > 0 ? readPut : readHeader;
        return send(connection, { op: 'kv.put', body }, options, read);
      }),
    delete: (key, options) =>
      rejectOnThrow(() =>
        send(connection, { op: 'kv.delete', body: deleteRequest(key, options) }, options, readDelete),
      ),
    txn: () => txnBuilder(commit),
    compact: (revision, options) =>
      rejectOnThrow(() => {
        wholeNumber('the revision to compact', revision);
        const body = { revision, physical: options?.physical === true };
        return send(connection, { op: 'kv.compact', body }, options, readHeader);
      }),
    history: (key, options) => readHistory(connection, key, options),
    revisionAt: (time, options) => revisionAt(connection, time, options),
    diff: (key, options) => readDiff(kv, key, options),
    undo: (key, options) => undo({ kv, lease: { timeToLive: createTimeToLive(connection) } }, key, options),
  };
  return kv;
}
