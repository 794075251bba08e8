/** An in-process stand-in for NATS, with a delivery policy that can misbehave as NATS can. */
import type { Clock } from '../../common/base/clock.js';
import { limits } from '../../common/limits.js';
import type { ServingMember } from '../ports/client-api.js';
import { type Channel, type JoinRoute, splitUserSubject } from '../subjects.js';

/** One message between two parties, each by its name. */
export interface MemoryMessage {
  /** A member's name, a client's name, or `server` (its answer when nobody serves a subject). */
  readonly from: string;
  readonly to: string;
  readonly channel: Channel | 'addresses' | 'hashes' | 'backups' | JoinRoute | 'request' | 'answer' | 'door';
  readonly bytes: Uint8Array;
}

/** Delivers a message at once, later, twice, in another order, or never. */
export interface MemoryPolicy {
  schedule(message: MemoryMessage, deliver: () => void): void;
}

export interface MemoryNetworkOptions {
  readonly clock: Clock;
  /** Default: everything arrives, in order, in a later turn of the loop. */
  readonly policy?: MemoryPolicy;
  readonly max_payload?: number;
  readonly request_bytes_max?: number;
  readonly silence_ms?: number;
}

/** A request on its way, and how answers get back. */
export interface MemoryRequest {
  readonly subject: string;
  readonly body: Uint8Array;
  readonly headers: ReadonlyMap<string, string>;
  /** `replyTo`: the answer's own reply subject, and the callback for an answer without a receiver. */
  reply(from: string, body: Uint8Array, headers: ReadonlyMap<string, string>, replyTo?: ReplyTarget): void;
}

interface ReplyTarget {
  readonly subject: string;
  gone(): void;
}

interface Subscription {
  readonly subject: string;
  readonly group: string;
  readonly name: string;
  receive(request: MemoryRequest): void;
}

export class MemoryNetwork {
  readonly max_payload: number;
  readonly request_bytes_max: number;
  readonly silence_ms: number;
  /** The cluster name and id of each client API that is serving. */
  readonly serving = new Map<object, ServingMember & { readonly name: string }>();
  private readonly policy: MemoryPolicy;
  private readonly receivers = new Map<string, { readonly name: string; receive(bytes: Uint8Array): void }>();
  private readonly names = new Map<string, string>();
  private readonly bySubject = new Map<string, Set<Subscription>>();
  private turn = 0;

  constructor(options: MemoryNetworkOptions) {
    const { clock } = options;
    this.policy = options.policy ?? { schedule: (_message, deliver) => clock.soon(deliver) };
    this.max_payload = options.max_payload ?? 4 * 1024 * 1024;
    this.request_bytes_max = options.request_bytes_max ?? limits.request_bytes_max;
    this.silence_ms = options.silence_ms ?? limits.tick_ms * limits.election_ticks;
  }

  schedule(message: MemoryMessage, deliver: () => void): void {
    this.policy.schedule(message, deliver);
  }

  /* ---- peers --------------------------------------------------------------------------------------------------- */

  /** Receives messages to `address`. A restarted member replaces its old listener, and gets the messages in flight. */
  listen(address: string, name: string, receive: (bytes: Uint8Array) => void): () => void {
    const receiver = { name, receive };
    this.receivers.set(address, receiver);
    this.names.set(address, name);
    return () => {
      if (this.receivers.get(address) === receiver) this.receivers.delete(address);
    };
  }

  /** If nobody listens at `address`, `unheard` is called instead, where NATS would answer "no responders". */
  send(
    from: string,
    address: string,
    channel: MemoryMessage['channel'],
    bytes: Uint8Array,
    unheard?: () => void,
  ): void {
    if (unheard !== undefined && !this.receivers.has(address)) return unheard();
    const to = this.names.get(address) ?? address;
    this.schedule({ from, to, channel, bytes }, () => this.receivers.get(address)?.receive(bytes));
  }

  /** Sends to every address below `subject`, except the sender's `own`. */
  broadcast(from: string, subject: string, own: string, channel: JoinRoute, bytes: Uint8Array): void {
    for (const address of this.receivers.keys()) {
      if (address.startsWith(`${subject}.`) && address !== own) this.send(from, address, channel, bytes);
    }
  }

  /* ---- requests ------------------------------------------------------------------------------------------------ */

  subscribe(subscription: Subscription): () => void {
    const { subject } = subscription;
    const subscriptions = this.bySubject.getOrInsertComputed(subject, () => new Set()).add(subscription);
    return () => {
      const wasSubscribed = subscriptions.delete(subscription);
      if (wasSubscribed && subscriptions.size === 0) this.bySubject.delete(subject);
    };
  }

  /** One member of each queue group receives the request. Returns false if there is no receiver. */
  request(from: string, request: MemoryRequest): boolean {
    const subscriptions = this.bySubject.get(splitUserSubject(request.subject)?.subject ?? request.subject) ?? [];
    const groups = Map.groupBy(subscriptions, ({ group }) => group);
    for (const group of groups.values()) {
      const chosen = group[this.turn % group.length] as Subscription;
      this.turn++;
      const message: MemoryMessage = { from, to: chosen.name, channel: 'request', bytes: request.body };
      this.schedule(message, () => chosen.receive(request));
    }
    return groups.size > 0;
  }
}
