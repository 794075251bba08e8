/**
 * A watcher's subscription. It tracks the revision that the watcher has reached, its *position*, so that it can leave a
 * stream and resume on any stream. The stream calls it with the member's responses, and it passes them on to its
 * *subscriber*: the program's watcher, or a replica's feed. protocol.ts explains streams.
 */
import type { Header } from '../../common/api/store-types.js';
import { type QuorateError, errorOf } from '../../common/api/errors.js';
import type { Principal } from '../../common/api/principal.js';
import type { WatchCreate, WatchResponse as WireResponse } from '../../common/api/watch-types.js';
import { closedClient } from '../connection/errors.js';
import type { ConnectionState } from '../connection/state.js';
import { afterCreated, afterMark, afterResponse, firstPosition, resume, type ResumePosition } from './position.js';

export const REPLICA_CUT_OFF = 'the replica is cut off from the cluster';

/** A stream as its subscriptions and its pool see it. stream.ts implements it. */
export interface SubscribedStream {
  readonly requireLeader: boolean;
  readonly hasCapacity: boolean;
  readonly isEmpty: boolean;
  /** The member that the stream is connected or connecting to, if known. */
  readonly member: string | undefined;
  add(subscription: Subscription): void;
  /** `paused`: the subscription leaves because its buffer is full. */
  remove(subscription: Subscription, paused: boolean): void;
  /** Tells the member that the watcher that had this id is no longer paused. */
  endPause(id: number): void;
  requestProgress(): void;
  /** Retries up to `count` of the watchers for which no member had memory. */
  retryWaiting(count: number): void;
  /** Ends its watchers with this error. The stream stays usable. */
  endAll(error: QuorateError): void;
  close(): void;
}

/** The pool of streams, as the streams see it. ../watch.ts implements it. */
export interface StreamSource {
  /** A stream with capacity for a watcher, at none of `fullMembers`. Watchers of different users share streams. */
  take(create: WatchCreate, requireLeader: boolean, fullMembers?: readonly string[]): SubscribedStream;
  /** A member has accepted a watcher that was rejected for lack of memory, so it may accept more. */
  noteFreeMemory(): void;
}

/** A response for several watchers. Its bytes are shared, so a program gets a copy. */
export interface SharedResponse {
  readonly header: Header;
  readonly wire: WireResponse;
}

/** Receives a subscription's events. Nothing is called after `ended`. */
export interface Subscriber {
  /** A member has accepted the watcher for the first time. */
  created(header: Header, revision: number): void;
  /** The beginning of a response, to be kept until the rest is `received`. */
  fragment(response: SharedResponse): void;
  /** The rest will not come: the response is sent again from its start. */
  dropFragments(): void;
  /** A response, or its last part. */
  received(response: SharedResponse): void;
  /** Everything up to `revision` was delivered, with no new events. `requested`: this responds to `requestProgress`. */
  progress(header: Header, revision: number, requested: boolean): void;
  connected(member: string): void;
  disconnected(reason: string): void;
  ended(error: Error | null): void;
}

/** One object per watcher, with the fields that each response needs first: an event may go to thousands. */
export class Subscription {
  position: ResumePosition = firstPosition;
  /** Assigned by the stream on each `attach`. */
  id = 0;
  /** The count of completed logins when the watcher's token was first rejected, or -1. Reset on acceptance. */
  loginsBefore = -1;
  /** The members already tried, while the watcher looks for a member with free memory. */
  fullMembers: readonly string[] | null = null;
  /** The caller can poll instead, so the watcher fails rather than wait for a member to have memory. */
  canPoll = false;
  /** Null while detached. */
  private stream: SubscribedStream | null = null;
  /** The stream that the subscription left because its buffer was full. */
  private pausedOn: SubscribedStream | null = null;
  private isAcceptedOnce = false;
  /** The subscriber holds the beginning of a response whose rest has not come yet. */
  private hasFragments = false;
  /** The subscriber's request for progress. `due`: the member has responded, but the position is still too low. */
  private progressRequest: 'none' | 'requested' | 'due' = 'none';
  /** No progress below this revision is reported. */
  private progressFrom: number;
  private isEnded = false;
  /** The stream is connected to a replica that cannot reach the cluster. */
  private isCutOff = false;
  /** [safety] `history.losses` at the watcher's creation. After a further loss of history, the position is invalid. */
  private readonly lossesAtStart: number;
  /** `history.expiries` (how often the history was too old to check) at the first acceptance. See `isExpired`. */
  private expiriesAtAccept = 0;

  constructor(
    private readonly subscriber: Subscriber,
    private readonly create: WatchCreate,
    private readonly takeStream: (create: WatchCreate) => SubscribedStream,
    private readonly connection: Pick<ConnectionState, 'lifecycle' | 'history' | 'log'>,
    /** The principal's token is read again whenever the watcher is created at a member. */
    readonly principal: Principal,
  ) {
    this.lossesAtStart = connection.history.losses;
    this.progressFrom = create.start_revision;
  }

