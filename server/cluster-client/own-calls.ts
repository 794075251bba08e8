/**
 * Routes a call that has arrived at a node's etcd API: to that node if it can serve the call, and otherwise over NATS
 * like a call of any client.
 */
import type { RequestId } from '../../common/api/store-types.js';
import { errorOf, isError } from '../../common/api/errors.js';
import type { Principal } from '../../common/api/principal.js';
import { routeOf } from '../../common/operations/registry.js';
import { TransientMap } from '../../common/base/transient-map.js';
import type { Answered, RequestOptions } from '../../transport/etcd-api/cluster-port.js';
import type { Answer, Request } from '../../transport/ports/client-api.js';
import type { OwnNode } from '../../transport/ports/own-node.js';
import {
  type Connection,
  isOutcome,
  newRequestId,
  noteAnswer,
  pinCluster,
  routeFrom,
  subjectOf,
  UNTIL_OUTCOME,
} from '../../client/internal.js';
import type { CheckPermission } from './permissions.js';

/** A read may be waiting for a leader that is gone. After this time it goes to the cluster. */
const READ_TIMEOUT_MS = 1_000;
/** After a transfer of leadership, open writes are still answered. A deposed leader may never learn their outcome. */
const STEP_DOWN_GRACE_MS = 200;

interface Calls {
  readonly connection: Connection;
  readonly node: OwnNode;
  readonly name: string;
  readonly checkPermission: CheckPermission;
  /** The principal with which a call can go over NATS. */
  readonly overNats: (principal: Principal) => Principal;
  /** The calls that the node has taken as leader, by number. */
  readonly open: TransientMap<number, (answer: Answer) => void>;
  /** The highest log index in any answer that came over NATS, and when that answer came. */
  newestAnswer: { readonly index: number; readonly at_ms: number };
  /** The log index that a serializable read has last waited for in vain. */
  missedIndex: number;
}

interface OwnOptions extends RequestOptions {
  readonly untilOutcome?: boolean | undefined;
}

/** What became of a call at the node. */
interface Attempt {
  readonly answer: Answer;
  /** The id that the call had there, which a retry over NATS must have too. */
  readonly first?: RequestId;
}

export function ownCalls(parts: Omit<Calls, 'open' | 'newestAnswer' | 'missedIndex'>) {
  const calls: Calls = {
    ...parts,
    open: new TransientMap(),
    newestAnswer: { index: 0, at_ms: -Infinity },
    missedIndex: 0,
  };
  parts.node.onStepDown(() => {
    const open = [...calls.open.values()];
    parts.connection.state.clock.setTimeout(() => {
      for (const answer of open) answer({ ok: false, error: errorOf('LeaderChanged', true) });
    }, STEP_DOWN_GRACE_MS);
  });
  return (request: Request, options: OwnOptions) => call(calls, request, options);
}

function call(calls: Calls, request: Request, options: OwnOptions): Promise<Answered> {
  const { state } = calls.connection;
  const deadline_ms = state.clock.now_ms() + options.timeout_ms;
  const route = routeOf(request);
  const needsLeader = route === 'propose' || route === 'delegate' || route === 'leaderRead';
  const tryAtNode = needsLeader ? atLeader : atMember;
  const atNode = options.signal?.aborted ? null : tryAtNode(calls, request, options);
  if (atNode === null) return forward(calls, request, options, options.timeout_ms);
  return atNode.then((attempt) => {
    if (attempt?.answer.ok === true) {
      noteAnswer(state, attempt.answer.header, route !== 'local');
      return attempt.answer;
    }
    const left_ms = options.untilOutcome === true ? options.timeout_ms : deadline_ms - state.clock.now_ms();
    if (attempt !== null) {
      const { error } = attempt.answer;
      const othersMayServe = !isOutcome(error) || isError(error, 'NotSupportedForLearner');
      // As in etcd, a request to hand over leadership is not forwarded.
      if (!othersMayServe || route === 'transfer' || left_ms <= 0) throw error;
    }
    return forward(calls, request, options, left_ms, attempt?.first);
  });
}

