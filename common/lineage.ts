/** Where a cluster comes from, and which of two clusters of one name has to stop. */
import type { ClusterId } from './raft-types.js';

export interface Lineage {
  /** A wall-clock time at which the cluster, or its first predecessor, existed. 0: an earlier version founded it. */
  readonly founded_ms: number;
  /** When the cluster replaced its latest predecessor, or 0 if it has none. */
  readonly succeeded_ms: number;
  /** The clusters whose state it continues, the latest last. */
  readonly predecessors: readonly ClusterId[];
  /** The cluster began with a backup. A backup names no cluster, so this replaces any older cluster. */
  readonly restored?: true;
}

/** What `quorate restore` left in a data directory. */
export interface RestoredState {
  /** Identifies the file and the jump of revisions. */
  readonly digest: string;
  readonly revision: number;
  /** The cluster begins at the revision of the clock if that is higher than this, and else at `revision`. */
  readonly clock_above?: number;
  readonly keys: number;
  /** The names of all members that restore it. */
  readonly members: readonly string[];
}

export const PREDECESSORS_MAX = 64;

export const foundedAt = (founded_ms: number): Lineage => ({ founded_ms, succeeded_ms: 0, predecessors: [] });

export const restoredAt = (founded_ms: number): Lineage => ({ ...foundedAt(founded_ms), restored: true });

export const successorOf = (cluster: ClusterId, lineage: Lineage, now_ms: number): Lineage => ({
  ...lineage,
  succeeded_ms: now_ms,
  predecessors: [...lineage.predecessors, cluster].slice(-PREDECESSORS_MAX),
});

/** Whether a cluster of this lineage has replaced the one with this decimal id, as far as it knows. */
export const hasReplaced = ({ restored, predecessors }: Lineage, cluster: string): boolean =>
  restored === true || predecessors.some((each) => String(each) === cluster);

/** What a member reports of its cluster to other clusters of the same name. */
export interface NameClaim {
  readonly cluster: ClusterId;
  readonly lineage: Lineage;
  readonly has_leader: boolean;
  /** The cluster has one member. */
  readonly lone: boolean;
}

export type ReasonToYield = 'replaced' | 'predecessor leads' | 'younger';

/**
 * Why a member with the claim `own` must not serve beside `other`; null if it may go on.
 * [safety] A successor never serves beside a predecessor that has a leader.
 * [safety] A lone cluster yields to an older one: it may be that cluster's first member, started on an empty disk.
 * [safety] Of a restored cluster and an earlier one, a member yields if it is `idle`: it does not serve yet, or has
 * long had no leader. If neither has a leader, the restored one stays.
 */
export function reasonToYield(own: NameClaim, other: NameClaim, idle: boolean): ReasonToYield | null {
  if (other.lineage.predecessors.includes(own.cluster)) return own.has_leader ? null : 'replaced';
  if (own.lineage.predecessors.includes(other.cluster)) return other.has_leader ? 'predecessor leads' : null;
  if (isRestoredAfter(other.lineage, own.lineage)) return idle ? 'replaced' : null;
  if (isRestoredAfter(own.lineage, other.lineage)) return idle && other.has_leader ? 'predecessor leads' : null;
  return own.lone && isOlder(other.lineage, own.lineage) ? 'younger' : null;
}

/** Whether `other` keeps serving under the name, so that a request without a cluster id could reach either. */
export const contestsName = (own: NameClaim, other: NameClaim): boolean =>
  other.has_leader &&
  (own.lineage.restored === true || other.lineage.restored === true || reasonToYield(other, own, false) === null);

const isRestoredAfter = (a: Lineage, b: Lineage): boolean => a.restored === true && b.founded_ms < a.founded_ms;

const isOlder = (a: Lineage, b: Lineage): boolean =>
  (a.founded_ms - b.founded_ms || a.succeeded_ms - b.succeeded_ms) < 0;
