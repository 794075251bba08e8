/** Passes each message on to be decoded: at once, or through the request queue while that has no time for it. */
import type { QuorateError } from '../../common/api/errors.js';
import { declarationOf, isWrite, type Operation } from '../../common/operations/registry.js';
import { type Lane, OVERLOADED, QUEUE_FULL } from '../../common/overload/job.js';
import type { RequestQueue } from '../../common/overload/request-queue.js';
import { type Order, orderOf, renews } from '../../common/overload/write-order.js';
import { type Endpoint, isOperation } from '../subjects.js';
import { type Encoding, encodingOf, operationIn } from '../wire/codec.js';
import { clientOf, givenTimeout } from './headers.js';
import type { OpenRequests } from './open-requests.js';
import type { RequestMessage } from './types.js';

const URGENT: Lane = { isUrgent: true };
/** A batch may hold renewals. Once it is decoded, its other requests wait in their own lanes. */
const BATCHES: Lane = { isUrgent: true };
const READS: Lane = {};
/** A larger message is not looked into to find out whether it is urgent. */
const URGENT_BYTES_MAX = 16 * 1024;

/** All that is needed to send an error. It does not keep the message's body in memory. */
export type ReplyTarget = Pick<RequestMessage, 'endpoint' | 'tally' | 'reply'>;

interface Parts {
  readonly queue: RequestQueue;
  readonly open: OpenRequests;
  /** Whether a write could start. If not, decoding it would only make it take more memory. */
  readonly hasCapacity: () => boolean;
  /** Never throws. */
  readonly decode: (message: RequestMessage, waited_ms: number) => void;
  readonly reject: (target: ReplyTarget, error: QuorateError, encoding: Encoding) => void;
}

export class Intake {
  readonly #writes: Lane;

  constructor(private readonly parts: Parts) {
    this.#writes = { hasCapacity: parts.hasCapacity };
  }

  /** Throws if a header is malformed. */
  receive(message: RequestMessage): void {
    const { queue, decode } = this.parts;
    const lane = this.#laneOf(message.endpoint);
    if (queue.mayStart(lane)) return decode(message, 0);
    const op = operationOf(message);
    if (op === null) return this.#enqueue(lane, message);
    if (!this.#passesAll(op, message)) return this.#enqueue(lane, message, lane === this.#writes ? orderOf(op) : {});
    if (queue.mayStart(URGENT)) return decode(message, 0);
    this.#enqueue(URGENT, message);
  }

  #passesAll(op: Operation, message: RequestMessage): boolean {
    return renews(op) ? !this.parts.queue.hasBarrier(clientOf(message)) : declarationOf(op).urgent === true;
  }

  #laneOf(endpoint: Endpoint): Lane {
    if (endpoint === 'batch' || endpoint === 'batch.read') return BATCHES;
    return isOperation(endpoint) && isWrite({ op: endpoint }) ? this.#writes : READS;
  }

  #enqueue(lane: Lane, message: RequestMessage, { goesFirst = false, isBarrier = false }: Order = {}): void {
    const { queue, open, decode } = this.parts;
    const { endpoint, tally, reply, body } = message;
    const job = {
      client: clientOf(message),
      timeout_ms: givenTimeout(message),
      bytes: body.length,
      run: (waited_ms: number): void => {
        decode(message, waited_ms);
        open.end();
      },
      reject: this.#rejecter({ endpoint, tally, reply }, encodingOf(body)),
      isRejectLight: true,
      goesFirst,
      isBarrier,
    };
    open.begin();
    queue.add(lane, job);
  }

  /** A method of its own, because closures that are made in one scope keep each other's variables alive. */
  #rejecter(target: ReplyTarget, encoding: Encoding): (error: QuorateError) => void {
    return (given) => {
      // This error would end a client's watchers. After the plain one it opens its stream elsewhere.
      const error = given === OVERLOADED && target.endpoint === 'watch.create' ? QUEUE_FULL : given;
      this.parts.reject(target, error, encoding);
      this.parts.open.end();
    };
  }
}

function operationOf({ endpoint, body }: RequestMessage): Operation | null {
  if (!isOperation(endpoint)) return null;
  return body.length > URGENT_BYTES_MAX ? endpoint : operationIn(endpoint, body);
}
