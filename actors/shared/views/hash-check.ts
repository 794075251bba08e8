/** The read-only view of the hash check. */
import type { System } from '../messages/dispatch.js';
import { viewOf } from './with-view.js';

export interface HashCheckView {
  /** The members' states differ, and no majority of them agrees. */
  isCorrupt(): boolean;
}

export const isCorruptNow = (system: System): boolean =>
  viewOf<HashCheckView>(system, 'hashCheck')?.isCorrupt() ?? false;
