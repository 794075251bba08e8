/** The messages that the apply actor accepts. */
import type { EffectOf, SnapshotMark } from '../../../common/raft-types.js';
import type { Inspected } from './inspector.js';

/** Work for the apply actor, done in order. */
export type ApplyJob =
  | EffectOf<'apply'>
  /** The log has made this snapshot current, so the store switches to it. */
  | { readonly type: 'switch'; readonly mark: SnapshotMark; readonly stateDirectory: string };

/** The actors that get the applied changes only while they ask for them. The watch hub always gets them. */
export type Subscriber = 'coordination' | 'eventFeed';

export type ApplyMessage =
  | ApplyJob
  | { readonly type: 'flushStarted' }
  | { readonly type: 'flushed'; readonly batches: number }
  | EffectOf<'startServing'>
  | Inspected
  | { readonly type: 'subscribe' | 'unsubscribe'; readonly subscriber: Subscriber };
