/**
 * Turns what clients send into messages for the actors. This is where requests, watch streams and inspections enter the
 * actor system.
 *
 * A *principal* is who a request acts as. It may arrive as a token, and to *identify* it is to check that token and
 * replace it by its user. [safety] Every principal from outside is identified here.
 */
import { errorOf, isAboutRights, isError, type QuorateError } from '../../common/api/errors.js';
import type { Drill } from '../../common/api/inspection.js';
import type { Principal } from '../../common/api/principal.js';
import { RequestTrace } from '../../common/api/trace.js';
import { changesNothing } from '../../common/api/transactions.js';
import { limits } from '../../common/limits.js';
import { declarationOf, shownKeys } from '../../common/operations/registry.js';
import { denial } from '../../machines/permission-checks.js';
import {
  type Answer,
  type ClientApiHandlers,
  onFinished,
  type Operation,
  type PendingRequest,
  type Request,
  respond,
} from '../../transport/ports/client-api.js';
import { answerCost, requestBytes, resultBytes } from '../../transport/ports/message-size.js';
import { hasReplaced } from '../../common/lineage.js';
import { post, postIfOpen, type System } from '../shared/messages/dispatch.js';
import type { NodePorts } from '../shared/ports.js';
import { isHousekeeping } from '../shared/services/housekeeping.js';
import type { NodeServices } from '../shared/services/services.js';
import { sourceOf, type TrafficCounter } from '../shared/services/traffic-counter.js';
import { type NodeStats, statusNow } from '../shared/views/status.js';
import { inspectionsNow } from '../shared/views/views.js';
import { followAtMember } from './follow.js';
import { linkChanged } from './peer-handlers.js';

/** The most characters to log of a subject that a client chose. */
const SHOWN_MAX = 128;

export function clientHandlers(
  system: System,
  { kv, clock, identity, drill: faults }: Pick<NodePorts, 'kv' | 'clock' | 'identity' | 'drill'>,
  services: Pick<NodeServices, 'tokens' | 'traffic' | 'nats' | 'logs' | 'requestLog'>,
): ClientApiHandlers {
  const { tokens, nats, logs, requestLog } = services;
  /** Throws unless the principal may inspect this member, or order that drill. */
  const authorize = (op: 'inspect.start' | `drill.${Drill}`, principal: Principal): void => {
    const status = statusNow(system);
    if (status === undefined) throw errorOf('NoLeader');
    if (!status.knowsPermissions()) throw errorOf('CatchingUp');
    const denied = denial(kv, principal, { op, body: null });
    if (denied !== null) throw denied;
  };
  const explain: PendingRequest['explain'] = (error, pending) => statusNow(system)?.explain(error, pending) ?? error;
  return {
    received: (requests) => {
      for (const pending of requests) {
        beginRequest(pending, clock, services);
        pending.explain = explain;
      }
      if (system.get('requests') === undefined) {
        for (const pending of requests) respond(pending, { ok: false, error: errorOf('NoLeader') });
        return;
      }
      const [first] = requests;
      // A `watch.follow` is never part of a batch, so it is the only request.
      if (first !== undefined && isFollow(first)) followAtMember(system, clock, first, logs.failed);
      else post(system, 'requests', { type: 'arrived', requests });
    },
    receivedUndecoded: (write) => {
      if (system.get('requests') === undefined) write.run();
      else post(system, 'requests', { type: 'arrivedUndecoded', write });
    },
    successorAt: (cluster) => (hasReplaced(identity.lineage, cluster) ? kv.status.revision : 0),
    rejected: (finished) => requestLog.note(finished),
    watching: (stream, opening, opener) => {
      if (system.get('watchHub') === undefined) throw errorOf('NoLeader');
      post(system, 'watchHub', { type: 'opened', stream, opening, principal: tokens.identify(opener) });
      // When a node fails, its actors stop before its streams end. So a stream's message may find no receiver.
      return {
        received: (request, sender) =>
          postIfOpen(system, 'watchHub', { type: 'received', stream, request, principal: tokens.identify(sender) }),
        gone: () => postIfOpen(system, 'watchHub', { type: 'gone', stream }),
      };
    },
    inspecting: (stream, request, sender) => {
      const principal = tokens.identify(sender);
      authorize('inspect.start', principal);
      if (inspectionsNow(system) >= limits.inspections_max) throw errorOf('RequestTooManyRequests');
      post(system, 'inspector', { type: 'opened', stream, request, principal });
      return { gone: () => postIfOpen(system, 'inspector', { type: 'gone', stream }) };
    },
    drills: faults !== null,
    drill: async (drill, for_ms, sender, member = '') => {
      authorize(`drill.${drill}`, tokens.identify(sender));
      return new Promise((answer) => post(system, 'inspector', { type: 'drill', drill, for_ms, member, answer }));
    },
    // `door` is the transport's name for the clients' connection.
    link: (state) => linkChanged(system, nats, 'door', state),
    stats: () => serviceStatsOf(statusNow(system)?.stats() ?? null),
    refused: nats.refused,
    misdirected: (subject, reply) => logs.misdirected.note('reply', { subject, reply: reply.slice(0, SHOWN_MAX) }),
    failed: (error) => logs.failed.note('request', error),
  };
}

