/** Reads, retries and cancels tasks, for the scheduler and for `quoratectl tasks`. */
import { badRequest } from '../../../common/api/errors.js';
import { compare, keyExists, op } from '../../txn.js';
import type { CallOptions, Client, Op } from '../../types.js';
import type { Decoded } from '../../values/codec.js';
import { type MirrorOptions, readOnce } from '../../values/mirror.js';
import { kvsOf } from '../reads.js';
import { scopeOfStm } from '../stm-run.js';
import type { JoiningOptions } from './scheduling.js';
import {
  afterCancel,
  afterRetry,
  claimKey,
  isOpen,
  putRecord,
  recordKey,
  type Task,
  taskDecoder,
  timeOf,
  encodeTask,
  expiryOf,
} from './task-records.js';
import { Scope } from '../../scope/scope.js';

export async function readTask(scope: Scope, prefix: string, name: string) {
  const [kv] = (await scope.get(recordKey(prefix, name))).kvs;
  return kv && { ...kv, task: await taskIn(prefix, name, kv.value) };
}

async function taskIn(prefix: string, name: string, bytes: Uint8Array): Promise<Task> {
  const key = recordKey(prefix, name);
  const decoded = await taskDecoder(prefix)(bytes, key);
  if ('value' in decoded) return decoded.value;
  throw badRequest(`client: ${key} is not a valid task: ${decoded.reason}`);
}

/** Reads all records at one revision. It reads in pages, so only what `decode` and `keeps` leave stays in memory. */
export function readTasks<T>(
  client: Client,
  prefix: string,
  reading: Pick<MirrorOptions<T>, 'decode' | 'keeps'>,
  call: CallOptions = {},
): Promise<Decoded<T>[]> {
  return readOnce(client, 'the tasks were not read', { ...reading, key: recordKey(prefix, ''), prefix: true }, call);
}

/** False unless the task had failed, and has not changed after the revision `seen`. */
export async function retryTask(client: Client, prefix: string, name: string, call?: CallOptions, seen = Infinity) {
  const scope = Scope.ofCall(client, call);
  const { earliest_ms } = await scope.time();
  return change(scope, prefix, name, (task, revision) =>
    task.state === 'Failed' && revision <= seen ? [putRecord(prefix, afterRetry(task, earliest_ms))] : undefined,
  );
}

/** False unless the task was open. [safety] Without its claim, no worker of any version can write the record again. */
export async function cancelTask(client: Client, prefix: string, name: string, call: JoiningOptions): Promise<boolean> {
  const { stm } = call;
  const claim = claimKey(prefix, name);
  if (stm === undefined) {
    return change(Scope.ofCall(client, call), prefix, name, (task) =>
      isOpen(task) ? [putRecord(prefix, afterCancel(task, timeOf(client))), op.delete(claim)] : undefined,
    );
  }
  const scope = scopeOfStm(stm, client);
  const bytes = await stm.get(recordKey(prefix, name));
  const task = bytes && (await taskIn(prefix, name, bytes));
  if (task === undefined || !isOpen(task)) return false;
  const canceled = afterCancel(task, timeOf(scope.client));
  stm.put(recordKey(prefix, name), encodeTask(canceled), expiryOf(canceled));
  stm.delete(claim);
  return true;
}

/** False if there is no record. [safety] Without its claim, a worker cannot write the record again. */
export async function deleteTask(client: Client, prefix: string, name: string, call: CallOptions): Promise<boolean> {
  const scope = Scope.ofCall(client, call);
  const key = recordKey(prefix, name);
  const steps = [op.get(key, { keysOnly: true }), op.delete(key), op.delete(claimKey(prefix, name))];
  const { succeeded, responses } = await scope.commit([keyExists(key)], steps);
  if (succeeded) await dropLease(scope, kvsOf(responses[0])[0]?.lease);
  return succeeded;
}

/** Applies the operations that `decide` gives for the current record, and starts over if that changes meanwhile. */
async function change(
  scope: Scope,
  prefix: string,
  name: string,
  decide: (task: Task, revision: number) => readonly Op[] | undefined,
): Promise<boolean> {
  for (;;) {
    const record = await readTask(scope, prefix, name);
    const operations = record && decide(record.task, record.modRevision);
    if (record === undefined || operations === undefined) return false;
    const isUnchanged = compare.modRevision(record.key).equals(record.modRevision);
    if (!(await scope.commit([isUnchanged], operations)).succeeded) continue;
    await dropLease(scope, record.lease);
    return true;
  }
}

/** Ends the lease that was to remove a record, which would otherwise stay for the rest of `removeAfterMs`. */
async function dropLease(scope: Scope, id = 0n): Promise<void> {
  if (id === 0n) return;
  try {
    const { keys } = await scope.send(({ lease }, call) => lease.timeToLive(id, { keys: true, ...call }));
    if (keys.length === 0) await scope.send(({ lease }, call) => lease.revoke(id, call));
  } catch {
    // It expires by itself.
  }
}
