/** The messages that the compactor accepts. */
import type { EffectOf } from '../../../common/raft-types.js';
import type { Tick } from './tick.js';

export type CompactorMessage = EffectOf<'reportStatus'> | Tick;
