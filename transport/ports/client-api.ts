/**
 * The interface between a node and the transport that brings it clients' requests. The transport implements
 * `ClientApi`, and calls the node's `ClientApiHandlers` with each `PendingRequest` or new stream. The NATS and
 * in-memory adapters pass the same tests.
 *
 * An *endpoint* is a subject at which one operation is served. A request's *principal* is the user that it acts as, its
 * *origin* names the client in logs and statistics, and its *sender* is the source whose writes must keep their order.
 */
import { type Gist, gistOf } from '../../common/api/gist.js';
import type { TimeLimit } from '../../common/api/deadline.js';
import type { Header, RequestId, StoreEvent } from '../../common/api/store-types.js';
import type { QuorateError } from '../../common/api/errors.js';
import type { Drill, InspectionFrame, InspectionRequest } from '../../common/api/inspection.js';
import type { Operation, Request, Result } from '../../common/operations/registry.js';
import type { WatchCreate, WatchEvent, WatchMessage, WatchRequest } from '../../common/api/watch-types.js';
import type { Buckets } from '../../common/base/histogram.js';
import type { ClusterId, Revision, Term } from '../../common/raft-types.js';
import { isReadOnly } from '../../common/api/transactions.js';
import type { Principal } from '../../common/api/principal.js';
import type { LinkMeters, Refused, Self, Waiting } from './peers.js';
import type { Origin, Sender } from '../../common/api/origin.js';
import type { Job, Place } from '../../common/overload/job.js';
import type { Tally } from '../../common/api/cost.js';
import type { RequestTrace } from '../../common/api/trace.js';

export type { Operation, Request, Result };
export { isWrite } from '../../common/operations/registry.js';

/**
 * A node's reply to one request: a header with the operation's result, or an error. A response is the encoded message
 * that carries answers, or one of etcd's `…Response` messages.
 */
export type Answer =
  | { readonly ok: true; readonly header: Header; readonly result: Result }
  /** Applied, but its answer is too long or no longer kept. */
  | ({ readonly ok: true; readonly header: Header; readonly truncated: true } & Gist)
  | { readonly ok: false; readonly error: QuorateError };

/** Keeps only what a write must report even if its result cannot be sent, so that a large result can be freed. */
export function withoutResult(answer: Answer): Answer {
  if (!answer.ok || 'truncated' in answer) return answer;
  return { ok: true, header: answer.header, truncated: true, ...gistOf(answer.result.body as Gist) };
}

export interface EarlierWrites {
  readonly finished: Promise<unknown>;
  /** One of these writes revokes the key's current lease. */
  readonly revokeLease: boolean;
}

/** How far a request has come in the write queue. `actors/requests/admission/write-line.ts` explains the stages. */
export type Stage =
  | { readonly name: 'hadTurn' }
  /** `earlier` is set if the state does not yet show what the sender has written to the key. */
  | { readonly name: 'preparing'; readonly place: Place; readonly earlier: EarlierWrites | null }
  | { readonly name: 'prepared'; readonly place: Place };

/**
 * A request from its arrival to its response. A node keeps this one object throughout, and ends it with `respond`.
 * So the object must not be passed to the node twice.
 */
export interface PendingRequest<Op extends Operation = Operation> extends TimeLimit {
  /** Changes only when a new password in the request is replaced by its hash. */
  request: Request<Op>;
  deadline_ms?: number | undefined;
  /** The node replaces a token by its user, when the request arrives. */
  principal: Principal;
  readonly origin?: Origin | undefined;
  readonly id: RequestId | null;
  /** Absent if its order among other writes does not matter. */
  readonly sender?: Sender | undefined;
  /** Absent for a request that has just arrived, or that has no position among writes. */
  stage?: Stage | undefined;
  /** The request was published without a reply subject. */
  readonly isPublisher?: boolean | undefined;
  /** The term of the leader endpoint that received it; null for an endpoint that every member has. */
  readonly term: Term | null;
  /** The client has seen the state at this log index, so it must not be answered from an older state. */
  readonly after_index?: number;
  /** Counts what the store has examined for this request. */
  tally?: Tally | undefined;
  /** When its message was read, if it may have waited since. */
  readonly arrived_ms?: number | undefined;
  /** A request that reaches the node with a trace is logged by the etcd API, and not by the node. */
  trace?: RequestTrace | undefined;
  /** A write must not pass an earlier write of its client and group that a rate limit has rejected. */
  readonly group?: number | undefined;
  /** The batch that it came in. */
  readonly batch?: {
    /** The id of a client that expects its requests to run in order. */
    readonly orderedBy: Uint8Array | null;
    /** Tells the client that the request waits for a rate limit. */
    held(request: Request): void;
    /** Tells the client that a large read is still running. Absent if the client may expect a single message. */
    readonly progressed?: ((request: Request) => void) | undefined;
  };
  /** Only `respond` calls the next four. */
  hooks?: Hook[] | undefined;
  explain?: ((error: QuorateError, pending: PendingRequest) => QuorateError) | undefined;
  /** Sends the response. It is called exactly once. */
  answer(answer: Answer): void;
  afterResponse?: Hook | undefined;
}

type Hook = (answer: Answer) => void;

export function onFinished(pending: PendingRequest, hook: Hook): void {
  pending.hooks ??= [];
  pending.hooks.push(hook);
}

