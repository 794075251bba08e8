/** Metrics of a node's disk, state, watches and leases. */
import { counter, fact, gauge, histogram, type Metric } from './metric.js';

export const storeMetrics: readonly Metric[] = [
  histogram(
    'etcd_disk_wal_fsync_duration_seconds',
    'How long the log took to write and sync a batch.',
    ({ counts }) => counts.took.log,
  ),
  gauge('etcd_disk_wal_write_bytes_total', 'Bytes that were written to the log.', (view) => view.log_written_bytes),
  histogram(
    'etcd_disk_backend_commit_duration_seconds',
    'How long the store took to flush a batch of applied changes.',
    ({ counts }) => counts.took.store,
  ),
  histogram(
    'quorate_apply_duration_seconds',
    'How long it took to apply a batch of committed commands.',
    ({ counts }) => counts.took.apply,
  ),
  gauge(
    'etcd_mvcc_db_total_size_in_bytes',
    'The size of the state on disk.',
    fact(({ status }) => status.db_size),
  ),
  gauge(
    'etcd_mvcc_db_total_size_in_use_in_bytes',
    'The part of the state on disk that is in use; the quota counts this.',
    fact(({ status }) => status.db_size_in_use),
  ),
  gauge(
    'quorate_memory_in_use_bytes',
    'The memory that keys, history and leases take.',
    fact(({ status }) => status.memory_in_use),
  ),
  gauge(
    'quorate_memory_limit_bytes',
    'The most that they may take before puts are refused.',
    fact(({ status }) => status.memory_limit),
  ),
  gauge(
    'quorate_watcher_memory_in_use_bytes',
    'The memory that watchers take.',
    fact(({ watcher_memory_in_use }) => watcher_memory_in_use),
  ),
  gauge(
    'quorate_watcher_memory_limit_bytes',
    'The most that they may take before new watchers are refused.',
    fact(({ watcher_memory_limit }) => watcher_memory_limit),
  ),
  counter('etcd_mvcc_put_total', 'Puts that were applied here.', ({ counts }) => counts.puts),
  counter('etcd_mvcc_delete_total', 'Deletions that were applied here.', ({ counts }) => counts.deletes),
  counter('etcd_mvcc_txn_total', 'Transactions of several operations.', ({ counts }) => counts.txns),
  counter('etcd_mvcc_range_total', 'Reads that were answered here.', ({ counts }) => counts.ranges),
  gauge(
    'etcd_debugging_mvcc_keys_total',
    'The number of keys.',
    fact(({ keys }) => keys),
  ),
  gauge(
    'etcd_debugging_mvcc_current_revision',
    'The revision of the state.',
    fact(({ status }) => status.revision),
  ),
  gauge(
    'etcd_debugging_mvcc_compact_revision',
    'The revision of the last compaction; -1: none.',
    fact(({ compact_revision }) => compact_revision),
  ),
  counter(
    'etcd_debugging_mvcc_events_total',
    'Events that this member sent to watchers.',
    ({ stats }) => stats?.events_sent ?? 0,
  ),
  gauge(
    'etcd_debugging_mvcc_watcher_total',
    'Watchers on this member.',
    fact(({ watchers }) => watchers),
  ),
  gauge(
    'etcd_debugging_mvcc_watch_stream_total',
    'Watch streams on this member.',
    fact(({ watch_streams }) => watch_streams),
  ),
  gauge(
    'etcd_debugging_mvcc_slow_watcher_total',
    'Watchers that lag and catch up from the store.',
    fact(({ watchers_behind }) => watchers_behind),
  ),
  gauge(
    'etcd_debugging_mvcc_pending_events_total',
    'Events that wait to be sent.',
    fact(({ events_pending }) => events_pending),
  ),
  counter('etcd_debugging_lease_granted_total', 'Leases that were granted.', ({ counts }) => counts.leases_granted),
  counter(
    'etcd_debugging_lease_renewed_total',
    'Leases that this member renewed while it led.',
    ({ counts }) => counts.leases_renewed,
  ),
  counter('etcd_debugging_lease_revoked_total', 'Leases that ended.', ({ counts }) => counts.leases_revoked),
  histogram(
    'etcd_debugging_lease_ttl_total',
    'The TTLs of the leases that were granted, in seconds.',
    ({ counts }) => counts.lease_ttls,
  ),
  counter(
    'etcd_debugging_server_lease_expired_total',
    'Leases that this member found expired while it led.',
    ({ counts }) => counts.leases_expired,
  ),
  gauge(
    'quorate_leases',
    'The number of leases.',
    fact(({ leases }) => leases),
  ),
];
