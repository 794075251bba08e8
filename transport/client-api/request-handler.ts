/**
 * Decodes client messages into requests, checks their headers and size, and sends the answers. The NATS and memory
 * adapters only carry the bytes.
 */
import { badRequest, errorOf, QuorateError } from '../../machines/common/errors.js';
import { invariant } from '../../machines/common/invariant.js';
import { limits } from '../../machines/common/limits.js';
import type { ClusterId } from '../../machines/common/raft-types.js';
import { BatchAnswers } from './batch-responses.js';
import { createRequestMemory, type RequestMemory } from './request-memory.js';
import { type Outbound, replyError, replyOne } from './responses.js';
import { checkCluster, requestId, timeout } from './headers.js';
import { createClientApiCounter, type ClientApiCounter, kindOf } from './metrics.js';
import { refusalOf } from './endpoint-rules.js';
import {
  type Answer,
  type PendingRequest,
  type ClientApiMeters,
  isWrite,
  NameInUseError,
  type Operation,
} from '../ports.js';
import { createLargeAnswers, type LargeAnswer } from './large-responses.js';
import { openInspection, runDrill } from './inspection.js';
import type { Sessions } from './sessions.js';
import type { RequestHandlerOptions, RequestMessage } from './types.js';
import { openWatch } from './watch.js';
import { drillOf, type Endpoint, isDrillEndpoint } from '../subjects.js';
import { decodeBatch } from '../wire/batch.js';
import { decodeRequest, encodingOf, formatClusterId } from '../wire/codec.js';
import { tooLarge } from '../wire/message-size.js';

export interface RequestHandler {
  /** Clients that pin another cluster are refused from now on. */
  serve(cluster: ClusterId): void;
  requireClusterId(required: boolean): void;
  receive(message: RequestMessage): void;
  readonly sessions: Sessions;
  /** Resolves when every request has its answer, or after limits.drain_max_ms. */
  settled(): Promise<void>;
  /** Requests that were refused or failed, by endpoint. */
  errors(endpoint: Endpoint): number;
  readonly meters: Omit<ClientApiMeters, 'links' | 'misdirected'>;
}

interface HandlerState {
  readonly options: RequestHandlerOptions;
  readonly failed: Map<Endpoint, number>;
  readonly counter: ClientApiCounter;
  readonly waiting: Set<() => void>;
  cluster: ClusterId | null;
  requiresClusterId: boolean;
  readonly memory: RequestMemory;
  readonly outbound: Outbound;
  /** Unanswered requests, plus large answers that are being sent. */
  open: number;
}

export function createRequestHandler(options: RequestHandlerOptions): RequestHandler {
  const sessions: Sessions = new Map();
  const large = createLargeAnswers(options, sessions);
  const sendLarge = (answer: LargeAnswer): void => {
    const ended = (): void => {
      answer.ended();
      close(state);
    };
    state.open += 1;
    large.send({ ...answer, ended });
  };
  const state: HandlerState = {
    options,
    failed: new Map(),
    counter: createClientApiCounter(),
    waiting: new Set(),
    cluster: null,
    requiresClusterId: false,
    open: 0,
    memory: createRequestMemory(),
    outbound: {
      clock: options.clock,
      maxPayload: () => options.maxPayload(),
      unsentBytes: () => options.unsentBytes(),
      large: { send: sendLarge },
    },
  };
  return {
    sessions,
    serve: (cluster) => void (state.cluster = cluster),
    requireClusterId: (required) => void (state.requiresClusterId = required),
    receive: (message) => {
      try {
        const { endpoint } = message;
        checkCluster(message, state.cluster, state.requiresClusterId);
        state.memory.check(message.body.length);
        if (endpoint === 'batch' || endpoint === 'batch.read') receiveBatch(state, message);
        else if (endpoint === 'watch.create') openStream(state, sessions, message);
        else if (endpoint === 'inspect.start') openInspection(options, sessions, message);
        else if (isDrillEndpoint(endpoint)) runDrill(options, message, drillOf(endpoint));
        else receiveOne(state, message, endpoint);
      } catch (error) {
        if (!(error instanceof QuorateError)) throw error;
        countError(state, message, error);
        replyError(message, error, encodingOf(message.body));
      }
    },
    settled: () => settled(state),
    errors: (endpoint) => state.failed.get(endpoint) ?? 0,
    meters: state.counter.meters,
  };
}