/**
 * Ends a request, in this order:
 *
 * 1. The hooks of `onFinished` run, each once, and the latest first:
 *    - `members` counts a failed promotion;
 *    - the lease ticker may again expire the leases of a renewal or a revocation (admission.ts);
 *    - the write leaves the line, so that the requests that wait for it go on (write-line.ts);
 *    - the request is counted for `top`, and logged if it was slow (client-handlers.ts);
 *    - a call of the etcd API is counted in the metrics (node.ts).
 * 2. An error gets its detail. The hooks saw the error without it.
 * 3. The transport sends the response, and frees the request's memory.
 * 4. The rate gate replaces its estimate by the real cost, which may admit the next request.
 */
export function respond(pending: PendingRequest, answer: Answer): void {
  const { hooks = [], explain } = pending;
  while (hooks.length > 0) hooks.pop()?.(answer);
  pending.answer(answer.ok || explain === undefined ? answer : { ok: false, error: explain(answer.error, pending) });
  pending.afterResponse?.(answer);
}

/** A read that the node makes for another request. It has that request's caller and time limit, but no hooks. */
export const subrequest = (of: PendingRequest, request: Request, answer: Hook): PendingRequest => ({
  ...of,
  request,
  answer,
  hooks: undefined,
  explain: undefined,
  afterResponse: undefined,
});

/** The input of the request log. A request that was rejected early has only some of the fields. */
export interface FinishedRequest {
  readonly op: string;
  readonly trace: RequestTrace;
  readonly origin: Origin | undefined;
  readonly principal?: Principal | undefined;
  readonly request?: Request | undefined;
  /** In place of `request`. */
  readonly keys?: { readonly key: Uint8Array; readonly range_end?: Uint8Array } | undefined;
  /** Absent for a success without a result. */
  readonly answer?: Answer | undefined;
}

/** Under a flood, most writes are shed. They cost less if they wait without being decoded. */
export interface UndecodedWrite extends Job {
  /** Decodes the write, and passes it to `received` with this stage. */
  readonly run: (stage?: Stage) => void;
}

/** One client's stream of watches, as a node sees it. */
export interface WatchStream {
  /** The heartbeats since the client's last message. Set only if nothing else would show that the client has left. */
  readonly unconfirmed_heartbeats?: number | undefined;
  readonly isOpen: boolean;
  /** So much is queued for the NATS server or the link that further events should stay in the store. */
  readonly isCongested: boolean;
  /** Returns the bytes sent, or 0 if the stream now has a gap or has ended. Throws if the message cannot be encoded. */
  send(message: WatchMessage): number;
  beginResponse(): LongResponse;
  /** Sends an error instead of the first message. */
  refuse(error: QuorateError): void;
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
  /** Each watcher has the principal of its own `create`, because an etcd API server's clients share streams. */
  received(request: WatchRequest, principal: Principal): void;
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
  inspecting(stream: InspectionStream, request: InspectionRequest, principal: Principal): InspectionListener;
  /** Whether drills are enabled. If not, their subjects do not exist. */
  readonly drills: boolean;
  /**
   * Starts the drill and describes its effect. Rejects with a QuorateError if it is not possible now. `member` is for
   * the drill `start`, and names the member to start.
   */
  drill(drill: Drill, for_ms: number, principal: Principal, member?: string): Promise<string>;
  /** A client opens a watch stream. Its later requests go to the listener. */
  watching(stream: WatchStream, opening: WatchOpening, principal: Principal): WatchListener;
  /** The requests of one message, in order. */
  received(requests: readonly PendingRequest[]): void;
  /** A write arrives while requests wait. Without this handler, it is decoded at once. */
  receivedUndecoded?(write: UndecodedWrite): void;
  /** A request was shed or found invalid before `received`, or its response could not be sent. */
  rejected?(finished: FinishedRequest): void;
  /** This cluster's revision if it has replaced the cluster with this decimal id, or else 0. */
  successorAt?(cluster: string): number;
  link(state: 'silent' | 'heard'): void;
  /** The data that `$SRV.STATS` shows beside the counters. */
  stats(): Record<string, unknown>;
  refused: Refused;
  /** A request was dropped because its reply subject is too long, or is a subject on which a node must not respond. */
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

export const kindOf = (request: Request): ServedKind =>
  request.op === 'kv.txn' && isReadOnly(request.body) ? 'kv.txn.readonly' : request.op;

export interface ClientApiCounter {
  readonly meters: Omit<ClientApiMeters, 'links' | 'misdirected'>;
  answered(kind: ServedKind, took_ms: number, ok: boolean): void;
  streamOpened(): void;
}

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
  open(self: Self, handlers: ClientApiHandlers, waiting?: Waiting): Promise<void>;
  /** Before serve(): any member that serves under this cluster name. Throws a LinkError while disconnected. */
  findServing(): Promise<ServingMember | null>;
  /** Opens the member's own endpoints. Throws if a cluster with another id uses the same name. */
  serve(cluster: ClusterId): Promise<void>;
  /** Joins or leaves the queue group of the members that know a leader and are not behind. */
  noteLeader(hasLeader: boolean): void;
  /** Serves the `leaderless` subject while the member has had no leader for longer than an election takes. */
  missLeader(missed: boolean): void;
  /** Refuses requests that name no cluster id, while another cluster serves under the same name. */
  requireClusterId(required: boolean): void;
  /** Open the leader's endpoints, in a queue group of this term. */
  lead(term: Term): void;
  /** Drains the leader's endpoints. Requests in flight still arrive, marked with their term. */
  retire(term: Term): void;
  sendEchoes(): void;
  readonly meters: ClientApiMeters;
  /** Usable after open(). */
  readonly counter: ClientApiCounter;
  /** Take no new requests; resolves when the answers are out. */
  drain(): Promise<void>;
  close(): Promise<void>;
}
