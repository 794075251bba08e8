/** The disk and the ports that a simulated cluster gives each bare Raft node. */
import type { raftChart } from '../../../machines/raft/raft.machine.js';
import type {
  Effect,
  EffectOf,
  Entry,
  MemberId,
  PeerMessage,
  ProposalId,
  SnapshotMark,
} from '../../../common/raft-types.js';
import type { RaftSettings } from '../../../machines/raft/context.js';
import type { RaftChecks } from '../checks/raft-checks.js';
import type { TinyLog } from './raft-log.js';
import type { World } from '../../../test-kit/testing/simulated/world.js';

/** What survives the death of a member's process. */
export interface RaftDisk {
  readonly id: MemberId;
  readonly log: TinyLog;
  /** The state: what it has applied, and the membership there. */
  state: SnapshotMark;
  epoch: number;
}

export interface RaftPorts {
  readonly world: World;
  readonly checks: RaftChecks;
  readonly machine: typeof raftChart;
  readonly settings: RaftSettings;
  readonly tick_ms: number;
  /** Virtual time that a log write, a state write or a snapshot takes. */
  duration(what: 'log' | 'state' | 'snapshot'): number;
  send(from: MemberId, to: MemberId, message: PeerMessage): void;
  /** A failed node ends; what it failed of ends the simulation. */
  failed(id: MemberId, error: unknown): void;
  readonly watch: RaftWatch;
  /** What becomes of an effect before it is carried out: itself, unless a twist says otherwise. */
  effect(effect: Effect): Effect;
}

/** The callbacks by which the cluster observes its nodes. */
export interface RaftWatch {
  appended(id: MemberId, effect: EffectOf<'confirmAppended'>): void;
  refused(id: MemberId, ids: readonly ProposalId[]): void;
  applied(id: MemberId, entries: readonly Entry[]): void;
  readAnswered(id: MemberId, effect: EffectOf<'answerRead'>, appliedNow: number): void;
  readsVoided(id: MemberId, effect: EffectOf<'cancelReads'>): void;
}
