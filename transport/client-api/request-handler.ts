/**
 * Decodes client messages into requests, checks their headers and size, and sends the answers. The NATS and memory
 * adapters only carry the bytes.
 */
import { endOf } from '../../common/api/deadline.js';
import { errorOf, type QuorateError, badRequest } from '../../common/api/errors.js';
import { EMPTY, fromText } from '../../common/base/bytes.js';
import { invariant } from '../../common/base/invariant.js';
import type { ClusterId } from '../../common/raft-types.js';
import { RequestQueue } from '../../common/overload/request-queue.js';
import { BatchAnswers } from './batch-responses.js';
import { createRequestMemory, type RequestMemory } from './request-memory.js';
import { type Outbound, replyError, replyOne } from './responses.js';
import { acknowledges, checkCluster, mayBeOurClient, originsIn, principalIn, requestId, senderIn } from './headers.js';
import { type Arrival, arrivalOf, Intake, type ReplyTarget } from './intake.js';
import { createClientApiCounter, type EndpointTally, newTally } from './metrics.js';
import { ProgressNotices } from './progress-notices.js';
import { OpenRequests } from './open-requests.js';
import {
  type Answer,
  type PendingRequest,
  type ClientApiCounter,
  kindOf,
  isWrite,
  type Operation,
  type Request,
} from '../ports/client-api.js';
import { createLargeAnswers, type LargeAnswer, wholeBytes } from './large-responses.js';
import { openInspection, runDrill } from './inspection.js';
import { Outlets } from './watch/lanes.js';
import type { Sessions } from './sessions.js';
import { failure } from './failure.js';
import { createLargeRequests, type LargeRequests } from './large-requests.js';
import { LeaderWaiters } from './leader-waiters.js';
import type { RequestHandlerOptions, RequestMessage, SessionMessage } from './types.js';
import { releasingUnclaimed } from './unclaimed-locks.js';
import { openWatch } from './watch.js';
import { drillOf, type Endpoint, isDrillEndpoint } from '../subjects.js';
import { decodeBatch } from '../wire/batch.js';
import { acknowledgingStream } from '../wire/jetstream-ack.js';
import { decodeRequest, type Encoding, encodingOf, headerNames } from '../wire/codec.js';
import { createMessageBudgets } from '../wire/held-messages.js';
import { PROBE_REPEATS } from '../wire/probe.js';
import { tooLarge } from '../ports/message-size.js';
import { declarationOf } from '../../common/operations/registry.js';
import { changesNothing } from '../../common/api/transactions.js';

export interface RequestHandler {
  /** Clients that pin another cluster are refused from now on. */
  serve(cluster: ClusterId): void;
  requireClusterId(required: boolean): void;
  readonly leaderWaiters: LeaderWaiters;
  receive(message: RequestMessage): void;
  receiveAtSession(name: string, message: SessionMessage): void;
  readonly sessions: Sessions;
  /** Resolves when every request has its answer, or after limits.drain_max_ms. */
  settled(): Promise<void>;
  isIdle(): boolean;
  /** The counters of an endpoint on all its subjects, since the node started. */
  readonly total: (endpoint: Endpoint) => EndpointTally;
  readonly counter: ClientApiCounter;
}

interface HandlerState {
  readonly outlets: Outlets;
  readonly options: RequestHandlerOptions;
  readonly totals: Map<Endpoint, EndpointTally>;
  readonly counter: ClientApiCounter;
  cluster: ClusterId | null;
  requiresClusterId: boolean;
  readonly memory: RequestMemory;
  readonly outbound: Outbound;
  readonly sessions: Sessions;
  readonly largeRequests: LargeRequests;
  readonly open: OpenRequests;
  readonly intake: Intake;
  readonly leaderWaiters: LeaderWaiters;
}

export function createRequestHandler(options: RequestHandlerOptions): RequestHandler {
  const { clock, queue = new RequestQueue(clock), budgets = createMessageBudgets() } = options;
  const open = new OpenRequests(clock);
  const sessions: Sessions = new Map();
  const large = createLargeAnswers(options, sessions, queue, budgets.answers);
  const sendLarge = (answer: LargeAnswer): void => {
    const ended = (): void => {
      answer.ended();
      open.end();
    };
    open.begin();
    large.send({ ...answer, ended });
  };
  const state: HandlerState = {
    options,
    totals: new Map(),
    counter: createClientApiCounter(),
    cluster: null,
    requiresClusterId: false,
    open,
    intake: new Intake({
      clock,
      queue,
      open,
      handlers: options.handlers,
      decode: (arrival, hasHadTurn) => decode(state, arrival, hasHadTurn),
      reject: (target, error, encoding) => reject(state, target, error, encoding),
    }),
    leaderWaiters: new LeaderWaiters(options.clock),
    memory: createRequestMemory(budgets.transactions),
    outbound: {
      clock: options.clock,
      maxPayload: () => options.maxPayload(),
      unsentBytes: () => options.unsentBytes(),
      failure: (error) => failure(options.handlers, error),
      large: { ...large, send: sendLarge },
      notices: new ProgressNotices(clock, queue),
    },
    sessions,
    outlets: new Outlets(options.clock),
    largeRequests: createLargeRequests(options),
  };
  return {
    sessions,
    leaderWaiters: state.leaderWaiters,
    serve: (cluster) => {
      state.cluster = cluster;
    },
    requireClusterId: (required) => {
      state.requiresClusterId = required;
    },
    receive: (message) => {
      for (const tally of talliesOf(state, message)) tally.messages += 1;
      receive(state, message, false);
    },
    receiveAtSession: (name, message) => receiveAtSession(state, name, message),
    settled: () => state.open.settled(),
    isIdle: () => state.open.isIdle,
    total: (endpoint) => totalOf(state, endpoint),
    counter: state.counter,
  };
}

