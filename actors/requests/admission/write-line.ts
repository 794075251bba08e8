/**
 * Keeps each client's writes in order, and makes them wait while too many writes are proposed and not yet applied. A
 * write that waits can still be rejected. Once proposed, it delays all later ones, even if its client has gone.
 *
 * They wait in one `Lane` of the node's request queue, in which clients take turns. A request goes one of four ways:
 *
 * - A plain write starts at once if it can, and otherwise waits (`#arrive`).
 * - In a flood, it waits even before it is decoded (`passUndecoded`). After its turn it does not wait again.
 * - A registration, a request to hold a lock, or an unlock often finds nothing to write. It runs at once, which keeps
 *   its lease under any load, and only reserves a `Place` in the lane (`#prepare`). Its write, if any, takes that
 *   place (`#fill`).
 * - The renewal of a lease waits only for the grant or the revocation of that lease (`#renew`).
 *
 * For example, behind a flood one client sends "put k=down", "register k=up" and "delete k". The put waits. The
 * registration reserves the next place, and renews its lease. It reads k=up, but learns of the waiting put, and so
 * writes anyway. Until then the delete waits, even if its turn has come.
 */
import { errorOf } from '../../../common/api/errors.js';
import { ANY_SENDER, type Sender } from '../../../common/api/origin.js';
import { assertionFailed, check } from '../../../common/base/assertions.js';
import { declarationOf, leaseEffectOf, routeOf } from '../../../common/operations/registry.js';
import { type Caller, type Job, type Lane, type Place, QUEUE_FULL, URGENT } from '../../../common/overload/job.js';
import type { WriteWindow } from '../../../common/overload/write-window.js';
import {
  onFinished,
  type PendingRequest,
  type Request,
  respond,
  type UndecodedWrite,
} from '../../../transport/ports/client-api.js';
import { requestBytes } from '../../../transport/ports/message-size.js';
import { post } from '../../shared/messages/dispatch.js';
import type { Batch } from '../../shared/messages/requests.js';
import type { Context } from '../context.js';
import type { Responder } from '../responder.js';
import type { PendingWrites } from '../writes/pending-writes.js';
import { UndecodedWrites } from './undecoded-writes.js';
import { UnfinishedWrites } from './unfinished-writes.js';

interface WriteLineParts {
  readonly writes: PendingWrites;
  readonly window: WriteWindow;
  readonly responder: Responder;
}

export class WriteLine {
  readonly #lane: Lane = { kind: 'write', hasCapacity: () => this.#hasCapacity() };
  /** Knows the keys and leases that the unanswered writes may change. */
  readonly #unfinished: UnfinishedWrites;
  readonly #undecoded = new UndecodedWrites();
  readonly #places = new Set<Place>();
  /** The requests that have left the line, and wait for something else before they are proposed. */
  readonly #aside = { writes: 0, bytes: 0 };
  #isClosed = false;

  constructor(
    private readonly context: Pick<Context, 'ports' | 'status' | 'system'>,
    private readonly parts: WriteLineParts,
  ) {
    this.#unfinished = new UnfinishedWrites(context.ports);
  }

  /** The arrival time of the oldest queued write. Infinity if none is queued. */
  get oldest_ms(): number {
    return this.#queue.oldestIn(this.#lane);
  }

  /** Whether the request may be admitted now. Otherwise it is admitted later, or rejected. */
  pass(pending: PendingRequest, batch: Batch): boolean {
    const { stage } = pending;
    switch (stage?.name) {
      case undefined:
        return this.#arrive(pending, batch);
      case 'hadTurn':
        this.#noteDecoded(pending);
        return true;
      case 'prepared':
        pending.stage = undefined;
        return this.#fill(stage.place, pending, batch);
      case 'preparing':
        assertionFailed('a request takes one position', { op: pending.request.op });
        return true;
    }
  }

  /** A waiting write stays undecoded if its sender allows that. Any other write is decoded, and arrives again. */
  passUndecoded({ client, sender, deadline_ms, isPublisher, bytes, run, reject }: UndecodedWrite): void {
    const mayWait = sender !== undefined && this.#undecoded.allows(sender);
    if (!mayWait || this.#queue.mayStart(this.#lane)) return run();
    this.#undecoded.begin(sender);
    this.#queue.add(this.#lane, {
      client,
      sender,
      deadline_ms,
      isPublisher,
      bytes,
      run: () => {
        run({ name: 'hadTurn' });
        this.#undecoded.end(sender);
      },
      reject: uncountThenReject(this.#undecoded, sender, reject),
    });
  }

