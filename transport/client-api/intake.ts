/**
 * Passes each message on to be decoded: at once, or through the request queue while that has no time for it.
 *
 * [safety] One sender's writes reach the lane of writes in their order. So while an urgent one waits here, such as a
 * registration, the later ones wait behind it.
 */
import type { QuorateError } from '../../common/api/errors.js';
import { declarationOf, isWrite } from '../../common/operations/registry.js';
import { type Caller, type Job, type Lane, OVERLOADED, QUEUE_FULL, URGENT } from '../../common/overload/job.js';
import type { RequestQueue } from '../../common/overload/request-queue.js';
import { type Endpoint, isOperation } from '../subjects.js';
import { type Encoding, encodingOf, operationIn } from '../wire/codec.js';
import { clientOf, givenTimeout, senderIn } from './headers.js';
import type { OpenRequests } from './open-requests.js';
import type { RequestMessage } from './types.js';

const READS: Lane = { kind: 'read' };
const URGENT_WRITES: Lane = { kind: 'urgent' };
const KEY_WRITES: ReadonlySet<Endpoint> = new Set(['kv.put', 'kv.delete', 'kv.txn']);
/** A larger message is not looked into to find out whether it is urgent. */
const URGENT_BYTES_MAX = 16 * 1024;

/** All that is needed to send an error. It does not keep the message's body in memory. */
export type ReplyTarget = Pick<RequestMessage, 'endpoint' | 'tally' | 'reply'>;

interface Parts {
  readonly queue: RequestQueue;
  readonly open: OpenRequests;
  /** Never throws. */
  readonly decode: (message: RequestMessage, waited_ms: number, hasHadTurn?: boolean) => void;
  readonly takeUndecoded: (job: Job) => boolean;
  readonly reject: (target: ReplyTarget, error: QuorateError, encoding: Encoding) => void;
}

export class Intake {
  constructor(private readonly parts: Parts) {}

  /** Throws if a header is malformed. */
  receive(message: RequestMessage): void {
    if (mayWrite(message.endpoint)) return this.#receiveWrite(message);
    const lane = isUrgent(message) ? URGENT : READS;
    const { queue, decode } = this.parts;
    if (!queue.isOverloaded && queue.mayStart(lane)) return decode(message, 0);
    const caller = { client: clientOf(message), timeout_ms: givenTimeout(message) };
    if (queue.turnsAway(lane.kind, caller)) return this.#turnAway(message, caller);
    this.#enqueue(lane, message, caller);
  }

  #receiveWrite(message: RequestMessage): void {
    const { queue, open, decode, takeUndecoded } = this.parts;
    if (queue.size === 0 && queue.mayStart(URGENT_WRITES)) return decode(message, 0);
    const { endpoint, body } = message;
    const client = clientOf(message);
    const sender = senderIn(message, client);
    const caller = { client, sender, timeout_ms: givenTimeout(message), isPublisher: message.isPublished };
    if (queue.mayHaveJobsOf(URGENT_WRITES, caller)) return this.#enqueue(URGENT_WRITES, message, caller);
    if (endpoint === 'batch') return decode(message, 0);
    if (isUrgent(message)) {
      return queue.mayStart(URGENT_WRITES) ? decode(message, 0) : this.#enqueue(URGENT_WRITES, message, caller);
    }
    if (queue.turnsAway('write', caller)) return this.#turnAway(message, caller);
    const isPlain = KEY_WRITES.has(endpoint) && body.length <= URGENT_BYTES_MAX;
    const isQueued = isPlain && takeUndecoded(this.#jobFor(message, caller, true));
    if (isQueued) open.begin();
    else decode(message, 0);
  }

  /** The queue would shed the request anyway, after it has cost more. */
  #turnAway(message: RequestMessage, { timeout_ms }: Caller): void {
    this.parts.open.begin();
    this.parts.queue.turnAway({ timeout_ms, bytes: 0, reject: this.#rejecter(message) });
  }

  #enqueue(lane: Lane, message: RequestMessage, caller: Caller): void {
    this.parts.open.begin();
    this.parts.queue.add(lane, this.#jobFor(message, caller, false));
  }

  #jobFor(message: RequestMessage, { client, sender, timeout_ms, isPublisher }: Caller, isInWriteLane: boolean): Job {
    const run = (waited_ms: number): void => {
      this.parts.decode(message, waited_ms, isInWriteLane);
      this.parts.open.end();
    };
    const bytes = message.body.length;
    return { client, sender, timeout_ms, isPublisher, bytes, run, reject: this.#rejecter(message) };
  }

  /** A method of its own, because closures that are made in one scope keep each other's variables alive. */
  #rejecter({ endpoint, tally, reply, body }: RequestMessage): (error: QuorateError) => void {
    const encoding = encodingOf(body);
    return (given) => {
      // This error would end a client's watchers. After the plain one it opens its stream elsewhere.
      const error = given === OVERLOADED && endpoint === 'watch.create' ? QUEUE_FULL : given;
      this.parts.reject({ endpoint, tally, reply }, error, encoding);
      this.parts.open.end();
    };
  }
}

const mayWrite = (endpoint: Endpoint): boolean =>
  endpoint === 'batch' || (isOperation(endpoint) && isWrite({ op: endpoint }));

function isUrgent({ endpoint, body }: RequestMessage): boolean {
  // A batch may hold health checks. Once it is decoded, its other requests wait in their own lanes.
  if (!isOperation(endpoint)) return endpoint === 'batch.read';
  const mayBeVariant = mayWrite(endpoint) && body.length <= URGENT_BYTES_MAX;
  return declarationOf(mayBeVariant ? operationIn(endpoint, body) : endpoint).urgent !== undefined;
}
