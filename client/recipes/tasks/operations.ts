/** Reads, retries and cancels tasks, for the scheduler and for `quoratectl tasks`. */
import { badRequest } from '../../../common/api/errors.js';
import { clockOf } from '../../clock.js';
import { canceledError, withinLimits, withTimeout } from '../../connection/wait.js';
import { compare, op } from '../../txn.js';
import type { CallOptions, Client, Op } from '../../types.js';
import { type Decoded, decodeEntry, isInvalid } from '../../values/codec.js';
import { mirror, type MirrorOptions } from '../../values/mirror.js';
import {
  afterCancel,
  afterRetry,
  claimKey,
  isOpen,
  putRecord,
  recordKey,
  type Task,
  taskDecoder,
  wallTimeOf,
} from './task-records.js';

export async function readTask(client: Client, prefix: string, name: string, call?: CallOptions) {
  const { kvs } = await withinLimits(client, () => client.kv.get(recordKey(prefix, name), call), call);
  const record = kvs[0] && (await decodeEntry(taskDecoder(prefix), kvs[0]));
  if (record === undefined || !isInvalid(record)) return record;
  throw badRequest(`client: ${record.key} is not a valid task: ${record.reason}`);
}

/** Reads all records at one revision. It reads in pages, so only what `decode` and `keeps` leave stays in memory. */
export function readTasks<T>(
  client: Client,
  prefix: string,
  reading: Pick<MirrorOptions<T>, 'decode' | 'keeps'>,
  call: CallOptions = {},
): Promise<Decoded<T>[]> {
  return withTimeout(clockOf(client), 'the tasks were not read', call, async (signal) => {
    const steps = mirror(client, { ...reading, key: recordKey(prefix, ''), prefix: true, failsFast: true, signal });
    for await (const { changes } of steps) return changes.flatMap(({ now }) => now ?? []);
    throw canceledError(signal.reason);
  });
}

/** False unless the task had failed. */
export const retryTask = (client: Client, prefix: string, name: string, call?: CallOptions): Promise<boolean> =>
  change(client, prefix, name, call, (task) =>
    task.state === 'Failed' ? [putRecord(prefix, afterRetry(task, wallTimeOf(client)))] : undefined,
  );

/** False unless the task was open. [safety] Without its claim, no worker of any version can write the record again. */
export const cancelTask = (client: Client, prefix: string, name: string, call?: CallOptions): Promise<boolean> =>
  change(client, prefix, name, call, (task) =>
    isOpen(task)
      ? [putRecord(prefix, afterCancel(task, wallTimeOf(client))), op.delete(claimKey(prefix, name))]
      : undefined,
  );

/** Applies the operations that `decide` gives for the current record, and starts over if that changes meanwhile. */
async function change(
  client: Client,
  prefix: string,
  name: string,
  call: CallOptions | undefined,
  decide: (task: Task) => readonly Op[] | undefined,
): Promise<boolean> {
  for (;;) {
    const record = await readTask(client, prefix, name, call);
    const operations = record && decide(record.value);
    if (record === undefined || operations === undefined) return false;
    const isUnchanged = compare.modRevision(record.key).equals(record.modRevision);
    const commit = () =>
      client.kv
        .txn()
        .if(isUnchanged)
        .then(...operations)
        .commit(call);
    if ((await withinLimits(client, commit, call)).succeeded) return true;
  }
}
