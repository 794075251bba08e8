/**
 * The text of identity.json. Format 2 is written once a cluster has a predecessor, and format 3 if it was restored:
 * a build that knows only an earlier format would drop that record. Format 4 is for a restored directory before its
 * first start, whose revision such a build would not raise.
 *
 * A *predecessor* is an earlier cluster that this cluster has replaced (common/lineage.ts).
 */
import { hex16, toText } from '../common/base/bytes.js';
import { foundedAt, type Lineage, type RestoredState } from '../common/lineage.js';
import type { ClusterId, Epoch, MemberId } from '../common/raft-types.js';
import type { Identity } from './ports.js';
import { DamagedError, DirectoryError } from './errors.js';

export const PATH = 'identity.json';
/** A replica's directory has this file instead. */
export const REPLICA_PATH = 'replica.json';
/** This file takes the place of identity.json while a restore is in progress. */
export const RESTORING = 'RESTORING';
const FORMAT = 4;

export interface StoredIdentity extends Omit<Identity, 'format'> {
  readonly lineage: Lineage;
  /** The cluster that the log is about to name, or names already. */
  readonly next: { readonly cluster: ClusterId; readonly lineage: Lineage } | null;
}

type Fields = Record<string, unknown>;

export function formatIdentity({
  member_id,
  name,
  cluster_name,
  epoch,
  cluster,
  lineage,
  next,
  restored,
  terminates_log,
}: StoredIdentity): string {
  const isRestored = restored !== undefined || lineage.restored === true || next?.lineage.restored === true;
  const hasPredecessor = next !== null || lineage.predecessors.length > 0;
  const unrestoredFormat = hasPredecessor ? 2 : 1;
  const restoredFormat = cluster === null && restored?.clock_above !== undefined ? 4 : 3;
  const fields = {
    format: isRestored ? restoredFormat : unrestoredFormat,
    member_id: hex16(member_id),
    name,
    cluster_name,
    epoch,
    ...(terminates_log && { terminates_log }),
    ...(cluster !== null && clusterFields(cluster, lineage)),
    ...(cluster === null && { restored_state: restored }),
    ...(next !== null && { next: clusterFields(next.cluster, next.lineage) }),
  };
  return JSON.stringify(fields, null, 2);
}

const clusterFields = (cluster: ClusterId, { founded_ms, succeeded_ms, predecessors, restored }: Lineage): Fields => ({
  cluster_id: hex16(cluster),
  ...(founded_ms > 0 && { founded_ms }),
  ...(predecessors.length > 0 && { succeeded_ms, predecessors: predecessors.map(hex16) }),
  restored,
});

export function parseIdentity(bytes: Uint8Array): StoredIdentity {
  const value = parseJson(toText(bytes) ?? '');
  const { format, member_id, name, cluster_name, epoch, restored_state: restored } = value;
  if (typeof format === 'number' && format > FORMAT) {
    throw new DirectoryError(
      `${PATH}: format ${format} is not known to this build, which knows ${FORMAT}; a newer build wrote it`,
    );
  }
  const own = value['cluster_id'] === undefined ? { cluster: null, lineage: foundedAt(0) } : parseCluster(value);
  const next = value['next'] === undefined ? null : parseCluster(Object(value['next']) as Fields);
  const whole =
    (format === 1 || format === 2 || format === 3 || format === FORMAT) &&
    (restored === undefined || isRestoredState(restored)) &&
    isId(member_id) &&
    own !== undefined &&
    next !== undefined &&
    typeof name === 'string' &&
    typeof cluster_name === 'string' &&
    isCount(epoch);
  if (!whole) throw new DamagedError(`${PATH} is not a valid identity file: ${JSON.stringify(value)}`);
  return {
    member_id: BigInt(`0x${member_id}`) as MemberId,
    name,
    cluster_name,
    epoch: epoch as Epoch,
    ...(value['terminates_log'] === true && { terminates_log: true }),
    ...own,
    next,
    ...(restored && { restored }),
  };
}

/** Undefined if a field is malformed. */
function parseCluster({ cluster_id, founded_ms = 0, succeeded_ms = 0, predecessors = [], restored }: Fields) {
  if (!isId(cluster_id) || !isCount(founded_ms) || !isCount(succeeded_ms)) return undefined;
  if (!Array.isArray(predecessors) || !predecessors.every(isId)) return undefined;
  const idOf = (text: string): ClusterId => BigInt(`0x${text}`) as ClusterId;
  const lineage: Lineage = {
    founded_ms,
    succeeded_ms,
    predecessors: predecessors.map(idOf),
    ...(restored === true && { restored }),
  };
  return { cluster: idOf(cluster_id), lineage };
}

function isRestoredState(value: unknown): value is RestoredState {
  const { digest, revision, clock_above = 0, keys, members } = Object(value) as Fields;
  const hasNames = Array.isArray(members) && members.every((name) => typeof name === 'string');
  return typeof digest === 'string' && isCount(revision) && isCount(clock_above) && isCount(keys) && hasNames;
}

const isId = (value: unknown): value is string => typeof value === 'string' && /^[0-9a-f]{16}$/.test(value);
const isCount = (value: unknown): value is number => Number.isSafeInteger(value) && (value as number) >= 0;

function parseJson(text: string): Fields {
  try {
    return Object(JSON.parse(text)) as Fields;
  } catch (error) {
    throw new DamagedError(`${PATH} is not JSON: ${String(error)}`, { cause: error });
  }
}
