/** The tables of docs/LIMITS.md: every limit, what it bounds, and what happens when it is reached. */
import { bounds } from '../../client/connection/state.js';
import { limits } from '../../machines/common/limits.js';
import { backupRows } from './backup-limits.js';
import { type LimitDescription, table } from './limits-format.js';
import { watchRows } from './watch-limits.js';

/** A bound without a row does not compile. */
const nodeRows: Record<keyof typeof limits, LimitDescription> = {
  tick_ms: { bounds: 'a tick, in which protocol time is counted', then: '', flag: '--heartbeat-interval' },
  heartbeat_ticks: { bounds: 'ticks between heartbeats', then: '' },
  election_ticks: {
    bounds: 'ticks without a leader before an election; how long a connection’s probe or a write may take',
    then: 'election; the connection is dialled anew; a leader steps down, health is red',
    flag: '--election-timeout',
  },
  transfer_ticks_max: { bounds: 'ticks that handing leadership over may take', then: 'it is given up' },
  entries_per_append_max: { bounds: 'entries in one append', then: 'the rest goes with the next' },
  bytes_per_append_max: {
    bounds: 'bytes of entries in one append, and in one message to the state (one entry always goes)',
    then: 'the rest goes with the next',
  },
  appends_in_flight_max: { bounds: 'appends to one member that it has not acknowledged', then: 'the next one waits' },
  bytes_in_flight_max: {
    bounds:
      'their bytes: with one append more, what a member holds that its disk has not taken, and what its NATS ' +
      'connection is given',
    then: 'the next one waits',
  },
  commit_notice_ms: {
    bounds: 'how long a commit notice waits for an append that carries it, unless a read or a watcher needs it',
    then: 'it goes alone',
  },
  uncommitted_bytes_max: {
    bounds: 'bytes in a leader’s log that are not committed (one batch is always let in)',
    then: '`etcdserver: too many requests`',
  },
  log_entries_kept: { bounds: 'entries that trimming the log leaves', then: '', flag: '--snapshot-count (half of it)' },
  log_entries_before_trim: { bounds: 'entries that make the log be trimmed', then: '', flag: '--snapshot-count' },
  log_bytes_before_trim: {
    bounds:
      'bytes of the log, in memory and on disk, that make it be trimmed; eight times as much while a member that is ' +
      'reachable still needs it',
    then: 'trimmed; a member that needed it gets a snapshot',
  },
  log_bytes_max: {
    bounds: 'bytes of the log of a member whose state does not keep up',
    then: 'it accepts no more entries until the state has caught up, and says so; the leader sends them again',
  },
  segment_bytes: { bounds: 'a file of the log', then: 'the next file' },
  allocation_bytes: { bounds: 'zeros written ahead in a file of the log', then: '' },
  request_bytes_max: {
    bounds: 'a request, without what frames it',
    then: '`etcdserver: request is too large`',
    flag: '--max-request-bytes',
  },
  request_values_max: {
    bounds: 'fields and list items of one message, at any depth: a transaction of about 110,000 puts',
    then: '`etcdserver: request is too large`, before it is decoded',
  },
  txn_ops_max: {
    bounds: 'comparisons, or operations of one branch',
    then: '`etcdserver: too many operations in txn request`',
    flag: '--max-txn-ops',
  },
  txn_depth_max: { bounds: 'transactions within transactions', then: 'InvalidArgument' },
  apply_lag_entries_max: { bounds: 'entries appended and not applied', then: '`etcdserver: too many requests`' },
  request_timeout_ms: {
    bounds: 'how long a request without a timeout of its own waits',
    then: '`etcdserver: request timed out`',
  },
  requests_waiting_max: { bounds: 'requests without an answer', then: '`etcdserver: too many requests`' },
  requests_waiting_bytes_max: {
    bounds: 'bytes of the messages that hold them',
    then: '`etcdserver: too many requests`, for all of the message',
  },
  batch_requests_max: { bounds: 'requests in one message', then: 'InvalidArgument; our client sends several' },
  request_memory_bytes_max: {
    bounds: 'memory for the keys that one request reads or deletes; half of the heap’s limit where that is less',
    then: 'ResourceExhausted, and nothing is changed: see [below](#what-a-write-may-cost)',
    flag: 'Node’s --max-old-space-size',
  },
  key_memory_bytes: { bounds: 'what each of these keys counts for, besides its own bytes', then: '' },
  write_keys_max: { bounds: 'keys that the ranges of one write look at', then: 'the same' },
  write_read_bytes_max: {
    bounds: 'keys and values that a write reads for its answer (ranges, `prev_kv`), with 64 bytes for each pair',
    then: 'the write is applied, and answered with its header alone',
  },
  read_bytes_max: {
    bounds: 'keys and values that one range or read-only transaction reads',
    then: 'ResourceExhausted: `quorate: more than 128 MiB … use limit, a narrower range, keys_only or count_only`',
  },
  reads_bytes_max: {
    bounds: 'the same, and `key_memory_bytes`, for all reads under way; twice as much for those of up to 16 keys',
    then: 'the oldest goes on, the others wait',
  },
  answer_bytes_max: {
    bounds: 'an answer as it travels, and what a client puts together from pieces',
    then: 'ResourceExhausted: `quorate: the answer is too large for one message; use limit`',
  },
  answers_unsent_bytes_max: {
    bounds: 'answers that were handed to NATS and have not passed its server',
    then: 'an answer above 64 KiB becomes `etcdserver: too many requests`, or for a write its header alone',
  },
  unflushed_bytes_max: {
    bounds: 'commands that wait to be applied; and again those that are applied and not flushed',
    then: '`etcdserver: too many requests`; applying waits for the write',
  },
  unflushed_bytes_before_flush: {
    bounds: 'applied commands that gather before they are flushed',
    then: 'they are flushed',
  },
  quota_bytes: {
    bounds: 'the bytes of the state that are in use',
    then: '`etcdserver: mvcc: database space exceeded` for what adds to it',
    flag: '--quota-backend-bytes',
  },
  free_bytes_before_reclaim: { bounds: 'free space in the store', then: 'released, if it is a third of the store' },
  compaction_batch_keys: { bounds: 'keys that compaction cleans in one go', then: 'a pause' },
  compaction_pause_ms: { bounds: 'that pause', then: '' },
  value_cache_bytes: { bounds: 'records kept in memory', then: 'the oldest are dropped' },
  range_cache_bytes: { bounds: 'copies of the records that short ranges have read', then: 'all are dropped' },
  keys_per_turn_max: { bounds: 'keys looked at in one turn of the event loop', then: 'others get their turn' },
  journal_bytes_before_fold: { bounds: 'the store’s journal', then: 'folded into pages of the key index' },
  request_window_entries: {
    bounds: 'log entries for which the outcome of a request id is kept',
    then: '`request expired`: nothing was done',
  },
  outcome_bytes_max: {
    bounds: 'an outcome that is kept, so 400 MiB at the very most for all',
    then: 'its header is kept: a repeated request is answered that it was applied',
  },
  lease_ttl_ms_max: { bounds: 'the TTL of a lease', then: '`etcdserver: too large lease TTL`' },
  leases_expired_per_tick_max: { bounds: 'leases that are revoked in one tick', then: 'the rest in the next' },
  leases_noted_per_tick_max: {
    bounds: 'leases whose remaining time is noted in one tick',
    then: 'the rest in the next',
  },
  contenders_max: {
    bounds: 'contenders for locks and elections through the services',
    then: '`etcdserver: too many requests`',
  },
  observers_max: {
    bounds: 'observers that wait for the next leader of an election through the service',
    then: '`etcdserver: too many requests`',
  },
  keepalive_leases_max: { bounds: 'leases in one keepalive', then: 'refused with an error that says so' },
  snapshot_chunk_bytes: { bounds: 'a piece of a snapshot; the receiver asks for one after the other', then: '' },
  ...backupRows,
  ...watchRows,
  snapshot_idle_ms: { bounds: 'how long a snapshot waits for the next request', then: 'it is dropped' },
  inspections_max: { bounds: 'inspections of one member at a time', then: '`etcdserver: too many requests`' },
  inspection_for_ms_max: { bounds: 'how long one inspection may be asked for', then: 'InvalidArgument' },
  inspection_frame_ms: { bounds: 'how often an inspection is sent a frame', then: '' },
  inspection_frame_bytes: { bounds: 'one message of an inspection', then: 'the rest goes with the next' },
  inspection_per_second: {
    bounds: 'messages, snapshots and steps that an inspection is sent one by one, by default',
    then: 'they are counted, and the count is reported',
  },
  inspection_per_second_max: { bounds: 'the number it may ask for', then: 'InvalidArgument' },
  inspection_unsent_bytes_max: {
    bounds: 'what waits for the NATS server while an inspection may add to it',
    then: 'the message is left out: its number is missing',
  },
  drill_ms_max: { bounds: 'how long a drill may be ordered for', then: 'InvalidArgument' },
  client_urls_max: {
    bounds: 'URLs of one member that clients dial',
    then: 'refused at start',
    flag: '--listen-client-urls, --advertise-client-urls',
  },
  client_url_length_max: { bounds: 'characters of one of them', then: 'refused at start' },
  hash_check_rest_ms: { bounds: 'two comparisons of the members’ states', then: 'a compaction waits' },
  client_urls_interval_ms: {
    bounds: 'how often members send each other their client URLs, besides at their start and when they find a leader',
    then: '',
  },
  drain_max_ms: { bounds: 'a clean shutdown', then: 'the node closes all the same' },
  members_max: { bounds: 'members', then: 'refused at start, or when added', flag: '--initial-members' },
  name_length_max: { bounds: 'characters of a cluster’s name', then: 'refused at start', flag: '--cluster-name' },
  member_name_length_max: { bounds: 'characters of a member’s name', then: 'refused', flag: '--name' },
};

const clientRows: Record<keyof typeof bounds, LimitDescription> = {
  held_bytes_max: {
    bounds: 'calls without an outcome',
    then: 'ResourceExhausted: `quorate: client: … await some before making more`',
  },
  in_flight_bytes_max: { bounds: 'calls that were sent and not answered', then: 'the next ones wait' },
  in_flight_max: { bounds: 'the same, counted', then: 'the next ones wait' },
  headers_bytes: { bounds: 'space reserved in a message for its headers', then: '' },
};

export const nodeLimits = (): string => table(nodeRows, limits);
export const clientLimits = (): string => table(clientRows, bounds);
