/**
 * The storage interfaces and their guarantees. All implementations (files, RocksDB, memory) run the same suites in
 * test/compliance/.
 *
 * A member stores its *identity* (who it is), its Raft *log*, and its *state*: the keys, leases and users that result
 * from applying the log. A change of the state is *applied* once reads see it, and *flushed* once it is on disk. A
 * *mark* says up to which log entry a state or a snapshot reaches.
 */
import type { Position, Verdict } from '../common/operations/timeline.js';
import type { CommandObserver } from './apply/applied-command.js';
import type {
  HashKvResult,
  KeyValue,
  RangeRequest,
  RangeResult,
  RequestId,
  StoreEvent,
  TxnRequest,
  TxnResult,
} from '../common/api/store-types.js';
import type { Command, CommandResult, CommandBody } from '../common/operations/commands.js';
import type { QuorateError } from '../common/api/errors.js';
import type { Lease } from '../common/api/leases.js';
import type { ClientAddresses } from '../common/api/members.js';
import type { RequestBody, ResultBody } from '../common/operations/registry.js';
import type { KeyRange, RevisionEvents, WatchEvent } from '../common/api/watch-types.js';
import type { Eventually } from '../common/base/eventually.js';
import type { Clock } from '../common/base/clock.js';
import type { Lineage, RestoredState } from '../common/lineage.js';
import type {
  ClusterId,
  Configuration,
  Entry,
  Epoch,
  HardState,
  Index,
  LogView,
  Member,
  MemberId,
  Revision,
  SnapshotMark,
  Term,
} from '../common/raft-types.js';
import type { AuthHash } from '../common/operations/status.js';
import type { Accounts } from '../common/auth/accounts.js';
import type { SeenQueue } from '../common/api/lock-keys.js';
import type { LimitRules, PrefixSize, PrefixSizeView } from '../common/api/limit-rules.js';
import type { Tally } from '../common/api/cost.js';

/* ---- backup files ------------------------------------------------------------------------------------------------- */

/** A new file of mode 0600 for a copy of the state. Unlike a DiskFile's errors, its errors do not stop the node. */
export interface CopyFile {
  readonly directory: string;
  write(bytes: Uint8Array, at: number): Promise<void>;
  /** Fills `into`, or throws. */
  read(into: Uint8Array, at: number): Promise<void>;
  sync(): Promise<void>;
  /** The space left on its disk; Infinity if the file system reports no size. */
  free_bytes(): Promise<number>;
  /** Also removes the file, unless it was published. */
  close(): Promise<void>;
}

export interface PartFile extends CopyFile {
  /** Syncs the file and gives it its final name, durably. */
  publish(): Promise<void>;
}

export interface CopyFiles {
  /** A file without a name in the data directory. One call at a time. */
  scratch(): Promise<CopyFile>;
  /** `path.part`, which is to become `path`. The path is not relative to the data directory. */
  part(path: string): Promise<PartFile>;
}

export interface ScheduledBackup {
  readonly path: string;
  /** When the backup was begun, by the wall clock. */
  readonly stamp_ms: number;
  readonly revision: number;
}

/** This member's files in `--backup-dir`. It never touches the files of other members, clusters or programs. */
export interface BackupDirectory {
  /** Creates the directory and removes an unfinished backup. Returns the path at which to write the next backup. */
  prepare(cluster: ClusterId): Promise<string>;
  /** Gives the file at that path its final name, durably. */
  publish(cluster: ClusterId, stamp_ms: number, revision: number): Promise<ScheduledBackup>;
  list(cluster: ClusterId): Promise<readonly ScheduledBackup[]>;
  /** The backup's auth step (common/auth/accounts.ts). Rejects if the file cannot be read. */
  authStepOf(backup: ScheduledBackup): Promise<number>;
  remove(backup: ScheduledBackup): Promise<void>;
}

/* ---- identity ---------------------------------------------------------------------------------------------------- */

