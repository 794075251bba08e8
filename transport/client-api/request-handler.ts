/**
 * Decodes client messages into requests, checks their headers and size, and sends the answers. The NATS and memory
 * adapters only carry the bytes. A message goes from `receive` through intake.ts, where it may wait under load, to
 * `#decode`, and its requests then go to the node's `handlers`.
 *
 * A *batch* is one message with several numbered requests (wire/batch.ts). A *probe* is a message by which a client
 * tests whether a member responds, or checks its history. A *session* is a subject on which a client sends further
 * messages about an open request, such as a watch (sessions.ts).
 */
import { endOf } from '../../common/api/deadline.js';
import { badRequest, errorOf, isError, type QuorateError } from '../../common/api/errors.js';
import { txnSize } from '../../common/api/sizes.js';
import { changesNothing } from '../../common/api/transactions.js';
import { EMPTY, fromText } from '../../common/base/bytes.js';
import { invariant } from '../../common/base/invariant.js';
import { limits } from '../../common/limits.js';
import { declarationOf } from '../../common/operations/registry.js';
import { RequestQueue } from '../../common/overload/request-queue.js';
import type { ClusterId } from '../../common/raft-types.js';
import {
  type Answer,
  isWrite,
  kindOf,
  type Operation,
  type PendingRequest,
  type Request,
  type ServedKind,
  type Stage,
} from '../ports/client-api.js';
import { tooLarge } from '../ports/message-size.js';
import { drillOf, type Endpoint, isDrillEndpoint } from '../subjects.js';
import { decodeBatch } from '../wire/batch.js';
import { decodeGroups } from '../wire/write-groups.js';
import { decodeRequest, type Encoding, encodingOf, headerNames } from '../wire/codec.js';
import { createMessageBudgets, type HeldMessages } from '../held-messages.js';
import { acknowledgingStream } from '../wire/jetstream-ack.js';
import { PROBE_HEADERS, PROBE_REPEATS } from '../wire/probe.js';
import { BatchResponses } from './batch-responses.js';
import { failure, type RejectedRequest, reportRejected } from './failure.js';
import {
  acknowledges,
  checkCluster,
  claimedClientOf,
  mayBeOurClient,
  originsIn,
  principalIn,
  requestId,
} from './headers.js';
import { openInspection, runDrill } from './inspection.js';
import { type Arrival, arrivalOf, Intake, type ReplyTarget } from './intake.js';
import { createLargeRequests, type LargeRequests } from './large-requests.js';
import { LargeResponses, wholeBytes } from './large-responses.js';
import { LeaderWaiters } from './leader-waiters.js';
import { createClientApiCounter, type EndpointTally, newTally } from './metrics.js';
import { OpenRequests } from './open-requests.js';
import { ProgressNotices } from './progress-notices.js';
import { type Outbound, replyError, replyOne } from './responses.js';
import { senderIn, sendersInBatch } from './senders.js';
import type { Sessions } from './sessions.js';
import type { RequestHandlerOptions, RequestMessage, SessionMessage } from './types.js';
import { releasingUnclaimed } from './unclaimed-locks.js';
import { Outlets } from './watch/lanes.js';
import { openWatch } from './watch/open.js';

export class RequestHandler {
  readonly sessions: Sessions = new Map();
  readonly counter = createClientApiCounter();
  readonly leaderWaiters: LeaderWaiters;
  readonly #totals = new Map<Endpoint, EndpointTally>();
  readonly #open: OpenRequests;
  readonly #intake: Intake;
  readonly #memory: RequestMemory;
  readonly #outbound: Outbound;
  readonly #outlets: Outlets;
  readonly #largeRequests: LargeRequests;
  #cluster: ClusterId | null = null;
  #requiresClusterId = false;