  /* ---- called by the subscriber --------------------------------------------------------------------------------- */

  /** Joins a stream, unless the subscription is already attached or has ended. */
  attach(takeStream = this.takeStream): void {
    if (this.stream !== null || this.isEnded) return;
    // Work that was under way when the connection closed may still get here.
    const { lifecycle } = this.connection;
    if (lifecycle.isClosed) return this.end(lifecycle.closedBy ?? closedClient());
    if (this.connection.history.losses !== this.lossesAtStart) return this.end(errorOf('ClusterIDMismatch'));
    this.endPause();
    this.stream = takeStream(this.create);
    this.stream.add(this);
  }

  /** Leaves the stream. The member keeps no events for it; `attach` resumes from its position. */
  detach({ paused = false } = {}): void {
    const { stream } = this;
    if (stream === null) return;
    this.stream = null;
    if (paused) this.pausedOn = stream;
    stream.remove(this, paused);
    this.dropFragments();
  }

  private endPause(): void {
    this.pausedOn?.endPause(this.id);
    this.pausedOn = null;
  }

  private dropFragments(): void {
    if (this.hasFragments) this.subscriber.dropFragments();
    this.hasFragments = false;
  }

  /** Requests the revision up to which everything was delivered. */
  requestProgress(): void {
    this.progressRequest = 'requested';
    this.stream?.requestProgress();
  }

  /** Suppresses progress below `revision`, which the subscriber has already seen. */
  raiseProgress(revision: number): void {
    if (revision > this.progressFrom) this.progressFrom = revision;
  }

  end(error: Error | null): void {
    if (this.isEnded) return;
    this.isEnded = true;
    this.detach();
    this.endPause();
    this.subscriber.ended(error);
  }

  /* ---- called by the stream ------------------------------------------------------------------------------------- */

  /** The create request for the current position. */
  request(): WatchCreate {
    return { ...resume(this.create, this.position, this.id, this.connection.log.index), fragment: true };
  }

  get wasAccepted(): boolean {
    return this.isAcceptedOnce;
  }

  /** The position is too old to check whether it is part of the cluster's history. */
  get isExpired(): boolean {
    return this.isAcceptedOnce && this.expiriesAtAccept !== this.connection.history.expiries;
  }

  created(header: Header, revision: number): void {
    this.dropFragments();
    this.loginsBefore = -1;
    this.fullMembers = null;
    this.position = afterCreated(this.create, this.position, revision);
    if (this.isAcceptedOnce) return;
    this.isAcceptedOnce = true;
    this.expiriesAtAccept = this.connection.history.expiries;
    this.subscriber.created(header, revision);
  }

  response(response: SharedResponse): void {
    const { wire } = response;
    const { hasFragments } = this;
    this.hasFragments = wire.fragment;
    if (wire.fragment) return this.subscriber.fragment(response);
    this.position = afterResponse(this.position, wire);
    if (wire.events.length > 0 || wire.initial || hasFragments) this.subscriber.received(response);
    else if (this.canReportProgress) this.reportProgress(response.header, false);
  }

  /** Everything up to `revision` was delivered. `requested`: this responds to a progress request. */
  mark(header: Header, revision: number, requested: boolean): void {
    this.position = afterMark(this.position, revision);
    if (requested && this.progressRequest === 'requested') this.progressRequest = 'due';
    if (this.progressRequest !== 'due' || !this.canReportProgress) return;
    this.progressRequest = 'none';
    this.reportProgress(header, true);
  }

  private get canReportProgress(): boolean {
    const { upTo, initial } = this.position;
    return upTo !== null && initial === null && upTo >= this.progressFrom;
  }

  /**
   * [safety] Reports the watcher's position, which never goes back. This member may be behind the previous member, and
   * a client that resumed from the member's revision would see old events again.
   */
  private reportProgress(header: Header, requested: boolean): void {
    this.subscriber.progress(header, this.position.upTo ?? 0, requested);
  }

  /** A subscription stays at a replica that is cut off, but its subscriber must know that events are late. */
  noteReplica(replica: string, isCutOff: boolean): void {
    if (isCutOff === this.isCutOff) return;
    this.isCutOff = isCutOff;
    if (isCutOff) this.subscriber.disconnected(REPLICA_CUT_OFF);
    else this.connected(replica);
  }

  connected(member: string): void {
    this.isCutOff = false;
    this.subscriber.connected(member);
    if (this.progressRequest !== 'none') this.stream?.requestProgress();
  }

  disconnected(reason: string): void {
    this.dropFragments();
    this.subscriber.disconnected(reason);
  }
}
