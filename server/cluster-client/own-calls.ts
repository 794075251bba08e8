/**
 * Routes the calls of a node's etcd API. The node serves reads itself, and writes while it leads. Every other call is
 * forwarded over NATS, and so is a call that the node fails to finish.
 */
import { timeLeft, type TimeLimit } from '../../common/api/deadline.js';
import type { RequestId } from '../../common/api/store-types.js';
import { errorOf, isError } from '../../common/api/errors.js';
import type { Principal } from '../../common/api/principal.js';
import type { Route } from '../../common/operations/operation.js';
import { routeOf } from '../../common/operations/registry.js';
import { TransientMap } from '../../common/base/transient-map.js';
import type { Answered, RequestOptions } from '../../transport/etcd-api/cluster-port.js';
import type { Answer, Request } from '../../transport/ports/client-api.js';
import type { OwnNode } from '../../transport/ports/own-node.js';
import {
  type Connection,
  forwardingDestination,
  isOutcome,
  needsRequestId,
  noteHeader,
  subjectOf,
  HIDDEN,
} from '../../client/internal.js';
import type { Forwarding } from './forwarding.js';
import type { CheckPermission } from './permissions.js';

/** A read at the node may be waiting for a leader that is gone. It is forwarded after this time. */
const READ_TIMEOUT_MS = 1_000;
/** After a handover, open writes are still answered. If the leader was deposed, they are forwarded after this time. */
const STEP_DOWN_GRACE_MS = 200;

const LEADER_ROUTES: ReadonlySet<Route> = new Set(['propose', 'delegate', 'leaderRead']);

interface Parts {
  readonly connection: Connection;
  readonly node: OwnNode;
  readonly name: string;
  readonly forwarding: Forwarding;
  readonly checkPermission: CheckPermission;
  /** Converts a caller's principal to a form that can be sent over NATS. */
  readonly overNats: (principal: Principal) => Principal;
}

interface Router extends Parts {
  /** The reply callbacks of the calls that this node is serving as leader, by request number. */
  readonly openAtLeader: TransientMap<number, (answer: Answer) => void>;
  /** The highest log index in the answer to a forwarded call, and when that answer arrived. */
  lastForwarded: { readonly index: number; readonly at_ms: number };
  /** The log index for which a serializable read last timed out. */
  missedIndex: number;
}

interface Options extends RequestOptions {
  readonly untilOutcome?: boolean | undefined;
}

interface Call extends TimeLimit {
  readonly deadline_ms: number;
  readonly request: Request;
  readonly route: Route;
  readonly options: Options;
}

export function ownCalls(parts: Parts): (request: Request, options: Options) => Promise<Answered> {
  const { clock } = parts.connection.state;
  const router: Router = {
    ...parts,
    openAtLeader: new TransientMap(),
    lastForwarded: { index: 0, at_ms: -Infinity },
    missedIndex: 0,
  };
  parts.node.onStepDown(() => {
    const open = [...router.openAtLeader.values()];
    clock.setTimeout(() => {
      for (const answer of open) answer({ ok: false, error: errorOf('LeaderChanged', true) });
    }, STEP_DOWN_GRACE_MS);
  });
  return (request, options) => {
    const { timeout_ms } = options;
    const deadline_ms = clock.now_ms() + timeout_ms;
    const call = { request, route: routeOf(request), options, deadline_ms, timeout_ms };
    // The connection rejects an aborted call without sending it.
    if (options.signal?.aborted) return forward(router, call);
    return LEADER_ROUTES.has(call.route) ? callLeader(router, call) : callMember(router, call);
  };
}

/** A call that only the leader can serve. If NATS forbids it, it is forwarded, so that the caller gets NATS's error. */
async function callLeader(router: Router, call: Call): Promise<Answered> {
  const { node, name, connection, openAtLeader } = router;
  const { request, options, deadline_ms, timeout_ms } = call;
  if (!node.status()?.isLeader) return forward(router, call);
  const subject = subjectOf(connection.state.cluster, forwardingDestination(request, options.member), name);
  const verdict = router.checkPermission(subject);
  // The queue must not be blamed for a wait for NATS.
  const waiting = verdict instanceof Promise ? options.trace : undefined;
  waiting?.enter('raft');
  const refusal = await verdict;
  waiting?.enter('queue');
  // The node may have stepped down during the check.
  const status = node.status();
  if (refusal !== null || !status?.isLeader) return forward(router, call);

  connection.state.identity.pin(status.cluster);
  const id = connection.state.calls.newRequestId(status.commit);
  const { principal, origin, trace } = options;
  const result = await new Promise<Answer>((answer) => {
    openAtLeader.set(id.number, answer);
    const writeId = needsRequestId(request) ? id : null;
    node.request({ request, principal, origin, trace, id: writeId, deadline_ms, timeout_ms, term: null, answer });
  });
  openAtLeader.delete(id.number);
  // [safety] A forwarded retry keeps the id, so the write is applied at most once.
  return settleOrForward(router, call, result, id);
}

