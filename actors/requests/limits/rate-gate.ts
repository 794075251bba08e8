/**
 * Holds back the requests that exceed a rate, and rejects those that have waited too long. A rejection waits too,
 * because a client that is rejected at once sends its next request at once.
 *
 * A *meter* is the token bucket of one rate for one user or prefix (machines/limits/meter.ts). A request passes once
 * all its meters have tokens, and no earlier request waits for one of them.
 */
import { endOf } from '../../../common/api/deadline.js';
import { txnBytes } from '../../../common/api/sizes.js';
import { toName } from '../../../common/api/ranges.js';
import { setNewest } from '../../../common/base/set-newest.js';
import { declarationOf } from '../../../common/operations/registry.js';
import { type Costs, costsOf } from '../../../machines/limits/costs.js';
import type { Meter } from '../../../machines/limits/meter.js';
import type { PendingRequest } from '../../../transport/ports/client-api.js';
import type { NodePorts } from '../../shared/ports.js';
import type { Rates } from '../../shared/services/rates.js';
import { reserve, settle } from '../../shared/services/charges.js';
import { newTally } from '../../../common/api/cost.js';

/** The longest wait. */
const WAIT_MS = 900;
/** A request waits for at most this share of its timeout, which leaves time for the response. */
const SHARE_OF_TIMEOUT = 0.75;
/** The interval at which waiting requests are tried again. */
const CHECK_MS = 25;
/** How many groups with a rejected write are remembered. */
const GROUPS_MAX = 4_096;
/** The size of the requests that may wait for one meter. */
const WAITING_BYTES_MAX = 4 * 1024 * 1024;
/** About the memory that an empty request or operation takes. */
const OVERHEAD_BYTES = 256;

/** The two ways in which a request leaves the gate. The requests of one message share them. */
export interface Exits {
  admit(requests: readonly PendingRequest[]): void;
  reject(pending: PendingRequest, meter: Meter): void;
}

interface Waiter {
  readonly pending: PendingRequest;
  readonly costs: Costs;
  readonly exits: Exits;
  readonly lane: string | null;
  /** The meter that first held the request back. Its `waiting_bytes` include `bytes`. */
  readonly heldBy: Meter;
  readonly bytes: number;
  /** The time at which the request is rejected if it still waits. */
  readonly end_ms: number;
}

/** A lane is the requests of one client that must keep their order. Null if the request may pass others. */
function laneOf({ batch, principal }: PendingRequest): string | null {
  if (!batch?.orderedBy) return null;
  return toName(batch.orderedBy) + (principal.type === 'user' ? principal.name : '');
}

/**
 * A client repeats the rejected writes of a *group* (client/connection/send/ordered-writes.ts). So that none is passed,
 * the later writes of its group are rejected too, also those that were still on their way.
 */
class RejectedGroups {
  /** The rejected write with the lowest number in each group. */
  readonly #first = new Map<string, { readonly number: number; readonly meter: Meter }>();

  note(pending: PendingRequest, meter: Meter): void {
    const group = groupOf(pending);
    if (group === null || pending.id === null) return;
    // A write that finds no space to wait is rejected before the earlier writes, which still wait.
    if (this.meterBefore(pending) !== undefined) return;
    setNewest(this.#first, group, { number: pending.id.number, meter }, GROUPS_MAX);
  }

  /** The meter that has rejected an earlier write of the request's group. */
  meterBefore(pending: PendingRequest): Meter | undefined {
    const group = groupOf(pending);
    const first = group === null ? undefined : this.#first.get(group);
    return first !== undefined && first.number < (pending.id?.number ?? 0) ? first.meter : undefined;
  }
}

function groupOf({ group, id }: PendingRequest): string | null {
  return group === undefined || id === null ? null : `${toName(id.client)}${group}`;
}

export class RateGate {
  /** Oldest first. */
  #waiters: Waiter[] = [];
  /** The meters that a request waits for. No later request may take their tokens first. */
  readonly #blocked = new Set<Meter>();
  /** The lanes that have a waiter, each with the meter that holds it back. */
  readonly #lanes = new Map<string, Meter>();
  readonly #rejectedGroups = new RejectedGroups();
  #timer: unknown = null;
  /** A check is already requested ahead of the timer. */
  #checksSoon = false;

  /** `requestCheck` must lead to a call of `check`. */
  constructor(
    private readonly ports: Pick<NodePorts, 'clock' | 'kv'>,
    private readonly rates: Rates,
    private readonly requestCheck: () => void,
  ) {}

  get isActive(): boolean {
    return !this.rates.meters.isEmpty || this.#waiters.length > 0;
  }

