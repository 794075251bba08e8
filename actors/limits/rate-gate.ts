/**
 * Holds back the requests that exceed a rate, and refuses those that have waited too long. A refusal waits too, because
 * a client that is refused at once sends its next request at once.
 */
import { txnBytes } from '../../common/api/sizes.js';
import { toName } from '../../common/api/ranges.js';
import { type Costs, costsOf, countedAs } from '../../machines/limits/costs.js';
import type { Meter } from '../../machines/limits/meter.js';
import type { PendingRequest } from '../../transport/ports/client-api.js';
import type { NodePorts } from '../ports.js';
import type { Rates } from './rates.js';
import { type Reservation, reserve, settle } from './read-bytes.js';

/** Clients of version 0.1.0 send a request again after one second. */
const WAIT_MS = 900;
/** The rest of a short timeout is for the answer. */
const SHARE_OF_TIMEOUT = 0.75;
const CHECK_MS = 25;
const WAITING_BYTES_MAX = 4 * 1024 * 1024;
/** About the memory that an empty request or operation takes. */
const OVERHEAD_BYTES = 256;

/** What becomes of the requests of one message. */
export interface Exits {
  admit(requests: readonly PendingRequest[]): void;
  refuse(pending: PendingRequest, meter: Meter): void;
}

interface Waiter {
  readonly pending: PendingRequest;
  readonly costs: Costs;
  readonly exits: Exits;
  readonly lane: string | null;
  /** The meter that first held it back, and counts its bytes. */
  readonly heldBy: Meter;
  readonly bytes: number;
  readonly since_ms: number;
}

/** The requests of a lane keep their order. */
function laneOf({ batch, principal }: PendingRequest): string | null {
  if (!batch?.orderedBy) return null;
  return toName(batch.orderedBy) + (principal.type === 'user' ? principal.name : '');
}

export class RateGate {
  /** Oldest first. */
  #waiters: Waiter[] = [];
  /** The meters and lanes that have a waiter. A later request must not pass it. */
  readonly #blocked = new Set<Meter>();
  readonly #lanes = new Map<string, Meter>();
  #timer: unknown = null;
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

  /** Returns the request if it may be admitted now. Otherwise it will take one of the exits. */
  pass(pending: PendingRequest, exits: Exits, now_ms: number): PendingRequest | null {
    const operation = pending.principal.type === 'member' ? null : countedAs(pending.request);
    if (operation === null) return pending;
    const costs = costsOf(this.rates.meters, this.ports.kv, pending.principal, operation, now_ms);
    const ahead = this.#lanes.size === 0 ? undefined : this.#lanes.get(laneOf(pending) ?? '');
    const heldBy = ahead ?? this.#blocker(costs, now_ms);
    if (heldBy === undefined) return this.#charge(pending, costs, now_ms);
    const bytes = txnBytes({ compare: [], success: [operation], failure: [] }, OVERHEAD_BYTES);
    if (heldBy.waiting_bytes < WAITING_BYTES_MAX) {
      heldBy.waiting_bytes += bytes;
      this.#keep({ pending, costs, exits, lane: laneOf(pending), heldBy, bytes, since_ms: now_ms }, heldBy);
      pending.batch?.held(pending.request);
    } else exits.refuse(pending, heldBy);
    return null;
  }

  /** Ends the waits that are over. `admitsAll`: the member is shutting down. */
  check(admitsAll: boolean): void {
    const now_ms = this.ports.clock.now_ms();
    const waiters = this.#waiters;
    this.close();
    for (const waiter of waiters) {
      const { pending, costs, exits, lane } = waiter;
      const waited_ms = now_ms - waiter.since_ms;
      const blocker = admitsAll ? undefined : (this.#lanes.get(lane ?? '') ?? this.#blocker(costs, now_ms));
      if (blocker !== undefined && waited_ms < Math.min(WAIT_MS, SHARE_OF_TIMEOUT * pending.timeout_ms)) {
        this.#keep(waiter, blocker);
        continue;
      }
      waiter.heldBy.waiting_bytes -= waiter.bytes;
      const rest = { ...pending, timeout_ms: pending.timeout_ms - waited_ms };
      if (blocker === undefined) exits.admit([this.#charge(rest, costs, now_ms)]);
      else exits.refuse(rest, blocker);
    }
  }

  close(): void {
    if (this.#timer !== null) this.ports.clock.clearTimeout(this.#timer);
    this.#timer = null;
    this.#checksSoon = false;
    this.#waiters = [];
    this.#blocked.clear();
    this.#lanes.clear();
  }

  #keep(waiter: Waiter, blocker: Meter): void {
    this.#waiters.push(waiter);
    this.#blocked.add(blocker);
    if (waiter.lane !== null) this.#lanes.set(waiter.lane, blocker);
    this.#timer ??= this.ports.clock.setTimeout(this.requestCheck, CHECK_MS);
  }

  #blocker(costs: Costs, now_ms: number): Meter | undefined {
    for (const meter of costs.keys()) if (this.#blocked.has(meter) || !meter.hasTokens(now_ms)) return meter;
    return undefined;
  }

  #charge(pending: PendingRequest, costs: Costs, now_ms: number): PendingRequest {
    const reservations: Reservation[] = [];
    costs.forEach((amount, meter) => {
      if (meter.name === 'read-bytes-per-second') return void reservations.push(reserve(meter, amount, now_ms));
      meter.take(amount, now_ms);
      meter.record(amount, now_ms);
    });
    if (reservations.length === 0) return pending;
    const { rules } = this.rates.meters;
    const answer: PendingRequest['answer'] = (given) => {
      pending.answer(given);
      settle(rules, reservations, given, this.ports.clock.now_ms());
      if (this.#checksSoon || !reservations.some((each) => each.bytes < each.reserved && this.#blocked.has(each.meter)))
        return;
      // The returned tokens may admit the next read.
      this.#checksSoon = true;
      this.ports.clock.soon(this.requestCheck);
    };
    return { ...pending, answer };
  }
}
