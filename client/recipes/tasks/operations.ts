/** Reads, retries and cancels tasks, for the scheduler and for `quoratectl tasks`. */
import { badRequest } from '../../../common/api/errors.js';
import { canceledError } from '../../connection/wait.js';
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
import { Scope } from '../../scope/scope.js';

export async function readTask(scope: Scope, prefix: string, name: string) {
  const { kvs } = await scope.get(recordKey(prefix, name));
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
  return Scope.ofWait(client, 'the tasks were not read', call, async ({ signal }) => {
    const steps = mirror(client, { ...reading, key: recordKey(prefix, ''), prefix: true, failsFast: true, signal });
    for await (const { changes } of steps) return changes.flatMap(({ now }) => now ?? []);
    throw canceledError(signal.reason);
  });
}

/** False unless the task had failed. */
export const retryTask = (client: Client, prefix: string, name: string, call?: CallOptions): Promise<boolean> =>
  change(Scope.ofCall(client, call), prefix, name, (task) =>
    task.state === 'Failed' ? [putRecord(prefix, afterRetry(task, wallTimeOf(client)))] : undefined,
  );

/** False unless the task was open. [safety] Without its claim, no worker of any version can write the record again. */
export const cancelTask = (client: Client, prefix: string, name: string, call?: CallOptions): Promise<boolean> =>
  change(Scope.ofCall(client, call), prefix, name, (task) =>
    isOpen(task)
      ? [putRecord(prefix, afterCancel(task, wallTimeOf(client))), op.delete(claimKey(prefix, name))]
      : undefined,
  );

/** Applies the operations that `decide` gives for the current record, and starts over if that changes meanwhile. */
async function change(
  scope: Scope,
  prefix: string,
  name: string,
  decide: (task: Task) => readonly Op[] | undefined,
): Promise<boolean> {
  for (;;) {
    const record = await readTask(scope, prefix, name);
    const operations = record && decide(record.value);
    if (record === undefined || operations === undefined) return false;
    const isUnchanged = compare.modRevision(record.key).equals(record.modRevision);
    if ((await scope.commit([isUnchanged], operations)).succeeded) return true;
  }
}