/** identity.json: the member that owns a data directory. */
export interface Identity {
  readonly format: 1;
  readonly member_id: MemberId;
  readonly name: string;
  readonly cluster_name: string;
  readonly epoch: Epoch;
  /** Null until the member joins a cluster, and in directories of earlier builds, which did not record it. */
  readonly cluster: ClusterId | null;
  /** Set from `quorate restore` until the member is in a cluster. */
  readonly restored?: RestoredState;
  /** The last run ended its log with a terminator. 0.11.0 did not, and it drops this field when it starts. */
  readonly terminates_log?: true;
}

export interface IdentityStore {
  /**
   * Reads or creates the identity, and raises and syncs its boot epoch. Throws when the directory belongs to another
   * name or cluster name, or its format is newer. `wall_ms` goes into the id of a restored member.
   */
  open(name: string, cluster_name: string, wall_ms?: number): Promise<Identity>;
  /**
   * Records the cluster, durably. [safety] Call it before the member first votes or acknowledges: from then on the
   * directory does not open without its log. `founded_ms` counts only at the first call, and without `prepare`.
   */
  join(cluster: ClusterId, founded_ms?: number): Promise<void>;
  /** Durably records a cluster id that the log is about to have. `join` then accepts it in place of the current id. */
  prepare(cluster: ClusterId, lineage: Lineage): Promise<void>;
  /** The joined cluster's origin and predecessors. */
  readonly lineage: Lineage;
  /**
   * Records, durably, that the directory is outdated. [safety] It never opens again: each start raises its epoch, so
   * after enough starts the peers would accept it, and it would vote without entries that it has acknowledged.
   */
  markOutdated(reason: string): Promise<void>;
  /** Atomically replaces the generated id with that of an announced member. Allowed only before joining a cluster. */
  adopt(id: MemberId): Promise<void>;
  /** Records, durably, that the member was removed. From then on `open` throws a RemovedError. */
  markRemoved(): Promise<void>;
  /** The other members' URLs, as they were last kept. */
  readonly addresses: readonly ClientAddresses[];
  keepAddresses(addresses: readonly ClientAddresses[]): Promise<void>;
  /** Releases the lock that keeps a second process out of the directory. */
  close(): Promise<void>;
}

/* ---- raft log ---------------------------------------------------------------------------------------------------- */

/** The first entry of every cluster: all listed members with their identities; its hash is the cluster id. */
export interface Bootstrap {
  readonly cluster_name: string;
  readonly members: readonly Member[];
}

export interface LogState {
  readonly hardState: HardState;
  /** Null until the cluster is bootstrapped or known from an installed snapshot. */
  readonly cluster: ClusterId | null;
  /** The current engine directory: that of the last installed snapshot, or `store/0` at first. */
  readonly stateDirectory: string;
  /** The membership at the log's start and every configuration entry after it, in order. */
  readonly configurations: readonly { readonly index: Index; readonly configuration: Configuration }[];
}

export interface LogStore extends LogView {
  /** The members in the cluster's first entry, if this log ever held it; kept after a trim. */
  readonly firstMembers: readonly Member[] | null;
  /** Bytes written since this process started, for metrics. */
  readonly written_bytes: number;
  /**
   * Reads the log, and writes nothing. A torn last batch is left out. Throws DamagedError for any other broken batch, or
   * if an index is missing. Without `expectsTerminator`, only a torn batch counts as a sign of a lost end.
   */
  read(expectsTerminator?: boolean): Promise<LogState>;
  /** Reads the log unless `read` has done so, erases a torn batch, and makes the rest durable. Writes may follow. */
  open(): Promise<LogState>;
  /** Throws DamagedError if the file of an open log has vanished. From then on, every write fails. */
  requireInPlace(): Promise<void>;
  /** Writes the first entry (index 1, term 1, a configuration) and the cluster id. The log must be empty. */
  bootstrap(bootstrap: Bootstrap): Promise<LogState>;
  /**
   * Stores everything with one write and one sync. Entries replace what the log holds from their first index on; the
   * view changes when this resolves. One call at a time.
   */
  write(batch: { readonly hardState: HardState; readonly entries: readonly Entry[] }): Promise<void>;
  /** Drops the entries up to and including `mark`. A flushed state must already cover them. */
  trim(mark: SnapshotMark): Promise<void>;
  /**
   * Makes an installed snapshot current with one synced record: its state directory, index, term, membership and
   * cluster. The entries after `mark` are kept only if the log's entry at `mark` has the same term.
   */
  install(mark: SnapshotMark, stateDirectory: string, cluster: ClusterId): Promise<void>;
  close(): Promise<void>;
}