/** Sends the call over NATS. */
function forward(
  calls: Calls,
  request: Request,
  options: OwnOptions,
  left_ms: number,
  first?: RequestId,
): Promise<Answered> {
  const { connection } = calls;
  const { write, destination } = routeFrom(options.member, request);
  const callOptions = {
    timeoutMs: Math.max(1, left_ms),
    signal: options.signal,
    principal: calls.overNats(options.principal),
    origin: options.origin,
    [UNTIL_OUTCOME]: options.untilOutcome,
  };
  const note = (answer: Answered): Answered => {
    const index = answer.header.raft_index;
    if (index > calls.newestAnswer.index) calls.newestAnswer = { index, at_ms: connection.state.clock.now_ms() };
    return answer;
  };
  return connection.request(request, write, destination, callOptions, note, first);
}

/** Tries a call that any member can serve. Null: the call names another member, or this node is not running. */
function atMember(calls: Calls, request: Request, options: RequestOptions): Promise<Attempt> | null {
  const { node, name, connection } = calls;
  const { principal, origin, member = name } = options;
  if (member !== name || node.status() === null) return null;
  const route = routeOf(request);
  const limit_ms = route === 'transfer' ? options.timeout_ms : Math.min(options.timeout_ms, READ_TIMEOUT_MS);
  const read: ReadAfter = (after_index, within_ms = limit_ms) =>
    new Promise((resolve) => {
      const answer = (given: Answer): void => resolve({ answer: given });
      const timeout_ms = Math.min(within_ms, limit_ms);
      node.request({ request, principal, origin, id: null, timeout_ms, term: null, after_index, answer });
    });
  return route === 'local' ? readLocally(calls, read) : read(connection.state.highestIndex);
}

/** Reads at the node once it has applied the log up to `index`. */
type ReadAfter = (index: number, within_ms?: number) => Promise<Attempt>;

/**
 * A serializable read. As in etcd, a client reads its own writes at the same member, so the read waits until this node
 * has applied the writes that it forwarded. But a node without a quorum never catches up. So a read waits only just
 * after such a write, and not at all while the node still lacks an index that an earlier read waited for in vain. It
 * then gets the state that the node has; the caller knows what its own client has seen.
 */
async function readLocally(calls: Calls, read: ReadAfter): Promise<Attempt> {
  const { index, at_ms } = calls.newestAnswer;
  const left_ms = at_ms + READ_TIMEOUT_MS - calls.connection.state.clock.now_ms();
  const keepsUp = (calls.node.status()?.commit ?? 0) >= calls.missedIndex;
  if (left_ms > 0 && keepsUp) {
    const { answer } = await read(index, left_ms);
    if (answer.ok || !isError(answer.error, 'Timeout')) return { answer };
    calls.missedIndex = index;
  }
  return read(0);
}

/**
 * Tries a call that only the leader can serve. Null: this node does not lead, or the NATS permissions forbid the call.
 * A forbidden call is forwarded too, so that NATS refuses it in its own words.
 */
function atLeader(calls: Calls, request: Request, options: RequestOptions): Promise<Attempt | null> | null {
  const { node, name, connection, open } = calls;
  const { state } = connection;
  const status = node.status();
  if (status?.isLeader !== true) return null;
  const { write, destination } = routeFrom(options.member, request);
  const verdict = calls.checkPermission(subjectOf(state.cluster, destination, name));
  if (verdict instanceof Promise) {
    // The node may have stopped leading while the permission was checked, so the attempt begins again.
    return verdict.then((refusal) => (refusal === null ? atLeader(calls, request, options) : null));
  }
  if (verdict !== null) return null;
  pinCluster(state, status.cluster);
  // [safety] A retry over NATS has the same id and the same `since`, so it is applied once.
  const first = newRequestId(state, status.commit);
  const { principal, origin, timeout_ms } = options;
  return new Promise((resolve) => {
    const answer = (given: Answer): void => {
      open.delete(first.number);
      resolve({ answer: given, first });
    };
    open.set(first.number, answer);
    node.request({ request, principal, origin, id: write ? first : null, timeout_ms, term: null, answer });
  });
}
