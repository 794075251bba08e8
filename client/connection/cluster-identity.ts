/**
 * The id of the cluster that a client belongs to. Two clusters may serve under one name, for example after a restore.
 * [safety] The first response fixes the id. Every later request names it, so that the other cluster rejects the
 * request.
 */
import type { QuorateError } from '../../common/api/errors.js';
import type { ClusterId } from '../../common/raft-types.js';
import { formatClusterId, headerNames } from '../../transport/wire/codec.js';

/** Longer than an election takes: a cluster that is only without a leader is waited for. */
const REPLACED_AFTER_MS = 3_000;

export class ClusterIdentity {
  #id: bigint | null = null;
  #header = '';
  /** When another cluster first and last rejected a request, since ours last responded. */
  #rejections: { readonly first_ms: number; readonly last_ms: number } | null = null;
  #objection: QuorateError | undefined;

  /** Null before the first response. */
  get id(): bigint | null {
    return this.#id;
  }

  /** The id as the value of the header `Quorate-Cluster-Id`, or empty. */
  get header(): string {
    return this.#header;
  }

  /** Why the client must not follow the cluster that has last rejected a request, if it must not. */
  get objection(): QuorateError | undefined {
    return this.#objection;
  }

  /** Adopts this id unless the client has one already. Returns whether it is the id of the client's cluster. */
  pin(id: ClusterId): boolean {
    if (this.#id === null) {
      this.#id = id;
      this.#header = formatClusterId(id);
    }
    return this.#id === id;
  }

  /** Names the cluster in the headers of a request, if it is known. */
  addTo(headers: Map<string, string>): void {
    if (this.#header !== '') headers.set(headerNames.clusterId, this.#header);
  }

  /** The client's cluster has responded. */
  noteResponse(): void {
    this.#rejections = null;
  }

  /** Another cluster has received a request that was meant for the client's. */
  noteRejection(now_ms: number, objection: QuorateError | undefined): void {
    this.#objection = objection;
    this.#rejections = { first_ms: this.#rejections?.first_ms ?? now_ms, last_ms: now_ms };
  }

  /** The calls have failed for these rejections, and the client stays with its cluster. */
  forgetRejections(): void {
    this.#rejections = null;
  }

  /** Whether only another cluster has responded for a long time, and has also done so recently. */
  isReplaced(now_ms: number): boolean {
    if (this.#rejections === null) return false;
    const { first_ms, last_ms } = this.#rejections;
    return now_ms - first_ms >= REPLACED_AFTER_MS && now_ms - last_ms < REPLACED_AFTER_MS;
  }

  /** The next response sets the id again. */
  forget(): void {
    this.#id = null;
    this.#header = '';
    this.#rejections = null;
  }
}
