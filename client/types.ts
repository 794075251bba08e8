/** The client's public types: options, responses and methods. Field names are camelCase, and ids are bigint. */
import type { QuorateError } from '../common/api/errors.js';
import type { SortOrder, SortTarget } from '../common/api/store-types.js';
import type { Clock, Random } from '../common/base/clock.js';
import type { ClientLink } from '../transport/ports/link.js';
import type { NatsConnectionLike } from '../transport/ports/nats-connection.js';
import type { Auth } from './auth-types.js';
import type { KvHistory } from './history-types.js';
import type { Closing } from './convert/disposable.js';
import type { DeleteOptions, DeleteResponse, GetOptions, GetResponse, PutOptions, PutResponse } from './kv-types.js';
import type { Leases } from './lease-types.js';
import type { Snapshot, SnapshotOptions } from './snapshot-types.js';
import type { Schema } from './values/schema.js';
import type { Values } from './values/types.js';
import type { Watches } from './watch-types.js';
import type { Bytes, CallOptions, KeyValue, ResponseHeader } from './base-types.js';

export type { SortOrder, SortTarget };

export type { Bytes, CallOptions, KeyValue, ResponseHeader };

export type { DeleteOptions, DeleteResponse, GetOptions, GetResponse, PutOptions, PutResponse };

/** Options of `connect`. */
export interface ConnectOptions {
  /** NATS servers, also as `nats://user:password@host` or `tls://host`; default `nats://127.0.0.1:4222`. */
  readonly servers?: string | readonly string[] | undefined;
  /**
   * The program's own connection of `nats` 2, `nats.ws` or `@nats-io/*` 3, in place of `servers` and NATS credentials.
   * A browser needs one. `close()` leaves it open. Once its owner closes or drains it, calls fail with `Canceled`.
   */
  readonly nats?: NatsConnectionLike | undefined;
  /** The cluster's name, the first token of its subjects; default `quorate`. */
  readonly clusterName?: string | undefined;
  /** The time budget of a call over all its attempts, up to Infinity; default 5000. */
  readonly timeoutMs?: number | undefined;
  /**
   * The most bytes of events (plus one response) that a watcher buffers for a slow reader; default 4 MiB. Beyond that
   * it pauses, and resumes where it was once half of the buffer is read.
   */
  readonly watchBufferBytes?: number | undefined;
  /** How the NATS server's monitoring and `quoratectl top` show this connection. */
  readonly name?: string | undefined;
  /** The Quorate user to log in as, with `userPassword`. Tokens are fetched and renewed as needed. */
  readonly username?: string | undefined;
  readonly userPassword?: string | undefined;
  /** The name of a replica. It gets all calls and watches, except calls that name a member. */
  readonly replica?: string | undefined;
  /** The Quorate user to call as without a password, on the subjects that NATS reserves for it. */
  readonly natsUser?: string | undefined;
  /** `user`, `password` and `token` are for the NATS server. */
  readonly user?: string | undefined;
  readonly password?: string | undefined;
  readonly token?: string | undefined;
  /** An nkey seed. */
  readonly nkey?: string | undefined;
  /** The path of a NATS credentials file, or its content. */
  readonly creds?: string | undefined;
  /** PEM files, each as its path or its content. */
  readonly tls?: TlsOptions | undefined;
  /** Responses arrive below this prefix; default `_INBOX.<natsUser>`, or that of `nats`, or `_INBOX`. */
  readonly inboxPrefix?: string | undefined;
  /** Connects only to `servers`, and to none of the servers that they announce. Default: false. */
  readonly ignoreAnnouncedServers?: boolean | undefined;
  /**
   * For how long `connect` keeps trying while no NATS server can be reached, up to Infinity; default 0. Refused
   * credentials still fail at once.
   */
  readonly waitForNatsMs?: number | undefined;
  /** Called when a call begins and ends, for traces or metrics. */
  readonly onCall?: CallHook | undefined;
  /** @internal A simulation's transport, which the client closes. */
  readonly link?: ClientLink | undefined;
  /** @internal A simulation's clock. */
  readonly clock?: Clock | undefined;
  /** @internal A simulation's random numbers. */
  readonly random?: Random | undefined;
}

/**
 * Runs when a call begins, in the caller's async context. The function that it returns runs when the call has ended,
 * after all retries. If either throws, the call goes on. Watches and automatic renewals of leases are not reported.
 */
export type CallHook = (call: CallInfo) => ((error: QuorateError | undefined) => void) | void;