  /** Whether the request may be admitted now. Otherwise it will take one of the exits. */
  pass(pending: PendingRequest, exits: Exits, now_ms: number): boolean {
    const { op, body } = pending.request;
    const operation = pending.principal.type === 'member' ? null : declarationOf(op).keys.chargedAs(body);
    if (operation === null) return true;
    const rejectedBy = this.#rejectedGroups.meterBefore(pending);
    if (rejectedBy !== undefined) {
      exits.reject(pending, rejectedBy);
      return false;
    }
    const costs = costsOf(this.rates.meters, this.ports.kv, pending.principal, operation, now_ms);
    const heldBy = this.#blockingMeter(costs, this.#lanes.size === 0 ? null : laneOf(pending), now_ms);
    if (heldBy === undefined) {
      this.#charge(pending, costs, now_ms);
      return true;
    }
    const bytes = txnBytes({ compare: [], success: [operation], failure: [] }, OVERHEAD_BYTES);
    if (heldBy.waiting_bytes >= WAITING_BYTES_MAX) {
      this.#rejectedGroups.note(pending, heldBy);
      exits.reject(pending, heldBy);
      return false;
    }
    heldBy.waiting_bytes += bytes;
    pending.trace?.enter('rate_limit', now_ms);
    const end_ms = now_ms + Math.min(WAIT_MS, SHARE_OF_TIMEOUT * (endOf(pending, now_ms) - now_ms));
    this.#addWaiter({ pending, costs, exits, lane: laneOf(pending), heldBy, bytes, end_ms }, heldBy);
    pending.batch?.held(pending.request);
    // The write gives up its place in the write line, so that one user's limit does not block other users' writes.
    if (pending.stage?.name === 'prepared') pending.stage.place.leave();
    return false;
  }

  /** Admits or rejects the requests whose wait is over. `admitsAll` is set while the member is shutting down. */
  check({ admitsAll }: { readonly admitsAll: boolean }): void {
    const now_ms = this.ports.clock.now_ms();
    const waiters = this.#waiters;
    this.clear();
    for (const waiter of waiters) {
      const { pending, costs, exits, lane } = waiter;
      const rejectedBy = this.#rejectedGroups.meterBefore(pending);
      const blocker = rejectedBy ?? (admitsAll ? undefined : this.#blockingMeter(costs, lane, now_ms));
      if (blocker !== undefined && rejectedBy === undefined && now_ms < waiter.end_ms) {
        this.#addWaiter(waiter, blocker);
        continue;
      }
      waiter.heldBy.waiting_bytes -= waiter.bytes;
      pending.trace?.enter('queue', now_ms);
      pending.stage = undefined;
      if (blocker !== undefined) {
        this.#rejectedGroups.note(pending, blocker);
        exits.reject(pending, blocker);
        continue;
      }
      this.#charge(pending, costs, now_ms);
      exits.admit([pending]);
    }
  }

  /** Forgets all waiters. */
  clear(): void {
    if (this.#timer !== null) this.ports.clock.clearTimeout(this.#timer);
    this.#timer = null;
    this.#checksSoon = false;
    this.#waiters = [];
    this.#blocked.clear();
    this.#lanes.clear();
  }

  #addWaiter(waiter: Waiter, blocker: Meter): void {
    this.#waiters.push(waiter);
    this.#blocked.add(blocker);
    if (waiter.lane !== null) this.#lanes.set(waiter.lane, blocker);
    this.#timer ??= this.ports.clock.setTimeout(this.requestCheck, CHECK_MS);
  }

  /** The meter that a request must wait for, or that an earlier request of its lane waits for. */
  #blockingMeter(costs: Costs, lane: string | null, now_ms: number): Meter | undefined {
    if (lane !== null && this.#lanes.has(lane)) return this.#lanes.get(lane);
    for (const meter of costs.keys()) {
      if (this.#blocked.has(meter) || !meter.hasTokens(now_ms)) return meter;
    }
    return undefined;
  }

  /** Takes the request's tokens. The estimate of its bytes is corrected after its response. */
  #charge(pending: PendingRequest, costs: Costs, now_ms: number): void {
    const reservations = reserve(costs, now_ms);
    if (reservations.size === 0) return;
    const { rules } = this.rates.meters;
    const tally = pending.tally ?? newTally();
    pending.tally = tally;
    pending.afterResponse = (answer) => {
      settle(rules, reservations, answer, tally, this.ports.clock.now_ms());
      this.#checkIfFreed(reservations.keys());
    };
  }

  /** A read that has cost less than its estimate returns tokens, which may admit the next waiter. */
  #checkIfFreed(meters: Iterable<Meter>): void {
    if (this.#checksSoon || this.#blocked.size === 0) return;
    const now_ms = this.ports.clock.now_ms();
    this.#checksSoon = [...meters].some((meter) => this.#blocked.has(meter) && meter.hasTokens(now_ms));
    if (this.#checksSoon) this.ports.clock.soon(this.requestCheck);
  }
}
