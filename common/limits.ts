/** Every limit, named with its unit. The relations between them are asserted when this file is loaded. */
import { invariant } from './base/invariant.js';

const KiB = 1024;
const MiB = 1024 * KiB;

export const limits = {
  /* protocol time */
  tick_ms: 50,
  heartbeat_ticks: 2,
  /** Also the timeout of a probe of NATS, and of a disk write. */
  election_ticks: 20,
  transfer_ticks_max: 20,
  leader_probe_ms: 10,

  /* replication */
  entries_per_append_max: 1024,
  bytes_per_append_max: 1 * MiB,
  appends_in_flight_max: 256,
  bytes_in_flight_max: 8 * MiB,
  /** Beyond it, the leader rejects writes as "too many requests". One batch always fits. */
  uncommitted_bytes_max: 64 * MiB,
  /** How long a new commit index waits for an append to carry it. */
  commit_notice_ms: 25,

  /* the log */
  log_entries_kept: 5_000,
  log_entries_before_trim: 10_000,
  /** Eight times as much while a reachable member still needs the entries, up to `log_bytes_max`. */
  log_bytes_before_trim: 64 * MiB,
  /** The memory that the log may take in a large heap. Beyond it, a member refuses entries until it catches up. */
  log_bytes_max: 1024 * MiB,
  segment_bytes: 64 * MiB,
  /** How far a segment's file is filled with zeros ahead of what is written, at most. */
  allocation_bytes: 4 * MiB,

  /* requests */
  request_bytes_max: 1536 * KiB,
  /** Fields and list items of one message, at any depth. Decoded, each takes far more than its few bytes. */
  request_values_max: 450_000,
  txn_ops_max: 128,
  /** The highest `--max-txn-ops`. */
  txn_ops_setting_max: 10_000,
  /** Transactions within transactions. */
  txn_depth_max: 64,
  /** Entries that are applied together. A member that has more to apply has a backlog. */
  entries_per_apply_max: 5_000,
  request_timeout_ms: 7_000,
  /** Unanswered reads that have left the request queue, and separately leadership transfers. More are rejected. */
  requests_waiting_max: 65_536,
  /** The size of all messages that hold unanswered requests. */
  requests_waiting_bytes_max: 256 * MiB,
  batch_requests_max: 4_096,
  /** What one request may hold for the keys that it reads or deletes, in a large heap. */
  request_memory_bytes_max: 2048 * MiB,
  /** What each of these keys counts for, besides its own bytes. */
  key_memory_bytes: 448,
  /** Keys that the ranges of one write may look at. */
  write_keys_max: 10_000_000,
  /** What applying a write reads for its answer. Recorded outcomes depend on it. */
  write_read_bytes_max: 256 * MiB,

  /* overload */
  /** The time in each turn of the event loop for requests that have just arrived, and again for those that wait. */
  client_slice_ms: 24,
  /** The time in each turn for reading clients' messages from NATS. */
  client_reading_ms: 48,
  /** The same in bytes. Node.js reads at most 2 MiB of a socket in a turn, so this much shows a backlog. */
  client_reading_bytes: 1 * MiB,
  /** What the request queue takes from clients that have requests in it. From the others it takes as much again. */
  queued_requests_max: 262_144,
  queued_bytes_max: 96 * MiB,
  /** Clients' writes that a leader has proposed and not applied. The longer it waits for them, the more it allows. */
  writes_in_flight_min: 1_024,
  /** The same for a member, a gateway or a replica that forwards writes. */
  writes_forwarded_min: 512,
  writes_in_flight_max: 16_384,
  write_bytes_in_flight_min: 8 * MiB,
  write_bytes_in_flight_max: 48 * MiB,
  /** How long a leader works off the writes that wait, before it hands over. */
  work_off_max_ms: 2_500,
  /** Reads that may return many keys. */
  scans_running_max: 64,
  large_answers_encoding_max: 8,

  /* answers */
  /** Keys and values that one read may bring together. */
  read_bytes_max: 128 * MiB,
  /** The same for all concurrent reads together. Beyond it, only the oldest continues. */
  reads_bytes_max: 128 * MiB,
  /** One answer as it travels, in pieces or not. */
  answer_bytes_max: 256 * MiB,
  /** Answers that have not passed the NATS server. Beyond it, large reads fail, and writes return only their header. */
  answers_unsent_bytes_max: 512 * MiB,

  /* the store */
  unflushed_bytes_max: 64 * MiB,
  /** A small write takes far more memory than its bytes. */
  unflushed_entries_max: 50_000,
  /** Applied changes are flushed at the latest when they reach this size. */
  unflushed_bytes_before_flush: 4 * MiB,
  quota_bytes: 2 * 1024 * MiB,
  /** Free space in the store's files is released from this size on, once it is a third of them. */
  free_bytes_before_reclaim: 16 * MiB,
  compaction_batch_keys: 1_000,
  compaction_pause_ms: 10,
  /** Records kept in memory beside the engine's own cache, by bytes of key and value. */
  value_cache_bytes: 32 * MiB,
  /** Copies of the records that short ranges have read. */
  range_cache_bytes: 16 * MiB,
  /** Keys looked at before the event loop gets its turn. */
  keys_per_turn_max: 10_000,
  /**
   * Bytes of the store's journal before it is folded into pages of the key index, when the pages are not larger.
   * A start replays the journal, which is much slower than loading pages.
   */
  journal_bytes_before_fold: 1 * MiB,
  /** History that a replica keeps if the cluster does not compact. The replica compacts at twice this size. */
  replica_history_bytes: 64 * MiB,
  /** Log indexes for which a request id is remembered. Replicated state: changing it is a new command version. */
  request_window_entries: 100_000,
  /** The outcome kept for a request id; a longer one is kept as its header, marked truncated. */
  outcome_bytes_max: 4 * KiB,
  /** The newest of these outcomes stay in memory. */
  remembered_answers_bytes_max: 16 * MiB,
  /** Timelines that the store remembers, and how many of them a compaction leaves. Both are replicated state. */
  timelines_max: 1_000,
  timelines_kept: 100,

  /* leases */
  /** Leases, and keys with a lease. V8 cannot keep changing a map of more than 2^23 entries. */
  leases_max: 8_000_000,
  /** B-46. */
  lease_ttl_ms_max: 9_000_000_000_000,
  /** Expired leases that are revoked, and leases that are checkpointed, in one tick. */
  leases_expired_per_tick_max: 1_000,
  leases_noted_per_tick_max: 1_000,
  /** Leases that are checkpointed before a planned change of the leader, and how long the change waits for that. */
  leases_noted_at_handover_max: 10_000,
  lease_handover_wait_ms: 100,
  /** The most that a crash of the leader adds to a lease. It grows in proportion beyond this number of leases. */
  lease_crash_delay_ms: 600_000,
  leases_within_crash_delay_max: 100_000,
  /** Leases that one keepalive may name. */
  keepalive_leases_max: 4_096,
  /** Requests that wait for a lock or an election in the lock service. */
  contenders_max: 10_000,
  /** Requests that wait for the next leader of an election. */
  observers_max: 10_000,
  /** The name of a contender that repeats its request, and the name of its lock or election. */
  holder_bytes_max: 256,
  held_name_bytes_max: 1_024,
  /** How long a repeated request waits. NATS forgets a reply subject from another account after two minutes. */
  loop_wait_ms_max: 60_000,

  /* snapshots */
  snapshot_chunk_bytes: 256 * KiB,
  /** How long the sender of a snapshot waits for the next request, before it drops the snapshot. */
  snapshot_idle_ms: 30_000,

  /* snapshot files, for backups */
  backup_bytes_per_second_max: 64 * MiB,
  backup_sync_bytes: 8 * MiB,
  backup_copy_ms_max: 600_000,
  backup_free_bytes_min: 64 * MiB,
  backup_free_bytes_max: 2 * 1024 * MiB,
  /** A download that goes unread for this long ends, and its file is dropped. */
  backup_idle_ms: 60_000,
  /** Downloads at one member, the files that it keeps for them, and their reads under way. */
  backup_downloads_max: 64,
  backup_files_max: 4,
  backup_reads_max: 64,
  backup_read_bytes_max: 512 * KiB,

  /* traffic, for `quoratectl top` */
  /** Combinations of client, user and prefix that a member counts in 5 s. Beyond that it keeps a sample. */
  traffic_flows_max: 2_048,
  /** The combinations in a member's answer. */
  traffic_flows_reported_max: 512,
  /** The part of a key in which its prefix is looked for. */
  traffic_prefix_bytes_max: 128,

  /* watches */
  /** Clients' streams at one member. */
  watch_sessions_max: 4_096,
  watchers_per_session_max: 10_000,
  /** Ranges in one watcher. */
  watch_ranges_max: 128,
  /** Messages to a session that it has not acknowledged, where it acknowledges; one more is always sent. */
  watch_window_bytes_max: 16 * MiB,
  /** How fast a client that sends no acknowledgements is taken to read, and any client a message in pieces. */
  watch_bytes_per_second: 64 * MiB,
  /** Events are sent only while less than this, answers included, waits for the NATS server. */
  watch_unsent_bytes_max: 64 * MiB,
  /** Messages of all streams that wait for slow links. A stream that needs more ends, and its client resumes. */
  watch_queued_bytes_max: 512 * MiB,
  /** Keys and values in one message to a session, unless one response has more. */
  watch_message_bytes: 1 * MiB,
  /** Parts of a revision for a watcher that takes fragments. */
  watch_fragment_bytes: 2 * MiB,
  /** Events that are read or delivered in one turn of the event loop. */
  watch_slice_events: 2_000,
  /** Watchers that read from the store at the same time, and what each reads at once. */
  watch_reads_max: 8,
  watch_read_bytes: 512 * KiB,
  watch_read_revisions: 1_000,
  /** The events of one response to a caller that follows keys, unless a single event is larger. */
  follow_page_bytes: 256 * KiB,
  /** Events that wait for their previous pairs. Beyond it, their watchers catch up from the store. */
  watch_previous_bytes_max: 16 * MiB,
  /** The pause between deliveries: this long for each watcher that got the last one, up to the maximum. */
  watch_rest_each_ms: 0.1,
  watch_rest_ms_max: 30,
  hash_check_rest_ms: 600_000,
  watch_heartbeat_ms: 1_000,
  /** Heartbeats that a client which answers each one may leave unanswered. */
  watch_heartbeats_unanswered_max: 30,
  /** How long, and how many, requests wait at a member for its next leader. */
  leader_wait_ms: 60_000,
  leader_waiters_max: 4_096,
  watch_progress_ms: 600_000,
  watch_progress_ms_min: 100,

  /* the event feed */
  /** A key's tokens in a subject, including the dots between them. */
  event_feed_subject_bytes_max: 512,
  /** Prefixes above one key that have a running number. */
  event_feed_levels_max: 16,
  /** Prefixes whose running numbers are remembered. */
  event_feed_prefixes_max: 65_536,
  /** The feed publishes only while less than this, answers included, waits for the NATS server. */
  event_feed_unsent_bytes_max: 64 * MiB,
  event_feed_beat_ms: 1_000,

  /* CPU profiles */
  profile_ms_max: 300_000,
  /** A profile that nobody asks for in this time is stopped and dropped. */
  profile_idle_ms: 5_000,

  /* inspection */
  /** Inspections of one member at a time. */
  inspections_max: 8,
  inspection_for_ms_max: 3_600_000,
  inspection_frame_ms: 100,
  /** One message of an inspection. */
  inspection_frame_bytes: 128 * KiB,
  /** Messages, snapshots and steps reported individually in a second. */
  inspection_per_second: 500,
  inspection_per_second_max: 10_000,
  /** An inspection sends only while less than this, answers included, waits for the NATS server. */
  inspection_unsent_bytes_max: 4 * MiB,
  drill_ms_max: 60_000,

  /* the etcd API */
  /** Watchers on one stream of a client. */
  etcd_api_watchers_per_stream_max: 50_000,
  /** The encoded events of one revision for one watcher. */
  etcd_api_revision_bytes_max: 512 * MiB,
  /** Large revisions that a server holds beside the one that is arriving. */
  etcd_api_revisions_held_bytes: 128 * MiB,
  /** How long a client may read nothing of a large revision while other watchers wait for its memory. */
  etcd_api_watch_stall_ms: 10_000,
  /** Client URLs of one member. */
  client_urls_max: 32,
  client_url_length_max: 512,
  /** How often members exchange their client URLs. */
  client_urls_interval_ms: 5_000,

  /* a node's lifecycle */
  /** How long a clean shutdown may take. Then the node closes anyway. */
  drain_max_ms: 5_000,
  members_max: 31,
  name_length_max: 32,
  /** That of a host name. */
  member_name_length_max: 253,

  /* users and roles */
  auth_name_bytes_max: 1_024,
  password_bytes_max: 72,
  bcrypt_cost_min: 4,
  /** A comparison takes more than a second at this cost. */
  bcrypt_cost_max: 14,
  /** Passwords that wait to be hashed or compared at one member. More are rejected as "too many requests". */
  bcrypt_waiting_max: 32,
  /** Tokens whose last use a member remembers. It then forgets the older half, which keep their original expiry. */
  tokens_remembered_max: 50_000,
} as const;