/** A call that any member can serve. */
async function callMember(router: Router, call: Call): Promise<Answered> {
  const { node, name, connection } = router;
  const { route, options } = call;
  const namesAnotherMember = (options.member ?? name) !== name;
  if (namesAnotherMember || node.status() === null) return forward(router, call);
  const timeout_ms = route === 'transfer' ? options.timeout_ms : READ_TIMEOUT_MS;
  const result = await (route === 'local'
    ? readSerializably(router, call)
    : requestAtNode(router, call, connection.state.log.index, timeout_ms));
  return settleOrForward(router, call, result);
}

/**
 * As in etcd, a client reads its own writes at the same member, so the read waits until the node has applied the
 * forwarded writes. A node without a quorum never applies them, so a read waits only if such a write is recent. After a
 * timeout, no read waits until the node has caught up. The caller checks the answer against what its client has seen.
 */
async function readSerializably(router: Router, call: Call): Promise<Answer> {
  const { index, at_ms } = router.lastForwarded;
  const wait_ms = at_ms + READ_TIMEOUT_MS - router.connection.state.clock.now_ms();
  const hasCaughtUp = (router.node.status()?.commit ?? 0) >= router.missedIndex;
  if (wait_ms > 0 && hasCaughtUp) {
    const answer = await requestAtNode(router, call, index, wait_ms);
    if (answer.ok || !isError(answer.error, 'Timeout')) return answer;
    router.missedIndex = index;
  }
  return requestAtNode(router, call, 0, READ_TIMEOUT_MS);
}

/** The node answers once it has applied the log up to `after_index`. */
function requestAtNode({ node }: Router, call: Call, after_index: number, wait_ms: number): Promise<Answer> {
  const { request, options, deadline_ms } = call;
  const { principal, origin, trace } = options;
  const timeout_ms = Math.min(call.timeout_ms, wait_ms);
  return new Promise((answer) =>
    node.request({
      request,
      principal,
      origin,
      trace,
      id: null,
      deadline_ms,
      timeout_ms,
      term: null,
      after_index,
      answer,
    }),
  );
}

/** Settles the call with the node's answer, unless that is an error and another member may do better. */
function settleOrForward(router: Router, call: Call, answer: Answer, id?: RequestId): Answered | Promise<Answered> {
  if (answer.ok) {
    noteHeader(router.connection.state, answer.header, call.route !== 'local');
    return answer;
  }
  const isFinal = isOutcome(answer.error) && !isError(answer.error, 'NotSupportedForLearner');
  const isLate = !call.options.untilOutcome && router.connection.state.clock.now_ms() >= call.deadline_ms;
  // As in etcd, a request to hand over leadership is not forwarded.
  if (isFinal || call.route === 'transfer' || isLate) throw answer.error;
  return forward(router, call, id);
}

/** Sends the call over NATS. `id` is the request id under which the node has already tried it. */
function forward(router: Router, call: Call, id?: RequestId): Promise<Answered> {
  const { connection } = router;
  const { request, options, deadline_ms, timeout_ms } = call;
  const destination = forwardingDestination(request, options.member);
  const callOptions = {
    signal: options.signal,
    principal: router.overNats(options.principal),
    origin: options.origin,
    [HIDDEN]: { awaitsOutcome: () => options.untilOutcome === true },
  };
  const noteIndex = (answer: Answered): Answered => {
    const index = answer.header.raft_index;
    if (index > router.lastForwarded.index) router.lastForwarded = { index, at_ms: connection.state.clock.now_ms() };
    return answer;
  };
  const send = (timeoutMs: number, onHeld?: () => void): Promise<Answered> =>
    connection.request(
      request,
      needsRequestId(request),
      destination,
      { ...callOptions, timeoutMs, onHeld },
      noteIndex,
      id,
    );
  const { origin, trace } = options;
  trace?.enter('forward');
  if (options.untilOutcome) return send(timeout_ms);
  // [safety] A write that the node has tried may be applied, but the queue's errors would claim that it was not.
  if (id !== undefined) return send(timeLeft(call, connection.state.clock.now_ms()));
  return router.forwarding.inTurn(request, { origin, trace, deadline_ms, timeout_ms }, send);
}
