/** The member's status, for code that cannot wait for a reply. The requests actor owns it; the others only read it. */
import type { QuorateError } from '../common/api/errors.js';
import type { Request } from '../common/operations/registry.js';
import type { Index, MemberId } from '../common/raft-types.js';
import type { NodeStatus } from '../transport/ports/own-node.js';
import type { System } from './dispatch.js';
import type { NodeStats } from './stats/node-stats.js';
import { viewOf } from './with-view.js';

export interface SharedStatus {
  /** This member is a learner until a command promotes it. */
  isLearner(): boolean;
  /** Whether that member's removal is committed. */
  isRemoved(member: MemberId): boolean;
  /** Whether a write at this member waits for the result of that entry. */
  readonly isAwaited: (index: Index) => boolean;
  /** False while the state is so incomplete that it may show auth as off although it is on. */
  knowsRights(): boolean;
  /** The log format that a new member must know; null while that is not known. */
  formatNeeded(): number | null;
  /** The number of open inspections. */
  inspections(): number;
  /** What the node's etcd API needs to route a call. */
  routing(): NodeStatus | null;
  /** The error with a `detail`, if its text alone misleads. */
  explain(error: QuorateError, request: Request): QuorateError;
  stats(): NodeStats;
}

/** Undefined while the member's actors are not running. */
export const statusNow = (system: System): SharedStatus | undefined => viewOf<SharedStatus>(system, 'requests');