invariant(
  limits.election_ticks >= 5 * limits.heartbeat_ticks,
  'an election timeout outlasts several lost heartbeats',
  limits,
);
invariant(limits.commit_notice_ms < limits.tick_ms, 'a commit is told before the next heartbeat', limits);
invariant(limits.log_entries_kept < limits.log_entries_before_trim, 'a trimmed log keeps a tail', limits);
invariant(
  limits.unflushed_bytes_before_flush < limits.unflushed_bytes_max,
  'the state writes before it is full',
  limits,
);
invariant(
  limits.write_bytes_in_flight_max < limits.uncommitted_bytes_max,
  'writes wait before Raft rejects any',
  limits,
);
invariant(limits.bytes_per_append_max <= limits.bytes_in_flight_max, 'one append fits the window', limits);
invariant(limits.answer_bytes_max <= limits.answers_unsent_bytes_max, 'one answer can be sent', limits);
invariant(
  limits.event_feed_unsent_bytes_max < limits.answers_unsent_bytes_max,
  'the event feed gives way to answers',
  limits,
);
invariant(limits.read_bytes_max <= limits.answer_bytes_max, 'what one read brings together can be answered', limits);
invariant(
  limits.watch_window_bytes_max + limits.watch_message_bytes < limits.answer_bytes_max,
  'a session fits',
  limits,
);
invariant(limits.request_bytes_max < limits.watch_fragment_bytes, 'what one request wrote fits a fragment', limits);
invariant(limits.request_bytes_max < limits.uncommitted_bytes_max, 'one request fits the uncommitted bound', limits);
