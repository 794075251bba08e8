/**
 * The public `Watcher`. Its subscription (subscription.ts) receives the responses, and the program reads them in either
 * or both of two ways: through listeners, or through the async iterator, which reads a buffer (buffer.ts).
 *
 * A response is buffered unless there is a listener for data and no iterator. When the buffer is full, the subscription
 * leaves its stream. It resumes where it was once half of the buffer is read.
 */
import { isAnyError } from '../../common/base/realms.js';
import type { Header } from '../../common/api/store-types.js';
import { errorOf, QuorateError } from '../../common/api/errors.js';
import type { WatchCreate } from '../../common/api/watch-types.js';
import type { Principal } from '../../common/api/principal.js';
import { brandClass } from '../../common/base/copies.js';
import { checkFunction } from '../arguments/kinds.js';
import { checkChoice } from '../arguments/options.js';
import { onAbort } from '../connection/wait.js';
import { HIDDEN, type HiddenOptions, withHidden } from '../hidden.js';
import { closedClient } from '../connection/errors.js';
import type { ConnectionState } from '../connection/state.js';
import { toHeader, toWatchResponse } from '../convert/responses.js';
import { type Closing, disposable } from '../convert/disposable.js';
import type { ResponseHeader } from '../types.js';
import type { Watcher, WatcherEvents, WatchOptions, WatchResponse } from '../watch-types.js';
import { type BufferOwner, WatchBuffer } from './buffer.js';
import { type SubscribedStream, type SharedResponse, type Subscriber, Subscription } from './subscription.js';

/** Ends a watch whose next revision was compacted. Read the state again, and watch from `compactRevision` or later. */
export class CompactedWatchError extends QuorateError {
  static {
    brandClass(this, 'CompactedWatchError');
  }

  constructor(readonly compactRevision: number) {
    const { code, message } = errorOf('Compacted');
    super(code, message);
  }
}

export const orPolling = (options: WatchOptions): WatchOptions => withHidden(options, { canPoll: true });

interface WatcherParts {
  readonly create: WatchCreate;
  /** Gives the stream that the subscription joins, at the start and after each pause. */
  readonly takeStream: () => SubscribedStream;
  readonly connection: ConnectionState;
  readonly principal: Principal;
  /** Transforms responses for the caller, as a namespace does. */
  readonly transform: ((response: WatchResponse) => WatchResponse) | undefined;
}

const DATA_EVENTS = ['response', 'put', 'delete'] as const;
const EVENTS: readonly (keyof WatcherEvents)[] = [...DATA_EVENTS, 'connected', 'disconnected', 'error', 'end'];

/** Passes a subscription's responses to the listeners, or buffers them for the iterator. */
class WatcherState implements Subscriber, BufferOwner {
  readonly buffer: WatchBuffer;
  /** One of the `DATA_EVENTS` events has a listener. */
  private hasDataListener = false;
  /** The fragments received so far of a response that the member has split. */
  private fragments: WatchResponse[] | null = null;
  /** The program has asked for the iterator. */
  isIterated = false;
  /** Detached while the buffer is full. */
  readonly subscription: Subscription;
  isEnded = false;
  readonly emitter: Emitter<WatcherEvents> = createEmitter();
  private readonly acceptance = Promise.withResolvers<ResponseHeader>();
  /** Resolves when a member has first accepted the watcher. */
  readonly accepted = this.acceptance.promise;
  /** Stops listening to the caller's abort signal. */
  unhook: (() => void) | undefined;
  private readonly transform: WatcherParts['transform'];

  constructor({ create, takeStream, connection, principal, transform }: WatcherParts) {
    this.transform = transform;
    this.subscription = new Subscription(this, create, takeStream, connection, principal);
    this.buffer = new WatchBuffer(connection.watch_buffer_bytes, this);
    // A caller that does not await it gets the failure from the iterator or the `error` event.
    this.accepted.catch(() => undefined);
  }

  /* ---- called by the subscription ---- */

  created(header: Header, revision: number): void {
    this.acceptance.resolve(toHeader({ ...header, revision }));
  }

  fragment({ header, wire }: SharedResponse): void {
    this.fragments ??= [];
    this.fragments.push(toWatchResponse(header, wire));
  }

  dropFragments(): void {
    this.fragments = null;
  }

  received({ header, wire }: SharedResponse): void {
    const { fragments } = this;
    const last = toWatchResponse(header, wire);
    const whole = fragments === null ? last : { ...last, events: [...fragments, last].flatMap(({ events }) => events) };
    this.fragments = null;
    this.deliver(whole);
  }

  progress(header: Header, revision: number): void {
    this.deliver({ header: toHeader({ ...header, revision }), events: [], initial: false });
  }

  connected(member: string): void {
    this.emitter.emit('connected', member);
  }