function receive(state: HandlerState, message: RequestMessage, joined: boolean): void {
  try {
    if (message.header(headerNames.probe) !== '') return answerProbe(state, message);
    checkCluster(message, state.cluster, state.requiresClusterId);
    if (joined || message.header(headerNames.requestBytes) === '') return state.intake.receive(message);
    state.memory.check(message.body.length);
    state.largeRequests.begin(message);
  } catch (error) {
    refuse(state, message, error);
  }
}

function decode(state: HandlerState, arrival: Arrival, hasHadTurn = false): void {
  const { options, sessions } = state;
  const { message } = arrival;
  const { endpoint } = message;
  try {
    state.memory.check(message.body.length);
    if (endpoint === 'batch' || endpoint === 'batch.read') receiveBatch(state, arrival);
    else if (endpoint === 'watch.create') openStream(state, message);
    else if (endpoint === 'inspect.start') openInspection(options, sessions, message);
    else if (isDrillEndpoint(endpoint)) runDrill(options, message, drillOf(endpoint));
    else receiveOne(state, arrival, endpoint, hasHadTurn);
  } catch (error) {
    refuse(state, message, error);
  }
}

function answerProbe(state: HandlerState, message: RequestMessage): void {
  const position = message.header(headerNames.timeline);
  if (position !== '') {
    checkCluster(message, state.cluster, state.requiresClusterId);
    const arrival = arrivalOf({ ...message, body: fromText(position) }, state.options.clock.now_ms());
    return receiveOne(state, arrival, 'kv.timeline', false);
  }
  if (message.header(headerNames.nextLeader) !== '') {
    const isWaiting = state.leaderWaiters.add(message);
    if (isWaiting) return;
  }
  if (message.header(headerNames.repeat) !== '') return answerRepeatedly(message);
  message.reply(EMPTY, new Map());
}

/** Shows the client how many responses NATS passes on. */
function answerRepeatedly(message: RequestMessage): void {
  for (let number = 1; number <= PROBE_REPEATS; number++)
    message.reply(EMPTY, new Map([[headerNames.repeat, String(number)]]));
}

function refuse(state: HandlerState, message: RequestMessage, thrown: unknown): void {
  reject(state, message, failure(state.options.handlers, thrown), encodingOf(message.body));
}

function reject(state: HandlerState, target: ReplyTarget, error: QuorateError, encoding: Encoding): void {
  countError(state, target, error);
  replyError(target, error, encoding);
}

function receiveAtSession(state: HandlerState, name: string, message: SessionMessage): void {
  try {
    const session = state.sessions.get(name);
    // An empty message means that the listener is gone. It comes from NATS, or from a client that closed its side.
    if (message.body.length === 0) return session?.gone(message);
    // A stream that stores the client's inbox acknowledges each message to the session.
    if (session !== undefined && acknowledgingStream(message.body) !== undefined) return;
    if (session !== undefined) return session.receive(message.body, message);
    const whole = state.largeRequests.add(name, message);
    if (whole !== undefined) receive(state, whole, true);
  } catch (error) {
    replyError(message, failure(state.options.handlers, error), 'msgpack');
  }
}

function openStream({ options, sessions, counter, outlets }: HandlerState, message: RequestMessage): void {
  openWatch(options, sessions, outlets, message);
  counter.streamOpened();
}

