/** The rows of docs/reference/limits.md for snapshot files. */
import { ELSEWHERE, TUNING } from './limits-format.js';

const REFUSED = 'ResourceExhausted: `quorate: this member has … open`';

export const backupRows = {
  backup_bytes_per_second_max: TUNING,
  backup_sync_bytes: TUNING,
  backup_copy_ms_max: ELSEWHERE,
  backup_free_bytes_min: ELSEWHERE,
  backup_free_bytes_max: TUNING,
  backup_idle_ms: ['how long a snapshot download may go unread', 'it ends, and its file is dropped'],
  backup_downloads_max: ['snapshot downloads at one member', REFUSED],
  backup_files_max: ['files that a member keeps for snapshot downloads', REFUSED],
  backup_reads_max: ['running reads of snapshot downloads', '`etcdserver: too many requests`'],
  backup_read_bytes_max: TUNING,
} as const;