/** What `onCall` is told. It holds no value and no password. */
export interface CallInfo {
  /** The request's name, such as `kv.put`, or `kv.range` for a get. */
  readonly operation: string;
  /** The key or the start of the range, with its namespace. It is escaped and cut short. A transaction has none. */
  readonly key?: string;
}

/** The authority to trust, and the client's certificate and key. Each is the path of a PEM file, or its content. */
export interface TlsOptions {
  readonly ca?: string | undefined;
  readonly cert?: string | undefined;
  readonly key?: string | undefined;
}

/* ---- requests -------------------------------------------------------------------------------------------------- */

/** Options of `kv.compact`. */
export interface CompactOptions {
  /** Wait until the old data is gone from the answering member's store. */
  readonly physical?: boolean | undefined;
}

/** Options of `cluster.memberList`. */
export interface MemberListOptions {
  /** Default true: as known after a quorum round. */
  readonly linearizable?: boolean | undefined;
}

/* ---- answers --------------------------------------------------------------------------------------------------- */

/** The result of a transaction. `succeeded` is true if all comparisons held. */
export interface TxnResponse {
  readonly header: ResponseHeader;
  readonly succeeded: boolean;
  /** One for each operation of the branch that ran, in order. */
  readonly responses: readonly OpResponse[];
}

/** The headers inside a transaction carry its revision. */
export type OpResponse =
  | ({ readonly type: 'get' } & GetResponse)
  | ({ readonly type: 'put' } & PutResponse)
  | ({ readonly type: 'delete' } & DeleteResponse)
  | ({ readonly type: 'txn' } & TxnResponse);

/** The result of `kv.compact`. */
export interface CompactResponse {
  readonly header: ResponseHeader;
}

/** A member of the cluster. */
export interface Member {
  readonly id: bigint;
  readonly name: string;
  readonly peerUrls: readonly string[];
  readonly clientUrls: readonly string[];
  readonly isLearner: boolean;
  /** `joining`: a learner that becomes a voter by itself. `unstarted`: announced, and still without a name. */
  readonly state?: 'voter' | 'learner' | 'joining' | 'unstarted';
  /** The name that an unstarted member was announced with, if any. */
  readonly announcedName?: string;
  /** The member whose place it is about to take, or 0n. */
  readonly replaces?: bigint;
  /** How far a started learner has caught up; null for other members. */
  readonly progress?: MemberProgress | null;
}

/** How far a learner has caught up. */
export interface MemberProgress {
  /** The member does not answer the leader, fetches a snapshot, or receives the log. */
  readonly phase: 'silent' | 'snapshot' | 'log';
  /** The member holds the log up to `matchIndex`, of the `commitIndex` entries that are committed. */
  readonly matchIndex: number;
  readonly commitIndex: number;
}

/** A member to announce. It needs a name, peer URLs or both. */
export interface NewMember {
  readonly name?: string | undefined;
  /** Without a name, the node that may join has one of these URLs, or is named as the first label of its host. */
  readonly peerUrls?: readonly string[] | undefined;
  /** The member stays a learner until `memberPromote`. Otherwise it becomes a voter once it has caught up. */
  readonly isLearner?: boolean | undefined;
}

/** The announced member, and the list with it. */
export interface MemberAddResponse extends MemberListResponse {
  readonly member: Member;
}

/** The cluster's members. */
export interface MemberListResponse {
  readonly header: ResponseHeader;
  readonly members: readonly Member[];
}

/** One member's state, as it reports it. */
export interface StatusResponse {
  readonly header: ResponseHeader;
  readonly name: string;
  readonly version: string;
  readonly storageVersion: string;
  readonly dbSize: number;
  readonly dbSizeInUse: number;
  readonly dbSizeQuota: number;
  /** 0n if the member knows no leader. */
  readonly leader: bigint;
  readonly raftIndex: number;
  readonly raftTerm: number;
  readonly raftAppliedIndex: number;
  readonly isLearner: boolean;
  readonly errors: readonly string[];
  /** Not in etcd: why this member's last scheduled backup failed. Absent if it did not. */
  readonly backupError?: string;
  /** Present if the member runs a NATS server of its own. */
  readonly ownNats?: true;
  /** The raft role's name. */
  readonly role: string;
  /** The revision of this member's store. */
  readonly revision: number;
  /** The member's health. */
  readonly vitals?: Vitals;
  /** The NATS server that the member uses. Absent while it has none. */
  readonly natsServer?: {
    /** `host:port`, as it was configured or discovered. */
    readonly address: string;
    /** Its `server_name`; empty if it has none. */
    readonly name: string;
    /** The shortest of the last seconds. 0 for the first seconds on this server. */
    readonly roundTripMs: number;
  };
  /** From a leader only: the members that answer it, each with the shortest round trip of the last seconds. */
  readonly peers?: readonly { readonly id: bigint; readonly name: string; readonly roundTripMs: number }[];
}

