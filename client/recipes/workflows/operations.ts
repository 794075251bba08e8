/** Reads and retries instances. That needs no machine, so `quoratectl workflows` uses it too. */
import type { Scope } from '../../scope/scope.js';
import { compare, op } from '../../txn.js';
import { decodeEntry, isInvalid } from '../../values/codec.js';
import { kvsOf } from '../reads.js';
import { timeOf } from '../tasks/task-records.js';
import { changesOf, instanceDecoder, keysOf, taskOf } from './records.js';

/** Rejects if the value is no instance. */
export async function readInstance(scope: Scope, name: string, id: string) {
  const { instance, finished } = keysOf(name, id);
  const [record] = (await scope.commit([], [op.get(instance), op.get(finished)])).responses.flatMap(kvsOf);
  const decoded = record && (await decodeEntry(instanceDecoder(name), record));
  if (decoded !== undefined && isInvalid(decoded)) throw decoded;
  return decoded;
}

/** False unless the instance is set aside. The same rejection would fail again, so its promise runs anew. */
export async function retryInstance(scope: Scope, name: string, id: string, skipsEvent = false, seen = Infinity) {
  const record = await readInstance(scope, name, id);
  // [safety] After the revision that the caller has seen, another event may have failed, which must not be dropped.
  if (record?.value.setAside === undefined || record.modRevision > seen) return false;
  const { keys = [], rerun } = record.value.setAside;
  const changes = changesOf(name, record.value, { ...record.value, setAside: undefined, wakeMs: 0 });
  if (skipsEvent || rerun !== undefined) changes.push(...keys.map((key) => op.delete(key)));
  if (rerun !== undefined) changes.push(taskOf(name, rerun, timeOf(scope.client)));
  return (await scope.commit([compare.modRevision(record.key).equals(record.modRevision)], changes)).succeeded;
}
