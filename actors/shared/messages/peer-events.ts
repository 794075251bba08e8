/** What the peer transport has received, as messages. `PeerHandlers` describes their fields. */
import type { ClientAddresses, MembershipMessage } from '../../../common/api/members.js';
import type { Member, MemberId, PeerMessage } from '../../../common/raft-types.js';
import type { BootstrapMessage, ProgressReport } from '../../../transport/ports/peers.js';

export type PeerEvent =
  /** A message for Raft, which gets it next. */
  | { readonly type: 'heard'; readonly message: PeerMessage }
  | { readonly type: 'noResponders'; readonly number: number }
  | { readonly type: 'bootstrap'; readonly from: Member; readonly message: BootstrapMessage }
  | { readonly type: 'membership'; readonly from: Member; readonly message: MembershipMessage }
  | { readonly type: 'wrongKey'; readonly of: 'request' | 'answer'; readonly from: string | undefined }
  | {
      readonly type: 'addresses';
      readonly from: MemberId;
      readonly reports: readonly ClientAddresses[];
      readonly wall_ms: number | undefined;
    }
  | { readonly type: 'progress'; readonly from: MemberId; readonly report: ProgressReport }
  | { readonly type: 'dropped'; readonly reason: string; readonly from: string | undefined };
