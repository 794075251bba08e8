/** The tables of docs/reference/limits.md: the limits, what each bounds, and what happens when it is reached. */
import { bounds } from '../../client/connection/call.js';
import { limits } from '../../common/limits.js';
import { ELSEWHERE, type LimitDescription, table, TUNING } from './limits-format.js';

/** The rows of docs/reference/limits.md for watches and the event feed. */
const watchRows = {
  watch_sessions_max: [
    'watch streams at one member',
    'ResourceExhausted: `quorate: too many watch streams on this member (limit 4096); try another member`',
  ],
  watchers_per_session_max: [
    'watchers on one stream, which all watches of a TypeScript client share',
    'canceled: `quorate: too many watchers on this stream (limit 10000); open a new stream`',
  ],
  etcd_api_watchers_per_stream_max: [
    'watchers on one stream of an etcd client',
    'canceled: `quorate: too many watchers on this stream (limit 50000); open another stream`',
  ],
  watch_ranges_max: ['ranges of one watcher', 'InvalidArgument'],
  watch_window_bytes_max: ELSEWHERE,
  watch_bytes_per_second: [
    'events to a stream without `window_bytes`, after the first 16 MiB; the pieces of a long response',
    'its watchers fall behind; the next piece waits',
  ],
  watch_unsent_bytes_max: TUNING,
  watch_queued_bytes_max: TUNING,
  watch_message_bytes: TUNING,
  watch_fragment_bytes: TUNING,
  watch_slice_events: TUNING,
  watch_reads_max: TUNING,
  watch_read_bytes: TUNING,
  watch_read_revisions: TUNING,
  follow_page_bytes: TUNING,
  watch_previous_bytes_max: TUNING,
  watch_rest_each_ms: TUNING,
  watch_rest_ms_max: TUNING,
  watch_heartbeat_ms: TUNING,
  watch_heartbeats_unanswered_max: ELSEWHERE,
  leader_wait_ms: TUNING,
  leader_waiters_max: TUNING,
  watch_progress_ms: ELSEWHERE,
  watch_progress_ms_min: ['the shortest interval between progress notifications', 'the flag is refused'],
  event_feed_subject_bytes_max: ['the key in an event’s subject', 'the tokens that do not fit become one: `%long`'],
  event_feed_levels_max: ELSEWHERE,
  event_feed_prefixes_max: [
    'remembered sequence numbers; at least the more recently used half is kept',
    'a forgotten prefix’s subscribers see a gap',
  ],
  event_feed_unsent_bytes_max: [
    'bytes that wait for the NATS server, answers included',
    'events are dropped, which shows as a gap',
  ],
  event_feed_beat_ms: TUNING,
  etcd_api_revision_bytes_max: [
    'the events of one revision for one watcher',
    'canceled: `quorate: the events of revision … have more than 512 MiB; …`',
  ],
  etcd_api_revisions_held_bytes: TUNING,
  etcd_api_watch_stall_ms: [
    'how long a client may read nothing of a large revision while others wait',
    'its stream ends with Unavailable',
  ],
} as const;

const REFUSED = 'ResourceExhausted: `quorate: this member has … open`';

