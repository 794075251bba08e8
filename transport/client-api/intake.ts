/**
 * Passes each message on to be decoded. A read goes through the request queue while that has no time for it. A message
 * that may hold a write is decoded at once, so that writes reach their lane in the order of arrival.
 */
import type { QuorateError } from '../../common/api/errors.js';
import { declarationOf, isWrite } from '../../common/operations/registry.js';
import { type Caller, type Lane, type LaneKind, OVERLOADED, QUEUE_FULL, URGENT } from '../../common/overload/job.js';
import type { RequestQueue } from '../../common/overload/request-queue.js';
import { type Endpoint, isOperation } from '../subjects.js';
import { type Encoding, encodingOf, operationIn } from '../wire/codec.js';
import { clientOf, givenTimeout, senderIn } from './headers.js';
import type { OpenRequests } from './open-requests.js';
import type { RequestMessage } from './types.js';

const READS: Lane = { kind: 'read' };
/** A larger message is not looked into to find out whether it is urgent. */
const URGENT_BYTES_MAX = 16 * 1024;

/** All that is needed to send an error. It does not keep the message's body in memory. */
export type ReplyTarget = Pick<RequestMessage, 'endpoint' | 'tally' | 'reply'>;

interface Parts {
  readonly queue: RequestQueue;
  readonly open: OpenRequests;
  /** Never throws. */
  readonly decode: (message: RequestMessage, waited_ms: number) => void;
  readonly reject: (target: ReplyTarget, error: QuorateError, encoding: Encoding) => void;
}

export class Intake {
  constructor(private readonly parts: Parts) {}

  /** Throws if a header is malformed. */
  receive(message: RequestMessage): void {
    const { queue, decode } = this.parts;
    const { endpoint } = message;
    if (endpoint === 'batch') return decode(message, 0);
    if (queue.isOverloaded && this.#turnAway(message)) return;
    if (mayWrite(endpoint)) return decode(message, 0);
    const lane = kindOf(message) === 'urgent' ? URGENT : READS;
    if (queue.mayStart(lane)) return decode(message, 0);
    this.#enqueue(lane, message);
  }

  /** Returns true if the queue would shed the request anyway, and so has rejected it before it costs more. */
  #turnAway(message: RequestMessage): boolean {
    const { queue } = this.parts;
    const kind = kindOf(message);
    const caller = callerOf(message, kind);
    if (!queue.turnsAway(kind, caller)) return false;
    queue.turnAway({ timeout_ms: caller.timeout_ms, bytes: 0, reject: this.#rejecter(message) });
    return true;
  }

  #enqueue(lane: Lane, message: RequestMessage): void {
    const { queue, open, decode } = this.parts;
    const run = (waited_ms: number): void => {
      decode(message, waited_ms);
      open.end();
    };
    const client = clientOf(message);
    const timeout_ms = givenTimeout(message);
    queue.add(lane, { client, timeout_ms, bytes: message.body.length, run, reject: this.#rejecter(message) });
  }

  /** Counts the request as open, until the result is called or the request is decoded. */
  #rejecter({ endpoint, tally, reply, body }: RequestMessage): (error: QuorateError) => void {
    const encoding = encodingOf(body);
    this.parts.open.begin();
    return (given) => {
      // This error would end a client's watchers. After the plain one it opens its stream elsewhere.
      const error = given === OVERLOADED && endpoint === 'watch.create' ? QUEUE_FULL : given;
      this.parts.reject({ endpoint, tally, reply }, error, encoding);
      this.parts.open.end();
    };
  }
}

const mayWrite = (endpoint: Endpoint): boolean => isOperation(endpoint) && isWrite({ op: endpoint });

function kindOf({ endpoint, body }: RequestMessage): LaneKind {
  // A batch may hold health checks. Once it is decoded, its other requests wait in their own lanes.
  if (!isOperation(endpoint)) return endpoint === 'batch.read' ? 'urgent' : 'read';
  if (!mayWrite(endpoint)) return declarationOf(endpoint).urgent === undefined ? 'read' : 'urgent';
  const op = body.length > URGENT_BYTES_MAX ? endpoint : operationIn(endpoint, body);
  return declarationOf(op).urgent === undefined ? 'write' : 'urgent';
}

function callerOf(message: RequestMessage, kind: LaneKind): Caller {
  const client = clientOf(message);
  const sender = kind === 'write' ? senderIn(message, client) : undefined;
  return { client, sender, timeout_ms: givenTimeout(message), isPublisher: message.isPublished };
}
