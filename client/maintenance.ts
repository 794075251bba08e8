/** The client's maintenance methods: status, traffic, hash, defragmentation, snapshots, and leadership transfer. */
import { badRequest, isRefusal, type QuorateError } from '../common/api/errors.js';
import { isOptional, OPTIONAL_MS, openDownload, type SendRequest } from '../common/operations/snapshot-download.js';
import { memberId } from '../common/raft-types.js';
import type { Request } from '../transport/ports/client-api.js';
import { checkName } from '../transport/subjects.js';
import { logRejection } from './arguments/callbacks.js';
import { describe } from './arguments/kinds.js';
import { CALL_OPTIONS, callOptionsOf } from './arguments/option-names.js';
import { type OptionKinds, optionsOf } from './arguments/options.js';
import { copyOf, toHashKv, toStatus } from './convert/responses.js';
import type { Connection } from './connection/connection.js';
import { requestLeaderlessStatus } from './connection/checks/leaderless.js';
import { createClusterApi } from './cluster.js';
import { call, createReader, rejectOnThrow, send } from './operation-call.js';
import type { Snapshot, SnapshotOptions } from './snapshot-types.js';
import type { MoveLeaderResponse, CallOptions, Maintenance } from './types.js';
import { mergeTraffic, type Top, type TrafficAnswer } from '../common/traffic/top.js';
import { wholeNumber } from './arguments/numbers.js';

const readStatus = createReader('maintenance.status', toStatus);
const readTraffic = createReader('maintenance.traffic', (_header, body) => body);
const readHash = createReader('maintenance.hashkv', toHashKv);

function withMember(callName: string, member: string | undefined, given: CallOptions | undefined): CallOptions {
  const options = callOptionsOf(callName, given);
  return { ...options, member: member ?? options.member };
}

export const createMaintenanceApi = (connection: Connection): Maintenance => ({
  status: (member, options) =>
    rejectOnThrow(() =>
      send(
        connection,
        { op: 'maintenance.status', body: {} },
        withMember('maintenance.status', member, options),
        readStatus,
      ),
    ),
  hashKv: (member, revision = 0, options) =>
    rejectOnThrow(() => {
      wholeNumber('revision', revision);
      const at = withMember('maintenance.hashKv', member, options);
      return send(connection, { op: 'maintenance.hashkv', body: { revision } }, at, readHash);
    }),
  defragment: async (member, options) =>
    call(connection, 'maintenance.defragment', {}, withMember('maintenance.defragment', member, options)),
  usage: async (member, options) =>
    call(connection, 'maintenance.usage', {}, withMember('maintenance.usage', member, options)),
  snapshot: (options) => openSnapshot(connection, options),
  moveLeader: async (member, given) => {
    const options = callOptionsOf('maintenance.moveLeader', given);
    return typeof member === 'bigint' ? moveToId(connection, member, options) : moveToName(connection, member, options);
  },
});

/** Merges the traffic of these members. A silent member is listed as missing. Rejects if the user lacks permission. */
export async function fetchTop(connection: Connection, members: readonly string[], timeoutMs: number): Promise<Top> {
  const fetchTraffic = async (member: string): Promise<TrafficAnswer> => {
    const options = { member, timeoutMs };
    try {
      return { member, traffic: await send(connection, { op: 'maintenance.traffic', body: {} }, options, readTraffic) };
    } catch (error) {
      if (isRefusal(error)) throw error;
      const { code, message } = error as QuorateError;
      const isSilent = code === 'Unavailable' || code === 'DeadlineExceeded';
      return { member, reason: isSilent ? 'it does not answer' : message };
    }
  };
  return mergeTraffic(await Promise.all(members.map(fetchTraffic)));
}

const moveToId = (connection: Connection, id: bigint, options?: CallOptions): Promise<MoveLeaderResponse> =>
  call(connection, 'maintenance.moveleader', { target: memberId(id) }, { ...options, member: undefined });

/** Looking up the member's id counts against the call's timeout. */
async function moveToName(connection: Connection, name: string, options?: CallOptions): Promise<MoveLeaderResponse> {
  if (typeof name !== 'string')
    throw badRequest(`client: the member is ${describe(name)}; it must be a name or a bigint`);
  checkName('member name', name);
  const { clock, timeout_ms } = connection.state;
  const deadline_ms = clock.now_ms() + (options?.timeoutMs ?? timeout_ms);
  const { members } = await createClusterApi(connection).memberList({ ...options });
  const found = members.find((member) => member.name === name);
  if (found === undefined) {
    const known = members.map((member) => member.name).join(', ');
    throw badRequest(`client: no member is named "${name}"; the members are ${known}`);
  }
  return moveToId(connection, found.id, { ...options, timeoutMs: Math.max(1, deadline_ms - clock.now_ms()) });
}

const SNAPSHOT_OPTIONS: OptionKinds<SnapshotOptions> = {
  ...CALL_OPTIONS,
  serializable: 'boolean',
  avoid: 'list',
  onProgress: 'function',
};

/** Downloads the cluster's state as an etcd snapshot file. */
async function openSnapshot(connection: Connection, options: SnapshotOptions = {}): Promise<Snapshot> {
  options = optionsOf('maintenance.snapshot', options, SNAPSHOT_OPTIONS);
  const { serializable = false, avoid, signal, timeoutMs, onProgress } = options;
  const request: SendRequest = (op, body, member) => {
    const callOptions = isOptional(op) ? { member, timeoutMs: OPTIONAL_MS } : { member, timeoutMs, signal };
    const read = createReader(op, (_, result) => result);
    return rejectOnThrow(() => send(connection, { op, body } as Request, callOptions, read));
  };
  const { member, file, chunks, end } = await openDownload(request, {
    clock: connection.state.clock,
    serializable,
    avoid,
    member: options.member ?? (serializable ? await mostAdvancedMember(connection, options) : undefined),
    progress: (name, { phase, done_bytes, total_bytes }) =>
      logRejection(
        'the onProgress of a snapshot',
        onProgress?.({ member: name, phase, doneBytes: done_bytes, totalBytes: total_bytes }),
      ),
  });
  const { size_bytes, ...rest } = file;
  async function* copies(): AsyncGenerator<Uint8Array> {
    for await (const chunk of chunks()) yield copyOf(chunk);
  }
  return { member, ...rest, sizeBytes: size_bytes, close: end, [Symbol.asyncIterator]: copies };
}

/** The member that has applied the most. Undefined if none responds. */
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
  const statusOf = (member: string) =>
    call(connection, 'maintenance.status', {}, { signal, timeoutMs: OPTIONAL_MS, member });
  const candidates = members.filter(({ name, state }) => name !== '' && state !== 'joining' && !avoid.includes(name));
  const responses = await Promise.all(candidates.map(({ name }) => statusOf(name).catch(() => undefined)));
  const statuses = responses.filter((status) => status !== undefined);
  return statuses.sort((a, b) => b.raftAppliedIndex - a.raftAppliedIndex)[0]?.name;
}
