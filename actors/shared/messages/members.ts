/** The messages that the members actor accepts. */
import type { MembershipMessage } from '../../../common/api/members.js';
import type { EffectOf, Member } from '../../../common/raft-types.js';
import type { MemberOperation } from '../../../machines/members/types.js';
import type { Tick } from './tick.js';
import type { PendingRequest } from '../../../transport/ports/client-api.js';

export type MembersMessage =
  | { readonly type: 'command'; readonly pending: PendingRequest<MemberOperation> }
  | { readonly type: 'received'; readonly from: Member; readonly message: MembershipMessage }
  /** A request to join had a bad signature. */
  | { readonly type: 'wrongKey' }
  /** The node's own NATS server has reached another, behind which there may be another cluster. */
  | { readonly type: 'routeUp' }
  | EffectOf<'startServing' | 'stopServing' | 'confirmAppended' | 'rejectProposals'>
  /** From its child, the chart of the change under way. */
  | { readonly type: 'xstate.done.actor.change' }
  | { readonly type: 'xstate.error.actor.change'; readonly error: unknown }
  | Tick;
