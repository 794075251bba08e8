/**
 * The way of a call from a node's etcd API: to that node if it can serve the call, and otherwise over NATS like a call
 * of any client.
 */
import type { RequestId } from '../../machines/common/api/store-types.js';
import { errorOf, isError } from '../../machines/common/api/errors.js';
import type { Principal } from '../../machines/common/api/principal.js';
import { routeOf } from '../../machines/common/api/operations/registry.js';
import { TransientMap } from '../../machines/common/base/transient-map.js';
import type { ClusterPort, RequestOptions } from '../../transport/etcd-api/cluster-port.js';
import type { Answer, PendingRequest, Request } from '../../transport/ports/client-api.js';
import type { OwnNode } from '../../transport/ports/own-node.js';
import type { Connection } from '../connection/connection.js';
import { subjectOf } from '../connection/destination.js';
import { isOutcome } from '../connection/retry-policy.js';
import { routeFrom } from '../connection/routing.js';
import { noteAnswer, pinCluster } from '../connection/state.js';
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
  readonly overNats: (principal: Principal) => Principal;
  /** The calls that the node has taken as leader, by number. */
  readonly open: TransientMap<number, (answer: Answer) => void>;
}

/** What became of a call at the node. Null: it was not passed to the node. */
type Attempt = { readonly answer: Answer; readonly first?: RequestId } | null;

export function ownCalls(parts: Omit<Calls, 'open'>): ClusterPort['request'] {
  const calls: Calls = { ...parts, open: new TransientMap() };
  parts.node.onStepDown(() => {
    const open = [...calls.open.values()];
    parts.connection.state.clock.setTimeout(() => {
      for (const answer of open) answer({ ok: false, error: errorOf('LeaderChanged', true) });
    }, STEP_DOWN_GRACE_MS);
  });
  return (request, options) => call(calls, request, options);
}

async function call(calls: Calls, request: Request, options: RequestOptions): ReturnType<ClusterPort['request']> {
  const { connection } = calls;
  const { state } = connection;
  const deadline_ms = state.clock.now_ms() + options.timeout_ms;
  const route = routeOf(request);
  const needsLeader = route === 'propose' || route === 'delegate' || route === 'leaderRead';
  const attempt = options.signal?.aborted ? null : await (needsLeader ? atLeader : atMember)(calls, request, options);
  if (attempt?.answer.ok === true) {
    noteAnswer(state, attempt.answer.header, route !== 'local');
    return attempt.answer;
  }
  const timeoutMs = deadline_ms - state.clock.now_ms();
  if (attempt !== null) {
    const { error } = attempt.answer;
    const othersMayServe = !isOutcome(error) || isError(error, 'NotSupportedForLearner');
    // As in etcd, a request to hand over leadership is not forwarded.
    if (!othersMayServe || route === 'transfer' || timeoutMs <= 0) throw error;
  }
  const { write, destination } = routeFrom(options.member, request);
  const rest = {
    timeoutMs: Math.max(1, timeoutMs),
    signal: options.signal,
    principal: calls.overNats(options.principal),
  };
  return connection.request(request, write, destination, rest, (answer) => answer, attempt?.first);
}

async function atMember(calls: Calls, request: Request, options: RequestOptions): Promise<Attempt> {
  const { node, name, connection } = calls;
  const { principal, member = name } = options;
  if (member !== name || node.status() === null) return null;
  const route = routeOf(request);
  const timeout_ms = route === 'transfer' ? options.timeout_ms : Math.min(options.timeout_ms, READ_TIMEOUT_MS);
  const readAfter = (after_index: number): Promise<Answer> =>
    new Promise((answer) =>
      node.request({ request, principal, id: null, timeout_ms, term: null, after_index, answer }),
    );
  // As in etcd, a client reads its own writes at the same member, even with a serializable read.
  const answer = await readAfter(connection.state.highestIndex);
  // The node is behind an answer that this server has sent, and may have neither a leader nor NATS. It then answers
  // from the state that it has; the caller knows what its own client has seen.
  const isBehind = route === 'local' && !answer.ok && isError(answer.error, 'Timeout');
  return { answer: isBehind ? await readAfter(0) : answer };
}

async function atLeader(calls: Calls, request: Request, options: RequestOptions): Promise<Attempt> {
  const { node, name, connection, open } = calls;
  const { state } = connection;
  if (node.status()?.isLeader !== true) return null;
  const { write, destination } = routeFrom(options.member, request);
  // A forbidden call goes to NATS, which refuses it in its own words.
  if ((await calls.checkPermission(subjectOf(state.cluster, destination, name))) !== null) return null;
  const status = node.status();
  if (status?.isLeader !== true) return null;
  pinCluster(state, status.cluster);
  // [safety] A retry over NATS has the same id and the same `since`, so it is applied once.
  const first: RequestId = { client: state.client, number: ++state.lastNumber, since: status.commit };
  const { principal, timeout_ms } = options;
  const answer = await new Promise<Answer>((resolve) => {
    const pending: PendingRequest = {
      request,
      principal,
      id: write ? first : null,
      timeout_ms,
      term: null,
      answer: resolve,
    };
    open.set(first.number, resolve);
    node.request(pending);
  });
  open.delete(first.number);
  return { answer, first };
}
