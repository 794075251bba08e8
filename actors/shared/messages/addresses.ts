/** The address table: the messages that each of a node's actors accepts, by system id. */
import type { RaftEvent } from '../../../common/raft-types.js';
import type { ApplyMessage } from './apply.js';
import type { BackupScheduleMessage } from './backup-schedule.js';
import type { BackupMessage } from './backup.js';
import type { CompactorMessage } from './compactor.js';
import type { HashCheckMessage } from './hash-check.js';
import type { InspectorMessage } from './inspector.js';
import type { LeaseTickerMessage } from './lease-ticker.js';
import type { CoordinationMessage } from './coordination.js';
import type { LogMessage } from './log.js';
import type { MembersMessage } from './members.js';
import type { PeersMessage } from './peers.js';
import type { SnapshotMessage } from './snapshot.js';
import type { StateMessage } from './state.js';
import type { RequestsMessage } from './requests.js';
import type { BeatMessage } from './tick.js';
import type { EventFeedMessage, WatchHubMessage } from './watch-hub.js';

export interface MessagesByActor {
  readonly raft: RaftEvent;
  readonly log: LogMessage;
  readonly apply: ApplyMessage;
  readonly state: StateMessage;
  readonly requests: RequestsMessage;
  readonly peers: PeersMessage;
  readonly members: MembersMessage;
  readonly backup: BackupMessage;
  readonly snapshot: SnapshotMessage;
  readonly backupSchedule: BackupScheduleMessage;
  readonly compactor: CompactorMessage;
  readonly hashCheck: HashCheckMessage;
  readonly leaseTicker: LeaseTickerMessage;
  readonly coordination: CoordinationMessage;
  readonly watchHub: WatchHubMessage;
  readonly eventFeed: EventFeedMessage;
  readonly inspector: InspectorMessage;
  readonly beat: BeatMessage;
  /**
   * The lifecycle machine. `retired`: Raft has left the cluster. `removed`: the members actor has learned of this
   * member's removal. `drained`: a shutdown has sent its last response.
   */
  readonly node: { readonly type: 'retired' } | { readonly type: 'removed' } | { readonly type: 'drained' };
}
export type Address = keyof MessagesByActor;