  constructor(private readonly options: RequestHandlerOptions) {
    const { clock, handlers, queue = new RequestQueue(clock), budgets = createMessageBudgets() } = options;
    this.leaderWaiters = new LeaderWaiters(clock);
    this.#open = new OpenRequests(clock);
    this.#intake = new Intake({
      clock,
      queue,
      open: this.#open,
      handlers,
      decode: (arrival, stage) => this.#decode(arrival, stage),
      reject: (...rejection) => this.#reject(...rejection),
    });
    this.#memory = createRequestMemory(budgets.transactions);
    const large = new LargeResponses(options, this.sessions, this.#open, budgets.answers, queue);
    this.#outbound = { ...options, large, notices: new ProgressNotices(clock, queue) };
    this.#outlets = new Outlets(clock);
    this.#largeRequests = createLargeRequests(options);
  }

  /** Clients that pin another cluster id are rejected from now on. */
  serve(cluster: ClusterId): void {
    this.#cluster = cluster;
  }

  requireClusterId(required: boolean): void {
    this.#requiresClusterId = required;
  }

  /** Resolves when every request has its answer, or after limits.drain_max_ms. */
  settled(): Promise<void> {
    return this.#open.settled();
  }

  isIdle(): boolean {
    return this.#open.isIdle;
  }

  /** The counters of an endpoint on all its subjects, since the node started. */
  readonly total = (endpoint: Endpoint): EndpointTally => this.#totals.getOrInsertComputed(endpoint, newTally);

  receive(message: RequestMessage): void {
    for (const tally of this.#talliesOf(message)) tally.messages += 1;
    this.#admit(message, false);
  }

  /** `joined`: the message was put together from the pieces of a large request, so it does not announce another. */
  #admit(message: RequestMessage, joined: boolean): void {
    try {
      if (message.header(headerNames.probe) !== '') return this.#answerProbe(message);
      checkCluster(message, this.#cluster, this.#requiresClusterId);
      if (joined || message.header(headerNames.requestBytes) === '') return this.#intake.receive(message);
      this.#memory.check(message.body.length);
      this.#largeRequests.begin(message);
    } catch (error) {
      this.#refuse(message, error);
    }
  }

  #decode(arrival: Arrival, stage?: Stage): void {
    const { options, sessions } = this;
    const { message } = arrival;
    const { endpoint } = message;
    try {
      this.#memory.check(message.body.length);
      if (endpoint === 'batch' || endpoint === 'batch.read') this.#receiveBatch(arrival);
      else if (endpoint === 'watch.create') this.#openStream(message);
      else if (endpoint === 'inspect.start') openInspection(options, sessions, message);
      else if (isDrillEndpoint(endpoint)) runDrill(options, message, drillOf(endpoint));
      else this.#receiveOne(arrival, endpoint, stage);
    } catch (error) {
      this.#refuse(message, error, { arrived_ms: arrival.arrived_ms });
    }
  }

  #answerProbe(message: RequestMessage): void {
    const position = message.header(headerNames.timeline);
    if (position !== '') {
      checkCluster(message, this.#cluster, this.#requiresClusterId);
      const arrival = arrivalOf({ ...message, body: fromText(position) }, this.options.clock.now_ms());
      return this.#receiveOne(arrival, 'kv.timeline');
    }
    if (message.header(headerNames.nextLeader) !== '') {
      const isWaiting = this.leaderWaiters.add(message);
      if (isWaiting) return;
    }
    if (message.header(headerNames.repeat) !== '') return answerRepeatedly(message);
    const server = this.options.serverId?.();
    const headers = server === undefined ? PROBE_HEADERS : new Map([...PROBE_HEADERS, [headerNames.server, server]]);
    message.reply(EMPTY, headers);
  }

  #refuse(message: RequestMessage, thrown: unknown, known?: Omit<RejectedRequest, 'origin'>): void {
    const rejected = { ...known, origin: claimedClientOf(message) };
    const target = isError(thrown, 'ClusterIDMismatch') ? this.#withSuccession(message) : message;
    this.#reject(target, failure(this.options.handlers, thrown), encodingOf(message.body), rejected);
  }

  /** The rejection of another cluster's client tells that client whether it may follow this cluster. */
  #withSuccession(message: RequestMessage): ReplyTarget {
    const revision = this.options.handlers.successorAt?.(message.header(headerNames.clusterId));
    if (revision === undefined) return message;
    const header = [headerNames.successorAt, String(revision)] as const;
    return { ...message, reply: (body, headers = new Map()) => message.reply(body, new Map([...headers, header])) };
  }

  #reject(target: ReplyTarget, error: QuorateError, encoding: Encoding, known: RejectedRequest): void {
    this.#countError(target, error);
    replyError(target, error, encoding);
    reportRejected(this.options, target.endpoint, error, known);
  }

  receiveAtSession(name: string, message: SessionMessage): void {
    try {
      const session = this.sessions.get(name);
      if (message.body.length === 0) return session?.gone(message);
      // A JetStream stream that captures the client's inbox sends an ack to the session for each message. Ignore it.
      if (session !== undefined && acknowledgingStream(message.body) !== undefined) return;
      if (session !== undefined) return session.receive(message.body, message);
      const whole = this.#largeRequests.add(name, message);
      if (whole !== undefined) this.#admit(whole, true);
    } catch (error) {
      replyError(message, failure(this.options.handlers, error), 'msgpack');
    }
  }

  #openStream(message: RequestMessage): void {
    openWatch(this.options, this.sessions, this.#outlets, message);
    this.counter.streamOpened();
  }

  #receiveOne(arrival: Arrival, op: Operation, stage?: Stage): void {
    const { options } = this;
    const { message, arrived_ms, deadline_ms, timeout_ms } = arrival;
    const { request: given, encoding } = decodeRequest(op, message.body, !mayBeOurClient(message));
    const request =
      given.op === 'watch.follow' ? inOneMessage(given, wholeBytes(message, options.maxPayload())) : given;
    const refusal = tooLarge(request, options.request_bytes_max);
    if (refusal !== null) return this.#refuse(message, refusal, { request, arrived_ms });
    const id = requestId(message);
    const principal = principalIn(message);
    const origin = originsIn(message)(0);
    const sender = senderIn(message, origin);
    // [safety] Reading a header may throw, so all are read before anything is held.
    const release = this.#memory.hold(message.body.length, [request]);
    const answer = this.#answerOnce(message, kindOf(request), arrived_ms, release, (result) => {
      const releasing = releasingUnclaimed(options, this.sessions, message, { request, principal, origin }, result);
      replyOne(releasing ?? message, request.op, result, encoding, this.#outbound);
    });
    const { term, isPublished: isPublisher } = message;
    options.handlers.received([
      { request, principal, origin, sender, isPublisher, stage, id, arrived_ms, deadline_ms, timeout_ms, term, answer },
    ]);
  }

  #receiveBatch(arrival: Arrival): void {
    const { message, arrived_ms, deadline_ms, timeout_ms } = arrival;
    const { handlers, request_bytes_max, clock } = this.options;
    const { client, items, encoding } = decodeBatch(message.body, !mayBeOurClient(message));
    const originAt = originsIn(message);
    const senders = sendersInBatch(message, items.length, originAt);
    const groups = decodeGroups(message.header(headerNames.groups), items.length);
    const orderedBy = message.header(headerNames.unordered) === '' ? client : null;
    const shared = principalIn(message);
    const principals = items.map((item) => ('token' in item ? principalIn(message, item.token) : shared));
    const operations = new Map<number, Operation>();
    const answers = new BatchResponses(message, encoding, items.length, operations, this.#outbound);
    const requests: PendingRequest[] = [];
    const refused: (() => void)[] = [];
    const decoded = items.map((item) => ('error' in item ? null : item.request));
    const release = this.#memory.hold(message.body.length, decoded);
    const takesNotices = mayBeOurClient(message) && acknowledges(message) && message.mayGetOneResponse !== true;
    if (takesNotices) this.#outbound.notices.add(answers, arrived_ms, endOf(arrival, clock.now_ms()));
    const held = (request: Request) => answers.hold(items[decoded.indexOf(request)]?.number ?? 0);
    const batch = {
      orderedBy,
      held,
      progressed: mayBeOurClient(message) ? held : undefined,
    };
    for (const [at, item] of items.entries()) {
      const { number } = item;
      const kind = 'error' in item ? null : kindOf(item.request);
      const error = 'error' in item ? item.error : refusalOf(message.endpoint, item.request, request_bytes_max);
      if ('error' in item || error !== null) {
        const answer = this.#answerOnce(message, kind, arrived_ms, release, (given) =>
          answers.add({ number, answer: given }),
        );
        const refusal = error ?? errorOf('RequestTooLarge');
        const known = {
          request: decoded[at] ?? undefined,
          principal: principals[at],
          origin: originAt(at),
          arrived_ms,
        };
        reportRejected(this.options, message.endpoint, refusal, known);
        refused.push(() => answer({ ok: false, error: refusal }));
        continue;
      }
      operations.set(number, item.request.op);
      const received = { request: item.request, principal: principals[at] ?? shared, origin: originAt(at) };
      const pending: PendingRequest = {
        request: received.request,
        principal: received.principal,
        origin: received.origin,
        sender: senders[at],
        isPublisher: message.isPublished,
        id: client !== null && isWrite(item.request) ? { client, number, since: item.since } : null,
        group: groups[at],
        batch,
        arrived_ms,
        deadline_ms,
        timeout_ms,
        term: message.term,
        answer: this.#answerOnce(message, kind, arrived_ms, release, (given) => {
          const releasing = releasingUnclaimed(this.options, this.sessions, message, received, given);
          if (releasing === null) answers.add({ number, answer: given });
          else answers.addAlone({ number, answer: given }, releasing);
        }),
      };
      requests.push(pending);
    }
    if (items.length === 0) answers.end();
    for (const sendRefusal of refused) sendRefusal();
    if (requests.length > 0) handlers.received(requests);
  }

  /** Counts a request as open until its one answer. `release` returns whether that completed the request's message. */
  #answerOnce(
    message: RequestMessage,
    kind: ServedKind | null,
    arrived_ms: number,
    release: () => boolean,
    send: (given: Answer) => void,
  ): (given: Answer) => void {
    let answered = false;
    this.#open.begin();
    return (given) => {
      invariant(!answered, 'a request is answered once', { endpoint: message.endpoint });
      answered = true;
      if (!given.ok) this.#countError(message, given.error);
      try {
        send(given);
      } catch (error) {
        this.#refuse(message, error);
      }
      const isLast = release();
      const took_ms = this.options.clock.now_ms() - arrived_ms;
      if (kind !== null) this.counter.answered(kind, took_ms, given.ok);
      if (isLast) for (const tally of this.#talliesOf(message)) tally.took_ms += took_ms;
      this.#open.end();
    };
  }

  #talliesOf({ endpoint, tally }: ReplyTarget): readonly EndpointTally[] {
    const total = this.total(endpoint);
    return tally === undefined ? [total] : [total, tally];
  }

  #countError(message: ReplyTarget, error: QuorateError): void {
    for (const tally of this.#talliesOf(message)) {
      tally.errors += 1;
      tally.last_error = error.message;
    }
  }
}

