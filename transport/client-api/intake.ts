/**
 * Passes each client message on to be decoded: at once, or through the request queue when the node is busy. The queue
 * has separate *lanes* for reads, for writes and for *urgent* requests, whose operation may overtake others.
 *
 * [safety] One sender's writes reach the write lane in order. So while an urgent write waits here, such as a
 * registration, that sender's later writes wait behind it.
 */
import type { TimeLimit } from '../../common/api/deadline.js';
import type { QuorateError } from '../../common/api/errors.js';
import type { Clock } from '../../common/base/clock.js';
import { declarationOf, isWrite } from '../../common/operations/registry.js';
import { type Caller, type Lane, OVERLOADED, QUEUE_FULL, URGENT } from '../../common/overload/job.js';
import type { RequestQueue } from '../../common/overload/request-queue.js';
import type { ClientApiHandlers, Stage, UndecodedWrite } from '../ports/client-api.js';
import { type Endpoint, isOperation } from '../subjects.js';
import { type Encoding, encodingOf, headerNames, operationIn } from '../wire/codec.js';
import { clientOf, timeLimitOf } from './headers.js';
import type { OpenRequests } from './open-requests.js';
import { senderIn } from './senders.js';
import type { RequestMessage } from './types.js';
import type { Origin } from '../../common/api/origin.js';
import type { RejectedRequest } from './failure.js';

const READS: Lane = { kind: 'read' };
const URGENT_WRITES: Lane = { kind: 'urgent' };
const KEY_WRITES: ReadonlySet<Endpoint> = new Set(['kv.put', 'kv.delete', 'kv.txn']);
/** A larger message is not inspected to find out whether it is urgent. */
const URGENT_BYTES_MAX = 16 * 1024;

/** All that is needed to send an error. It does not keep the message's body in memory. */
export type ReplyTarget = Pick<RequestMessage, 'endpoint' | 'tally' | 'reply'>;

/** A message, with the facts that are fixed when it arrives. */
export interface Arrival extends Required<TimeLimit> {
  readonly message: RequestMessage;
  readonly arrived_ms: number;
}

interface IntakeParts {
  readonly clock: Clock;
  readonly queue: RequestQueue;
  readonly open: OpenRequests;
  readonly handlers: Pick<ClientApiHandlers, 'receivedUndecoded'>;
  /** Never throws. */
  readonly decode: (arrival: Arrival, stage?: Stage) => void;
  readonly reject: (target: ReplyTarget, error: QuorateError, encoding: Encoding, known: RejectedRequest) => void;
}

/** Throws if the header with the timeout is malformed. */
export function arrivalOf(message: RequestMessage, arrived_ms: number): Arrival {
  const { deadline_ms, timeout_ms } = timeLimitOf(message, arrived_ms);
  return { message, arrived_ms, deadline_ms, timeout_ms };
}

export class Intake {
  constructor(private readonly parts: IntakeParts) {}

  /** Throws if a header is malformed. */
  receive(message: RequestMessage): void {
    const arrival = arrivalOf(message, this.parts.clock.now_ms());
    if (mayWrite(message.endpoint)) this.#receiveWrite(arrival);
    else this.#receiveRead(arrival);
  }

  #receiveRead(arrival: Arrival): void {
    const { queue, decode } = this.parts;
    const { message, deadline_ms } = arrival;
    const lane = isUrgent(message) ? URGENT : READS;
    if (!queue.isOverloaded && queue.mayStart(lane)) return decode(arrival);
    const caller = { client: clientOf(message), deadline_ms };
    if (queue.wouldShed(lane.kind, caller)) return this.#shedAtOnce(arrival, caller);
    this.#enqueue(lane, arrival, caller);
  }

  #receiveWrite(arrival: Arrival): void {
    const { queue, handlers, decode } = this.parts;
    if (queue.size === 0 && queue.mayStart(URGENT_WRITES)) return decode(arrival);
    const { message, deadline_ms } = arrival;
    const { endpoint, body } = message;
    const client = clientOf(message);
    const caller = { client, sender: senderIn(message, client), deadline_ms, isPublisher: message.isPublished };
    if (queue.mayHaveJobsOf(URGENT_WRITES, caller)) return this.#enqueue(URGENT_WRITES, arrival, caller);
    if (endpoint === 'batch') return decode(arrival);
    if (isUrgent(message)) {
      return queue.mayStart(URGENT_WRITES) ? decode(arrival) : this.#enqueue(URGENT_WRITES, arrival, caller);
    }
    if (queue.wouldShed('write', caller)) return this.#shedAtOnce(arrival, caller);
    const isPlain = KEY_WRITES.has(endpoint) && body.length <= URGENT_BYTES_MAX;
    // The sender of a forwarded write is known only once it is decoded.
    const mayWait = isPlain && message.header(headerNames.origins) === '';
    if (mayWait && handlers.receivedUndecoded) handlers.receivedUndecoded(this.#hold(arrival, caller));
    else decode(arrival);
  }

  /** Rejects a request that the queue would shed later anyway, at a higher cost. */
  #shedAtOnce(arrival: Arrival, { client, deadline_ms }: Caller): void {
    this.parts.open.begin();
    this.parts.queue.shedAtOnce({ deadline_ms, bytes: 0, reject: this.#rejecter(arrival, client) });
  }

  #enqueue(lane: Lane, arrival: Arrival, caller: Caller): void {
    this.parts.queue.add(lane, this.#hold(arrival, caller));
  }

  /** Counts the message as open until it is decoded or rejected. */
  #hold(arrival: Arrival, { client, sender, deadline_ms, isPublisher }: Caller): UndecodedWrite {
    const { message } = arrival;
    const run = (stage?: Stage): void => {
      this.parts.decode(arrival, stage);
      this.parts.open.end();
    };
    this.parts.open.begin();
    const bytes = message.body.length;
    return { client, sender, deadline_ms, isPublisher, bytes, run, reject: this.#rejecter(arrival, client) };
  }

  /**
   * This is a separate method because closures of one scope share their variables. A closure made in the caller would
   * keep the message's body in memory.
   */
  #rejecter({ message, arrived_ms }: Arrival, origin: Origin): (error: QuorateError) => void {
    const { endpoint, tally, reply, body } = message;
    const encoding = encodingOf(body);
    return (given) => {
      // OVERLOADED would end the client's watchers. After QUEUE_FULL, the client opens its stream at another member.
      const error = given === OVERLOADED && endpoint === 'watch.create' ? QUEUE_FULL : given;
      this.parts.reject({ endpoint, tally, reply }, error, encoding, { origin, arrived_ms });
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
