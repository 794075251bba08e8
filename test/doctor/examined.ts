/** The examination of a healthy cluster of three that n1 leads. Tests change it by member name. */
import type { Examination } from '../../doctor/rules/examination.js';

type ByName = Readonly<Record<string, object>>;

export interface Changes {
  readonly top?: Partial<Examination>;
  /** Members that do not respond. */
  readonly down?: readonly string[];
  readonly answers?: ByName;
  readonly statuses?: ByName;
  readonly vitals?: ByName;
  readonly reports?: ByName;
  /** Changes to the member's row in every report. */
  readonly peers?: ByName;
}

const names = ['n1', 'n2', 'n3'];
const GiB = 1024 ** 3;
const idOf = (name: string): bigint => BigInt(name.slice(1));

const calm = Object.fromEntries(
  ['event_loop_delay', 'log_sync', 'store_write'].flatMap((what) =>
    ['p50', 'p99', 'max', 'under_way'].map((figure) => [`${what}_${figure}_ms`, 1]),
  ),
);

export function examined(changes: Changes): Examination {
  const quiet = { silent_ms: 0, behind_entries: 0, behind_ms: 0, round_trip_ms: 1, restarts: 0 };
  const members = names.map((name) => ({ id: idOf(name), name, state: 'voter', ...quiet, ...changes.peers?.[name] }));
  const status = (name: string) => ({
    ...{ name, version: '0.1.0', role: name === 'n1' ? 'leader' : 'follower', raft_term: 5, raft_index: 60 },
    ...{ revision: 50, db_size: 1_000, db_size_in_use: 1_000, db_size_quota: 100 * 1024 * 1024 },
    ...{ memory_in_use: 1_000, memory_limit: 400 * 1024 * 1024 },
    ...{ leader: changes.top?.has_read === false ? 0n : 1n, is_learner: false },
    ...{ errors: [], backup_error: '', own_nats: false, vitals: { ...calm, ...changes.vitals?.[name] } },
    ...{ nats_server: { address: `${name}.example:4222`, name: '', round_trip_ms: 0.2 }, peers: [] },
    ...changes.statuses?.[name],
  });
  const report = (name: string) => ({
    logins: [],
    etcd_api_trouble: '',
    ...{ uptime_ms: 3_600_000, members, departures: [], wrong_key_from: [], nats_refusals: [], open_listeners: [] },
    ...{ awaited_locks: [], limited_prefixes: [], leases: 0, lease_bytes: 0 },
    ...{ watcher_memory_in_use: 0, watcher_memory_limit: 0 },
    ...{ auth_enabled: false, compact_revision: -1, auto_compaction: false, history_bytes: 0, prefixes: [] },
    ...{ disk_free_bytes: 50 * GiB, disk_total_bytes: 100 * GiB, backup_interval_ms: 0, backup_age_ms: -1 },
    ...{ certificates: [], settings: [{ flag: 'max-txn-ops', value: '128' }], election_timeout_ms: 1_000 },
    warnings: [],
    events: [],
    events_since_ms: 0,
    wall_ms: 1_000_000_000,
    ...changes.reports?.[name],
  });
  const answers = names
    .filter((name) => !changes.down?.includes(name))
    .map((name) => ({
      ...{
        id: idOf(name),
        cluster_id: 7n,
        status: status(name),
        report: report(name),
        clock_offset_ms: 0,
      },
      ...changes.answers?.[name],
    }));
  return {
    ...{
      cluster_name: 'quorate',
      servers: 'nats://here:4222',
      no_connection: null,
      has_silent_subscribers: false,
      login_failure: '',
    },
    ...{ nats: { is_clustered: true, is_local: false, is_open: false }, denied: [], other_clusters: [] },
    ...{
      member_list: members,
      answers,
      unresponsive: [],
      disconnected: [],
      has_read: answers.length > 0,
      is_report_denied: false,
    },
    ...changes.top,
  } as unknown as Examination;
}
