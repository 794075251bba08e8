/**
 * The ports and settings of a node. A *port* is an interface through which the actors reach the outside: the disk, the
 * network, the clock or the logger. Tests pass in ports that work in memory. Each node has its own, so several nodes
 * can run in one process.
 */
import type { LogCode, Subcode } from '../../common/log-codes.js';
import type { AutoCompaction } from '../../machines/auto-compaction.js';
import type { Buckets } from '../../common/base/histogram.js';
import type { LoggedEvent, LoggedWarning, LoginTrial, VitalSigns } from '../../common/operations/status.js';
import type { Clock, Random } from '../../common/base/clock.js';
import type { DelayHistory } from '../../common/base/delay-history.js';
import type { BackupDirectory, CopyFiles, IdentityStore, KvStore, LogStore, SnapshotStore } from '../../store/ports.js';
import type { ClientApi } from '../../transport/ports/client-api.js';
import type { PeerTransport } from '../../transport/ports/peers.js';
import type { Sign } from '../../common/auth/tokens.js';
import type { LimitsSource } from '../../common/api/limit-rules.js';
import type { ClusterId } from '../../common/raft-types.js';
import type { RequestQueue } from '../../common/overload/request-queue.js';
import type { Disk } from '../../store/engine/ports.js';

export interface NodePorts {
  readonly identity: IdentityStore;
  readonly log: LogStore;
  readonly kv: KvStore;
  readonly snapshots: SnapshotStore;
  readonly copyFiles: CopyFiles;
  readonly peers: PeerTransport;
  readonly clientApi: ClientApi;
  /** Where requests wait under load, whichever API they came through. The client API has the same queue. */
  readonly requestQueue: RequestQueue;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  readonly vitals: RuntimeStats;
  readonly secrets: Secrets;
  /** Null if drills are disabled on this node. */
  readonly drill: Faults | null;
  /** Absent without a backup schedule. */
  readonly backupDirectory?: BackupDirectory | undefined;
  /** Absent without `--archive`. */
  readonly archiveDisk?: ArchiveDisk | undefined;
  /** Absent for a node in memory. */
  readonly host?: HostFacts | undefined;
  /** Absent without `--limits-file`. */
  readonly limits?: LimitsSource | undefined;
}

/** How the actors reach the code that has started the node. */
export interface Owner {
  /** A leader is known, so the node can serve requests. */
  leaderKnown(): void;
  /** The node has stopped accepting writes. */
  steppedDown(): void;
  /** Called with a function when the first inspection begins, and with null when the last inspection ends. */
  inspected(wantsRaftSteps: (() => boolean) | null): void;
  /** Registers `work` to run after the actors stop, while the stores are open. `isClean`: the node has not failed. */
  atClose(work: (isClean: boolean) => Promise<void>): void;
}

/** The file system of `--backup-dir`. */
export interface ArchiveDisk extends Disk {
  free_bytes?(): Promise<number>;
}

export interface ArchiveSettings {
  readonly keep_ms: number;
  /** The limit on the total size of this member's archive files. */
  readonly bytes_max: number;
}

/** What the member's report says about its machine. No promise rejects. */
export interface HostFacts {
  /** The URLs at which other machines get access without a certificate or a NATS password. */
  readonly open_listeners: readonly string[];
  /** The space on the file system of the data directory; undefined if it is not known. */
  diskSpace(): Promise<{ readonly free_bytes: number; readonly total_bytes: number } | undefined>;
  /** Reads the certificate files as they are now. An unreadable file is left out. */
  certificates(): Promise<
    readonly { readonly flag: string; readonly file: string; readonly left_ms: number; readonly lifetime_ms: number }[]
  >;
  readonly profiler?: Profiler;
  /** Tries a fresh login at each listed NATS server, with the credential files as they are now. */
  readonly tryLogins?: (() => Promise<readonly LoginTrial[]>) | undefined;
  /** Why the etcd API cannot use its connection to NATS; empty if it can. */
  readonly etcdApiTrouble?: (() => Promise<string>) | undefined;
  /** The latest warnings and errors of this process's log. */
  readonly warnings?: () => readonly LoggedWarning[];
  /** The recent notable lines of that log. */
  readonly events?: () => readonly LoggedEvent[];
  /** The time of the wall clock from which on no event is missing. */
  readonly eventsSince?: () => number;
}

/** Takes CPU profiles of the node's process. */
export interface Profiler {
  /** A cautious estimate of how long `record` would block the event loop when it begins. */
  startPause_ms(): number;
  /** Starts sampling, calls `wait`, and stops when `wait` resolves. Returns the content of a `.cpuprofile`. */
  record(interval_ms: number, wait: () => Promise<void>): Promise<Uint8Array>;
}

/** Cryptography for passwords and tokens. `hash` and `compare` reject with a QuorateError if too many calls wait. */
export interface Secrets {
  hash(password: string): Promise<string>;
  compare(password: string, hash: string): Promise<boolean>;
  /** Null without a peer key. */
  signerFor(cluster: ClusterId): Sign | null;
  /** Present only with `--auth-token jwt`. */
  readonly jwt?: Jwt | undefined;
}

export interface Jwt {
  readonly ttl_ms: number;
  /** Null with only a public key. */
  readonly sign: ((claims: Record<string, unknown>) => string) | null;
  /** Returns the token's claims, or null unless its signing method, signature and times are valid. */
  verify(token: string): Readonly<Record<string, unknown>> | null;
}

