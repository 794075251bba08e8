/** Asks the replicas of a cluster for their status. It needs no member. */
import { type CopyProgress, REPLICA_STATES, type ReplicaStatus } from '../../common/api/replica-status.js';
import { isMemberName } from '../../common/api/members.js';
import { EMPTY, fromText, toText } from '../../common/base/bytes.js';
import { type ClientLink, LinkError } from '../ports/link.js';
import { replicasSubject } from '../subjects.js';

const REPLICAS_MAX = 10_000;

export const encodeReplicaStatus = (status: ReplicaStatus): Uint8Array => fromText(JSON.stringify(status));

/**
 * The replicas that answer in time, sorted by name. Null if none does, and NATS has not reported "no responders"
 * either. Rejects with a LinkError if the request cannot be sent.
 */
export async function discoverReplicas(
  link: Pick<ClientLink, 'requestMany'>,
  cluster: string,
  within_ms: number,
): Promise<readonly ReplicaStatus[] | null> {
  const found: ReplicaStatus[] = [];
  try {
    await link.requestMany(replicasSubject(cluster), EMPTY, new Map(), within_ms, ({ body }) => {
      const status = readStatus(body);
      if (status !== null) found.push(status);
      return found.length < REPLICAS_MAX ? 'more' : 'done';
    });
  } catch (error) {
    if (!(error instanceof LinkError && ['timeout', 'noResponders'].includes(error.reason))) throw error;
    if (error.reason === 'timeout' && found.length === 0) return null;
  }
  return found.sort((a, b) => a.name.localeCompare(b.name, 'en', { numeric: true }));
}

const isText = (value: unknown): value is string => typeof value === 'string';
const isFlag = (value: unknown): boolean => typeof value === 'boolean';

const isProgress = ({ keys, keys_total, elapsed_ms }: Partial<CopyProgress>): boolean =>
  [keys, keys_total, elapsed_ms].every(Number.isFinite);

const checks: Record<keyof ReplicaStatus, (value: unknown) => boolean> = {
  name: (value) => isText(value) && isMemberName(value),
  state: (value) => REPLICA_STATES.some((state) => state === value),
  reason: isText,
  prefixes: (value) => Array.isArray(value) && value.every(isText),
  cluster_id: (value) => isText(value) && /^[\da-f]{0,16}$/.test(value),
  has_copy: isFlag,
  serves_reads: isFlag,
  revision: Number.isFinite,
  age_ms: (value) => value === null || Number.isFinite(value),
  stale_reads_ms: Number.isFinite,
  keys: Number.isFinite,
  db_size: Number.isFinite,
  watchers: Number.isFinite,
  new_copy: (value) => value === null || isProgress(value ?? {}),
};

/** Null if it is malformed. */
export function readStatus(body: Uint8Array): ReplicaStatus | null {
  try {
    const status = JSON.parse(toText(body) ?? '') as ReplicaStatus & Record<string, unknown>;
    return Object.entries(checks).every(([name, isValid]) => isValid(status[name])) ? status : null;
  } catch {
    return null;
  }
}
