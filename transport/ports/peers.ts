/**
 * The interface through which a node talks to the other members. The node calls `PeerTransport`, and gets what arrives
 * through its `PeerHandlers`. The NATS and in-memory adapters implement it and pass the same tests.
 *
 * A *frame* is what travels between two members: Raft messages or one report, with a head that names both ends. An
 * *epoch* identifies one run of a member, and rises with each start. Heartbeats and other small messages use the
 * *control* connection, so that they never wait behind appends (*bulk*) or snapshots.
 */
import type { Buckets } from '../../common/base/histogram.js';
import type { ClientAddresses, MembershipMessage } from '../../common/api/members.js';
import type { RoundTrip } from '../../common/network/round-trip.js';
import type { BackupReport, NatsServerStatus, StateHash } from '../../common/operations/status.js';
import type { RestoredState } from '../../common/lineage.js';
import type {
  ClusterId,
  Configuration,
  Epoch,
  Member,
  MemberId,
  PeerMessage,
  SnapshotOffer,
  Term,
} from '../../common/raft-types.js';

/** Another cluster serves under this cluster's name on these NATS servers. */
export class NameInUseError extends Error {
  override readonly name = 'NameInUseError';
}

/** This node's identity, as its peers see it. */
export interface Self {
  readonly member: Member;
  readonly cluster_name: string;
  readonly epoch: Epoch;
}

/** Messages to nodes that have not joined a cluster yet. They are addressed by name, not by member id. */
export type BootstrapMessage =
  /** The founder (the first name in order) asks all listed members. `round` is repeated by the answer. */
  | { readonly type: 'birth.asked'; readonly round: number; readonly members: readonly string[] }
  /** `cluster` is null while the log is empty. */
  | {
      readonly type: 'birth.answered';
      readonly round: number;
      readonly members: readonly string[];
      readonly cluster: ClusterId | null;
      readonly restored?: RestoredState;
    }
  /** The cluster is bootstrapped. A listed member whose log is empty takes this as its first entry. */
  | { readonly type: 'born'; readonly members: readonly Member[] };

export type { ClientAddresses };

/** A voter's progress, which it reports to the other voters. */
export interface ProgressReport {
  readonly applied_index: number;
  /** The voter cannot apply committed entries. */
  readonly is_stuck: boolean;
  readonly takes_watchers: boolean;
}

/** Why a member has stopped leading. The others log it, so that it outlasts a restart of that member. */
export interface Resignation {
  readonly term: number;
  readonly why: string;
  /** A `Reason`. A member of 0.11.0 sends none. */
  readonly reason?: string;
  readonly stalled_ms?: number;
  /** The receiver chooses its log code by this field. */
  readonly is_orderly: boolean;
}

/** A message to another member. */
export interface Outgoing {
  readonly to: MemberId;
  readonly message: PeerMessage;
}

export interface PeerHandlers {
  message(message: PeerMessage): void;
  /** Nobody listened at the subject to which `probeMember` sent the probe of this number. */
  noResponders?(number: number): void;
  bootstrap(from: Member, message: BootstrapMessage): void;
  membership?(from: Member, message: MembershipMessage): void;
  /** A membership request or answer had a bad signature. `from` is the name that it claims. */
  wrongKey?(of: 'request' | 'answer', from?: string): void;
  /** `wall_ms` is the sender's wall clock. */
  addresses(from: MemberId, known: readonly ClientAddresses[], wall_ms?: number): void;
  progress?(from: MemberId, report: ProgressReport): void;
  resignation?(from: MemberId, resignation: Resignation): void;
  /** Another member reports the hash of its state. */
  hash(from: MemberId, report: StateHash): void;
  backupReport?(from: MemberId, report: BackupReport): void;
  /** Returns the next piece of the stream that was offered as `id`, or null if the stream is unknown or finished. */
  piece(from: MemberId, id: string, number: number): Promise<Uint8Array | null>;
  /** A connection has been silent for an election timeout, or works again. */
  link(link: 'control' | 'bulk' | 'snapshot', state: 'silent' | 'heard'): void;
  /**
   * Reports a dropped frame and the reason (foreign cluster, identity, epoch, signature, damaged), for logs and
   * counters. `from` is the name that the sender claims. `superseded`: members know a later epoch of this node's own
   * identity.
   */
  dropped(reason: string, from?: string): void;
  refused: Refused;
}

/**
 * Reports that NATS denied this node an action or a connection. Reports of one `kind` tend to repeat. `trouble` marks
 * other causes: no server answered a dial, this process read too slowly, or the server `kind` lacks the node's account.
 */
export type Refused = (kind: string, reason: string, trouble?: 'unreachable' | 'slow' | 'account') => void;

/** If given, `open` keeps dialling while NATS is unreachable, and reports each failure. A prompt rejection is final. */
export type Waiting = (reason: Error) => void;