/** The faults that a drill can inject. */
export interface Faults {
  /** Freezes the whole process. */
  pause(for_ms: number): void;
  /** Drops all messages to and from other members. */
  isolate(for_ms: number): void;
  /** Kills the process at once, without a leadership transfer. */
  kill(): void;
  /** Restarts another member's process. Rejects with the reason if that is not possible. */
  start(member: string): Promise<void>;
}

/** The node's measurements of itself. */
export interface RuntimeStats {
  /** Starts timing. Call the returned function when the work ends, even if it fails. */
  begin(work: Work): () => void;
  /** A timer fired this much too late. */
  noteDelay(late_ms: number): void;
  read(): VitalSigns;
  /** The CPU time of the process so far. Absent for a node in memory. */
  cpu_ms?(): number;
  /** Incremented by the actors, read by metrics. */
  readonly counts: Counts;
  readonly delays: DelayHistory;
}

/** A request is slow if applying or reading takes longer than `apply_ms`, or the whole request than `request_ms`. */
export interface SlowThresholds {
  readonly apply_ms: number;
  readonly request_ms: number;
}

/** Writing the log, flushing the store, or applying committed entries. At most one of each runs at a time. */
export type Work = 'log' | 'store' | 'apply';

/** Counters since the node started. */
export interface Counts {
  /** How often this member has seen a new leader. */
  leader_changes: number;
  proposals_failed: number;
  read_indexes_failed: number;
  /** Operations applied here, including those in transactions. */
  puts: number;
  deletes: number;
  /** Transactions of more than one operation. */
  txns: number;
  /** Reads answered here, and those within transactions. */
  ranges: number;
  leases_granted: number;
  leases_revoked: number;
  /** Renewals and expiries that this member handled as leader. */
  leases_renewed: number;
  leases_expired: number;
  /** The TTLs of the granted leases, in seconds. */
  readonly lease_ttls: Buckets;
  /** How long each kind of work took, in seconds. */
  readonly took: Readonly<Record<Work, Buckets>>;
  /** Applies that took more than 100 ms. */
  slow_applies: number;
  /** Requests to promote a learner that failed while this member led, by reason. */
  readonly promotions_failed: Map<string, number>;
  /** Scheduled backups only. */
  backups_written: number;
  backups_failed: number;
  last_backup: { readonly bytes: number; readonly took_ms: number } | null;
}

type LogFields = Record<string, unknown> & {
  readonly code?: LogCode;
  readonly ends?: LogCode;
  readonly subcode?: Subcode;
};

/** The log for operators, one line a call. server/ writes it as JSON. */
export interface Logger {
  /** Present only at the debug level. Otherwise `logger.debug?.(…)` does not even evaluate its arguments. */
  readonly debug?: Logger['info'] | undefined;
  info(what: string, fields?: LogFields): void;
  warn(what: string, fields?: LogFields): void;
  error(what: string, fields?: LogFields): void;
}

export interface NodeSettings {
  readonly name: string;
  readonly cluster_name: string;
  /** The initial members' names; ignored once the data directory belongs to a cluster. Empty: the node only joins. */
  readonly initial_members: readonly string[];
  /** With an empty data directory, the node asks to be added even if it was not announced. */
  readonly join: boolean;
  /** The id, as typed, of the cluster to replace with this member alone. Empty if the flag was given without an id. */
  readonly force_new_cluster?: string | undefined;
  /** The member votes as usual, even if it may have lost the end of its log. */
  readonly trust_log_end?: boolean;
  /** These URLs identify this node among the announced members when it joins. */
  readonly peer_urls: readonly string[];
  /** The node runs its own NATS server. Shown in the status, and turns off the checks for a shared NATS. */
  readonly own_nats?: boolean;
  /** The most learners that wait for a command to promote them. */
  readonly learners_max: number;
  readonly version: string;
  readonly tick_ms: number;
  readonly heartbeat_ticks: number;
  readonly election_ticks: number;
  readonly request_bytes_max: number;
  readonly txn_ops_max: number;
  /** 0 or less: no quota. */
  readonly quota_bytes: number;
  readonly log_entries_before_trim: number;
  /** This member's `limits.log_bytes_max`. */
  readonly log_bytes_max?: number;
  readonly log_entries_kept: number;
  readonly auto_compaction: AutoCompaction;
  /** A shorter TTL is raised to this. */
  readonly min_lease_ttl_ms: number;
  /** A token expires if it is not used for this long. */
  readonly token_ttl_ms: number;
  readonly bcrypt_cost: number;
  /** The interval between comparisons of the members' state hashes; 0 disables them. */
  readonly hash_check_ms: number;
  /** The idle time after which a watcher with `progress_notify` is sent its progress. */
  readonly watch_progress_ms: number;
  readonly slow_thresholds?: SlowThresholds;
  /** The URLs of this node's etcd API, which every member lists. Empty if it serves none. */
  readonly client_urls: readonly string[];
  /** Whether the leader publishes every event on the event feed. */
  readonly event_feed: boolean;
  /** Absent if this member writes no scheduled backups. */
  readonly backup_schedule?: {
    readonly directory: string;
    readonly interval_ms: number;
    readonly keep: number;
    readonly archive?: ArchiveSettings;
  };
}