  /** Counts a request as a proposed write until the returned function is called. This bounds how many can wait. */
  setAside({ request }: PendingRequest): () => void {
    const bytes = requestBytes(request);
    this.#aside.writes++;
    this.#aside.bytes += bytes;
    return () => {
      this.#aside.writes--;
      this.#aside.bytes -= bytes;
      check(this.#aside.writes >= 0, 'a request that was set aside returns once');
    };
  }

  close(): void {
    this.#isClosed = true;
    for (const place of this.#places) place.leave();
  }

  get #queue() {
    return this.context.ports.requestQueue;
  }

  /** Always true at a member that takes no writes, so that they are rejected at once instead of being queued. */
  #hasCapacity(): boolean {
    const { status } = this.context;
    if (this.#isClosed || status.serving === null || status.draining) return true;
    const { writes, window } = this.parts;
    return window.admitsMore(writes.unapplied + this.#aside.writes, writes.unapplied_bytes + this.#aside.bytes);
  }

  #arrive(pending: PendingRequest, batch: Batch): boolean {
    const { request } = pending;
    if (declarationOf(request.op).urgent === 'prepares') return this.#prepare(pending, batch);
    if (leaseEffectOf(request)?.action === 'renews') return this.#renew(pending, batch);
    // An earlier request of the same message waits, and the client expects its requests to run in order.
    const followsWaiter = batch.hasWaiter && Boolean(pending.batch?.orderedBy);
    if (!mayChangeKeys(request)) return followsWaiter ? this.#enqueue(pending, batch) : true;

    this.#track(pending);
    if (followsWaiter || !this.#queue.mayStart(this.#lane)) return this.#enqueue(pending, batch);
    // Another actor proposes this request's write, and only after this message has been handled.
    if (routeOf(request) === 'delegate') batch.hasWaiter = true;
    return true;
  }

  #track(pending: PendingRequest): void {
    const finish = this.#unfinished.begin(pending);
    if (finish !== null) onFinished(pending, finish);
  }

  #enqueue(pending: PendingRequest, batch: Batch): false {
    batch.hasWaiter = true;
    this.#queue.add(this.#lane, this.#jobFor(pending, batch));
    return false;
  }

  /** The write counts as undecoded until its response, so that a renewal which waits for it sees its effect. */
  #noteDecoded(pending: PendingRequest): void {
    const { request, sender = ANY_SENDER } = pending;
    check(routeOf(request) !== 'delegate', 'only a plain write waits undecoded');
    if (!mayChangeKeys(request)) return;
    this.#track(pending);
    this.#undecoded.prolong(sender);
    onFinished(pending, () => this.#undecoded.end(sender));
  }

  #fill(place: Place, write: PendingRequest, batch: Batch): boolean {
    const isFilled = place.fill(this.#jobFor(write, batch));
    if (isFilled) return false;
    // [safety] A second write of the request goes to the end of the lane. The request gives up its position, or a write
    // ahead of it could wait for it for ever.
    place.leave();
    return this.#arrive(write, batch);
  }

  #renew(pending: PendingRequest, batch: Batch): boolean {
    const earlier = this.#unfinished.before(pending);
    if (earlier === null) return true;
    const job = { ...this.#jobFor(pending, batch), sender: undefined };
    void earlier.finished.then(() => this.#queue.add(URGENT, job));
    return false;
  }

  #prepare(pending: PendingRequest, batch: Batch): boolean {
    const reserved = this.#queue.reserve(this.#lane, callerOf(pending));
    if (reserved === null) {
      this.parts.responder.fail(pending, QUEUE_FULL);
      return false;
    }
    batch.hasWaiter = true;
    const known = this.#unfinished.before(pending);
    const earlier = pending.sender === undefined ? known : this.#undecoded.before(pending.sender, known);
    const finish = this.#unfinished.begin(pending);
    const leave = (): void => {
      this.#places.delete(place);
      reserved.leave();
      finish?.();
    };
    const place = { ...reserved, leave };
    this.#places.add(place);
    onFinished(pending, leave);
    pending.stage = { name: 'preparing', place, earlier };
    return true;
  }

  /** After a store repair, the message would reach a new requests actor, so a closed line fails the request. */
  #admit(pending: PendingRequest, batch: Batch): void {
    if (this.#isClosed) return respond(pending, { ok: false, error: errorOf('NoLeader') });
    post(this.context.system, 'requests', { type: 'dequeued', pending, batch });
  }

  #jobFor(pending: PendingRequest, batch: Batch): Job {
    return {
      ...callerOf(pending),
      bytes: requestBytes(pending.request),
      run: () => this.#admit(pending, batch),
      reject: (error) => this.parts.responder.fail(pending, error),
    };
  }
}

/** A write is proposed here, or *delegated* to another actor at the leader, which may propose one. */
function mayChangeKeys(request: Request): boolean {
  const route = routeOf(request);
  if (route !== 'delegate') return route === 'propose';
  const { effect, urgent } = declarationOf(request.op);
  return effect !== 'read' && urgent !== true;
}

const callerOf = ({ origin = '', sender, deadline_ms, isPublisher }: PendingRequest): Caller => ({
  client: origin,
  sender,
  deadline_ms,
  isPublisher,
});

/** A closure in `passUndecoded` would keep the message in memory while its rejection is delayed. */
const uncountThenReject =
  (undecoded: UndecodedWrites, sender: Sender, reject: Job['reject']): Job['reject'] =>
  (error) => {
    undecoded.end(sender);
    reject(error);
  };