/** Over the last 30 to 60 seconds; `…UnderWayMs` is the age of a write that has not ended, 0 when there is none. */
export interface Vitals {
  readonly eventLoopDelayP50Ms: number;
  readonly eventLoopDelayP99Ms: number;
  readonly eventLoopDelayMaxMs: number;
  readonly logSyncP50Ms: number;
  readonly logSyncP99Ms: number;
  readonly logSyncMaxMs: number;
  readonly logSyncUnderWayMs: number;
  readonly storeWriteP50Ms: number;
  readonly storeWriteP99Ms: number;
  readonly storeWriteMaxMs: number;
  readonly storeWriteUnderWayMs: number;
  /** Memory of the member's process that is in RAM, now. */
  readonly residentMemoryBytes: number;
}

/** The result of `maintenance.hashKv`. */
export interface HashKvResponse {
  readonly header: ResponseHeader;
  readonly hash: number;
  /** -1 before any compaction. */
  readonly compactRevision: number;
  readonly hashRevision: number;
}

/** The result of `maintenance.moveLeader`. */
export interface MoveLeaderResponse {
  /** From the previous leader. */
  readonly header: ResponseHeader;
}

/* ---- the client ------------------------------------------------------------------------------------------------ */

/** One operation of a transaction; made by `op`. */
export interface Op {
  /** Exists only in the type. A symbol would differ between `quorate` and `quorate-client`. */
  readonly '~operation': true;
}

/** One comparison of a transaction; made by `compare`, `keyExists` or `keyMissing`. */
export interface Comparison {
  readonly '~comparison': true;
  /** The comparison must hold for every key from its key to `end`, exclusive. */
  withRange(end: Bytes): Comparison;
  /** The comparison must hold for every key that begins with its key. */
  withPrefix(): Comparison;
}

/** `if`, `then` and `else` each at most once and in this order; `commit` sends it. */
export interface TxnBuilder {
  /** The comparisons, all of which must hold. */
  if(...comparisons: readonly Comparison[]): TxnBuilder;
  /** The operations to run if they hold. */
  then(...operations: readonly Op[]): TxnBuilder;
  /** The operations to run otherwise. */
  else(...operations: readonly Op[]): TxnBuilder;
  /** Runs it atomically. A comparison that fails is no error: see `succeeded`. */
  commit(options?: CallOptions): Promise<TxnResponse>;
}

/** `client.kv`: keys and values as bytes, and transactions. */
export interface Kv extends KvHistory {
  /** Reads a key or a range. Linearizable by default. */
  get(key: Bytes, options?: GetOptions & CallOptions): Promise<GetResponse>;
  /** Creates the key or replaces its value. */
  put(key: Bytes, value: Bytes, options?: PutOptions & CallOptions): Promise<PutResponse>;
  /** Deletes a key or a range. A missing key is no error. */
  delete(key: Bytes, options?: DeleteOptions & CallOptions): Promise<DeleteResponse>;
  /** Begins a transaction. */
  txn(): TxnBuilder;
  /** Discards the history before `revision`, for all keys. */
  compact(revision: number, options?: CompactOptions & CallOptions): Promise<CompactResponse>;
}

/** `client.cluster`: the members. */
export interface Cluster {
  /** Lists the members. */
  memberList(options?: MemberListOptions & CallOptions): Promise<MemberListResponse>;
  /** Announces a member, which a node with an empty data directory then claims. A string is its name. */
  memberAdd(member: string | NewMember, options?: CallOptions): Promise<MemberAddResponse>;
  /** Removes a member, given by name or id, for good. A leader hands its leadership over first. */
  memberRemove(member: string | bigint, options?: CallOptions): Promise<MemberListResponse>;
  /** Makes a voter of a learner that has caught up. */
  memberPromote(member: string | bigint, options?: CallOptions): Promise<MemberListResponse>;
  /** Changes the peer URLs that a member is listed with. */
  memberUpdate(
    member: string | bigint,
    peerUrls: readonly string[],
    options?: CallOptions,
  ): Promise<MemberListResponse>;
  /** Announces a successor of the same name, and resolves with it. The old member is removed once that has caught up. */
  memberReplace(member: string | bigint, options?: CallOptions): Promise<MemberAddResponse>;
}