/* ---- revision store ---------------------------------------------------------------------------------------------- */

/** The result of applying one committed entry. */
export interface AppliedEntry {
  readonly index: Index;
  readonly term: Term;
  /** The store's revision after the entry. */
  readonly revision: Revision;
  /** The events of that revision, if the entry created it. */
  readonly events: readonly StoreEvent[];
  /** Null for empty and configuration entries. */
  readonly result: CommandResult | null;
  /** For metrics: the full result, even if `result` is truncated. Undefined for a repeated request. */
  readonly executed?: CommandResult | undefined;
  /** The bytes that this member examined to apply the entry, as cost.ts counts them. */
  readonly examined_bytes?: number;
  /** The leases that it changed. */
  readonly leases: readonly LeaseChange[];
}

/** One lease before and after a change; null where it does not exist. */
export interface LeaseChange {
  readonly id: bigint;
  readonly before: Lease | null;
  readonly after: Lease | null;
}

/** How far the state has come: its last log entry, and the revisions as of that entry. */
export interface StoreMark {
  readonly index: number;
  readonly revision: number;
  /** -1 before any compaction. */
  readonly compact_revision: number;
}

/** Throws if a state that is being opened is too far behind or ahead. `findings` describe its broken files. */
export type StateCheck = (mark: StoreMark, findings: readonly string[]) => void;

/** What a batch of entries changed, and the index and revision after it. */
export interface AppliedChanges {
  readonly index: number;
  readonly revision: number;
  /** Whole revisions, in order. None if a snapshot replaced the state. */
  readonly events: readonly { readonly revision: Revision; readonly events: readonly StoreEvent[] }[];
}

/** The revisions are those of the applied state. The sizes and the number of keys describe the flushed state. */
export interface KvStatus {
  readonly revision: Revision;
  /** -1 before any compaction. */
  readonly compact_revision: number;
  readonly db_size: number;
  /** The part of `db_size` that `reclaim` would leave. */
  readonly db_size_in_use: number;
  readonly keys: number;
}

export interface UsageEstimate {
  /** The bytes that a compaction at the current revision would free. */
  readonly history_bytes: number;
  /** The largest prefixes first. Their sizes include their history. */
  readonly prefixes: readonly { readonly prefix: Uint8Array; readonly bytes: number }[];
}

export interface LeaseView {
  get(id: bigint): Lease | undefined;
  all(): Iterable<Lease>;
  /** The lease's first attached key at or after `from`. Both keys are latin-1. */
  keyFrom(id: bigint, from: string): string | undefined;
  readonly locks: { below(prefix: string): Iterable<readonly [name: string, queue: SeenQueue]> };
  readonly size: number;
  readonly attached_keys: number;
  /** The size of the leases' rows in the state. */
  readonly bytes: number;
}

/** A request for the events in some key ranges, from a revision on. */
export interface HistoryRequest {
  /** The ranges are sorted, and no range touches another (common/api/ranges.ts). */
  readonly ranges: readonly KeyRange[];
  /** The first revision wanted. */
  readonly from: number;
  /** Adds the previous key-value pair to each event. */
  readonly prev_kv: boolean;
  /** Limits on the pairs' bytes and on matching revisions. The result ends with the revision that reaches a limit. */
  readonly bytes_max: number;
  readonly revisions_max: number;
  /** Returns a revision that is larger than a fragment in parts. Otherwise it comes whole, up to a read's limit. */
  readonly in_parts?: boolean;
  /** With `in_parts`: limits the events' total size, as the caller measures it. A single event may exceed it. */
  readonly space?: { readonly bytes: number; sizeOf(event: StoreEvent): number };
  /** Begins at this change of revision `from`. */
  readonly sub?: number;
  /** Ends before this change. The rest of its revision counts as scanned. */
  readonly before?: { readonly main: number; readonly sub: number };
  readonly tally?: Tally | undefined;
}

