/** A node's flags, with etcd's names where the meaning is etcd's, and the settings derived from them. */
import type { NodeSettings } from '../../actors/shared/ports.js';
import { limits } from '../../common/limits.js';
import { ConfigError, invalidValue, type Options, required, type Values } from '../config/config.js';
import {
  anyText,
  duration,
  listenUrl,
  listOf,
  memberName,
  milliseconds,
  nodeUrl,
  oneOf,
  path,
  pathOrContent,
  secretText,
  serverUrls,
  shownAs,
  size,
  textSuchAs,
  token,
  wholeNumber,
  yesOrNo,
} from '../config/flag-types.js';
import { readDurationMs, readTruth, readWhole } from '../config/spellings.js';
import { memoryShareBytes } from '../memory/heap.js';
import { version } from '../system/version.js';
import { backupOptions, backupSchedule } from './backup-options.js';
import { defaultDirectory } from './data-directory.js';
import { etcdApiOptions } from './etcd-api-options.js';
import { advertisedUrls } from './listeners.js';
import { firstMembers, memberOptions, ownPeerUrls } from './member-options.js';
import { ownNatsOptions } from './own-nats-options.js';
import { slowRequestOptions, slowThresholds } from './slow-request-options.js';

const DAY_S = 86_400;

/** The flags for users and roles. */
const authOptions = {
  'auth-token-ttl': {
    help: 'Idle time before a login token expires',
    kind: wholeNumber(1, 365 * DAY_S, 'seconds'),
    preset: DAY_S,
  },
  'bcrypt-cost': {
    help: 'Cost factor for new password hashes',
    kind: wholeNumber(limits.bcrypt_cost_min, limits.bcrypt_cost_max),
    preset: 10,
  },
  'auth-token': {
    help: 'Type of login tokens: simple, or jwt with its options (default: simple)',
    kind: {
      ...textSuchAs('type', 'simple, or jwt,sign-method=METHOD,priv-key=FILE,pub-key=FILE,ttl=5m'),
      secret: () => true,
    },
  },
} satisfies Options;

const MiB = 1024 * 1024;

/** Credentials, TLS and the choice of servers for NATS. */
export const natsOptions = {
  'nats-user': { help: 'NATS user name', kind: anyText },
  'nats-password': { help: 'NATS password', kind: secretText },
  'nats-token': { help: 'NATS token', kind: shownAs('token', secretText) },
  'nats-nkey': { help: 'NATS nkey seed file', kind: pathOrContent },
  'nats-creds': { help: 'NATS credentials file', kind: pathOrContent },
  cacert: { help: 'CA file for verifying NATS servers', kind: pathOrContent },
  cert: { help: 'Client certificate for NATS', kind: pathOrContent },
  key: { help: 'Private key for --cert', kind: pathOrContent },
  'ignore-announced-servers': {
    help: 'Use only --servers, and none that they announce',
    kind: yesOrNo,
    preset: false,
  },
} satisfies Options;

/** For commands that connect to NATS as clients, not as members. */
export const inboxOptions = {
  'inbox-prefix': { help: 'Prefix of reply subjects', kind: shownAs('prefix', anyText), preset: '_INBOX' },
} satisfies Options;

