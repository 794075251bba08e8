/**
 * Renews leases in the cluster's time on behalf of an endpoint's clients. Their own renewals follow the real clock, so
 * without this every session would end in the first `advance`.
 */
import type { KeepAlive, Leases } from '../../client/lease-types.js';
import { type Int64, toId } from '../../transport/etcd-api/int64.js';
import type { Message } from '../../transport/etcd-api/schema.js';
import { wrapMethods } from '../../transport/etcd-api/service-types.js';
import type { Service, Streaming, StreamMethod, UnaryMethod } from '../../transport/etcd-api/service-types.js';
import { realClock } from '../../server/system/clock.js';

/** Real time that a client gets after a grant to open its keep-alive stream. */
const OPEN_STREAM_MS = 150;
/** On a stream that is open already, Go's client and jetcd look for new leases only every 500 ms. */
const FIRST_RENEWAL_MS = 1_000;
/** Real time that a client gets to close a stream that it opened for a single renewal. */
const CLOSE_STREAM_MS = 25;

interface Kept {
  readonly keepAlive: KeepAlive;
  /** The streams that renew it, each with the last response that it got. */
  readonly streams: Map<Streaming, Message>;
  /** The test asked for it, so it is kept without a stream. */
  isOrdered: boolean;
}

const idOf = (message: Message): bigint => toId(message['ID'] as Int64);

export class KeptLeases {
  /** The leases that were granted at this endpoint. */
  readonly granted = new Set<bigint>();
  readonly #kept = new Map<bigint, Kept>();
  /** The open keep-alive streams, each with the real time of its first response. */
  readonly #streams = new Map<Streaming, number | null>();
  /** New leases whose client may be about to keep them alive. */
  readonly #recent = new Map<bigint, Pick<Streaming, 'connection'> & { readonly granted_ms: number }>();

  constructor(private readonly leases: Leases) {}

  /** Wraps a service so that its grants and keep-alive streams are followed. */
  follow(service: Service): Service {
    return wrapMethods(
      service,
      (method, name) => (name === 'LeaseGrant' ? this.#followGrants(method) : method),
      (method, name) => (name === 'LeaseKeepAlive' ? this.#followRenewals(method) : method),
    );
  }

  has(id: bigint): boolean {
    return this.#kept.has(id);
  }

  /** Stops waiting for the keep-alives of new leases whose clients have had the time to begin one. */
  forgetUnrenewed(): void {
    const now_ms = realClock.now_ms();
    const renewing = new Set([...this.#streams.keys()].map(({ connection }) => connection));
    for (const [id, { granted_ms, connection }] of this.#recent) {
      if (now_ms < granted_ms + (renewing.has(connection) ? FIRST_RENEWAL_MS : OPEN_STREAM_MS)) return;
      this.#recent.delete(id);
    }
  }

  /** Clients begin and end their keep-alives in the background, after the call that the test has made returned. */
  isUndecided(): boolean {
    if (this.#recent.size > 0) return true;
    const now_ms = realClock.now_ms();
    return this.#streams.values().some((first_ms) => first_ms !== null && now_ms < first_ms + CLOSE_STREAM_MS);
  }

  keep(id: bigint, ttl_ms: number): void {
    this.#start(id, ttl_ms).isOrdered = true;
  }

  /** The lease lasts for the rest of its TTL, unless a client renews it again. */
  abandon(id: bigint): void {
    this.#kept.get(id)?.keepAlive.stop();
    this.#kept.delete(id);
    this.#recent.delete(id);
  }

  /** Sends the TTL of 0 that ends a client's session, which it would otherwise get only with its next renewal. */
  reportLost(id: bigint): void {
    for (const [stream, last] of this.#kept.get(id)?.streams ?? []) stream.send({ ...last, TTL: 0 });
    this.abandon(id);
  }

  reportAllLost(): void {
    for (const id of this.#kept.keys()) this.reportLost(id);
  }

  #start(id: bigint, ttlMs: number): Kept {
    this.#recent.delete(id);
    const known = this.#kept.get(id);
    if (known !== undefined) return known;
    const kept: Kept = { keepAlive: this.leases.keepAlive(id, { ttlMs }), streams: new Map(), isOrdered: false };
    this.#kept.set(id, kept);
    void kept.keepAlive.lost.then(() => this.reportLost(id));
    return kept;
  }

  #followGrants(grant: UnaryMethod): UnaryMethod {
    return async (request, caller) => {
      const response = await grant(request, caller);
      const id = idOf(response);
      // A client may choose the id of a lease that it has just revoked.
      this.abandon(id);
      this.granted.add(id);
      this.#recent.set(id, { granted_ms: realClock.now_ms(), connection: caller.connection });
      return response;
    };
  }

  /** A stream that renews leases stays open through faults: once it is closed, no loss can be reported on it. */
  #followRenewals(open: StreamMethod): StreamMethod {
    return (stream) => {
      this.#streams.set(stream, null);
      const listener = open({
        ...stream,
        requireLeader: false,
        send: (response) => {
          this.#noteRenewal(stream, response as Message);
          return stream.send(response);
        },
        end: (error) => {
          const hasRenewed = typeof this.#streams.get(stream) === 'number';
          if (!hasRenewed || error?.code !== 'Unavailable') stream.end(error);
        },
      });
      const releasing = (event: 'finished' | 'closed') => () => {
        this.#release(stream);
        listener[event]();
      };
      return { ...listener, finished: releasing('finished'), closed: releasing('closed') };
    };
  }

  #noteRenewal(stream: Streaming, response: Message): void {
    const id = idOf(response);
    const ttl_ms = 1_000 * (response['TTL'] as number);
    this.#recent.delete(id);
    if (!this.#streams.has(stream)) return;
    this.#streams.set(stream, this.#streams.get(stream) ?? realClock.now_ms());
    if (ttl_ms > 0) this.#start(id, ttl_ms).streams.set(stream, response);
    else this.#kept.get(id)?.streams.delete(stream);
  }

  #release(stream: Streaming): void {
    this.#streams.delete(stream);
    for (const [id, { streams, isOrdered }] of this.#kept) {
      const wasRenewedHere = streams.delete(stream);
      if (wasRenewedHere && streams.size === 0 && !isOrdered) this.abandon(id);
    }
  }
}
