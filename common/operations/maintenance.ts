/** The maintenance operations: status, reports, usage, hash, defragmentation, profiling and leadership transfer. */
import { badRequest } from '../api/errors.js';
import { limits } from '../limits.js';
import { checked, field } from '../fields/field.js';
import { message } from '../fields/message.js';
import { administrative, operation } from './operation.js';
import { report } from '../fields/report.js';
import { traffic } from '../fields/traffic.js';
import { usage } from '../fields/usage.js';

const vitals = field.optionalMap('vitals', {
  /** How late the event loop ran its timers. */
  event_loop_delay_p50_ms: field.number,
  event_loop_delay_p99_ms: field.number,
  event_loop_delay_max_ms: field.number,
  /** How long the log took to write and sync a batch. */
  log_sync_p50_ms: field.number,
  log_sync_p99_ms: field.number,
  log_sync_max_ms: field.number,
  /** The age of the sync in progress; 0 if there is none. */
  log_sync_under_way_ms: field.number,
  /** The same for the store's writes, which answers do not wait for. */
  store_write_p50_ms: field.number,
  store_write_p99_ms: field.number,
  store_write_max_ms: field.number,
  store_write_under_way_ms: field.number,
  resident_memory_bytes: field.number,
});

const natsServer = field.optionalMap('NATS server', {
  /** `host:port`, as it was configured or discovered. */
  address: field.text,
  /** Its `server_name`; empty if it has none. */
  name: field.text,
  /** The minimum over the last few seconds. 0 during the first seconds on this server. */
  round_trip_ms: field.number,
});

const queue = field.optionalMap('request queue', {
  /** More requests arrive than the member can serve, so it rejects some. */
  overloaded: field.flag,
  /** Requests have had to wait for long in the last minute. */
  was_busy: field.flag,
  /** The requests that wait, their clients, and the wait of the oldest. They are up to a second old. */
  waiting: field.integer,
  clients: field.integer,
  delay_ms: field.number,
  /** The number of requests rejected since the member started. */
  shed: field.integer,
});

const peer = field.map('peer', {
  id: field.memberId,
  name: field.text,
  /** A heartbeat's round trip through the NATS servers of both members: the minimum over the last few seconds. */
  round_trip_ms: field.number,
});

const status = message('status', {
  name: field.text,
  version: field.text,
  storage_version: field.text,
  db_size: field.integer,
  db_size_quota: field.integer,
  db_size_in_use: field.integer,
  /** 0 if the member knows no leader. */
  leader: field.uint64,
  /** Not in etcd: the member knows no leader, but has had one since it started. */
  leader_lost: field.flag,
  raft_index: field.integer,
  raft_term: field.integer,
  raft_applied_index: field.integer,
  is_learner: field.flag,
  errors: field.texts,
  /** Not in etcd: why the last scheduled backup failed. Not in `errors`, because those make a member unhealthy. */
  backup_error: field.text,
  /** Not in etcd: the member runs its own NATS server, so its peer URLs are dialled. */
  own_nats: field.flag,
  /** Not in etcd: its cluster began with a restore or `--force-new-cluster`. */
  is_successor: field.flag,
  /** Not in etcd: the memory that its keys, history and leases take, and may take. */
  memory_in_use: field.integer,
  memory_limit: field.integer,
  /** Not in etcd: the Raft role, and the revision of the store. */
  role: field.text,
  revision: field.integer,
  /** Not in etcd: the node's health over the last 30 to 60 seconds. */
  vitals,
  /** Not in etcd: the NATS server that it uses. Null while it has none. */
  nats_server: natsServer,
  /** Not in etcd, and from a leader only: the other members that answer it. */
  peers: field.list(peer),
  /** Not in etcd: where requests wait under load. */
  queue,
});

const profileDuration = checked(field.integer, (value) => {
  if (value >= 0 && value <= limits.profile_ms_max) return;
  throw badRequest(`profile: duration_ms is ${value}; it must be from 0 to ${limits.profile_ms_max}`);
});

/** Operations that are sent to a named member, which responds from its local state. */
const aboutMember = { ...administrative, request: {}, servedBy: 'named', route: 'local', effect: 'read' } as const;

export const maintenanceOperations = [
  operation('maintenance.status', {
    request: {},
    response: status,
    ...administrative,
    servedBy: 'member',
    route: 'local',
    effect: 'read',
    urgent: true,
    cheap: 'always',
    needs: 'nothing',
  }),
  operation('maintenance.report', {
    ...aboutMember,
    request: { try_logins: field.flag },
    response: report,
    urgent: true,
    needs: 'root',
  }),
  operation('maintenance.traffic', { ...aboutMember, response: traffic, urgent: true, needs: 'user' }),
  operation('maintenance.hashkv', {
    request: {
      /** 0: the latest. */
      revision: field.integer,
    },
    response: message('hashkv', {
      revision: field.headerRevision,
      hash: field.integer,
      /** -1 before any compaction. */
      compact_revision: field.integer,
      hash_revision: field.integer,
    }),
    ...administrative,
    servedBy: 'member',
    route: 'local',
    effect: 'read',
    needs: 'root',
    grpc: { service: 'Maintenance', method: 'HashKV' },
  }),
  operation('maintenance.usage', { ...aboutMember, response: usage, needs: 'user' }),
  operation('maintenance.defragment', {
    request: {},
    response: {},
    ...administrative,
    servedBy: 'member',
    route: 'local',
    // A repeated request waits for the rewrite that is under way.
    effect: 'idempotent',
    needs: 'root',
    attempt_ms: 5_000,
  }),
  operation('maintenance.profile', {
    ...aboutMember,
    request: {
      /** The profile's id, chosen by the caller. */
      id: field.text,
      /** 0 only asks for the profile, and never starts one. */
      duration_ms: profileDuration,
      /** Start even at the risk of an election. */
      force: field.flag,
    },
    response: { profile: field.bytes },
    effect: 'idempotent',
    urgent: true,
    needs: 'root',
  }),
  operation('maintenance.moveleader', {
    request: { target: field.memberId },
    response: {},
    ...administrative,
    servedBy: 'leader',
    route: 'transfer',
    // A target that already leads answers with success at once.
    effect: 'idempotent',
    urgent: true,
    needs: 'root',
    grpc: { service: 'Maintenance', method: 'MoveLeader', names: { targetID: 'target' }, header: 'none' },
  }),
] as const;
