/** The messages that the log writer accepts. */
import type { ClusterId, EffectOf, SnapshotMark } from '../../../common/raft-types.js';

/** Work for the log writer, done in order. Consecutive `persist` jobs share one write and one sync. */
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
