/** The messages that the actors of the state machine accept. */
import type { StateHash } from '../../../common/operations/status.js';
import type { EffectOf, MemberId, SnapshotMark } from '../../../common/raft-types.js';
import type { Tick } from './tick.js';

/** Work for the apply actor, done in order. */
export type ApplyJob =
  | EffectOf<'apply'>
  /** The log has made this snapshot current, so the store switches to it. */
  | { readonly type: 'switch'; readonly mark: SnapshotMark; readonly stateDirectory: string };

/** From the state writer to the apply actor. */
export type FlushProgress = { readonly type: 'flushStarted' } | { readonly type: 'flushed'; readonly batches: number };

export type ApplyMessage = { readonly type: 'add'; readonly items: readonly ApplyJob[] } | FlushProgress;

export type StateWriterMessage =
  /** A batch was applied and awaits a flush. `unflushed_bytes` is the total over all such batches. */
  | { readonly type: 'applied'; readonly unflushed_bytes: number }
  /** A backup, a hash or a snapshot is waiting for the next flush. */
  | { readonly type: 'flushRequested' }
  | Tick;

export type CompactorMessage = EffectOf<'reportStatus'> | Tick;

export type HashCheckMessage =
  /** Another member's state hash. */
  { readonly type: 'hashed'; readonly from: MemberId; readonly report: StateHash } | EffectOf<'reportStatus'> | Tick;
