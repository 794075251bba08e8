/** The messages that the apply actor accepts. */
import type { EffectOf, SnapshotMark } from '../../../common/raft-types.js';

/** Work for the apply actor, done in order. */
export type ApplyJob =
  | EffectOf<'apply'>
  /** The log has made this snapshot current, so the store switches to it. */
  | { readonly type: 'switch'; readonly mark: SnapshotMark; readonly stateDirectory: string };

/** From the state writer to the apply actor. */
export type FlushProgress = { readonly type: 'flushStarted' } | { readonly type: 'flushed'; readonly batches: number };

export type ApplyMessage = { readonly type: 'add'; readonly items: readonly ApplyJob[] } | FlushProgress;