function receiveOne(state: HandlerState, arrival: Arrival, op: Operation, hasHadTurn: boolean): void {
  const { options } = state;
  const { message, arrived_ms, deadline_ms, timeout_ms } = arrival;
  const { request: given, encoding } = decodeRequest(op, message.body, !mayBeOurClient(message));
  const request = given.op === 'watch.follow' ? inOneMessage(given, wholeBytes(message, options.maxPayload())) : given;
  const refusal = tooLarge(request, options.request_bytes_max);
  if (refusal !== null) throw refusal;
  const id = requestId(message);
  const principal = principalIn(message);
  const origin = originsIn(message)(0);
  const release = state.memory.hold(message.body.length, [request]);
  const answer = answerOnce(state, message, kindOf(request), arrived_ms, release, (result) => {
    const releasing = releasingUnclaimed(options, state.sessions, message, { request, principal, origin }, result);
    replyOne(releasing ?? message, request.op, result, encoding, state.outbound);
  });
  const { term, isPublished: isPublisher } = message;
  const sender = senderIn(message, origin);
  options.handlers.received([
    { request, principal, origin, sender, isPublisher, hasHadTurn, id, deadline_ms, timeout_ms, term, answer },
  ]);
}

function inOneMessage({ op, body }: Request<'watch.follow'>, message_bytes: number): Request {
  const max_bytes = Math.min(body.max_bytes > 0 ? body.max_bytes : Infinity, message_bytes);
  return { op, body: { ...body, max_bytes } };
}

function receiveBatch(state: HandlerState, arrival: Arrival): void {
  const { message, arrived_ms, deadline_ms, timeout_ms } = arrival;
  const { handlers, request_bytes_max, clock } = state.options;
  const { client, items, encoding } = decodeBatch(message.body, !mayBeOurClient(message));
  const originAt = originsIn(message);
  const shared = principalIn(message);
  const principals = items.map((item) => ('token' in item ? principalIn(message, item.token) : shared));
  const operations = new Map<number, Operation>();
  const answers = new BatchAnswers(message, encoding, items.length, operations, state.outbound);
  const requests: PendingRequest[] = [];
  const refused: (() => void)[] = [];
  const decoded = items.map((item) => ('error' in item ? null : item.request));
  const release = state.memory.hold(message.body.length, decoded);
  const takesNotices = mayBeOurClient(message) && acknowledges(message) && message.mayGetOneResponse !== true;
  if (takesNotices) state.outbound.notices.add(answers, arrived_ms, endOf(arrival, clock.now_ms()));
  const held = (request: Request) => answers.hold(items[decoded.indexOf(request)]?.number ?? 0);
  const batch = {
    orderedBy: message.header(headerNames.unordered) === '' ? client : null,
    held,
    progressed: mayBeOurClient(message) ? held : undefined,
  };
  for (const [at, item] of items.entries()) {
    const { number } = item;
    const kind = 'error' in item ? null : kindOf(item.request);
    const error = 'error' in item ? item.error : refusalOf(message.endpoint, item.request, request_bytes_max);
    if ('error' in item || error !== null) {
      const answer = answerOnce(state, message, kind, arrived_ms, release, (given) =>
        answers.add({ number, answer: given }),
      );
      refused.push(() => answer({ ok: false, error: error ?? errorOf('RequestTooLarge') }));
      continue;
    }
    operations.set(number, item.request.op);
    const pending: PendingRequest = {
      request: item.request,
      principal: principals[at] ?? shared,
      origin: originAt(at),
      sender: senderIn(message, originAt(at)),
      isPublisher: message.isPublished,
      id: client !== null && isWrite(item.request) ? { client, number, since: item.since } : null,
      batch,
      deadline_ms,
      timeout_ms,
      term: message.term,
      answer: answerOnce(state, message, kind, arrived_ms, release, (given) => {
        const releasing = releasingUnclaimed(state.options, state.sessions, message, pending, given);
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
function answerOnce(
  state: HandlerState,
  message: RequestMessage,
  kind: ReturnType<typeof kindOf> | null,
  arrived_ms: number,
  release: () => boolean,
  send: (given: Answer) => void,
): (given: Answer) => void {
  let answered = false;
  state.open.begin();
  return (given) => {
    invariant(!answered, 'a request is answered once', { endpoint: message.endpoint });
    answered = true;
    if (!given.ok) countError(state, message, given.error);
    try {
      send(given);
    } catch (error) {
      refuse(state, message, error);
    }
    const isLast = release();
    const took_ms = state.options.clock.now_ms() - arrived_ms;
    if (kind !== null) state.counter.answered(kind, took_ms, given.ok);
    if (isLast) for (const tally of talliesOf(state, message)) tally.took_ms += took_ms;
    state.open.end();
  };
}

function totalOf({ totals }: HandlerState, endpoint: Endpoint): EndpointTally {
  const total = totals.get(endpoint) ?? newTally();
  totals.set(endpoint, total);
  return total;
}

function talliesOf(state: HandlerState, { endpoint, tally }: ReplyTarget): readonly EndpointTally[] {
  const total = totalOf(state, endpoint);
  return tally === undefined ? [total] : [total, tally];
}

function countError(state: HandlerState, message: ReplyTarget, error: QuorateError): void {
  for (const tally of talliesOf(state, message)) {
    tally.errors += 1;
    tally.last_error = error.message;
  }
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
