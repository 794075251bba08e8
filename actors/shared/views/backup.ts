/** The read-only view of the backup actor. */
import type { System } from '../messages/dispatch.js';
import { viewOf } from './with-view.js';

export interface BackupView {
  /** When a client last downloaded a snapshot of this member to its end; -Infinity if none has. */
  lastDownload_ms(): number;
}

export const lastDownload_ms = (system: System): number =>
  viewOf<BackupView>(system, 'backup')?.lastDownload_ms() ?? -Infinity;