  disconnected(reason: string): void {
    this.emitter.emit('disconnected', reason);
  }

  ended(error: Error | null): void {
    this.isEnded = true;
    this.unhook?.();
    this.acceptance.reject(error ?? errorOf('WatchCanceled'));
    this.buffer.end(error);
    if (error !== null) this.emitter.emit('error', error);
    this.emitter.emit('end');
  }

  private deliver(whole: WatchResponse): void {
    const response = this.transform === undefined ? whole : this.transform(whole);
    if (this.hasDataListener) {
      emitResponse(this.emitter, response);
      if (!this.isIterated) {
        this.buffer.delivered = response.header.revision;
        return;
      }
    }
    this.buffer.add(response);
    if (this.buffer.isFull) this.subscription.detach({ paused: true });
  }

  /* ---- called by the buffer and the public watcher ---- */

  taken(): void {
    if (this.buffer.isHalfEmpty) this.subscription.attach();
  }

  left(): void {
    this.subscription.end(null);
  }

  listenersChanged(): void {
    this.hasDataListener = this.emitter.hasListener(DATA_EVENTS);
    // Emit the responses that were buffered before there was a listener.
    while (this.hasDataListener && !this.isIterated) {
      const held = this.buffer.take();
      if (held === undefined) return;
      emitResponse(this.emitter, held);
    }
  }
}

function emitResponse(emitter: Emitter<WatcherEvents>, response: WatchResponse): void {
  emitter.emit('response', response);
  for (const event of response.events) emitter.emit(event.type, event);
}

export function createWatcher(parts: WatcherParts, options: WatchOptions): Watcher {
  const { signal } = options;
  const { lifecycle, clock } = parts.connection;
  const state = new WatcherState(parts);
  state.subscription.canPoll = (options as HiddenOptions)[HIDDEN]?.canPoll === true;
  const abort = (): void => {
    const error = lifecycle.isClosed ? (lifecycle.closedBy ?? closedClient()) : null;
    state.subscription.end(error);
  };
  if (lifecycle.isClosed || signal?.aborted === true) {
    // Later, so that the caller can add its listeners first.
    clock.soon(abort);
  } else {
    if (signal !== undefined) state.unhook = onAbort(signal, abort);
    state.subscription.attach();
  }
  return createPublicWatcher(state);
}

function createPublicWatcher(state: WatcherState): Watcher {
  const { buffer, emitter, subscription } = state;
  const cancel = async (): Promise<void> => subscription.end(null);
  const methods: Omit<Watcher, keyof Closing> = {
    created: state.accepted,
    get revision() {
      const { upTo, initial } = subscription.position;
      // Heartbeats advance the subscription without a response. That counts once the program has read everything.
      const hasReadAll = buffer.isEmpty && initial === null;
      return hasReadAll ? Math.max(buffer.delivered, upTo ?? 0) : buffer.delivered;
    },
    on: (event, listener) => {
      checkChoice('the event of a watcher', event, EVENTS);
      checkFunction('the listener of a watcher', listener);
      emitter.on(event, listener);
      state.listenersChanged();
      return watcher;
    },
    off: (event, listener) => {
      emitter.off(event, listener);
      state.listenersChanged();
      return watcher;
    },
    requestProgress: async () => {
      if (state.isEnded) throw errorOf('WatchCanceled');
      subscription.requestProgress();
    },
    cancel,
    [Symbol.asyncIterator]: () => {
      state.isIterated = true;
      return buffer;
    },
  };
  const watcher = disposable(methods, cancel);
  return watcher;
}

/** A minimal event emitter. Node's is not used, because browsers watch too. */
interface Emitter<Events> {
  on<E extends keyof Events>(event: E, listener: Events[E]): void;
  off<E extends keyof Events>(event: E, listener: Events[E]): void;
  emit<E extends keyof Events>(
    event: E,
    ...given: Events[E] extends (...all: infer Given) => void ? Given : never
  ): void;
  /** Whether any of the events has a listener. */
  hasListener(events: readonly (keyof Events)[]): boolean;
}

function createEmitter<Events>(): Emitter<Events> {
  const listeners = new Map<keyof Events, Set<Events[keyof Events]>>();
  return {
    on: (event, listener) => {
      listeners.getOrInsertComputed(event, () => new Set()).add(listener);
    },
    off: (event, listener) => void listeners.get(event)?.delete(listener),
    emit: (event, ...given) => {
      const all = [...(listeners.get(event) ?? [])] as unknown as ((...all: typeof given) => void)[];
      for (const listener of all) listener(...given);
    },
    hasListener: (events) => listeners.size > 0 && events.some((event) => (listeners.get(event)?.size ?? 0) > 0),
  };
}

/** The watcher's revision was compacted, so the state must be read again. */
export const isCompacted = (error: unknown): boolean => isAnyError(error) && 'compactRevision' in error;
