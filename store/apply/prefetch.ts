/** Fills the value cache for commands that are about to be applied, so they do not each wait for the engine. */
import { decodeCommand } from '../../common/formats/codec.js';
import type { TxnOperation } from '../../common/api/store-types.js';
import type { CommandBody } from '../../common/operations/commands.js';
import type { Entry } from '../../common/raft-types.js';
import { forEachOperation, isKeyOperation } from '../../common/api/transactions.js';
import { locateOne } from '../read/locate.js';
import type { Located } from '../read/range.js';
import { UNCOUNTED } from '../state/read-budget.js';
import { cachedRecord, visitRecords } from '../read/records.js';
import { toLatin1 } from '../rows/bytes.js';
import type { StoreState } from '../state/store-state.js';
import { newTally } from '../../common/api/cost.js';

/** Limits on how far one prefetch looks ahead. */
const KEYS_MAX = 500;
const ENTRY_BYTES_MAX = 256 * 1024;

/** Prefetches for the entries from position `first` on. Returns the position of the first entry not covered. */
export async function prefetch(state: StoreState, entries: readonly Entry[], first: number): Promise<number> {
  const absent: Located[] = [];
  let next = first;
  let bytes = 0;
  for (; next < entries.length && absent.length < KEYS_MAX; next++) {
    const entry = entries[next] as Entry;
    if (entry.kind !== 'command') continue;
    bytes += entry.data.length;
    if (bytes > ENTRY_BYTES_MAX) break;
    for (const key of keysRead(decodeCommand(entry.data).operation).slice(0, KEYS_MAX)) {
      const located = locateOne(state, toLatin1(key), Infinity);
      if (located !== undefined && cachedRecord(state, located) === undefined) absent.push(located);
    }
  }
  const reading = { state, pace: state.pace, share: UNCOUNTED, tally: newTally() };
  await visitRecords(reading, absent, true, (kv, n) => state.cache.set((absent[n] as Located).key, kv));
  return next;
}

/** The single keys whose records the command may read. */
function keysRead(operation: CommandBody): readonly Uint8Array[] {
  const keys: Uint8Array[] = [];
  const add = (each: TxnOperation): void => {
    if ('range' in each) keys.push(each.range.key);
    else if ('delete' in each && each.delete.prev_kv) keys.push(each.delete.key);
    else if ('put' in each && (each.put.prev_kv || each.put.ignore_value || each.put.ignore_lease))
      keys.push(each.put.key);
  };
  if (!isKeyOperation(operation)) return keys;
  add(operation);
  if (!('txn' in operation)) return keys;
  for (const { target, key } of operation.txn.compare) if (target === 'value') keys.push(key);
  forEachOperation(operation.txn, add);
  return keys;
}
