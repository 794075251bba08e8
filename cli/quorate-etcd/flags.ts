/** Every flag of etcd 3.4 to 3.7, and what becomes of it here. */

export type Fate =
  /** etcd's flag becomes the flag `to` of `quorate serve`. */
  | { readonly is: 'passed'; readonly to: string }
  /** The translation reads the flag, and `how` says what for. */
  | { readonly is: 'read'; readonly how: string }
  /** The flag is ignored, and logged at `level`: a warning if an operator may rely on what etcd would do. */
  | { readonly is: 'ignored'; readonly why: string; readonly level: 'info' | 'warn' }
  /** [safety] Ignoring the flag would drop a protection, or found a cluster of one. `harmless` values are accepted. */
  | { readonly is: 'refused'; readonly why: string; readonly harmless: readonly string[] };

export interface EtcdFlag {
  readonly fate: Fate;
  /** The flag takes a value only after `=`. */
  readonly isSwitch: boolean;
}

/** Names are separated by white space. A `?` at the end marks a boolean flag. */
const group = (names: string, fate: (name: string) => Fate): readonly (readonly [string, EtcdFlag])[] =>
  names.split(/\s+/).map((word) => {
    const name = word.replace('?', '');
    return [name, { fate: fate(name), isSwitch: name !== word }];
  });

const renamed = (name: string, to: string) => group(name, () => ({ is: 'passed', to }));
const read = (names: string, how: string) => group(names, () => ({ is: 'read', how }));
const ignored = (why: string, names: string, level: 'info' | 'warn' = 'info') =>
  group(names, () => ({ is: 'ignored', why, level }));
const refused = (names: string, why: string, ...harmless: string[]) =>
  group(names, () => ({ is: 'refused', why, harmless }));

/** etcd 3.6 has these with and without the prefix. */
const alsoExperimental = (names: string): string => `${names} ${names.replace(/\S+/g, 'experimental-$&')}`;

export const etcdFlags: ReadonlyMap<string, EtcdFlag> = new Map([
  ...group(
    `name data-dir listen-client-urls advertise-client-urls listen-peer-urls initial-advertise-peer-urls
    initial-cluster initial-cluster-state listen-metrics-urls heartbeat-interval election-timeout snapshot-count
    quota-backend-bytes max-txn-ops max-request-bytes max-learners auto-compaction-mode auto-compaction-retention
    watch-progress-notify-interval corrupt-check-time cert-file key-file trusted-ca-file client-cert-auth?
    peer-cert-file peer-trusted-ca-file auth-token auth-token-ttl bcrypt-cost log-level log-format log-outputs
    force-new-cluster? listen-client-http-urls enable-grpc-gateway? host-whitelist cors
    max-concurrent-streams auto-tls?
    self-signed-cert-validity cipher-suites tls-min-version tls-max-version client-crl-file client-cert-allowed-cn
    client-cert-allowed-hostname ${alsoExperimental('warning-apply-duration warning-unary-request-duration')}`,
    (to) => ({ is: 'passed', to }),
  ),
  // [safety] Under its own name it would be the secret that the members share.
  ...renamed('peer-key-file', 'peer-cert-key-file'),
  ...renamed('experimental-watch-progress-notify-interval', 'watch-progress-notify-interval'),
  ...renamed('experimental-corrupt-check-time', 'corrupt-check-time'),
  ...renamed('experimental-max-learners', 'max-learners'),
  ...renamed('log-output', 'log-outputs'),

  ...read('config-file', "etcd's YAML file; other flags and ETCD_ variables are then ignored"),
  ...read('peer-client-cert-auth?', 'Always on; setting it requires --peer-trusted-ca-file'),
  ...read('peer-auto-tls?', 'Always on: a member without a certificate generates one'),
  ...read('wal-dir', 'Refused outside --data-dir, which holds the log'),
  ...read('debug?', 'Same as --log-level debug'),
  ...read('version?', 'Print the version'),
  ...read('help? h?', 'Show this help (also: -h)'),

  ...ignored('a cluster is identified by a random ID and its peer key', 'initial-cluster-token'),
  ...ignored('a member never connects to its own client URLs', 'client-cert-file client-key-file'),
  ...ignored(
    "a peer's certificate is not checked against its source address",
    alsoExperimental('peer-skip-client-san-verification?'),
  ),
  ...ignored('writes are always flushed', 'unsafe-no-fsync?'),
  ...ignored('connections have fixed limits: see docs/reference/limits.md', 'grpc-keepalive-min-time', 'warn'),
  ...ignored(
    "it tunes etcd's storage",
    `max-wals max-snapshots backend-batch-interval backend-batch-limit experimental-txn-mode-write-with-shared-buffer?
    experimental-stop-grpc-service-on-defrag? ${alsoExperimental(`backend-bbolt-freelist-type memory-mlock?
    compaction-batch-limit compaction-sleep-interval bootstrap-defrag-threshold-megabytes snapshot-catchup-entries`)}`,
  ),
  ...ignored(
    "it tunes etcd's connections",
    `grpc-keepalive-interval grpc-keepalive-timeout
    socket-reuse-port? socket-reuse-address? raft-read-timeout raft-write-timeout`,
  ),
  ...ignored(
    'it is not configurable in Quorate',
    `initial-election-tick-advance? pre-vote? strict-reconfig-check? metrics feature-gates
    experimental-enable-lease-checkpoint? experimental-enable-lease-checkpoint-persist?
    experimental-wait-cluster-ready-timeout ${alsoExperimental('downgrade-check-time')}`,
  ),
  ...ignored(
    'members compare their data every --corrupt-check-time',
    `experimental-initial-corrupt-check? experimental-compact-hash-check-enabled?
    ${alsoExperimental('compact-hash-check-time')}`,
  ),
  ...ignored("it tunes etcd's log", 'logger log-package-levels'),
  ...ignored('log files are not rotated', 'enable-log-rotation? log-rotation-config-json'),
  ...ignored('quoratectl profile takes CPU profiles without it', 'enable-pprof?'),
  ...ignored(
    'the server exports no traces',
    alsoExperimental(`enable-distributed-tracing? distributed-tracing-address
    distributed-tracing-service-name distributed-tracing-instance-id distributed-tracing-sampling-rate`),
  ),
  ...ignored('only the v3 API is served', 'enable-v2? experimental-enable-v2v3 v2-deprecation'),
  ...ignored(
    'there is no discovery and no proxy',
    `discovery-fallback discovery-proxy discovery-srv-name discovery-dial-timeout discovery-request-timeout
    discovery-keepalive-time discovery-keepalive-timeout discovery-insecure-transport?
    discovery-insecure-skip-tls-verify? discovery-cert discovery-key discovery-cacert discovery-user
    discovery-password proxy-failure-wait proxy-refresh-interval proxy-dial-timeout proxy-write-timeout
    proxy-read-timeout`,
  ),

  ...refused(
    'discovery discovery-srv discovery-token discovery-endpoints',
    'there is no discovery: list the members in --initial-cluster',
  ),
  ...refused('proxy', 'this program is always a member: for a proxy, run `quorate gateway`', 'off'),
  ...refused('peer-crl-file', "the members' NATS servers cannot read a revocation list: replace the CA"),
  ...refused(
    'peer-cert-allowed-cn peer-cert-allowed-hostname',
    "the members' NATS servers cannot check names: use a CA that signs only members",
  ),
  ...refused(
    'peer-client-cert-file peer-client-key-file',
    'use one --peer-cert-file that is valid for both server and client authentication',
  ),
]);