/** The counters of one connection to NATS. */
export interface LinkMeters {
  /** `door` is the clients' connection. Subjects, logs and metric labels have that name. */
  readonly link: 'control' | 'bulk' | 'snapshot' | 'door' | 'feed';
  readonly connected: boolean;
  /** How often the connection was restored after a loss. */
  readonly reconnects: number;
  /** How often the server closed the connection while this process was behind in reading. */
  readonly slow_consumers: number;
}

/** The traffic between this member and one peer. */
export interface PeerTraffic {
  sent_bytes: number;
  received_bytes: number;
  /** Frames that could not be sent. */
  unsent: number;
  /** From a heartbeat to its response. */
  readonly round_trip_s: Buckets;
  /** The round trip over the last few seconds. */
  readonly roundTrip: Pick<RoundTrip, 'least_ms'>;
  /** When the last frame from the peer arrived, by the node's clock; null: never. */
  received_ms: number | null;
}

export interface PeerMeters {
  readonly members: ReadonlyMap<MemberId, PeerTraffic>;
  /** Heartbeats that could not be sent. */
  readonly heartbeats_unsent: number;
  readonly links: readonly LinkMeters[];
}

/** A subscriber that receives messages on a `subject` that Quorate does not use. */
export interface ForeignSubscriber {
  readonly subject: string;
  /** The name of a JetStream stream. */
  readonly stream?: string | undefined;
}

/** Detects how other users of NATS affect this node. No method rejects. */
export interface Neighbours {
  /** Empty without a connection. */
  readonly serverVersion: string;
  /** The node's server is one of several. */
  readonly hasRoutes: boolean;
  /** The other servers that the node knows of, each as `host:port`. */
  readonly otherServers: readonly string[];
  /** Sent and received by this process's present connections. */
  readonly transferred_bytes: number;
  findSubscriber(): Promise<ForeignSubscriber | undefined>;
}

/**
 * Messages between members. Delivery is at most once, in any order. [safety] A receiver drops a frame that is of
 * another cluster, is for or from another identity, has an epoch lower than the highest seen, answers an earlier epoch
 * of the receiver, is addressed to a later one, or has a bad signature.
 */
export interface PeerTransport {
  open(self: Self, handlers: PeerHandlers, waiting?: Waiting): Promise<void>;
  /** From now on frames carry this cluster's id, and gossip is accepted only from members of `configuration`. */
  join(cluster: ClusterId, configuration: Configuration): void;
  /**
   * Names the term that this member leads, or null. A leader's appends and snapshot pieces leave no faster than each
   * link carries them. Messages that still wait at the end of the term are dropped.
   */
  lead(term: Term | null): void;
  /** Groups the messages into frames by receiver. Control and bulk messages use separate connections. */
  send(envelopes: readonly Outgoing[]): void;
  /** Sends a frame without messages, which members of every version accept without responding. See `noResponders`. */
  probeMember(to: MemberId, number: number): void;
  sendBootstrap(toName: string, message: BootstrapMessage): void;
  /** Sends to every other node of this cluster name. */
  sendMembership(message: MembershipMessage): void;
  /** Counts the pieces of large frames that have arrived. It rises while such a frame crosses a slow link. */
  piecesReceived(): number;
  /** The highest epoch seen in that member's frames; 0 if there were none. */
  epochOf(member: MemberId): Epoch;
  /** Sends all client URLs that this member knows. */
  sendClientUrls(to: readonly MemberId[], known: readonly ClientAddresses[], wall_ms?: number): void;
  sendProgress(to: readonly MemberId[], report: ProgressReport): void;
  sendResignation(to: readonly MemberId[], resignation: Resignation): void;
  /** Sends the hash of this member's state. */
  sendHash(to: readonly MemberId[], report: StateHash): void;
  /** Sends the state of this member's backup schedule. */
  sendBackupReport(to: readonly MemberId[], report: BackupReport): void;
  /**
   * Fetches one chunk of an offered snapshot. Resolves with null after the last, or if the sender does not know the
   * stream. Rejects if nothing of the snapshot arrives for a while.
   */
  pull(from: MemberId, offer: SnapshotOffer, number: number): Promise<Uint8Array | null>;
  /** For a drill: no frame comes in or goes out for `for_ms`. */
  isolate(for_ms: number): void;
  /** Tests each connection with a message to itself. Called every heartbeat. */
  sendEchoes(): void;
  /** Renews the subscriptions of the control connection, or of all connections. A message may be lost meanwhile. */
  renewSubscriptions?(which: 'control' | 'all'): void;
  readonly meters: PeerMeters;
  /** The XState actors of all the node's connections to NATS, for the inspector. */
  readonly charts?: readonly object[];
  /** Set once it is open, if it runs on NATS. */
  readonly neighbours?: Neighbours | undefined;
  /** The server that carries the heartbeats; null while there is none. */
  readonly natsServer: NatsServerStatus | null;
  close(): Promise<void>;
}
