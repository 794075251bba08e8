/** A node's flags, with etcd's names where the meaning is etcd's, and the settings derived from them. */
import type { NodeSettings } from '../../actors/ports.js';
import { limits } from '../../common/limits.js';
import { ConfigError, required } from '../config/config.js';
import type { Options, Values } from '../config/config.js';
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
  secretText,
  serverUrl,
  size,
  textSuchAs,
  token,
  wholeNumber,
  yesOrNo,
} from '../config/flag-types.js';
import { readDurationMs, readTruth, readWhole } from '../config/spellings.js';
import { advertisedUrls } from './listeners.js';
import { etcdApiOptions } from './etcd-api-options.js';
import { ownNatsOptions } from './own-nats-options.js';
import { version } from '../process/version.js';
import { backupOptions, backupSchedule } from './backup-options.js';
import { defaultDirectory } from './data-directory.js';
import { firstMembers, memberOptions, ownPeerUrls } from './member-options.js';
import { authOptions } from './auth-options.js';

const MiB = 1024 * 1024;

/** Credentials and TLS for NATS. */
export const natsOptions = {
  'nats-user': { help: 'user name for NATS', kind: anyText },
  'nats-password': { help: 'password for NATS', kind: secretText },
  'nats-token': { help: 'token for NATS', kind: secretText },
  'nats-nkey': { help: 'file with the nkey seed for NATS', kind: path },
  'nats-creds': { help: 'credentials file for NATS', kind: path },
  cacert: { help: "CA file to verify the NATS servers' certificates", kind: path },
  cert: { help: 'client certificate file for NATS', kind: path },
  key: { help: 'private key file of --cert', kind: path },
} satisfies Options;

/** For commands that connect to NATS as clients, not as members. */
export const inboxOptions = {
  'inbox-prefix': { help: 'prefix of the reply subjects', kind: anyText, preset: '_INBOX' },
} satisfies Options;

/** Flags that are the same for every node of a cluster; `quorate up` takes them too and forwards them. */
export const clusterOptions = {
  'cluster-name': {
    help: 'name of the cluster: the first token of its subjects',
    kind: token(limits.name_length_max),
    preset: 'quorate',
  },
  servers: { help: 'addresses of all NATS servers', kind: listOf(serverUrl, 32), preset: ['nats://127.0.0.1:4222'] },
  'heartbeat-interval': { help: 'milliseconds between heartbeats', kind: milliseconds(10, 10_000), preset: 100 },
  'election-timeout': {
    help: 'milliseconds without a leader before an election',
    kind: milliseconds(50, 50_000),
    preset: 1000,
  },
  'quota-backend-bytes': {
    help: 'size of the state at which puts are refused; 0: 2 GiB, below 0: no quota',
    kind: size(-1, Number.MAX_SAFE_INTEGER),
    preset: 0,
  },
  'limits-file': {
    help: 'YAML file with limits by prefix and user; changes need no restart (docs/reference/limits-file.md)',
    kind: path,
  },
  'max-request-bytes': {
    help: 'maximum size of a request',
    kind: size(1024, 32 * MiB),
    preset: limits.request_bytes_max,
  },
  'max-txn-ops': {
    help: 'operations allowed in a transaction',
    kind: wholeNumber(1, 10_000),
    preset: limits.txn_ops_max,
  },
  'max-learners': {
    help: 'members that may be added as learners; nodes that are joining as voters do not count',
    kind: wholeNumber(0, limits.members_max - 1),
    preset: 1,
  },
  'snapshot-count': {
    help: 'number of entries at which the log is trimmed',
    kind: wholeNumber(10, 10_000_000, 'entries'),
    preset: limits.log_entries_before_trim,
  },
  'min-lease-ttl': {
    help: 'shorter TTLs are raised to this (default: 1.5 election timeouts, rounded up to a second)',
    kind: duration,
  },
  ...authOptions,
  'auto-compaction-mode': {
    help: 'keep history by age or count',
    kind: oneOf('periodic', 'revision'),
    preset: 'periodic',
  },
  'auto-compaction-retention': {
    help: 'history to keep: a duration (hours without unit) or a number of revisions; 0: off',
    kind: textSuchAs('90m, 12h or 10000'),
    preset: '0',
  },
  'watch-progress-notify-interval': {
    help: 'idle time before a progress notification, for a watcher that requested them',
    kind: textSuchAs('a duration such as 10m or 30s'),
    preset: '10m',
  },
  'corrupt-check-time': {
    help: 'how often the members compare their states; 0: never',
    kind: textSuchAs('a duration such as 12h or 30m, or 0'),
    preset: '12h',
  },
  ...backupOptions,
  'event-feed': {
    help: 'the leader publishes every event on CLUSTER.events.KEY for any subscriber (docs/event-feed.md)',
    kind: yesOrNo,
    preset: false,
  },
  drill: {
    help: 'allow fault injection, to see how the cluster reacts; not for production',
    kind: yesOrNo,
    preset: false,
  },
  'rocksdb-package': {
    help: 'npm package of RocksDB: rocksdb, or @harperfast/rocksdb-js (default: the first of them that loads)',
    kind: oneOf('rocksdb', 'rocksdb-js'),
  },
  ...natsOptions,
  'log-format': {
    help: "etcd is JSON with etcd's ts and caller too (default: console on a terminal, else json)",
    kind: oneOf('json', 'console', 'etcd'),
  },
  'log-level': { help: 'lowest level that is logged', kind: oneOf('debug', 'info', 'warn', 'error'), preset: 'info' },
} satisfies Options;