export interface History {
  /** Whole revisions that hold an event of the ranges, in order. */
  readonly revisions: readonly RevisionEvents[];
  /** The last revision that was scanned. */
  readonly upTo: number;
  /** If not 0, `revisions` holds only part of the revision after `upTo`, and the rest starts at this change. */
  readonly next_sub: number;
  /** The store's revision at the time of the scan. */
  readonly revision: number;
}

/** Part of the state at one revision, in key order. */
export interface PageRequest {
  readonly ranges: readonly KeyRange[];
  readonly revision: number;
  /** Only keys after this key. If it is empty, all keys. */
  readonly after: Uint8Array;
  /** The page ends with the pair that reaches this size. */
  readonly bytes_max: number;
  readonly keys_max?: number;
  readonly tally?: Tally | undefined;
}

export interface Page {
  readonly kvs: readonly KeyValue[];
  readonly more: boolean;
}

/**
 * The replicated state: revisions of keys, request records, and the membership for display. `apply` and `flush` run
 * concurrently with each other and with reads. A read sees the state that was applied when it was called. Hashes,
 * snapshots and exports see the flushed state.
 */
export interface KvStore {
  /**
   * Opens the state in a directory. `applied` is 0 for an empty state. Throws DamagedStateError when its chain of
   * applied indexes is broken. [safety] If it throws, or `check` does, the directory is as it was before.
   */
  open(stateDirectory: string, check?: StateCheck): Promise<{ readonly applied: Index }>;
  /** Discards what is in a directory (a state whose chain is broken) and opens it empty. */
  reset(stateDirectory: string): Promise<{ readonly applied: Index }>;
  /**
   * Switches to the state in another directory and drops unflushed changes. No flush may be running. Reads continue
   * meanwhile, each from either the old state or the new state.
   */
  switchTo(stateDirectory: string): Promise<{ readonly applied: Index }>;
  /**
   * Applies the next committed entries, in order. One call at a time. Reads only commands and replicated state. It stops
   * early, after one entry at least, when the results or the unflushed changes are large. A large result that nobody
   * awaits may be truncated; by default all are awaited.
   */
  apply(entries: readonly Entry[], isAwaited?: (entry: Entry) => boolean): Promise<readonly AppliedEntry[]>;
  /** From now on, `observer` gets each command as it is applied. It replaces the previous observer. */
  observe(observer: CommandObserver | undefined): void;
  /** The error for an operation that would cost too much to apply after `unapplied_puts` more puts, or null. */
  errorInCost(operation: CommandBody, unapplied_puts?: number): QuorateError | null;
  /** Whether the outcome of a write with this id is recorded. */
  hasApplied(id: RequestId): boolean;
  /** The result that a repeat of the command would get. Null if the command would be executed. */
  recordedResult(command: Command): Eventually<CommandResult> | null;
  /** Writes everything applied so far with its applied index, synced and atomically. One call at a time. */
  flush(): Promise<StoreMark>;
  /** Resolves once everything that is applied now has been flushed. It does not start a flush. */
  whenFlushed(): Promise<void>;
  /** What reads see. A replica has no log, so its changes count as applied only once they are flushed. */
  readonly applied: StoreMark;
  readonly flushed: StoreMark;
  /** Bytes applied and not yet flushed. */
  readonly unflushed_bytes: number;
  /** Like `db_size_in_use`, without the recorded results of writes. */
  readonly stored_bytes: number;
  /** The bytes of memory that keys, history and leases use, and the limit that the leader enforces on them. */
  readonly memory: { readonly memory_in_use: number; readonly memory_limit: number };
  /** An upper bound on `memory_in_use` once writes of `unapplied_bytes` are applied. */
  memoryAfter(unapplied_bytes: number): number;
  readonly status: KvStatus;
  /** Throws QuorateError (Compacted, FutureRev). */
  range(request: RangeRequest, tally?: Tally): Eventually<RangeResult>;
  /** A transaction that only reads (B-17). All its operations see the same revision. */
  read(txn: TxnRequest, tally?: Tally): Promise<TxnResult>;
  /** The leases as applied. */
  readonly leases: LeaseView;
  /** The users and roles as applied. */
  readonly auth: Accounts;
  /** The id of the last applied timeline. Undefined if there is none, or if `revision` is not applied. */
  timelineOf(revision: number): number | undefined;
  /** Whether the applied history passes through this position. */
  judge(position: Position): { readonly revision: Revision; readonly verdict: Verdict };
  /** The hash of users and roles at `index`, or at a later index if they may have changed. Null until it is flushed. */
  hashAuth(index: number): AuthHash | null;
  /** Whether the entry that added this member is applied. [safety] No keys are served earlier: auth may seem off. */
  hasAdmitted(member: MemberId): boolean;
  /** The keys attached to a lease in the applied state, in order. */
  leaseKeys(id: bigint): Promise<readonly Uint8Array[]>;
  /** Past events. Throws QuorateError (Compacted, or too large). */
  history(request: HistoryRequest): Promise<History>;
  /** A page of one key's changes, newest first. Throws QuorateError (FutureRev). */
  keyChanges(request: RequestBody<'kv.history'>): Promise<ResultBody<'kv.history'>>;
  /** The first events that fit in a fragment, each with its previous pair, or null if that is absent or compacted. */
  previous(events: readonly StoreEvent[]): Promise<readonly WatchEvent[]>;
  /** Throws QuorateError (Compacted, FutureRev). */
  page(request: PageRequest): Promise<Page>;
  /** Hashes the flushed state. Throws QuorateError (Compacted, FutureRev). */
  hashKv(revision: number): Promise<HashKvResult>;
  /** A hash of the whole replicated state at `applied`: equal on members with equal applied indexes. */
  hashState(): Promise<{ readonly applied: Index; readonly hash: number }>;
  /** Resolves when the physical work of the compaction at `revision` is done. */
  compacted(revision: number): Promise<void>;
  /** Free disk space is released in the background once there is a lot of it. At the quota, a little is enough. */
  noteAtQuota(isAtQuota: boolean): void;
  /** Releases free disk space now, including what the flushed compaction frees. Throws QuorateError on a full disk. */
  reclaim(): Promise<void>;
  /** Samples the flushed state; its cost does not grow with the state. */
  estimateUsage(): Promise<UsageEstimate>;
  /** Estimates from a sample how much of a prefix's `bytes` a compaction at the current revision would free. */
  estimateHistory(size: PrefixSize): Promise<number>;
  /** The number of flushed keys that begin with `prefix`, which is latin-1. It does not read the disk. */
  countKeys(prefix: string): number;
  /** If the rules have other prefixes than before, a recount starts in the background. Do not keep the view. */
  prefixSizes(rules: LimitRules): PrefixSizeView;
  /** Reads everything. Throws DamagedStateError unless the flushed state is whole. */
  verify(): Promise<void>;
  /** A consistent stream of the flushed state. */
  snapshot(cluster: ClusterId, cluster_name: string): Promise<SnapshotSource>;
  /**
   * Writes the state as flushed at the call as an etcd snapshot, hash included. Throws DamagedStateError for bad or
   * missing rows, the target's own errors, and an Error if the state is closed or replaced. None of them stops the
   * store.
   */
  exportEtcdFile(target: ExportTarget): Promise<ExportResult>;
  /** Waits for the write in flight, drops unflushed changes, and closes; open() may follow. */
  close(): Promise<void>;
}

