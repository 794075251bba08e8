/** The table of docs/reference/limits.md: the limits that users meet. common/limits.ts describes the others. */
import { bounds } from '../../client/connection/call.js';
import { limits } from '../../common/limits.js';

const values = { ...limits, ...bounds };
type Name = keyof typeof values;
type Row = readonly [name: Name, appliesTo: string, atTheLimit: string];

const BUSY = '`etcdserver: too many requests`';
const FULL = '`etcdserver: mvcc: database space exceeded`';

const rows: readonly Row[] = [
  ['request_bytes_max', 'a request; set with `--max-request-bytes`', '`etcdserver: request is too large`'],
  ['request_values_max', 'the fields and list items of a request', '`etcdserver: request is too large`'],
  [
    'txn_ops_max',
    'the comparisons of a transaction, or the operations of one branch; set with `--max-txn-ops`',
    '`etcdserver: too many operations in txn request`',
  ],
  ['read_bytes_max', 'the keys and values of one read', '`ResourceExhausted`; read in pages'],
  [
    'write_read_bytes_max',
    'the keys and values that a write returns',
    'the write is applied, but returns no keys or values',
  ],
  ['write_keys_max', 'the keys that one write scans', '[`ResourceExhausted`](#what-a-write-may-cost)'],
  [
    'request_memory_bytes_max',
    'the memory for the keys of one request; [less in a small heap](../planning.md#memory)',
    '[`ResourceExhausted`](#what-a-write-may-cost)',
  ],
  ['queued_requests_max', 'the requests in the request queue; fewer in a small heap', BUSY],
  ['queued_bytes_max', 'the size of that queue', BUSY],
  ['quota_bytes', 'the store; set with `--quota-backend-bytes`', FULL],
  ['leases_max', 'leases, and separately keys with a lease', FULL],
  ['request_window_entries', 'the log entries for which a write can be retried', '`request expired`'],
  ['timelines_max', 'the remembered timelines, one for each election', 'an older position counts as compacted'],
  ['keepalive_leases_max', 'the leases in one renewal', 'the request is refused'],
  ['contenders_max', 'the requests that wait for locks and elections', BUSY],
  ['holder_bytes_max', 'the name of a `holder`', 'the request is refused'],
  ['held_name_bytes_max', 'the name of a lock or election with a `holder`', 'the request is refused'],
  ['watch_sessions_max', 'the watch streams at one member', '`too many watch streams on this member`'],
  ['watchers_per_session_max', 'the watchers on one NATS stream', '`too many watchers on this stream`'],
  ['etcd_api_watchers_per_stream_max', 'the same in the etcd API', '`too many watchers on this stream`'],
  ['watch_ranges_max', 'the ranges of one watcher', '`InvalidArgument`'],
  ['event_feed_subject_bytes_max', 'the key in an event’s subject', 'the rest of the key becomes `%long`'],
  ['event_feed_prefixes_max', 'the prefixes that the event feed numbers', 'some subscribers see a gap'],
  ['backup_downloads_max', 'the snapshot downloads at one member', '`ResourceExhausted`'],
  ['members_max', 'the members of a cluster', 'the member is refused'],
  ['held_bytes_max', 'the unfinished calls of a TypeScript client', '`ResourceExhausted`; await some calls first'],
];

export function limitTable(): string {
  const lines = rows.map(([name, appliesTo, atTheLimit]) => `| ${appliesTo} | ${inUnits(name)} | ${atTheLimit} |`);
  return ['| what | limit | at the limit |', '|---|---:|---|', ...lines].join('\n');
}

function inUnits(name: Name): string {
  const value = values[name];
  if (!/(^|_)bytes(_|$)/.test(name)) return value.toLocaleString('en');
  if (value < 1024) return `${value} B`;
  if (value % 1024 ** 3 === 0) return `${value / 1024 ** 3} GiB`;
  return value % 1024 ** 2 === 0 ? `${value / 1024 ** 2} MiB` : `${value / 1024} KiB`;
}
