/**
 * What members have promised about leases, held against the committed log. A lease must not expire before its last
 * acknowledged renewal allows. That must hold whenever the leader changes, so it is not enough to wait for an expiry:
 * the log must never hold a checkpoint from which a next leader would end the lease early.
 */
import type { Lease } from '../../../common/api/leases.js';
import { must } from './failure.js';

/** A lease from its grant to its end. Its id may be granted again. */
interface Life {
  lease: Lease;
  readonly granted_ms: number;
  /** The TTL counts from here: the grant, or the arrival of the last renewal that was acknowledged. */
  renewed_ms: number;
  /** Infinity while it lives. */
  ended_ms: number;
  expired: boolean;
}

/** Members round their deadlines to milliseconds. */
const ROUNDING_MS = 1;

export class LeasePromises {
  readonly #lives = new Map<bigint, Life[]>();
  readonly #living = new Map<bigint, Life>();
  /** The rate of the fastest clock so far. */
  #drift = 1;

  constructor(private readonly now_ms: () => number) {}

  allowDrift(rate: number): void {
    this.#drift = Math.max(this.#drift, rate);
  }

  /** The leases after the next committed command, and whether that is an expiry. */
  applied(leases: ReadonlyMap<bigint, Lease>, expired: boolean): void {
    for (const [id, life] of this.#living) {
      if (leases.has(id)) continue;
      this.#living.delete(id);
      life.ended_ms = this.now_ms();
      life.expired = expired;
      this.#judge(life);
    }
    for (const lease of leases.values()) {
      const life = this.#living.get(lease.id) ?? this.#begin(lease);
      if (life.lease === lease) continue;
      life.lease = lease;
      this.#judge(life);
    }
  }

  /** A renewal that was asked at `asked_ms` is acknowledged now. */
  renewed(id: bigint, ttl_ms: number, asked_ms: number): void {
    const [life, other] = this.#livesSince(id, asked_ms);
    must(life !== undefined, 'a lease that is over is not renewed', { id, asked_ms, lives: this.#lives.get(id) });
    // The id was granted again meanwhile, so the response may be about either lease.
    if (other !== undefined) return;
    must(ttl_ms === life.lease.ttl_ms, "a renewal is for the lease's TTL", { ttl_ms, life });
    life.renewed_ms = Math.max(life.renewed_ms, asked_ms);
    this.#judge(life);
  }

  /** Until when members have promised the lease. */
  promisedUntil_ms(id: bigint): number {
    const life = this.#lives.get(id)?.at(-1);
    return life === undefined ? 0 : life.renewed_ms + life.lease.ttl_ms;
  }

  /** A response says now whether the lease exists. That must have been so at some time since it was asked. */
  reported(id: bigint, exists: boolean, asked_ms: number): void {
    const hasLivedThroughout = (this.#living.get(id)?.granted_ms ?? Infinity) < asked_ms;
    const isPossible = exists ? this.#livesSince(id, asked_ms).length > 0 : !hasLivedThroughout;
    must(isPossible, 'a lease is reported as it is', { id, exists, asked_ms, lives: this.#lives.get(id) });
  }

  #livesSince(id: bigint, since_ms: number): readonly Life[] {
    return (this.#lives.get(id) ?? []).filter(({ ended_ms }) => ended_ms >= since_ms);
  }

  #begin(lease: Lease): Life {
    const now_ms = this.now_ms();
    const life = { lease, granted_ms: now_ms, renewed_ms: now_ms, ended_ms: Infinity, expired: false };
    this.#lives.set(lease.id, [...(this.#lives.get(lease.id) ?? []), life]);
    this.#living.set(lease.id, life);
    return life;
  }

  #judge(life: Life): void {
    const { ttl_ms, remaining_ms } = life.lease;
    const now_ms = this.now_ms();
    const promised_ms = life.renewed_ms + ttl_ms / this.#drift - ROUNDING_MS;
    const facts = { ...life, promised_ms, now_ms };
    const isRevoked = life.ended_ms !== Infinity && !life.expired;
    // A leader that began now would count down from the checkpoint.
    const end_ms = life.expired ? life.ended_ms : now_ms + (remaining_ms || ttl_ms);
    must(isRevoked || end_ms >= promised_ms, 'a lease is not over before its time', facts);
  }
}
