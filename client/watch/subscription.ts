/** A watcher's subscription: tracks its position in the history, so that it can leave a stream and resume on any. */
import type { Header } from '../../machines/common/commands.js';
import { type QuorateError, errorOf } from '../../machines/common/errors.js';
import type { WatchCreate, WatchEvent, WatchResponse as WireResponse } from '../../machines/common/watch-types.js';
import type { ConnectionState } from '../connection/state.js';
import { toWatchEvent, toWatchResponse } from '../convert/responses.js';
import type { WatchResponse } from '../watch-types.js';

export interface WatchStream {
  readonly requireLeader: boolean;
  readonly hasCapacity: boolean;
  readonly isEmpty: boolean;
  add(subscription: Subscription): void;
  remove(subscription: Subscription): void;
  requestProgress(): void;
  /** Ends its watchers with this error. The stream stays usable. */
  endAll(error: QuorateError): void;
  close(): void;
}

/** A response for many watchers, converted to its public form only once. */
export class SharedResponse {
  private converted: WatchResponse | null = null;

  constructor(
    readonly header: Header,
    readonly wire: WireResponse,
  ) {}

  /** `events` differ from `wire.events` if earlier fragments were joined to them. */
  toPublic(events: readonly WatchEvent[]): WatchResponse {
    this.converted ??= toWatchResponse(this.header, this.wire);
    return events === this.wire.events ? this.converted : { ...this.converted, events: events.map(toWatchEvent) };
  }
}

/** Receives a subscription's events. Nothing is called after `ended`. */
export interface Subscriber {
  /** A member has accepted the watcher for the first time. */
  created(header: Header, revision: number): void;
  /** A response is complete. `events` include those of its earlier fragments. */
  received(response: SharedResponse, events: readonly WatchEvent[]): void;
  /** Everything up to `revision` was delivered, with no new events. `requested`: this answers `requestProgress`. */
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
  /** Null while detached. */
  private stream: WatchStream | null = null;
  private begun = false;
  /** `due`: the member has answered, but the position cannot be reported yet. */
  private progress: 'none' | 'requested' | 'due' = 'none';
  private progressFrom: number;
  private over = false;
  /** [safety] The position belongs to this cluster's history, and means nothing to a replacement. */
  private readonly replacements: number;

  constructor(
    private readonly subscriber: Subscriber,
    private readonly create: WatchCreate,
    private readonly takeStream: () => WatchStream,
    private readonly connection: ConnectionState,
  ) {
    this.replacements = connection.replacements;
    this.progressFrom = create.start_revision;
  }

  /* ---- called by the subscriber --------------------------------------------------------------------------------- */

  /** Joins a stream, unless it is on one or has ended. */
  attach(): void {
    if (this.stream !== null || this.over) return;
    if (this.connection.replacements !== this.replacements) return this.end(errorOf('ClusterIDMismatch'));
    this.stream = this.takeStream();
    this.stream.add(this);
  }

  /** Leaves the stream. The member keeps nothing for it; `attach` resumes from its position. */
  detach(): void {
    const { stream } = this;
    if (stream === null) return;
    this.stream = null;
    stream.remove(this);
    // Fragments of an incomplete response are dropped.
    this.position = { ...this.position, parts: [] };
  }

  /** Requests the revision up to which everything was delivered. */
  requestProgress(): void {
    this.progress = 'requested';
    this.stream?.requestProgress();
  }

  /** Suppresses progress below `revision`, which the subscriber has already seen. */
  raiseProgress(revision: number): void {
    if (revision > this.progressFrom) this.progressFrom = revision;
  }

  end(error: Error | null): void {
    if (this.over) return;
    this.over = true;
    this.detach();
    this.subscriber.ended(error);
  }

  /* ---- called by the stream ------------------------------------------------------------------------------------- */

  /** The create request for the current position. */
  request(): WatchCreate {
    return resume(this.create, this.position, this.id, this.connection.highestIndex);
  }

  created(header: Header, revision: number): void {
    this.position = afterCreated(this.create, this.position, revision);
    if (this.begun) return;
    this.begun = true;
    this.subscriber.created(header, revision);
  }

  response(response: SharedResponse): void {
    const { position, events } = afterResponse(this.position, response.wire);
    this.position = position;
    if (events === null) return;
    if (events.length > 0 || response.wire.initial) this.subscriber.received(response, events);
    else if (this.hasProgress) this.reportProgress(response.header, false);
  }

