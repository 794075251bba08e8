/** The messages that the log actor accepts. */
import type { ClusterId, EffectOf, SnapshotMark } from '../../../common/raft-types.js';
import type { Inspected } from './inspector.js';

/** Work for the log actor, done in order. Consecutive `persist` jobs share one write and one sync. */
export type LogJob =
  | EffectOf<'persist'>
  | EffectOf<'trimLog'>
  /** A snapshot was fetched into `stateDirectory`. The log makes it the current state. */
  | {
      readonly type: 'install';
      readonly mark: SnapshotMark;
      readonly stateDirectory: string;
      readonly cluster: ClusterId;
    };

export type LogMessage = LogJob | Inspected;