const isFollow = (pending: PendingRequest): pending is PendingRequest<'watch.follow'> =>
  pending.request.op === 'watch.follow';

/** Identifies the request's user, and arranges for the request to be counted and logged when it finishes. */
function beginRequest(
  pending: PendingRequest,
  clock: NodePorts['clock'],
  { tokens, traffic, requestLog }: Pick<NodeServices, 'tokens' | 'traffic' | 'requestLog'>,
): void {
  const { request, origin } = pending;
  const isLoggedHere = pending.trace === undefined;
  const principal = tokens.identify(pending.principal, request.op);
  const trace = pending.trace ?? new RequestTrace(clock, pending.arrived_ms);
  pending.principal = principal;
  pending.trace = trace;
  pending.tally = trace.tally;
  onFinished(pending, (answer) => {
    countRequest(traffic, pending, answer);
    if (isLoggedHere) requestLog.note({ op: request.op, request, principal, origin, trace, answer });
  });
}

/** What `$SRV.STATS` shows; nothing while the node is in no cluster. */
function serviceStatsOf(stats: NodeStats | null): Record<string, unknown> {
  if (stats === null) return {};
  const { status, commit, draining, watch_streams, watchers, leases } = stats;
  const { leader, peers, ...rest } = status;
  return {
    ...rest,
    leader: leader.toString(),
    peers: peers.map((peer) => ({ ...peer, id: peer.id.toString() })),
    raft_commit_index: commit,
    watch_streams,
    watchers,
    leases,
    draining,
  };
}

/** After these errors the request goes to another member, which counts it. */
const PASSED_ON = [
  'NotLeader',
  'NoLeader',
  'LeaderChanged',
  'CatchingUp',
  'MemberBehind',
  'NotSupportedForLearner',
] as const;

/** The request log shows the keys of these operations, but the traffic statistics count them under no prefix. */
const WITHOUT_PREFIX: ReadonlySet<Operation> = new Set([
  'lock.unlock',
  'election.proclaim',
  'election.resign',
  'election.leader',
  'election.observe',
]);

/** Adds an answered request to its client's traffic statistics, which `quoratectl top` shows. */
function countRequest(traffic: TrafficCounter, pending: PendingRequest, answer: Answer): void {
  const { request } = pending;
  const bytes_in = requestBytes(request);
  const bytes_out = resultBytes(answer);
  const { examined_bytes = 0, skipped_bytes = 0 } = pending.tally ?? {};
  // What the store has read for the request, beyond what was sent.
  const bytes_scanned = skipped_bytes + Math.max(examined_bytes, answerCost(answer)) - bytes_out;
  // Under load only a sample of the requests is counted, so this request counts as `weight` requests.
  const weight = traffic.sample(bytes_in + bytes_out + bytes_scanned);
  if (weight === 0 || isHousekeeping(pending)) return;
  if (!answer.ok && isPassedOn(answer.error)) return;
  const load = traffic.loadOf(sourceOf(pending, WITHOUT_PREFIX.has(request.op) ? undefined : shownKeys(request)));
  load[countsAsRead(request) ? 'reads' : 'writes'] += weight;
  load.bytes_in += weight * bytes_in;
  load.bytes_out += weight * bytes_out;
  load.bytes_scanned += weight * bytes_scanned;
  if (!answer.ok && isRejection(answer.error)) load.refusals += weight;
}

const isPassedOn = (error: QuorateError): boolean => PASSED_ON.some((name) => isError(error, name));

/** `top` also counts an idempotent request, such as a renewal, among the reads. */
const countsAsRead = ({ op, body }: Request): boolean =>
  op === 'kv.txn' ? changesNothing(body) : declarationOf(op).effect !== 'write';

const isRejection = (error: QuorateError): boolean => error.code === 'ResourceExhausted' || isAboutRights(error);