  /** Everything up to `revision` was delivered. `requested`: this answers a progress request. */
  mark(header: Header, revision: number, requested: boolean): void {
    this.position = afterMark(this.position, revision);
    if (requested && this.progress === 'requested') this.progress = 'due';
    if (this.progress !== 'due' || !this.hasProgress) return;
    this.progress = 'none';
    this.reportProgress(header, true);
  }

  private get hasProgress(): boolean {
    const { upTo, initial } = this.position;
    return upTo !== null && initial === null && upTo >= this.progressFrom;
  }

  /**
   * [safety] Reports its own position, which never goes back. This member may be behind the previous one, and a client
   * that resumed from the member's revision would see old events again.
   */
  private reportProgress(header: Header, requested: boolean): void {
    this.subscriber.progress(header, this.position.upTo ?? 0, requested);
  }

  connected(member: string): void {
    this.subscriber.connected(member);
    if (this.progress !== 'none') this.stream?.requestProgress();
  }

  disconnected(reason: string): void {
    this.subscriber.disconnected(reason);
  }
}

/* ---- the resume position ---------------------------------------------------------------------------------------- */

/** Where a watcher resumes. It advances only by whole revisions and progress marks, never inside a revision. */
interface ResumePosition {
  /** Everything up to this revision was received; null before a member has accepted the watcher. */
  readonly upTo: number | null;
  /** The rest of the initial state, still to be received: after this key, at this revision. */
  readonly initial: { readonly revision: number; readonly after: Uint8Array } | null;
  /** Fragments of an incomplete response. */
  readonly parts: readonly WatchEvent[];
}

const firstPosition: ResumePosition = { upTo: null, initial: null, parts: [] };

/** The create request that resumes without a gap or a repeat. */
function resume(create: WatchCreate, position: ResumePosition, watch_id: number, seen_index: number): WatchCreate {
  // `after_index`: the watch must start after the writes and compactions that this client has already seen.
  if (position.upTo === null) return { ...create, watch_id, after_index: seen_index };
  if (position.initial !== null) {
    const { revision, after } = position.initial;
    return { ...create, watch_id, start_revision: revision, initial_after: after };
  }
  return { ...create, watch_id, initial_state: false, start_revision: position.upTo + 1 };
}

/** The position after a member accepted the watcher at `revision`. Fragments received before are dropped. */
function afterCreated(create: WatchCreate, position: ResumePosition, revision: number): ResumePosition {
  if (position.upTo !== null) return { ...position, parts: [] };
  const start = create.start_revision === 0 ? revision : create.start_revision;
  if (create.initial_state)
    return { upTo: start, initial: { revision: start, after: create.initial_after }, parts: [] };
  return { upTo: create.start_revision === 0 ? revision : start - 1, initial: null, parts: [] };
}

/** The position after the member reported that everything up to `revision` was delivered. */
const afterMark = (position: ResumePosition, revision: number): ResumePosition =>
  position.upTo === null || position.initial !== null || revision <= position.upTo
    ? position
    : after(revision, position.parts);

const NONE: readonly WatchEvent[] = [];

/** The last position made. The watchers of a stream mostly reach the same one, and share the object. */
let latest: ResumePosition = { upTo: 0, initial: null, parts: NONE };

function after(revision: number, parts: readonly WatchEvent[]): ResumePosition {
  if (parts.length > 0) return { upTo: revision, initial: null, parts };
  if (latest.upTo !== revision) latest = { upTo: revision, initial: null, parts: NONE };
  return latest;
}

/** The position after a response, and its complete events; null while more fragments are to come. */
function afterResponse(
  position: ResumePosition,
  response: WireResponse,
): { readonly position: ResumePosition; readonly events: readonly WatchEvent[] | null } {
  if (response.initial) {
    const last = response.events.at(-1)?.event.kv.key ?? position.initial?.after ?? new Uint8Array(0);
    const initial = response.more ? { revision: response.revision, after: last } : null;
    return { position: { upTo: response.revision, initial, parts: [] }, events: response.events };
  }
  // Fast path: most responses are not fragmented, and may go to very many watchers.
  if (position.parts.length === 0 && !response.fragment) {
    return { position: afterMark(position, response.revision), events: response.events };
  }
  const events = [...position.parts, ...response.events];
  if (response.fragment) return { position: { ...position, parts: events }, events: null };
  return { position: afterMark({ ...position, parts: [] }, response.revision), events };
}