/** The empty file that an export fills, one call at a time. The caller syncs it, and removes it after a failure. */
export interface ExportTarget {
  /** `bytes` is reused afterwards. Positions ascend, except that the first 8 KiB are written just before the hash. */
  write(bytes: Uint8Array, at: number): Promise<void>;
  /** Fills `into` with what was written at `at`. */
  read(into: Uint8Array, at: number): Promise<void>;
  /** Called after each slice of a few milliseconds. Waiting here paces the export, and throwing cancels it. */
  step(progress: ExportProgress): Promise<void>;
}

export interface ExportProgress {
  readonly phase: 'counting' | 'writing' | 'hashing';
  /** Within the phase. */
  readonly done_bytes: number;
  /** An estimate before `hashing`. */
  readonly total_bytes: number;
}

export interface ExportResult {
  readonly applied: Index;
  readonly revision: Revision;
  /** -1 before any compaction. */
  readonly compact_revision: number;
  readonly keys: number;
  readonly leases: number;
  /** Of the whole file. */
  readonly size_bytes: number;
  /** The file's last 32 bytes, in hex. */
  readonly sha256: string;
}

/* ---- snapshots --------------------------------------------------------------------------------------------------- */

/** A stream of magic (QUORATE1), head, chunks [length, crc32c, bytes] and a SHA-256. The caller must close it. */
export interface SnapshotSource {
  readonly mark: SnapshotMark;
  readonly size_bytes: number;
  /** The next piece of the stream, of at most limits.snapshot_chunk_bytes, or null at its end. */
  next(): Promise<Uint8Array | null>;
  close(): Promise<void>;
}