/** Flags that are the same for every node of a cluster; `quorate up` takes them too and forwards them. */
export const clusterOptions = {
  'cluster-name': {
    help: 'Cluster name, which prefixes its NATS subjects',
    kind: token(limits.name_length_max),
    preset: 'quorate',
  },
  servers: { help: 'NATS servers, comma-separated', kind: serverUrls, preset: ['nats://127.0.0.1:4222'] },
  'heartbeat-interval': { help: "Time between the leader's heartbeats", kind: milliseconds(10, 10_000), preset: 100 },
  'election-timeout': {
    help: 'Time without a leader before an election starts',
    kind: milliseconds(50, 50_000),
    preset: 1000,
  },
  'quota-backend-bytes': {
    help: 'Storage quota; -1 disables it (default: 0, meaning 2GiB)',
    kind: size(-1, Number.MAX_SAFE_INTEGER),
    preset: 0,
  },
  'limits-file': { help: 'YAML file of limits per prefix and user, reloaded on change', kind: path },
  'max-request-bytes': {
    help: 'Largest request accepted',
    kind: size(1024, 32 * MiB),
    preset: limits.request_bytes_max,
  },
  'max-txn-ops': {
    help: 'Most operations in one transaction',
    kind: wholeNumber(1, limits.txn_ops_setting_max),
    preset: limits.txn_ops_max,
  },
  'max-learners': {
    help: 'Most learners, not counting nodes joining as voters',
    kind: wholeNumber(0, limits.members_max - 1),
    preset: 1,
  },
  'snapshot-count': {
    help: 'Trim the Raft log at this many entries',
    kind: wholeNumber(10, 10_000_000, 'entries'),
    preset: limits.log_entries_before_trim,
  },
  'min-lease-ttl': {
    help: 'Raise shorter lease TTLs to this (default: 1.5 election timeouts, rounded up to a second)',
    kind: duration,
  },
  ...authOptions,
  'auto-compaction-mode': {
    help: 'Keep history by age or by revision count',
    kind: oneOf('periodic', 'revision'),
    preset: 'periodic',
  },
  'auto-compaction-retention': {
    help: 'History to keep, as a duration, hours or revisions; 0 keeps all',
    kind: textSuchAs('amount', 'a duration such as 90m, or a number of hours or revisions'),
    preset: '0',
  },
  'watch-progress-notify-interval': {
    help: 'Time between progress notifications to idle watchers',
    kind: textSuchAs('duration', 'a duration such as 10m or 30s'),
    preset: '10m',
  },
  'corrupt-check-time': {
    help: 'How often members compare their data; 0 disables it',
    kind: textSuchAs('duration', 'a duration such as 12h or 30m, or 0'),
    preset: '12h',
  },
  ...backupOptions,
  'event-feed': { help: 'Publish every change on CLUSTER.events.KEY, to any subscriber', kind: yesOrNo, preset: false },
  drill: { help: 'Allow fault injection; not for production', kind: yesOrNo, preset: false },
  'rocksdb-package': { help: 'RocksDB binding (default: the first that loads)', kind: oneOf('rocksdb', 'rocksdb-js') },
  ...natsOptions,
  'log-format': {
    help: "Log format; etcd is JSON with etcd's fields (default: console on a terminal, otherwise json)",
    kind: oneOf('json', 'console', 'etcd'),
  },
  'log-level': { help: 'Lowest level to log', kind: oneOf('debug', 'info', 'warn', 'error'), preset: 'info' },
  ...slowRequestOptions,
} satisfies Options;

export const serveOptions = {
  name: { help: 'Name of this node (required)', kind: memberName },
  ...memberOptions,
  'insecure-peer-key': {
    help: 'Accept a --peer-key-file that is public, or that other users can read',
    kind: yesOrNo,
    preset: false,
  },
  'force-new-cluster': {
    help: 'Recover from a permanently lost majority by dropping all other members of this cluster ID',
    kind: { ...textSuchAs('id', "the old cluster's ID; leave it out, and the node prints it"), alone: 'true' },
  },
  'trust-log-end': {
    help: 'After a crash, vote without waiting for a lost member; a faulty disk can then lose the last writes',
    kind: yesOrNo,
    preset: false,
  },
  'data-dir': { help: 'Where this node stores its data (default: NAME.quorate)', kind: path },
  'cluster-record': {
    help: 'File on another disk that this node writes once it is in a cluster; from then on it creates no other',
    kind: path,
  },
  'peer-key-file': { help: 'Shared secret that authenticates members to each other', kind: path },
  'listen-metrics-urls': {
    help: 'Where to serve /metrics and health checks; https:// uses --cert-file',
    kind: listOf(nodeUrl(listenUrl), 32),
  },
  'log-outputs': { help: 'Log to stderr, stdout or files (default: stderr)', kind: listOf(path, 8) },
  ...ownNatsOptions,
  ...etcdApiOptions,
  'auto-tls': { help: 'Generate a self-signed certificate if --cert-file is not set', kind: yesOrNo, preset: false },
  'self-signed-cert-validity': {
    help: 'Lifetime of a certificate from --auto-tls',
    kind: wholeNumber(1, 1000, 'years'),
    preset: 1,
  },
  ...clusterOptions,
  'config-file': { help: 'YAML file of settings, with flag names as keys', kind: path },
} satisfies Options;
export type ServeValues = Values<typeof serveOptions>;