export const serveOptions = {
  name: { help: 'name of this node', kind: memberName },
  ...memberOptions,
  'force-new-cluster': {
    help: 'after the permanent loss of a majority, make a new cluster of this member (docs/disaster-recovery.md)',
    kind: { ...textSuchAs("the old cluster's id, which the node prints if it is left out"), alone: 'true' },
  },
  'data-dir': { help: 'data directory of this node (default: NAME.quorate)', kind: path },
  'peer-key-file': { help: 'file with the secret that members share', kind: path },
  'listen-metrics-urls': {
    help:
      'URLs at which to serve /metrics, /health, /livez, /readyz and /version; ' +
      'https:// uses --cert-file (default: none)',
    kind: listOf(nodeUrl(listenUrl), 32),
  },
  'log-outputs': { help: 'where to log: stderr, stdout or files (default: stderr)', kind: listOf(path, 8) },
  ...ownNatsOptions,
  ...etcdApiOptions,
  'auto-tls': { help: 'without --cert-file, make a self-signed certificate for clients', kind: yesOrNo, preset: false },
  'self-signed-cert-validity': {
    help: 'years for which a new certificate of --auto-tls is valid',
    kind: wholeNumber(1, 1000),
    preset: 1,
  },
  ...clusterOptions,
  'config-file': { help: 'YAML file with flags as keys', kind: path },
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
    peer_urls: ownPeerUrls(name, values),
    ...(values['listen-peer-urls'] && { own_nats: true }),
    learners_max: values['max-learners'],
    version,
    ...protocolTime(values['heartbeat-interval'], values['election-timeout']),
    request_bytes_max: values['max-request-bytes'],
    txn_ops_max: values['max-txn-ops'],
    quota_bytes: quota === 0 ? limits.quota_bytes : quota,
    log_entries_before_trim: beforeTrim,
    log_entries_kept: Math.min(limits.log_entries_kept, Math.floor(beforeTrim / 2)),
    min_lease_ttl_ms: values['min-lease-ttl'] ?? Math.ceil((1.5 * values['election-timeout']) / 1000) * 1000,
    token_ttl_ms: values['auth-token-ttl'] * 1_000,
    bcrypt_cost: values['bcrypt-cost'],
    auto_compaction: readAutoCompaction(values['auto-compaction-mode'], values['auto-compaction-retention']),
    client_urls: advertisedUrls(values),
    ...backupSchedule(values, values['data-dir'] ?? defaultDirectory(name)),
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
      `--election-timeout: ${election_ms} is not what it takes: at least 5 times --heartbeat-interval ` +
        `(${heartbeat_ms} ms)`,
    );
  }
  const heartbeat_ticks = limits.heartbeat_ticks;
  const tick_ms = Math.ceil(heartbeat_ms / heartbeat_ticks);
  return { tick_ms, heartbeat_ticks, election_ticks: Math.round(election_ms / tick_ms) };
}

function readProgress(text: string): number {
  const interval_ms = readDurationMs(text);
  if (interval_ms !== undefined && interval_ms >= limits.watch_progress_ms_min) return interval_ms;
  throw new ConfigError(
    `--watch-progress-notify-interval: ${JSON.stringify(text)} is not what it takes: a duration such as 10m or 30s, ` +
      `at least ${limits.watch_progress_ms_min}ms`,
  );
}

function readHashCheck(text: string): number {
  const rest_ms = text === '0' ? 0 : readDurationMs(text);
  if (rest_ms !== undefined) return rest_ms;
  throw new ConfigError(
    `--corrupt-check-time: ${JSON.stringify(text)} is not what it takes: a duration such as 12h or 30m, or 0`,
  );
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
  throw new ConfigError(
    `--auto-compaction-retention: ${JSON.stringify(text)} is not what it takes: ${takes}, or 0 for off`,
  );
}