/** The rows of docs/reference/limits.md for snapshot files. */
const backupRows = {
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

/** The rows of docs/reference/limits.md for users and roles. */
const authRows = {
  auth_name_bytes_max: ['the name of a user or a role', 'InvalidArgument'],
  password_bytes_max: ELSEWHERE,
  bcrypt_cost_min: ELSEWHERE,
  bcrypt_cost_max: ELSEWHERE,
  bcrypt_waiting_max: ['passwords that wait to be hashed or compared at one member', '`etcdserver: too many requests`'],
  tokens_remembered_max: [
    'tokens whose last use a member remembers',
    'the member forgets the older half. Those tokens keep their original expiry time',
  ],
} as const;

const BUSY = '`etcdserver: too many requests`';

/** A limit without an entry does not compile. */
const nodeRows: Record<keyof typeof limits, LimitDescription> = {
  tick_ms: ['a tick, the unit of protocol time', '', '--heartbeat-interval'],
  heartbeat_ticks: TUNING,
  election_ticks: [
    'the election timeout, in ticks. NATS probes and disk writes have the same timeout',
    'an election starts. A late probe causes a reconnect. A late write fails health checks, and a leader steps down',
    '--election-timeout',
  ],
  transfer_ticks_max: ELSEWHERE,
  leader_probe_ms: TUNING,
  entries_per_append_max: TUNING,
  bytes_per_append_max: TUNING,
  appends_in_flight_max: TUNING,
  bytes_in_flight_max: TUNING,
  commit_notice_ms: TUNING,
  uncommitted_bytes_max: ['uncommitted entries in the leader’s log; one batch always fits', BUSY],
  log_entries_kept: ['entries kept when the log is trimmed: at most half of the flag’s value', '', '--snapshot-count'],
  log_entries_before_trim: ELSEWHERE,
  log_bytes_before_trim: [
    'the size of the log. The limit is eight times higher while a reachable member still needs the entries, ' +
      'up to `log_bytes_max`',
    'the log is trimmed; a member that needed it gets a snapshot',
  ],
  log_bytes_max: [
    'the log in memory: at most 64 MiB more than [the limit for data](../planning.md#memory)',
    'a member that applies too slowly refuses entries until it has caught up; the leader sends them again',
  ],
  segment_bytes: TUNING,
  allocation_bytes: TUNING,
  request_bytes_max: ['a request, without its framing', '`etcdserver: request is too large`', '--max-request-bytes'],
  request_values_max: [
    'fields and list items of one message, at any depth: a transaction of about 110,000 puts',
    '`etcdserver: request is too large`, before it is decoded',
  ],
  txn_ops_max: [
    'comparisons, or operations of one branch',
    '`etcdserver: too many operations in txn request`',
    '--max-txn-ops',
  ],
  txn_depth_max: ['the nesting of transactions', 'InvalidArgument'],
  entries_per_apply_max: TUNING,
  request_timeout_ms: ELSEWHERE,
  client_slice_ms: TUNING,
  client_reading_ms: TUNING,
  client_reading_bytes: TUNING,
  large_answers_encoding_max: TUNING,
  writes_in_flight_min: TUNING,
  writes_forwarded_min: TUNING,
  writes_in_flight_max: TUNING,
  write_bytes_in_flight_min: TUNING,
  write_bytes_in_flight_max: TUNING,
  scans_running_max: TUNING,
  work_off_max_ms: ELSEWHERE,
  queued_requests_max: [
    'requests in the request queue, or fewer in a small heap. The limit is doubled for a client with none waiting',
    BUSY,
  ],
  queued_bytes_max: [
    'the size of the request queue, or less in a small heap. Requests of up to 256 bytes are exempt',
    BUSY,
  ],
  requests_waiting_max: ['unanswered reads that have left the request queue; the same for leadership transfers', BUSY],
  requests_waiting_bytes_max: [
    'the size of the messages with unanswered requests. Those of up to 256 bytes are exempt',
    '`etcdserver: too many requests`, for the whole message',
  ],
  batch_requests_max: ELSEWHERE,
  request_memory_bytes_max: [
    'memory for the keys that one request reads or deletes; [less in a small heap](../planning.md#memory)',
    'ResourceExhausted, and nothing is changed: see [below](#what-a-write-may-cost)',
    'node --max-old-space-size',
  ],
  key_memory_bytes: ['the memory counted for each key that a request reads or deletes, in addition to the key’s size'],
  write_keys_max: ['keys scanned by the ranges of one write', 'ResourceExhausted, and nothing is changed'],
  write_read_bytes_max: [
    'keys and values that a write reads for its answer (ranges, `prev_kv`), plus 64 bytes for each pair. ' +
      'Above 128 MiB, the answer and the stored data must fit into 1.5 times the limit for data',
    'the write is applied, and answered with only its header',
  ],
  read_bytes_max: [
    'keys and values that one range or read-only transaction reads',
    'ResourceExhausted: `… more than 128 MiB … use limit, a narrower range, keys_only or count_only`',
  ],
  reads_bytes_max: TUNING,
  answer_bytes_max: [
    'an encoded answer, in pieces or not',
    'ResourceExhausted: `quorate: the answer is too large for one message; use limit`',
  ],
  answers_unsent_bytes_max: [
    'answers that have not yet passed the NATS server',
    'if its answer exceeds 64 KiB, a read fails with `etcdserver: too many requests`. A write returns only its header',
  ],
  unflushed_bytes_max: TUNING,
  unflushed_entries_max: TUNING,
  unflushed_bytes_before_flush: TUNING,
  quota_bytes: [
    'the bytes of the state that are in use',
    '`etcdserver: mvcc: database space exceeded` for requests that add data',
    '--quota-backend-bytes',
  ],
  free_bytes_before_reclaim: TUNING,
  compaction_batch_keys: TUNING,
  compaction_pause_ms: TUNING,
  value_cache_bytes: TUNING,
  range_cache_bytes: TUNING,
  keys_per_turn_max: TUNING,
  replica_history_bytes: ['the history that a replica keeps', 'older history is compacted at twice this size'],
  journal_bytes_before_fold: TUNING,
  request_window_entries: [
    'log entries for which a request id’s outcome is recorded',
    '`request expired`: this attempt is not applied',
  ],
  remembered_answers_bytes_max: TUNING,
  outcome_bytes_max: [
    'the recorded outcome of one request',
    'only its header is recorded, and a retry learns that the write was applied',
  ],
  timelines_max: ['the remembered timelines, one for each election', 'an older position counts as compacted'],
  timelines_kept: ['the timelines that a compaction leaves', 'an older position counts as compacted'],
  leases_max: ['leases; separately, keys with a lease', '`etcdserver: mvcc: database space exceeded`'],
  lease_ttl_ms_max: ELSEWHERE,
  leases_expired_per_tick_max: TUNING,
  leases_noted_per_tick_max: TUNING,
  contenders_max: ['requests that wait for a lock or an election', BUSY],
  observers_max: ['requests that wait for an election’s next leader', BUSY],
  holder_bytes_max: ['the name of a `holder`', 'the request is refused'],
  held_name_bytes_max: ['the name of a lock or an election, in a request with `holder`', 'the request is refused'],
  loop_wait_ms_max: ELSEWHERE,
  keepalive_leases_max: ['leases in one keepalive', 'the request is refused'],
  snapshot_chunk_bytes: TUNING,
  ...backupRows,
  ...authRows,
  ...watchRows,
  traffic_flows_max: TUNING,
  traffic_flows_reported_max: TUNING,
  traffic_prefix_bytes_max: TUNING,
  snapshot_idle_ms: ['how long the sender of a snapshot waits for the next request', 'the snapshot is dropped'],
  profile_ms_max: ['the duration of a CPU profile', 'InvalidArgument'],
  profile_idle_ms: ['how long a CPU profile is kept without a request for it', 'it is stopped and dropped'],
  inspections_max: ['inspections of one member at a time', BUSY],
  inspection_for_ms_max: ['the duration of one inspection', 'InvalidArgument'],
  inspection_frame_ms: TUNING,
  inspection_frame_bytes: TUNING,
  inspection_per_second: [
    'messages, snapshots and steps reported individually in a second, by default',
    'the rest are only counted',
  ],
  inspection_per_second_max: ['the rate that an inspection may request', 'InvalidArgument'],
  inspection_unsent_bytes_max: [
    'bytes that wait for the NATS server when a frame is due',
    'the frame is dropped, and its number skipped',
  ],
  drill_ms_max: ['the duration of a drill', 'InvalidArgument'],
  client_urls_max: ELSEWHERE,
  client_url_length_max: ['characters of one client URL', 'refused at start'],
  hash_check_rest_ms: TUNING,
  client_urls_interval_ms: TUNING,
  drain_max_ms: ['a clean shutdown', 'the node closes anyway'],
  members_max: ['members', 'refused at start, or when added', '--initial-members'],
  name_length_max: ELSEWHERE,
  member_name_length_max: ELSEWHERE,
};

const clientRows: Record<keyof typeof bounds, LimitDescription> = {
  held_bytes_max: [
    'calls that have not ended',
    'ResourceExhausted: `quorate: client: … await some before making more`',
  ],
  in_flight_bytes_max: ['bytes of calls that are sent and not answered', 'the next ones wait'],
  in_flight_max: ['the number of calls that are sent and not answered', 'the next ones wait'],
  headers_bytes: TUNING,
};

export const nodeLimits = (): string => table(nodeRows, limits);
export const clientLimits = (): string => table(clientRows, bounds);
