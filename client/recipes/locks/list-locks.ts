/** Asks the leader for the locks and elections, for `quoratectl` and the inspector. It knows no namespaces. */
import type { LockList } from '../../../common/fields/lock-fields.js';
import type { Connection } from '../../connection/connection.js';
import { createReader, send } from '../../operation-call.js';
import type { CallOptions } from '../../types.js';

const readList = createReader('lock.list', (_, list) => list);

export const listLocks = (connection: Connection, prefix: Uint8Array, options?: CallOptions): Promise<LockList> =>
  send(connection, { op: 'lock.list', body: { prefix } }, options, readList);
