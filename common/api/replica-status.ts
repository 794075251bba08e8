/** What a replica says about itself. All values are plain JSON. */

/** The states of machines/replica/replica.machine.ts. */
export const REPLICA_STATES = ['cutOff', 'copying', 'following', 'halted'] as const;
export type ReplicaState = (typeof REPLICA_STATES)[number];

export interface ReplicaStatus {
  readonly name: string;
  readonly state: ReplicaState;
  /** Why it is cut off or halted. Otherwise empty. */
  readonly reason: string;
  /** As text. Empty: it holds all keys. */
  readonly prefixes: readonly string[];
  /** In hex. Empty before the first copy. */
  readonly cluster_id: string;
  readonly has_copy: boolean;
  /** It has a copy, which is not older than any answer that it has passed on, or will catch up in a moment. */
  readonly serves_reads: boolean;
  readonly revision: number;
  /** The copy has every write that was acknowledged so long ago. Null: unknown. */
  readonly age_ms: number | null;
  /** `--stale-reads`, or 0. */
  readonly stale_reads_ms: number;
  readonly keys: number;
  readonly db_size: number;
  readonly watchers: number;
}
