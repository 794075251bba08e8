/** The rows of docs/LIMITS.md for snapshot files. */

const FAILS = 'the snapshot fails; the member keeps serving';
const REFUSED = 'ResourceExhausted: `quorate: this member has … open`';

export const backupRows = {
  backup_bytes_per_second_max: { bounds: 'the rate at which a member writes a snapshot file', then: 'it pauses' },
  backup_sync_bytes: { bounds: 'unsynced bytes of a snapshot file', then: 'it is synced' },
  backup_copy_ms_max: { bounds: 'writing a snapshot file, including the wait for other copies', then: FAILS },
  backup_free_bytes_min: {
    bounds: 'disk space that a snapshot file must leave free, in addition to its own size',
    then: FAILS,
  },
  backup_free_bytes_max: { bounds: 'that sum', then: 'no more is required' },
  backup_idle_ms: { bounds: 'how long a snapshot download may go unread', then: 'it ends, and its file is dropped' },
  backup_downloads_max: { bounds: 'snapshot downloads at one member', then: REFUSED },
  backup_files_max: { bounds: 'files that a member keeps for them', then: REFUSED },
  backup_reads_max: { bounds: 'their running reads', then: '`etcdserver: too many requests`' },
  backup_read_bytes_max: { bounds: 'one such read', then: 'it returns this much' },
};
