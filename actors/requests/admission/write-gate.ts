/**
 * Keeps writes in the request queue while Raft has enough of them. There they wait in turns with those of other
 * clients, and can still be shed. Once proposed, a write delays all later ones, and is applied even if nobody waits.
 */
import { declarationOf, routeOf } from '../../../common/operations/registry.js';
import type { Lane } from '../../../common/overload/job.js';
import { PassingRenewals } from '../../../common/overload/passing-renewals.js';
import { orderOf, renews } from '../../../common/overload/write-order.js';
import type { WriteWindow } from '../../../common/overload/write-window.js';
import type { PendingRequest, Request } from '../../../transport/ports/client-api.js';
import { requestBytes } from '../../../transport/ports/message-size.js';
import type { Context } from '../context.js';
import type { Responder } from '../responder.js';
import type { PendingWrites } from '../writes/pending-writes.js';

/** What the gate knows of the earlier requests of one message. */
export interface GatedBatch {
  /** Null until one of them is queued. */
  renewals: PassingRenewals | null;
}

interface Parts {
  readonly writes: PendingWrites;
  readonly window: WriteWindow;
  readonly responder: Responder;
}

export class WriteGate {
  readonly #lane: Lane = { hasCapacity: () => this.hasCapacity() };
  #isClosed = false;

  constructor(
    private readonly context: Pick<Context, 'ports' | 'status'>,
    private readonly parts: Parts,
  ) {}

  /** A member that takes no writes rejects them at once. */
  hasCapacity(): boolean {
    const { status } = this.context;
    if (this.#isClosed || status.serving === null || status.draining) return true;
    const { writes, window } = this.parts;
    return window.admitsMore(writes.unapplied, writes.unapplied_bytes);
  }

  mustQueue(pending: PendingRequest, batch: GatedBatch): boolean {
    if (batch.renewals !== null && pending.batch?.orderedBy) return !batch.renewals.mayPass(pending.request);
    // Its request has had its turn. If it waited for another, new requests would waste the time that it needs.
    if (pending.isStep === true) return !this.hasCapacity();
    const { queue } = this.context.ports.clientApi;
    const { request, origin } = pending;
    const takesTurn = renews(request.op) ? queue.hasBarrier(origin ?? '') : takesCapacity(request);
    return takesTurn && !queue.mayStart(this.#lane, origin);
  }

  /** `admit` gets the request with the time that it has left. */
  queue(pending: PendingRequest, batch: GatedBatch, admit: (pending: PendingRequest) => void): void {
    batch.renewals ??= new PassingRenewals();
    batch.renewals.noteWaiting(pending.request);
    this.context.ports.clientApi.queue.add(this.#lane, {
      client: pending.origin ?? '',
      timeout_ms: pending.caller_timeout_ms,
      bytes: requestBytes(pending.request),
      ...(pending.isStep !== true && orderOf(pending.request.op)),
      run: (waited_ms) => admit(afterWait(pending, waited_ms)),
      reject: (error) => this.parts.responder.fail(pending, error),
    });
  }

  close(): void {
    this.#isClosed = true;
  }
}

function takesCapacity(request: Request): boolean {
  const route = routeOf(request);
  return route === 'propose' || (route === 'delegate' && declarationOf(request.op).urgent !== true);
}

/** The default timeout is not the caller's, and begins only after the wait. */
function afterWait(pending: PendingRequest, waited_ms: number): PendingRequest {
  if (pending.caller_timeout_ms === undefined) return pending;
  const caller_timeout_ms = pending.caller_timeout_ms - waited_ms;
  return { ...pending, caller_timeout_ms, timeout_ms: Math.min(pending.timeout_ms, caller_timeout_ms) };
}
