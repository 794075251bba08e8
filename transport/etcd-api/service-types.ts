/** The types of services and their calls, shared by gRPC and JSON over HTTP. */
import type { QuorateError } from '../../common/api/errors.js';
import type { Principal } from '../../common/api/principal.js';
import type { Connection } from './connections.js';
import type { Message } from './schema.js';

export interface Caller {
  readonly principal: Principal;
  /** The time until the client's deadline; Infinity if it set none. */
  readonly remaining_ms: number;
  /** The client sent `hasleader`: the call must fail if the member has no leader. */
  readonly requireLeader: boolean;
  /** Aborts when the client has gone or no longer waits. */
  readonly signal: AbortSignal;
  readonly connection: Connection;
  /** Set once the call has led to a request, which is then logged in its place. */
  hasRequested?: boolean;
  /** Tells the client, in the response's metadata, how old a replica's answer may be. */
  reportAge?(age_ms: number): void;
}

/** The same call, made as another principal. */
export function callAs(principal: Principal, { remaining_ms, requireLeader, signal, connection }: Caller): Caller {
  return { principal, remaining_ms, requireLeader, signal, connection };
}

export interface Streaming extends Caller {
  /** Sends a message, which may be encoded already. After false, wait for `drained`. */
  send(message: Message | Uint8Array): boolean;
  /**
   * Sends one encoded message: `head`, then `items`, which each hold some items of its one repeated field. Each step
   * writes a part, and yields what `send` returns. Nothing else may be sent before the last step.
   */
  sendInSteps(head: Uint8Array, items: readonly Uint8Array[]): Iterable<boolean>;
  /** Nothing more is received until `resume`. */
  pause(): void;
  resume(): void;
  /** Ends the stream. Without an error, its status is OK. */
  end(error?: QuorateError): void;
}

/** What a method does with a stream. */
export interface StreamListener {
  received(message: never): void;
  /** The client takes messages again. */
  drained(): void;
  /** The client has closed its sending side. */
  finished(): void;
  /** The stream is over, for any reason. Called once, and last. */
  closed(): void;
}

/** Defaults for a listener that ignores these events. */
export const noopListener: Omit<StreamListener, 'received'> = {
  drained: () => undefined,
  finished: () => undefined,
  closed: () => undefined,
};

/** Calls `closing` before the listener learns that its stream is over. */
export const whenClosed = (listener: StreamListener, closing: () => void): StreamListener => ({
  ...listener,
  closed: () => {
    closing();
    listener.closed();
  },
});

export type UnaryMethod = (request: never, caller: Caller) => Promise<Message>;
export type StreamMethod = (streaming: Streaming) => StreamListener;

export interface Service {
  /** As the .proto files have it, with its package. */
  readonly name: string;
  readonly unary: Readonly<Record<string, UnaryMethod>>;
  readonly streams: Readonly<Record<string, StreamMethod>>;
}

type Wrap<Method> = (method: Method, name: string) => Method;

export const wrapMethods = (service: Service, unary: Wrap<UnaryMethod>, stream: Wrap<StreamMethod>): Service => ({
  ...service,
  unary: wrapEach(service.unary, unary),
  streams: wrapEach(service.streams, stream),
});

const wrapEach = <Method>(methods: Readonly<Record<string, Method>>, wrap: Wrap<Method>): Record<string, Method> =>
  Object.fromEntries(Object.entries(methods).map(([name, method]) => [name, wrap(method, name)]));
