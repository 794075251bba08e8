/** This member's role, term and leader as Raft last reported them. Admission and status responses read it. */
import type { AdmissionState } from '../../../machines/admission.js';
import type { EffectOf, MemberId, Role, Term } from '../../../common/raft-types.js';
import type { NodePorts, NodeSettings } from '../../shared/ports.js';
import type { CatchUp, ClientAddresses } from '../../../common/api/members.js';
import type { ArchiveReader, BackupState } from '../../shared/backup-state.js';
import { SizeLimits } from '../limits/size-limits.js';
import { LeaseLimit } from '../limits/lease-limit.js';
import { MemoryLimit } from '../limits/memory-limit.js';
import { quotaUsed } from '../../shared/quota.js';

export interface MemberState {
  role: Role;
  /** It is on its way to becoming a voter. */
  joining: boolean;
  term: Term;
  raftStatus: EffectOf<'reportStatus'> | null;
  /** The term this member serves as leader, or null. */
  serving: Term | null;
  draining: boolean;
  /** This member has known a leader since it started. */
  hadLeader: boolean;
  /** Ticks without a leader; negative while a connection is silent. */
  leaderless_ticks: number;
  /** The members' states differ, and no majority of them agrees. */
  corrupt: boolean;
  /** What each member last reported of itself: its URLs and its log format. */
  reports: readonly ClientAddresses[];
  /** The learners' progress, as the leader last reported it. */
  catchUp: ReadonlyMap<MemberId, CatchUp>;
  /** The members whose removal is committed. */
  removed: ReadonlySet<MemberId>;
  /** The number of open inspections. */
  inspections: number;
  /** Null without a backup schedule. */
  backup: BackupState | null;
  /** Absent without `--archive`. */
  archive?: ArchiveReader;
  /** When a client last read a snapshot of this member to its end. */
  snapshot_saved_ms: number;
  readonly sizeLimits: SizeLimits;
  readonly leaseLimit: LeaseLimit;
  readonly memoryLimit: MemoryLimit;
}

export const initialState = (): MemberState => ({
  role: 'follower',
  joining: false,
  term: 0 as Term,
  raftStatus: null,
  serving: null,
  draining: false,
  hadLeader: false,
  leaderless_ticks: 0,
  corrupt: false,
  reports: [],
  catchUp: new Map(),
  removed: new Set(),
  inspections: 0,
  backup: null,
  snapshot_saved_ms: -Infinity,
  sizeLimits: new SizeLimits(),
  leaseLimit: new LeaseLimit(),
  memoryLimit: new MemoryLimit(),
});

export const admissionStateOf = (
  of: {
    readonly ports: NodePorts;
    readonly settings: NodeSettings;
    readonly memberState: MemberState;
    readonly writes: {
      readonly appended: { readonly size: number };
      readonly overdue: readonly unknown[];
      readonly bytes: number;
    };
  },
  requestsWaiting: number,
): AdmissionState => ({
  role: of.memberState.role,
  joining: of.memberState.joining,
  leader: of.memberState.raftStatus?.leader ?? null,
  serving: of.memberState.serving,
  draining: of.memberState.draining,
  corrupt: of.memberState.corrupt,
  requestsWaiting,
  unapplied_entries: of.writes.appended.size + of.writes.overdue.length,
  unapplied_bytes: of.writes.bytes,
  db_size_in_use: quotaUsed(of.ports),
  quota_bytes: of.settings.quota_bytes,
});

/** Records Raft's status. Returns true if it names a new leader. */
export function updateLeader(
  memberState: MemberState,
  raftStatus: EffectOf<'reportStatus'>,
  election_ticks: number,
): boolean {
  const before = memberState.raftStatus?.leader ?? null;
  memberState.role = raftStatus.role;
  memberState.term = raftStatus.term;
  memberState.raftStatus = raftStatus;
  if (raftStatus.leader !== null) {
    memberState.hadLeader = true;
    memberState.leaderless_ticks = 0;
  } else if (before !== null && raftStatus.cause.why === 'leaderGone') {
    // The others may still need their election timeout to notice, so the count begins after it.
    memberState.leaderless_ticks -= election_ticks;
  }
  return raftStatus.leader !== null && raftStatus.leader !== before;
}

/** As in etcd, this many election timeouts without a leader mean a lost quorum rather than an election. */
const ELECTIONS_MISSED = 3;

/** Returns true once the member has had no leader for longer than an election takes. */
export function countLeaderlessTick(
  memberState: MemberState,
  { election_ticks }: Pick<NodeSettings, 'election_ticks'>,
): boolean {
  const { raftStatus, role, joining } = memberState;
  if (raftStatus?.leader !== null || role === 'removed' || role === 'learner' || joining) return false;
  memberState.leaderless_ticks++;
  return memberState.leaderless_ticks >= ELECTIONS_MISSED * election_ticks;
}
