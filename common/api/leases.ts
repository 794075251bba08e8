/** The types of leases in the replicated state, in the log and in results. */

/** A lease as the replicated state has it. `remaining_ms` is the last checkpoint, 0 for none. */
export interface Lease {
  readonly id: bigint;
  readonly ttl_ms: number;
  readonly remaining_ms: number;
}

/** A lease's remaining time, which the leader logs for its successor. */
export type LeaseCheckpoint = Pick<Lease, 'id' | 'remaining_ms'>;

export interface LeaseTimeToLiveResult {
  readonly id: bigint;
  /** The remaining time; -1 if there is no such lease. */
  readonly ttl_ms: number;
  readonly granted_ttl_ms: number;
  /** In order; empty unless asked for. */
  readonly keys: readonly Uint8Array[];
}
