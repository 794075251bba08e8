/** The messages that the hash check accepts. */
import type { StateHash } from '../../../common/operations/status.js';
import type { EffectOf, MemberId } from '../../../common/raft-types.js';
import type { Tick } from './tick.js';

export type HashCheckMessage =
  /** Another member's state hash. */
  { readonly type: 'hashed'; readonly from: MemberId; readonly report: StateHash } | EffectOf<'reportStatus'> | Tick;
