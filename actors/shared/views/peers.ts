/** The read-only view of the peers actor. */
import type { ClientAddresses } from '../../../common/api/members.js';
import type { System } from '../messages/dispatch.js';
import { viewOf } from './with-view.js';

export interface PeersView {
  /** What each member last reported of itself: its URLs and its log format. */
  reports(): readonly ClientAddresses[];
}

/** Empty while the actor is not running. */
export const reportsNow = (system: System): readonly ClientAddresses[] =>
  viewOf<PeersView>(system, 'peers')?.reports() ?? [];
