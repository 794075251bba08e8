/** What a replica says about itself. All values are plain JSON. */

/** The states of machines/replica/replica.machine.ts. */
export const REPLICA_STATES = ['cutOff', 'copying', 'following', 'halted'] as const;
export type ReplicaState = (typeof REPLICA_STATES)[number];

export interface CopyProgress {
  readonly keys: number;
  /** An estimate, because the keys change meanwhile. */
  readonly keys_total: number;
  /** Since the copy began, with outages. */
  readonly elapsed_ms: number;
}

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
  /** The replica answers serializable reads. */
  readonly serves_reads: boolean;
  readonly revision: number;
  /** The copy has every write that was acknowledged at least this long ago. Null if that is unknown. */
  readonly age_ms: number | null;
  /** `--stale-reads`, or 0. */
  readonly stale_reads_ms: number;
  readonly keys: number;
  readonly db_size: number;
  readonly watchers: number;
  /** Null unless a copy is being made. */
  readonly new_copy: CopyProgress | null;
}
