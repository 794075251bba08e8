/** The interfaces of the network layer. The NATS and in-memory adapters implement them and pass the same tests. */
import type { BackupReport, StateHash } from '../machines/common/status.js';
import type { RestoredState } from '../machines/common/lineage.js';
import type { Header, RequestId, StoreEvent } from '../machines/common/commands.js';
import type { Buckets } from '../machines/common/histogram.js';
import type { QuorateError } from '../machines/common/errors.js';
import type { Drill, InspectionFrame, InspectionRequest } from '../machines/common/inspection.js';
import type { WatchCreate, WatchEvent, WatchMessage, WatchRequest } from '../machines/common/watch-types.js';
import type {
  ClusterId,
  Configuration,
  Epoch,
  Member,
  MemberId,
  PeerMessage,
  Revision,
  SnapshotOffer,
  Term,
} from '../machines/common/raft-types.js';
import type { Operation, Request, Result } from '../machines/common/operations/registry.js';
import type { ClientAddresses, MembershipMessage } from '../machines/common/members.js';

/* ---- peers ------------------------------------------------------------------------------------------------------- */

/** Another cluster serves under this one's name on these servers. */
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

export interface PeerHandlers {
  message(message: PeerMessage): void;
  bootstrap(from: Member, message: BootstrapMessage): void;
  membership?(from: Member, message: MembershipMessage): void;
  /** A membership request or answer had a bad signature. Nothing else is known of it. */
  wrongKey?(of: 'request' | 'answer'): void;
  addresses(from: MemberId, known: readonly ClientAddresses[]): void;
  /** Another member reports the hash of its state. */
  hash(from: MemberId, report: StateHash): void;
  backupReport?(from: MemberId, report: BackupReport): void;
  /** A peer asks for the next piece of a stream offered as `id`; null: the stream is unknown or over. */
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

/** Reports that NATS denied this node an action or a connection. Refusals of one `kind` tend to repeat. */
export type Refused = (kind: string, reason: string) => void;

/** The counters of one connection to NATS. */
export interface LinkMeters {
  readonly link: 'control' | 'bulk' | 'snapshot' | 'door';
  readonly connected: boolean;
  /** How often it came back after it was lost. */
  readonly reconnects: number;
  /** How often the server reported that it was not read fast enough. */
  readonly slow_consumers: number;
}

/** The traffic between this member and one peer. */
export interface PeerTraffic {
  sent_bytes: number;
  received_bytes: number;
  /** When the last frame from it arrived, by the node's clock; null: never. */
  heard_ms: number | null;
}

export interface PeerMeters {
  readonly members: ReadonlyMap<MemberId, PeerTraffic>;
  /** Heartbeats that could not be sent. */
  readonly heartbeats_unsent: number;
  readonly links: readonly LinkMeters[];
}

/**
 * Messages between members. Delivery is at most once, in any order. [safety] A receiver drops a frame that is of
 * another cluster, is for or from another identity, has an epoch lower than the highest seen, answers an earlier epoch
 * of the receiver, is addressed to a later one, or has a bad signature.
 */
export interface PeerTransport {
  open(self: Self, handlers: PeerHandlers): Promise<void>;
  /** From now on frames carry this cluster's id, and gossip is accepted only from members of `configuration`. */
  join(cluster: ClusterId, configuration: Configuration): void;
  /** Groups the messages into frames by receiver. Control and bulk messages use separate connections. */
  send(envelopes: readonly { readonly to: MemberId; readonly message: PeerMessage }[]): void;
  sendBootstrap(toName: string, message: BootstrapMessage): void;
  /** Sends to every other node of this cluster name. Nodes of earlier versions do not receive it. */
  sendMembership(message: MembershipMessage): void;
  /** The highest epoch seen in that member's frames; 0 if there were none. */
  epochOf(member: MemberId): Epoch;
  /** Sends all client URLs that this member knows. Members of earlier versions neither receive nor send them. */
  sendClientUrls(to: readonly MemberId[], known: readonly ClientAddresses[]): void;
  /** Sends the hash of this member's state. Members of earlier versions do not receive it. */
  sendHash(to: readonly MemberId[], report: StateHash): void;
  /** Sends the state of this member's backup schedule. Members of earlier versions do not receive it. */
  sendBackupReport(to: readonly MemberId[], report: BackupReport): void;
  /**
   * Fetches one chunk of an offered snapshot. Resolves with null after the last, or if the sender does not know the
   * stream. Rejects if no answer comes.
   */
  pull(from: MemberId, offer: SnapshotOffer, number: number): Promise<Uint8Array | null>;
  /** Tests each connection with a message to itself. Called every heartbeat. */
  probe(): void;
  readonly meters: PeerMeters;
  close(): Promise<void>;
}
export const PEER_TRANSPORT = Symbol('PeerTransport');

/* ---- the node's client API --------------------------------------------------------------------------------------- */

export type { Operation, Request, Result };
export { isWrite } from '../machines/common/operations/registry.js';

export type Answer =
  | { readonly ok: true; readonly header: Header; readonly result: Result }
  /** Applied, but its answer is too long or no longer kept. */
  | { readonly ok: true; readonly header: Header; readonly truncated: true }
  | { readonly ok: false; readonly error: QuorateError };

/** A request that waits for its answer. `answer` is called exactly once. */
export interface PendingRequest<Op extends Operation = Operation> {
  readonly request: Request<Op>;
  readonly id: RequestId | null;
  /** How long the client waits, counted from arrival. */
  readonly timeout_ms: number;
  /** The term of the leader endpoint that received it; null for an endpoint that every member has. */
  readonly term: Term | null;
  /** The client has seen the state at this log index, so it must not be answered from an older state. */
  readonly after_index?: number;
  answer(answer: Answer): void;
}

/** One client's stream of watches, as a node sees it. */
export interface WatchStream {
  readonly isOpen: boolean;
  /** So much waits for the NATS server that events should wait in the store. */
  readonly isCongested: boolean;
  /** Returns the bytes sent. 0: the stream now has a gap, or has ended. Throws if it cannot be encoded. */
  send(message: WatchMessage): number;
  beginResponse(): LongResponse;
  /** Sends an error instead of the first message. */
  refuse(error: QuorateError): void;
  /** Sends the error of a malformed or refused request. The stream continues. */
  complain(error: QuorateError): void;
  /** Nothing more is sent or received. */
  close(): void;
}

/** A response whose events are encoded part by part. */
export interface LongResponse {
  /** Returns the bytes of all events so far. */
  add(events: readonly WatchEvent[]): number;
  /** Sends the events in the message's only response, in paced pieces. Resolves like `WatchStream.send`. */
  send(message: WatchMessage): Promise<number>;
}

export interface WatchListener {
  asked(request: WatchRequest): void;
  /** The client no longer listens to the stream. */
  gone(): void;
}

/** The request that opens a stream. */
export interface WatchOpening {
  readonly create: WatchCreate;
  /** Bytes that may be in flight without an acknowledgement; 0: the client does not acknowledge. */
  readonly window_bytes: number;
}

/** One inspection, as a node sees it. */
export interface InspectionStream {
  /** Returns false if the frame, or a part of it, could not be sent. */
  send(report: Omit<InspectionFrame, 'number'>): boolean;
  /** Nothing more is sent. */
  close(): void;
}

export interface InspectionListener {
  /** The client no longer listens. */
  gone(): void;
}

export interface ClientApiHandlers {
  /** A client starts an inspection. */
  inspecting(stream: InspectionStream, request: InspectionRequest): InspectionListener;
  /** Whether drills are enabled. If not, their subjects do not exist. */
  readonly drills: boolean;
  /** Starts the drill and describes its effect. Rejects with a QuorateError if it is not possible now. */
  drill(drill: Drill, for_ms: number): Promise<string>;
  /** A client opens a watch stream. Its later requests go to the listener. */
  watching(stream: WatchStream, opening: WatchOpening): WatchListener;
  /** The requests of one message, in order. */
  asked(requests: readonly PendingRequest[]): void;
  link(state: 'silent' | 'heard'): void;
  /** The data that `$SRV.STATS` shows beside the counters. */
  stats(): Record<string, unknown>;
  refused: Refused;
  /** A request was dropped because its reply subject is too long, or one that clients may not make a node use. */
  misdirected?(subject: string, reply: string): void;
  /** Decoding or answering a request threw an unforeseen error. That request has failed. */
  failed?(error: unknown): void;
}

/** An event as the event feed publishes it. */
export interface FeedEvent {
  /** The term of the publishing leader. The event may be older. */
  readonly term: Term;
  readonly revision: Revision;
  /** Its position among the events of its revision, from 0. */
  readonly sub: number;
  /** Its key as subject tokens. */
  readonly tokens: readonly string[];
  /** Its sequence number under each prefix of that subject, beginning with the prefix of all events. */
  readonly numbers: readonly number[];
  readonly event: StoreEvent;
}

/** The feed's heartbeat: how far the leader has published. */
export interface FeedBeat {
  readonly term: Term;
  readonly revision: Revision;
  /** Events up to this revision may not have been published in this term. */
  readonly unsent_revision: Revision;
}

/** The leader publishes each event at most once, to any number of subscribers. False: it could not be sent. */
export interface EventFeed {
  send(event: FeedEvent): boolean;
  beat(beat: FeedBeat): boolean;
  /** Increases whenever recently published messages may have been lost. */
  readonly interruptions: number;
}

/** Latency histograms, in seconds, of the answered requests of one kind. */
export interface Served {
  readonly ok: Buckets;
  readonly failed: Buckets;
}

/**
 * The kinds by which requests are counted. A read-only transaction has its own, because it costs no more than a read.
 */
export type ServedKind = Operation | 'kv.txn.readonly';

export interface ClientApiMeters {
  readonly served: ReadonlyMap<ServedKind, Served>;
  /** Streams of watches that were opened. */
  readonly streams_opened: number;
  /** Requests that were dropped because of their reply subject. */
  readonly misdirected: number;
  readonly links: readonly LinkMeters[];
}

/** A member that service discovery has found. */
export interface ServingMember {
  readonly member: string;
  readonly cluster: ClusterId;
}

/** The API that a node offers its clients: NATS services and their endpoints. */
export interface ClientApi {
  /** Usable after open(). */
  readonly feed: EventFeed;
  open(self: Self, handlers: ClientApiHandlers): Promise<void>;
  /** Before serve(): any member that serves under this cluster name. Throws a LinkError while disconnected. */
  findServing(): Promise<ServingMember | null>;
  /** Opens the member's own endpoints. Throws if a cluster with another id uses the same name. */
  serve(cluster: ClusterId): Promise<void>;
  /** Joins or leaves the queue group of the members that know a leader. */
  noteLeader(heard: boolean): void;
  /** Serves the `leaderless` subject while the member has had no leader for longer than an election takes. */
  missLeader(missed: boolean): void;
  /** Refuses requests that name no cluster id, while another cluster serves under the same name. */
  requireClusterId(required: boolean): void;
  /** Open the leader's endpoints, in a queue group of this term. */
  lead(term: Term): void;
  /** Drains the leader's endpoints. Requests in flight still arrive, marked with their term. */
  retire(term: Term): void;
  probe(): void;
  readonly loopback?: Loopback;
  readonly meters: ClientApiMeters;
  /** Take no new requests; resolves when the answers are out. */
  drain(): Promise<void>;
  close(): Promise<void>;
}
export const CLIENT_API = Symbol('ClientDoor');

/* ---- the client's link ------------------------------------------------------------------------------------------- */

export interface LinkMessage {
  readonly body: Uint8Array;
  readonly headers: ReadonlyMap<string, string>;
  readonly subject: string;
  /** The reply subject. */
  readonly reply?: string | undefined;
}

/** A request from a client in a node's own process. */
export interface LocalRequest extends LinkMessage {
  /** Identifies the client's connection. */
  readonly inbox: string;
  answer(message: LinkMessage): void;
}

/** Hands a request to the node directly. False: the node does not serve that subject now. */
export type Loopback = (request: LocalRequest) => boolean;

/** An open-ended stream of answers to one request. */
export interface LinkStream {
  close(): void;
}

export interface StreamHandlers {
  message(message: LinkMessage): void;
  /** Called once if the stream ends without close(): it has no responders, or the connection is lost. */
  ended(error: LinkError): void;
}

/** A client's connection. */
export interface ClientLink {
  readonly max_payload: number;
  /** False while disconnected: nothing is published then. */
  readonly connected: boolean;
  /** Set while the server refuses the connection. */
  readonly trouble?: LinkError | undefined;
  /** One answer; rejects with NoResponders, Timeout or Disconnected (LinkError). */
  request(
    subject: string,
    body: Uint8Array,
    headers: ReadonlyMap<string, string>,
    timeout_ms: number,
  ): Promise<LinkMessage>;
  /**
   * Collects answers to one request until `onAnswer` returns `done` or the timeout passes; rejects like `request`.
   * `onPart` is called for each fragment of an incomplete answer.
   */
  requestMany(
    subject: string,
    body: Uint8Array,
    headers: ReadonlyMap<string, string>,
    timeout_ms: number,
    onAnswer: (message: LinkMessage) => 'more' | 'done',
    onPart?: () => void,
  ): Promise<void>;
  /** Delivers all answers to one request until it is closed. No handler is called before this returns. */
  stream(subject: string, body: Uint8Array, headers: ReadonlyMap<string, string>, handlers: StreamHandlers): LinkStream;
  /** Sends a message that expects no answer. False: it was not sent. */
  publish(subject: string, body: Uint8Array, headers?: ReadonlyMap<string, string>): boolean;
  close(): Promise<void>;
}

export class LinkError extends Error {
  override readonly name = 'LinkError';
  constructor(
    /** `refused`: not let in; `denied`: let in, but not allowed to do this. */
    readonly reason: 'noResponders' | 'timeout' | 'disconnected' | 'tooLarge' | 'closed' | 'refused' | 'denied',
    message: string,
    options?: ErrorOptions,
  ) {
    super(message, options);
  }
}
