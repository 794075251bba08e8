/** The messages that the snapshot actor accepts. */
import type { EffectOf, Index, MemberId } from '../../../common/raft-types.js';
import type { Tick } from './tick.js';
import type { SnapshotSource } from '../../../store/ports.js';

export type SnapshotMessage =
  | EffectOf<'prepareSnapshot' | 'dropSnapshot' | 'fetchSnapshot' | 'abandonSnapshot'>
  | {
      readonly type: 'pieceRequested';
      readonly from: MemberId;
      readonly id: string;
      readonly number: number;
      answer(piece: Uint8Array | null): void;
    }
  /** Results of the actor's own asynchronous work. */
  | { readonly type: 'prepared'; readonly to: MemberId; readonly source: SnapshotSource }
  | { readonly type: 'fetchFailed'; readonly index: Index; readonly reason: string }
  | Tick;
