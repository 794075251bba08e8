/** Downloads the cluster's state as an etcd snapshot file. */
import { isOptional, OPTIONAL_MS, openDownload, type SendRequest } from '../common/operations/snapshot-download.js';
import type { Request } from '../transport/ports/client-api.js';
import { CALL_OPTIONS } from './arguments/option-names.js';
import { type OptionNames, optionsOf } from './arguments/options.js';
import type { Connection } from './connection/connection.js';
import { requestLeaderlessStatus } from './connection/leaderless.js';
import { call, reading, rejecting, send } from './operation-call.js';
import type { Snapshot, SnapshotOptions } from './snapshot-types.js';

const OPTIONS: OptionNames<SnapshotOptions> = { ...CALL_OPTIONS, serializable: true, avoid: true, onProgress: true };

export async function openSnapshot(connection: Connection, options: SnapshotOptions = {}): Promise<Snapshot> {
  options = optionsOf('maintenance.snapshot', options, OPTIONS);
  const { serializable = false, avoid, signal, timeoutMs, onProgress } = options;
  const request: SendRequest = (op, body, member) => {
    const how = isOptional(op) ? { member, timeoutMs: OPTIONAL_MS } : { member, timeoutMs, signal };
    const read = reading(op, (_, result) => result);
    return rejecting(() => send(connection, { op, body } as Request, how, read));
  };
  const { member, file, chunks, end } = await openDownload(request, {
    serializable,
    avoid,
    member: options.member ?? (serializable ? await mostAdvancedMember(connection, options) : undefined),
    progress: (name, { phase, done_bytes, total_bytes }) =>
      onProgress?.({ member: name, phase, doneBytes: done_bytes, totalBytes: total_bytes }),
  });
  const { size_bytes, ...rest } = file;
  return { member, ...rest, sizeBytes: size_bytes, close: end, [Symbol.asyncIterator]: chunks };
}

/** Of the members that can save a snapshot; undefined if none answers. */
async function mostAdvancedMember(connection: Connection, options: SnapshotOptions): Promise<string | undefined> {
  const { signal, timeoutMs, avoid = [] } = options;
  const list = (member?: string) =>
    call(connection, 'cluster.list', { linearizable: false }, { signal, timeoutMs, member });
  // Members without a leader serve only requests that name them.
  const { members } = await list().catch(async (error: unknown) => {
    const leaderless = await requestLeaderlessStatus(connection.state).catch(() => null);
    if (leaderless === null) throw error;
    return list(leaderless.name);
  });
  const statusOf = async (member: string) => {
    const how = { signal, timeoutMs: OPTIONAL_MS, member };
    // This ends nothing. A member of a version without snapshots does not answer it.
    await call(connection, 'snapshot.end', { id: '' }, how);
    return call(connection, 'maintenance.status', {}, how);
  };
  const candidates = members.filter(({ name, state }) => name !== '' && state !== 'joining' && !avoid.includes(name));
  const statuses = await Promise.all(candidates.map(({ name }) => statusOf(name).catch(() => [])));
  return statuses.flat().sort((a, b) => b.raftAppliedIndex - a.raftAppliedIndex)[0]?.name;
}
