/** Turns what clients send into messages for the actors. [safety] Every principal from outside is identified here. */
import { errorOf } from '../../common/api/errors.js';
import type { Drill } from '../../common/api/inspection.js';
import type { Principal } from '../../common/api/principal.js';
import { limits } from '../../common/limits.js';
import { denial } from '../../machines/permission-checks.js';
import { type ClientApiHandlers, onFinished, type PendingRequest, respond } from '../../transport/ports/client-api.js';
import { post, postIfOpen, type System } from '../shared/messages/dispatch.js';
import { linkChanged } from './peer-handlers.js';
import type { NodePorts } from '../shared/ports.js';
import type { NodeServices } from '../shared/services/services.js';
import { inspectionsNow } from '../shared/views/views.js';
import { type NodeStats, statusNow } from '../shared/views/status.js';
import { countRequest } from './count-request.js';
import { followAtMember } from './follow.js';
import { RequestTrace } from '../../common/api/trace.js';

/** The most characters to log of a subject that a client chose. */
const SHOWN_MAX = 128;

export function clientHandlers(
  system: System,
  { kv, clock, drill: faults }: Pick<NodePorts, 'kv' | 'clock' | 'drill'>,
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
      // A `watch.follow` is never part of a batch, so it comes alone.
      if (first !== undefined && isFollow(first)) followAtMember(system, clock, first, logs.failed);
      else post(system, 'requests', { type: 'arrived', requests });
    },
    receivedUndecoded: (write) => {
      if (system.get('requests') === undefined) write.run();
      else post(system, 'requests', { type: 'arrivedUndecoded', write });
    },
    rejected: (finished) => requestLog.note(finished),
    watching: (stream, opening, opener) => {
      if (system.get('watchHub') === undefined) throw errorOf('NoLeader');
      post(system, 'watchHub', { type: 'opened', stream, opening, principal: tokens.identify(opener) });
      // The actors of a node that fails stop before its streams end.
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

/** Identifies the request's user, and has the request counted and logged when it ends. */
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