/** Responds several times, so that the client can count how many responses NATS passes on. */
function answerRepeatedly(message: RequestMessage): void {
  for (let number = 1; number <= PROBE_REPEATS; number++)
    message.reply(EMPTY, new Map([[headerNames.repeat, String(number)]]));
}

function inOneMessage({ op, body }: Request<'watch.follow'>, message_bytes: number): Request {
  const max_bytes = Math.min(body.max_bytes > 0 ? body.max_bytes : Infinity, message_bytes);
  return { op, body: { ...body, max_bytes } };
}

const isRead = ({ op, body }: Request): boolean =>
  op === 'kv.txn' ? changesNothing(body) : declarationOf(op).effect === 'read';

/** `batch.read` takes only reads, so permission for that subject alone makes a client read-only. */
function refusalOf(endpoint: Endpoint, request: Request, bytes_max: number): QuorateError | null {
  if (endpoint === 'batch.read' && !isRead(request)) {
    return badRequest(`batch.read: ${request.op} given; only reads are allowed`);
  }
  return tooLarge(request, bytes_max);
}

/** Small messages bypass the byte limit, so large values cannot block renewals. The request queue bounds them. */
const SMALL_BYTES = 256;

interface RequestMemory {
  /** Throws if `bytes` more would exceed the bound. The message was not processed, so it is safe to retry. */
  check(bytes: number): void;
  /**
   * Reserves `bytes`, and what the decoded requests take, until the returned function has been called once for each.
   * Its last call returns true. Throws as `check` does. Null stands for a request that could not be read.
   */
  hold(bytes: number, requests: readonly (Request | null)[]): () => boolean;
}

/** Bounds the memory held by messages whose requests are not answered yet. */
function createRequestMemory(transactions: HeldMessages): RequestMemory {
  let held = 0;
  return {
    check: (bytes) => {
      if (held > 0 && bytes > SMALL_BYTES && held + bytes > limits.requests_waiting_bytes_max)
        throw errorOf('RequestTooManyRequests');
    },
    hold: (bytes, requests) => {
      const size = {
        pairs: requests.reduce((sum, each) => sum + (each?.op === 'kv.txn' ? txnSize(each.body) : 0), 0),
        bytes: 0,
      };
      if (!transactions.fits(size)) throw errorOf('RequestTooManyRequests');
      const release = transactions.hold(size);
      let left = requests.length;
      if (left > 0) held += bytes;
      return () => {
        left--;
        if (left > 0) return false;
        held -= bytes;
        release();
        return true;
      };
    },
  };
}