/** Receives a stream into a state directory of its own. */
export interface SnapshotSink {
  /** Takes the pieces in order. Throws DamagedError as soon as the stream is found to be invalid. */
  add(piece: Uint8Array): Promise<void>;
  /** Verifies the stream, and syncs it and the parent directory. The directory may then become the current state. */
  finish(): Promise<{ readonly mark: SnapshotMark; readonly cluster: ClusterId; readonly stateDirectory: string }>;
  /** Removes what was received. */
  abort(): Promise<void>;
}

/** A state directory that was found to be damaged. */
export interface Damage {
  readonly directory: string;
  /** When it was found, as ISO 8601. */
  readonly found: string;
  readonly reason: string;
  /** The damage was found on opening the state, and would be found again. Other damage shows only in use. */
  readonly at_start: boolean;
}

/** How a state becomes the first state of a new cluster. */
export interface Rebase {
  readonly cluster: ClusterId;
  /** Where the new cluster's log begins, beyond the state's applied index, and its members. */
  readonly mark: SnapshotMark;
  /** Added to the revision. Unless it is 0, older revisions count as compacted and leases get new ids. */
  readonly revision_jump: number;
  /** The leases have new ids already. The state is then rewritten atomically. */
  readonly keepsLeases?: boolean;
}

export interface SnapshotStore {
  /** Rewrites a closed state, durably but not atomically: it must not be the current state. */
  rebase(directory: string, rebase: Rebase, clock: Clock): Promise<void>;
  /** Opens a sink, and removes any earlier unfinished sink. */
  receive(): Promise<SnapshotSink>;
  /** The damage that was found last, whether it is repaired or not. */
  damage(): Promise<Damage | null>;
  /** Durably records the damage. Unless it was found at a start, no later start trusts that state directory. */
  markDamaged(damage: Damage): Promise<void>;
  /** Deletes the record, once the damage has disappeared or an operator has repaired it. */
  forgetDamage(): Promise<void>;
  /** A name for a new state directory. It also differs from `named`, even if that directory is missing. */
  unused(named?: string): Promise<string>;
  /** Deletes a state directory that is not open. */
  discard(directory: string): Promise<void>;
  /** As EngineFactory.repair. */
  repair(damaged: string, into: string): Promise<boolean>;
  /** Deletes every state directory except the current directory. */
  sweep(currentStateDirectory: string): Promise<void>;
}

/** Re-exported for models and tests. */
export type { Command };