function openStream({ options, counter }: HandlerState, sessions: Sessions, message: RequestMessage): void {
  openWatch(options, sessions, message);
  counter.streamOpened();
}

function receiveOne(state: HandlerState, message: RequestMessage, op: Operation): void {
  const { options } = state;
  const { request, encoding } = decodeRequest(op, message.body);
  const refusal = tooLarge(request, options.request_bytes_max);
  if (refusal !== null) throw refusal;
  const id = requestId(message);
  const timeout_ms = timeout(message);
  const release = state.memory.hold(message.body.length, 1);
  const answer = answerOnce(state, message, kindOf(request), options.clock.now_ms(), (given) => {
    replyOne(message, op, given, encoding, state.outbound);
    return release();
  });
  options.handlers.asked([{ request, id, timeout_ms, term: message.term, answer }]);
}

function receiveBatch(state: HandlerState, message: RequestMessage): void {
  const { handlers, request_bytes_max, clock } = state.options;
  const { client, items, encoding } = decodeBatch(message.body);
  if (items.length > limits.batch_requests_max) {
    throw badRequest(`batch: ${items.length} requests given; at most ${limits.batch_requests_max} go in one batch`);
  }
  const timeout_ms = timeout(message);
  const operations = new Map<number, Operation>();
  const answers = new BatchAnswers(message, encoding, items.length, operations, state.outbound);
  const requests: PendingRequest[] = [];
  const refused: (() => void)[] = [];
  const release = state.memory.hold(message.body.length, items.length);
  const arrived_ms = clock.now_ms();
  for (const item of items) {
    const kind = 'error' in item ? null : kindOf(item.request);
    const answer = answerOnce(state, message, kind, arrived_ms, (given) => {
      answers.add({ number: item.number, answer: given });
      return release();
    });
    const error = 'error' in item ? item.error : refusalOf(message.endpoint, item.request, request_bytes_max);
    if ('error' in item || error !== null) {
      refused.push(() => answer({ ok: false, error: error ?? errorOf('RequestTooLarge') }));
      continue;
    }
    operations.set(item.number, item.request.op);
    const id = client !== null && isWrite(item.request) ? { client, number: item.number, since: item.since } : null;
    requests.push({ request: item.request, id, timeout_ms, term: message.term, answer });
  }
  if (items.length === 0) answers.end();
  for (const refuse of refused) refuse();
  if (requests.length > 0) handlers.asked(requests);
}

/** Counts a request as open until its one answer. `answer` returns whether that completed the request's message. */
function answerOnce(
  state: HandlerState,
  message: RequestMessage,
  kind: ReturnType<typeof kindOf> | null,
  arrived_ms: number,
  answer: (given: Answer) => boolean,
): (given: Answer) => void {
  let answered = false;
  state.open += 1;
  return (given) => {
    invariant(!answered, 'a request is answered once', { endpoint: message.endpoint });
    answered = true;
    if (!given.ok) countError(state, message, given.error);
    const isLast = answer(given);
    const took_ms = state.options.clock.now_ms() - arrived_ms;
    if (kind !== null) state.counter.answered(kind, took_ms, given.ok);
    if (isLast && message.tally !== undefined) message.tally.took_ms += took_ms;
    close(state);
  };
}

function close(state: HandlerState): void {
  state.open -= 1;
  if (state.open === 0) for (const resolve of [...state.waiting]) resolve();
}

function settled(state: HandlerState): Promise<void> {
  const { clock } = state.options;
  return new Promise((resolve) => {
    if (state.open === 0) return resolve();
    const done = () => {
      clock.clearTimeout(timer);
      state.waiting.delete(done);
      resolve();
    };
    const timer = clock.setTimeout(done, limits.drain_max_ms);
    state.waiting.add(done);
  });
}

function countError(state: HandlerState, { endpoint, tally }: RequestMessage, { message }: QuorateError): void {
  state.failed.set(endpoint, (state.failed.get(endpoint) ?? 0) + 1);
  if (tally === undefined) return;
  tally.errors += 1;
  tally.last_error = message;
}

/** [safety] Two clusters of one name on the same servers would receive each other's requests. */
export const nameInUse = (name: string, foreign: string, own: ClusterId): NameInUseError =>
  new NameInUseError(
    `quorate: cluster name "${name}" is in use on these servers by cluster ${foreign}; this one is ` +
      `${formatClusterId(own)}: give it another --cluster-name`,
  );