/** `client.maintenance`: calls for operators. */
export interface Maintenance {
  /** The status of the named member, or of any member if no name is given. */
  status(member?: string, options?: CallOptions): Promise<StatusResponse>;
  /** The hash of a member's revisions up to `revision`; 0 or none is the latest. */
  hashKv(member?: string, revision?: number, options?: CallOptions): Promise<HashKvResponse>;
  /** The rules of a member's `--limits-file`, with their use. */
  usage(member: string, options?: CallOptions): Promise<MemberUsage>;
  /** Releases the free space in a member's files, and resolves when that is done. The member serves meanwhile. */
  defragment(member?: string, options?: CallOptions): Promise<{ readonly header: ResponseHeader }>;
  /**
   * Transfers leadership, and resolves once the target leads. `member` is its name, or its id from
   * `cluster.memberList()`. Rejects with `leader transfer took too long` if it does not take over in time: it may be
   * down, or far behind.
   */
  moveLeader(member: string | bigint, options?: Omit<CallOptions, 'member'>): Promise<MoveLeaderResponse>;
  /**
   * Makes a member, preferably a follower, write the whole state as an etcd snapshot file, and resolves when that can
   * be read. It holds every write that was acknowledged before the call, and is not confined to a namespace.
   */
  snapshot(options?: SnapshotOptions): Promise<Snapshot>;
}

/** `await using` closes it. */
export interface Client extends Closing {
  /** Keys and values as bytes, and transactions. */
  readonly kv: Kv;
  /** Values as UTF-8 text, exactly as stored. */
  readonly text: Values<string>;
  /**
   * Values as JSON that a Standard Schema (Zod, Valibot) checks on every read and write. Reads accept a byte order
   * mark. `put` refuses what JSON would drop or change, such as a Map, a promise or NaN. It leaves out
   * properties that are undefined and calls `toJSON`, so a Date reads back as a string unless the schema converts it.
   */
  json<Input, Output>(schema: Schema<Input, Output>): Values<Output, Input>;
  /** Values as JSON. Nothing checks that they are of type `T`. */
  json<T = unknown>(schema?: Schema<unknown, T>): Values<T>;
  readonly lease: Leases;
  /** Watches a key or a range, with keys and values as bytes. */
  readonly watch: Watches['watch'];
  readonly cluster: Cluster;
  readonly maintenance: Maintenance;
  readonly auth: Auth;
  /**
   * A client confined to the keys that begin with `prefix`, which is added to requests and removed from responses. It
   * shares this client's connection and ends with it; closing it does nothing.
   */
  namespace(prefix: Bytes): Client;
  /**
   * Ends every call that is under way and closes the connection. Before that, the recipes get about a second to leave
   * their queues and to revoke their own leases. Leases and sessions that the program has opened are left to expire.
   */
  close(): Promise<void>;
}

/** The rules of one member's `--limits-file`, with their use. */
export interface MemberUsage {
  /** The member's name. */
  readonly member: string;
  /** The leader limits sizes and writes. Each member limits its own reads and watchers. */
  readonly isLeader: boolean;
  /** Equal at members with the same rules. Empty without a file. */
  readonly digest: string;
  /** Why the member keeps older rules than its file has. Empty if the file is valid. */
  readonly fileError: string;
  /** A sentence for each rule that limits nothing, or not what it seems to. Only the role root gets them. */
  readonly idleRules?: readonly string[];
  /** Why the member has refused a lease in the last minute. Empty if it has not. */
  readonly leaseRefusal?: string;
  /** The member is still counting bytes and keys. */
  readonly counting: boolean;
  /** The prefixes and users that the caller may see, the fullest first. */
  readonly rows: readonly RuleUsage[];
  /** The number of rows that are left out. */
  readonly more: number;
}

/** What one prefix or user uses of a rule. */
export interface RuleUsage {
  /** What the rule limits. */
  readonly kind: 'prefix' | 'user';
  /** The rule's name in the file. */
  readonly rule: string;
  /** The prefix or the user's name. Empty for the row that sums up all others. */
  readonly scope: Uint8Array;
  /** The rule's limits. */
  readonly uses: readonly LimitUsage[];
}

/** The use of one limit. */
export interface LimitUsage {
  /** The limit's name in the file. */
  readonly name:
    | 'bytes'
    | 'keys'
    | 'writes-per-second'
    | 'reads-per-second'
    | 'read-bytes-per-second'
    | 'write-bytes-per-second'
    | 'watchers';
  /** The amount in use. */
  readonly used: number;
  /** The amount allowed, or -1 if the use is only measured. */
  readonly limit: number;
  /** The requests that this member has refused. */
  readonly refused: number;
  /** The time since the last refusal, or -1 if there was none. */
  readonly refusedAgeMs: number;
}
