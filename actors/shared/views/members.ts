/** The read-only view of the members actor. */
import type { CatchUp } from '../../../common/api/members.js';
import type { MemberId } from '../../../common/raft-types.js';
import type { System } from '../messages/dispatch.js';
import { viewOf } from './with-view.js';

export interface MembersView {
  /** Whether that member's removal is committed. */
  isRemoved(member: MemberId): boolean;
  /** The learners' progress, as the leader last reported it. */
  catchUp(): ReadonlyMap<MemberId, CatchUp>;
}

/** Undefined while the actor is not running. */
export const membersNow = (system: System): MembersView | undefined => viewOf<MembersView>(system, 'members');