/** The actors' settings. Also checks the constraints between values. */
export function nodeSettings(values: ServeValues): NodeSettings {
  const name = required('name', values.name, memberName);
  const quota = values['quota-backend-bytes'];
  const beforeTrim = values['snapshot-count'];
  return {
    name,
    cluster_name: values['cluster-name'],
    initial_members: firstMembers(name, values),
    join: values.join,
    ...forcedCluster(values['force-new-cluster']),
    trust_log_end: values['trust-log-end'],
    peer_urls: ownPeerUrls(name, values),
    ...(values['listen-peer-urls'] && { own_nats: true }),
    learners_max: values['max-learners'],
    version,
    ...protocolTime(values['heartbeat-interval'], values['election-timeout']),
    request_bytes_max: values['max-request-bytes'],
    txn_ops_max: values['max-txn-ops'],
    quota_bytes: quota === 0 ? limits.quota_bytes : quota,
    log_entries_before_trim: beforeTrim,
    log_bytes_max: Math.min(limits.log_bytes_max, limits.log_bytes_before_trim + memoryShareBytes()),
    log_entries_kept: Math.min(limits.log_entries_kept, Math.floor(beforeTrim / 2)),
    min_lease_ttl_ms: values['min-lease-ttl'] ?? Math.ceil((1.5 * values['election-timeout']) / 1000) * 1000,
    token_ttl_ms: values['auth-token-ttl'] * 1_000,
    bcrypt_cost: values['bcrypt-cost'],
    auto_compaction: readAutoCompaction(values['auto-compaction-mode'], values['auto-compaction-retention']),
    client_urls: advertisedUrls(values),
    ...backupSchedule(values, values['data-dir'] ?? defaultDirectory(name)),
    slow_thresholds: slowThresholds(values),
    event_feed: values['event-feed'],
    hash_check_ms: readHashCheck(values['corrupt-check-time']),
    watch_progress_ms: readProgress(values['watch-progress-notify-interval']),
  };
}

/** etcd's flag of this name is a boolean: false means no flag, and true a missing id. */
function forcedCluster(text = 'false'): Pick<NodeSettings, 'force_new_cluster'> {
  const truth = readTruth(text);
  return truth === false ? {} : { force_new_cluster: truth === true ? '' : text };
}

/** A heartbeat is two ticks, so that timers have a resolution of half its interval. */
function protocolTime(heartbeat_ms: number, election_ms: number) {
  if (election_ms < 5 * heartbeat_ms) {
    throw new ConfigError(
      `--election-timeout: ${election_ms} ms must be at least 5 times --heartbeat-interval (${heartbeat_ms} ms)`,
    );
  }
  const heartbeat_ticks = limits.heartbeat_ticks;
  const tick_ms = Math.ceil(heartbeat_ms / heartbeat_ticks);
  return { tick_ms, heartbeat_ticks, election_ticks: Math.round(election_ms / tick_ms) };
}

function readProgress(text: string): number {
  const interval_ms = readDurationMs(text);
  if (interval_ms !== undefined && interval_ms >= limits.watch_progress_ms_min) return interval_ms;
  const expected = `a duration such as 10m or 30s, at least ${limits.watch_progress_ms_min}ms`;
  throw new ConfigError(invalidValue('--watch-progress-notify-interval', JSON.stringify(text), expected));
}

function readHashCheck(text: string): number {
  const rest_ms = text === '0' ? 0 : readDurationMs(text);
  if (rest_ms !== undefined) return rest_ms;
  throw new ConfigError(invalidValue('--corrupt-check-time', JSON.stringify(text), 'a duration such as 12h, or 0'));
}

function readAutoCompaction(mode: 'periodic' | 'revision', text: string): NodeSettings['auto_compaction'] {
  const number = text.startsWith('-') ? undefined : readWhole(text);
  if (number === 0) return { mode: 'off' };
  if (mode === 'revision' && number !== undefined) return { mode, retention: number };
  const hour_ms = 3_600_000;
  const retention_ms = number === undefined ? readDurationMs(text) : number * hour_ms;
  if (mode === 'periodic' && retention_ms === 0) return { mode: 'off' };
  if (mode === 'periodic' && retention_ms !== undefined) return { mode, retention_ms };
  const takes = mode === 'periodic' ? 'a duration such as 90m or 12h, or a number of hours' : 'a number of revisions';
  throw new ConfigError(invalidValue('--auto-compaction-retention', JSON.stringify(text), `${takes}, or 0 for off`));
}
