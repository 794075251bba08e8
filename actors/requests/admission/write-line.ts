/**
 * Keeps clients' writes in order, and holds them in the request queue while the write window is full. There they can
 * still be shed. Once proposed, a write delays all later writes, and is applied even if its client has gone.
 *
 * Terms
 * - Every request that may change a key takes a *position* in one lane, when it arrives. lane-queue.ts decides whose
 *   *turn* it is, by each request's *sender* (origin.ts). A *place* is a position that waits for its write.
 * - A request has one `stage`:
 *     none       It has just arrived. A write is admitted at once, or after its turn, with the message `dequeued`.
 *     hadTurn    It has waited undecoded (`UndecodedWrites`), and must not wait again.
 *     preparing  A registration, a request to hold a lock, or an unlock. It first reads the state, and often finds
 *                nothing to write. So it runs at once, which keeps its lease under any load, and only keeps a place.
 *     prepared   The write of such a request, which fills that place.
 *
 * Invariants, which assertions check here and in the queue
 * - No write starts before an earlier write or place that may be of the same sender.
 * - A request takes one position, and leaves it once. Only a write of its own sender fills a place.
 * - Only a plain write waits undecoded, and it is admitted within its turn.
 *
 * Example
 *   Behind a flood, a connection sends "put k=down", "register k=up" and "delete k". The put waits. The registration
 *   keeps the next position, and renews its lease. It reads k=up, but unfinished-writes.ts tells it of the put, so it
 *   fills its place with a write anyway. Until then the delete waits, even if its turn has come. In the same way, a
 *   renewal waits for the grant or the revocation of its lease.
 */
import { errorOf } from '../../../common/api/errors.js';
import { ANY_SENDER, type Sender } from '../../../common/api/origin.js';
import { assertionFailed, check } from '../../../common/base/assertions.js';
import { declarationOf, leaseEffectOf, routeOf } from '../../../common/operations/registry.js';
import { type Caller, type Job, type Lane, type Place, QUEUE_FULL, URGENT } from '../../../common/overload/job.js';
import type { WriteWindow } from '../../../common/overload/write-window.js';
import {
  type EarlierWrites,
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
import { UnfinishedWrites } from './unfinished-writes.js';

interface WriteLineParts {
  readonly writes: PendingWrites;
  readonly window: WriteWindow;
  readonly responder: Responder;
}

export class WriteLine {
  readonly #lane: Lane = { kind: 'write', hasCapacity: () => this.#hasCapacity() };
  readonly #unfinished: UnfinishedWrites;
  readonly #undecoded: UndecodedWrites;
  readonly #places = new Set<Place>();
  /** The requests that have left the line, and wait for something else before they are proposed. */
  readonly #aside = { writes: 0, bytes: 0 };
  #isClosed = false;

  constructor(
    private readonly context: Pick<Context, 'ports' | 'status' | 'system'>,
    private readonly parts: WriteLineParts,
  ) {
    this.#unfinished = new UnfinishedWrites(context.ports);
    this.#undecoded = new UndecodedWrites();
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

  #arrive(pending: PendingRequest, batch: Batch): boolean {
    const { request } = pending;
    if (declarationOf(request.op).urgent === 'prepares') return this.#prepare(pending, batch);
    if (leaseEffectOf(request)?.action === 'renews') return this.#renew(pending, batch);
    const followsWaiter = batch.hasWaiter && Boolean(pending.batch?.orderedBy);
    if (!mayChangeKeys(request)) return followsWaiter ? this.#enqueue(pending, batch) : true;

    const finish = this.#unfinished.begin(pending);
    if (finish !== null) onFinished(pending, finish);
    if (followsWaiter || !this.#queue.mayStart(this.#lane)) return this.#enqueue(pending, batch);
    // Another actor proposes this request's write, and only after this message has been handled.
    if (routeOf(request) === 'delegate') batch.hasWaiter = true;
    return true;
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

  /** Counts a request against the write window until the returned function is called. This bounds how many can wait. */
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
    const finish = this.#unfinished.begin(pending);
    if (finish !== null) onFinished(pending, finish);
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

/** Beyond this many renewers, the set is cleared. Each sender is added again at its next renewal. */
const RENEWERS_MAX = 65_536;

interface Count {
  writes: number;
  /** Called when `writes` reaches 0. */
  readonly waiters: (() => void)[];
}

/**
 * Counts each sender's writes that are queued undecoded. Skipping the decoding makes a flood cheap, but hides the keys
 * from unfinished-writes.ts. So it is allowed only for senders that have not renewed a registration or a lock.
 */
class UndecodedWrites {
  readonly #bySender = new Map<Sender, Count>();
  readonly #renewers = new Set<Sender>();

  allows(sender: Sender): boolean {
    const isAwaited = (this.#bySender.get(sender)?.waiters.length ?? 0) > 0;
    return sender !== ANY_SENDER && !isAwaited && !this.#renewers.has(sender);
  }

  begin(sender: Sender): void {
    this.#bySender.getOrInsertComputed(sender, () => ({ writes: 0, waiters: [] })).writes++;
  }

  /** Counts a write again when it is decoded, so that requests that wait for it go on only after its response. */
  prolong(sender: Sender): void {
    check(this.#bySender.has(sender), 'a write is decoded within its turn, and keeps its sender');
    this.begin(sender);
  }

  end(sender: Sender): void {
    const count = this.#bySender.get(sender);
    check(count !== undefined, 'an undecoded write ends once');
    if (count === undefined) return;
    count.writes--;
    if (count.writes > 0) return;
    this.#bySender.delete(sender);
    for (const resolve of count.waiters) resolve();
  }

  /** For a `preparing` request: adds the sender's undecoded writes to the `known` writes that it would miss. */
  before(sender: Sender, known: EarlierWrites | null): EarlierWrites | null {
    if (this.#renewers.size >= RENEWERS_MAX) this.#renewers.clear();
    this.#renewers.add(sender);
    // [safety] A request of an unknown sender must not wait for another sender's count, which later writes raise.
    const count = this.#bySender.get(sender);
    if (sender === ANY_SENDER ? this.#bySender.size === 0 : count === undefined) return known;
    const counted = count && new Promise<void>((resolve) => count.waiters.push(resolve));
    return { finished: Promise.all([known?.finished, counted]), revokeLease: known?.revokeLease ?? false };
  }
}
