/** The messages that the backup schedule accepts. */
import type { BackupReport } from '../../../common/operations/status.js';
import type { EffectOf, MemberId } from '../../../common/raft-types.js';
import type { Tick } from './tick.js';

export type BackupScheduleMessage =
  /** The hash check has compared the members' states. */
  | { readonly type: 'compared'; readonly corrupt: boolean }
  /** Another member reports on its backups. */
  | { readonly type: 'reported'; readonly from: MemberId; readonly report: BackupReport }
  | EffectOf<'reportStatus'>
  | Tick;
