/** The tables of docs/LIMITS.md: every limit, what it bounds, and what happens when it is reached. */
import { bounds } from '../../client/connection/state.js';
import { limits } from '../../machines/common/limits.js';
import { backupRows } from './backup-limits.js';
import { type LimitDescription, table } from './limits-format.js';
import { watchRows } from './watch-limits.js';

const BUSY = '`etcdserver: too many requests`';

/** A limit without a row does not compile. */
const nodeRows: Record<keyof typeof limits, LimitDescription> = {
  tick_ms: { bounds: 'a tick, the unit of protocol time', then: '', flag: '--heartbeat-interval' },
  heartbeat_ticks: { bounds: 'ticks between heartbeats', then: '' },
  election_ticks: {
    bounds: 'ticks without a leader; also the time allowed for a NATS probe, and for a write to disk',
    then: 'an election; the connection is replaced; health checks fail, and a leader steps down',
    flag: '--election-timeout',
  },
  transfer_ticks_max: { bounds: 'ticks for a leadership transfer', then: 'the transfer is abandoned' },
  entries_per_append_max: { bounds: 'entries in one append', then: 'the rest go in the next' },
  bytes_per_append_max: {
    bounds: 'entries in one append, or in one batch to apply; one entry always fits',
    then: 'the rest go in the next',
  },
  appends_in_flight_max: { bounds: 'unacknowledged appends to one member', then: 'the next one waits' },
  bytes_in_flight_max: {
    bounds:
      'their bytes. This plus one append also bounds the member’s unsynced entries, and its NATS connection’s backlog',
    then: 'the next one waits',
  },
  commit_notice_ms: {
    bounds: 'how long a new commit index waits for an append to carry it, unless a read or a watcher needs it',
    then: 'it is sent alone',
  },
  uncommitted_bytes_max: { bounds: 'uncommitted entries in the leader’s log; one batch always fits', then: BUSY },
  log_entries_kept: {
    bounds: 'entries kept when the log is trimmed: at most half of the flag’s value',
    then: '',
    flag: '--snapshot-count',
  },
  log_entries_before_trim: { bounds: 'entries in the log', then: 'the log is trimmed', flag: '--snapshot-count' },
  log_bytes_before_trim: {
    bounds: 'the log, in memory and on disk; eight times as much while a reachable member still needs it',
    then: 'the log is trimmed; a member that needed it gets a snapshot',
  },
  log_bytes_max: {
    bounds: 'the log of a member that applies too slowly',
    then: 'it refuses entries until it has caught up; the leader sends them again',
  },
  segment_bytes: { bounds: 'a file of the log', then: 'a new file begins' },
  allocation_bytes: { bounds: 'space preallocated in that file', then: '' },
  request_bytes_max: {
    bounds: 'a request, without its framing',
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
  txn_depth_max: { bounds: 'the nesting of transactions', then: 'InvalidArgument' },
  apply_lag_entries_max: { bounds: 'entries appended and not yet applied', then: BUSY },
  request_timeout_ms: { bounds: 'the wait of a request that sets no timeout', then: '`etcdserver: request timed out`' },
  requests_waiting_max: { bounds: 'unanswered requests', then: BUSY },
  requests_waiting_bytes_max: {
    bounds: 'the messages that hold them',
    then: '`etcdserver: too many requests`, for the whole message',
  },
  batch_requests_max: {
    bounds: 'requests in one message',
    then: 'InvalidArgument; the TypeScript client sends several messages',
  },
  request_memory_bytes_max: {
    bounds: 'memory for the keys that one request reads or deletes; at most half of the heap’s limit',
    then: 'ResourceExhausted, and nothing is changed: see [below](#what-a-write-may-cost)',
    flag: 'node --max-old-space-size',
  },
  key_memory_bytes: { bounds: 'the memory counted for each such key, besides its own bytes', then: '' },
  write_keys_max: { bounds: 'keys scanned by the ranges of one write', then: 'the same' },
  write_read_bytes_max: {
    bounds: 'keys and values that a write reads for its answer (ranges, `prev_kv`), plus 64 bytes for each pair',
    then: 'the write is applied, and answered with only its header',
  },
  read_bytes_max: {
    bounds: 'keys and values that one range or read-only transaction reads',
    then: 'ResourceExhausted: `quorate: more than 128 MiB … use limit, a narrower range, keys_only or count_only`',
  },
  reads_bytes_max: {
    bounds: 'the same plus `key_memory_bytes`, for all running reads; twice as much for reads of up to 16 keys',
    then: 'the oldest read continues, and the others wait',
  },
  answer_bytes_max: {
    bounds: 'an encoded answer, in pieces or not',
    then: 'ResourceExhausted: `quorate: the answer is too large for one message; use limit`',
  },
  answers_unsent_bytes_max: {
    bounds: 'answers that have not yet passed the NATS server',
    then: 'above 64 KiB, a read gets `etcdserver: too many requests`, and a write only its header',
  },
  unflushed_bytes_max: {
    bounds: 'commands that wait to be applied; as much again for those that wait to be flushed',
    then: '`etcdserver: too many requests`; applying waits for the flush',
  },
  unflushed_bytes_before_flush: { bounds: 'commands that are applied and not flushed', then: 'they are flushed' },
  quota_bytes: {
    bounds: 'the bytes of the state that are in use',
    then: '`etcdserver: mvcc: database space exceeded` for requests that add data',
    flag: '--quota-backend-bytes',
  },
  free_bytes_before_reclaim: {
    bounds: 'free space in the store',
    then: 'it is released, if it is a third of the store',
  },
  compaction_batch_keys: { bounds: 'keys that a compaction cleans in one batch', then: 'it pauses' },
  compaction_pause_ms: { bounds: 'that pause', then: '' },
  value_cache_bytes: { bounds: 'records kept in memory', then: 'the oldest are dropped' },
  range_cache_bytes: { bounds: 'cached records of short ranges', then: 'all are dropped' },
  keys_per_turn_max: {
    bounds: 'keys scanned in one turn of the event loop',
    then: 'the scan continues in a later turn',
  },
  journal_bytes_before_fold: { bounds: 'the store’s journal', then: 'it is merged into the stored key index' },
  request_window_entries: {
    bounds: 'log entries for which a request id’s outcome is recorded',
    then: '`request expired`: this attempt is not applied',
  },
  outcome_bytes_max: {
    bounds: 'one recorded outcome, so at most 400 MiB for all',
    then: 'only its header is recorded, and a retry learns that the write was applied',
  },
  lease_ttl_ms_max: { bounds: 'the TTL of a lease', then: '`etcdserver: too large lease TTL`' },
  leases_expired_per_tick_max: { bounds: 'leases that expire in one tick', then: 'the rest follow in the next' },
  leases_noted_per_tick_max: {
    bounds: 'leases whose remaining time is checkpointed in one tick',
    then: 'the rest follow in the next',
  },
  contenders_max: { bounds: 'requests that wait for a lock or an election', then: BUSY },
  observers_max: { bounds: 'requests that wait for an election’s next leader', then: BUSY },
  keepalive_leases_max: { bounds: 'leases in one keepalive', then: 'the request is refused' },
  snapshot_chunk_bytes: {
    bounds: 'a piece of a snapshot between members; the receiver requests one at a time',
    then: '',
  },
  ...backupRows,
  ...watchRows,
  snapshot_idle_ms: { bounds: 'the wait for its next request', then: 'the snapshot is dropped' },
  inspections_max: { bounds: 'inspections of one member at a time', then: BUSY },
  inspection_for_ms_max: { bounds: 'the duration of one inspection', then: 'InvalidArgument' },
  inspection_frame_ms: { bounds: 'the time between its frames', then: '' },
  inspection_frame_bytes: { bounds: 'one frame', then: 'the rest goes in the next' },
  inspection_per_second: {
    bounds: 'messages, snapshots and steps reported individually in a second, by default',
    then: 'the rest are only counted',
  },
  inspection_per_second_max: { bounds: 'the rate that an inspection may request', then: 'InvalidArgument' },
  inspection_unsent_bytes_max: {
    bounds: 'bytes that wait for the NATS server when a frame is due',
    then: 'the frame is dropped, and its number skipped',
  },
  drill_ms_max: { bounds: 'the duration of a drill', then: 'InvalidArgument' },
  client_urls_max: {
    bounds: 'client URLs of one member',
    then: 'refused at start',
    flag: '--listen-client-urls, --advertise-client-urls',
  },
  client_url_length_max: { bounds: 'characters of one of them', then: 'refused at start' },
  hash_check_rest_ms: {
    bounds: 'the least time between two comparisons of the members’ states',
    then: 'the comparison after a compaction is delayed',
  },
  client_urls_interval_ms: {
    bounds: 'the time between exchanges of client URLs, which also follow a start and a new leader',
    then: '',
  },
  drain_max_ms: { bounds: 'a clean shutdown', then: 'the node closes anyway' },
  members_max: { bounds: 'members', then: 'refused at start, or when added', flag: '--initial-members' },
  name_length_max: { bounds: 'characters of a cluster’s name', then: 'refused at start', flag: '--cluster-name' },
  member_name_length_max: { bounds: 'characters of a member’s name', then: 'refused', flag: '--name' },
};

const clientRows: Record<keyof typeof bounds, LimitDescription> = {
  held_bytes_max: {
    bounds: 'calls that have not ended',
    then: 'ResourceExhausted: `quorate: client: … await some before making more`',
  },
  in_flight_bytes_max: { bounds: 'bytes of calls that are sent and not answered', then: 'the next ones wait' },
  in_flight_max: { bounds: 'the number of such calls', then: 'the next ones wait' },
  headers_bytes: { bounds: 'space reserved in a message for its headers', then: '' },
};

export const nodeLimits = (): string => table(nodeRows, limits);
export const clientLimits = (): string => table(clientRows, bounds);
