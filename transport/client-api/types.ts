/** The types through which an adapter (NATS or memory) hands messages to the request handler. */
import type { Clock } from '../../common/base/clock.js';
import type { Principal } from '../../common/api/principal.js';
import type { RequestQueue } from '../../common/overload/request-queue.js';
import type { Term } from '../../common/raft-types.js';
import type { ClientApiHandlers } from '../ports/client-api.js';
import type { Endpoint } from '../subjects.js';
import type { MessageBudgets } from '../held-messages.js';
import type { EndpointTally } from './metrics.js';

/** A message from a client, and the means to reply to it. */
export interface RequestMessage {
  /** The message came through an import between accounts, or NATS has recently denied a response to such an inbox. */
  readonly mayGetOneResponse?: boolean;
  readonly endpoint: Endpoint;
  /** The leadership term of the subscription that received it; null for endpoints that any member serves. */
  readonly term: Term | null;
  readonly body: Uint8Array;
  /** For a message on a NATS user's subject: that user, or anonymous if NATS does not vouch for the name. */
  readonly sender?: Principal | undefined;
  /** The header's value, '' when there is none. */
  header(name: string): string;
  /**
   * Publishes a message to the client, with the subject of `session` as its reply subject. False if it was not sent.
   */
  readonly reply: (body: Uint8Array, headers: ReadonlyMap<string, string>, session?: string) => boolean;
  /** Whether this is NATS's own report that a message with this reply subject had no subscriber. */
  isNoResponders?(): boolean;
  /** Identifies the client's connection, if the adapter knows it. */
  readonly inbox?: string;
  /** The message has no reply subject. */
  readonly isPublished?: boolean;
  /** The endpoint's counters for `$SRV.STATS`. */
  readonly tally?: EndpointTally | undefined;
  /** For adapters that subscribe to each session separately. */
  listen?(session: string): void;
  unlisten?(session: string): void;
}

/** A message to the subject of a session. */
export type SessionMessage = Omit<RequestMessage, 'endpoint' | 'term' | 'tally' | 'sender'>;

export interface RequestHandlerOptions {
  readonly handlers: ClientApiHandlers;
  readonly clock: Clock;
  /** By default the handler has its own. */
  readonly queue?: RequestQueue;
  readonly request_bytes_max: number;
  /** By default the handler has its own. */
  readonly budgets?: MessageBudgets | undefined;
  readonly isMemoryScarce?: (() => boolean) | undefined;
  /** Makes a session name. It must be unguessable, because knowing it is enough to end the session. */
  sessionName(): string;
  /**
   * Publishes to a subject that Quorate does not use, with the session as the reply subject. So the session gets "no
   * responders" unless there is a foreign subscriber. False if nothing was sent.
   */
  probeUnused?(session: string): boolean;
  /** The id of the NATS server; undefined while disconnected. */
  serverId?(): string | undefined;
  /** The server's `max_payload`; 0 while disconnected. */
  maxPayload(): number;
  /** Bytes that were sent and have not passed the server. */
  unsentBytes(): number;
}
