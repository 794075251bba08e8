/** The address table: the messages that each of a node's actors accepts, by system id. */
import type { RaftEvent } from '../common/raft-types.js';
import type { ApplyMessage, CompactorMessage, HashCheckMessage, StateWriterMessage } from './apply/messages.js';
import type { BackupMessage, BackupScheduleMessage } from './backup/messages.js';
import type { InspectorMessage } from './inspector/messages.js';
import type { LeaseTickerMessage } from './leases/messages.js';
import type { LockServiceMessage } from './locks/messages.js';
import type { LogJob } from './log/messages.js';
import type { MembersMessage } from './members/messages.js';
import type { PeersMessage } from './peers/messages.js';
import type { SnapshotMessage } from './raft/messages.js';
import type { RequestsMessage } from './requests/messages.js';
import type { BeatMessage } from './tick.js';
import type { EventFeedMessage, WatchHubMessage } from './watch/messages.js';

export interface MessagesByActor {
  readonly raft: RaftEvent;
  readonly log: { readonly type: 'add'; readonly items: readonly LogJob[] };
  readonly apply: ApplyMessage;
  readonly state: StateWriterMessage;
  readonly requests: RequestsMessage;
  readonly peers: PeersMessage;
  readonly members: MembersMessage;
  readonly backup: BackupMessage;
  readonly snapshot: SnapshotMessage;
  readonly backupSchedule: BackupScheduleMessage;
  readonly compactor: CompactorMessage;
  readonly hashCheck: HashCheckMessage;
  readonly leaseTicker: LeaseTickerMessage;
  readonly coordination: LockServiceMessage;
  readonly watchHub: WatchHubMessage;
  readonly eventFeed: EventFeedMessage;
  readonly inspector: InspectorMessage;
  readonly beat: BeatMessage;
  readonly node: { readonly type: 'retired' } | { readonly type: 'removed' } | { readonly type: 'drained' };
}
export type Address = keyof MessagesByActor;
