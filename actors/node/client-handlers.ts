/** Turns what clients send into messages for the actors. [safety] Every principal from outside is identified here. */
import { errorOf } from '../../common/api/errors.js';
import type { Drill } from '../../common/api/inspection.js';
import type { Principal } from '../../common/api/principal.js';
import { limits } from '../../common/limits.js';
import { denial } from '../../machines/permission-checks.js';
import type { ClientApiHandlers, PendingRequest } from '../../transport/ports/client-api.js';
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
  return {
    received: (incoming) => {
      const requests = incoming.map((each) => withUserAndAccounting(system, clock, services, each));
      if (system.get('requests') === undefined) {
        for (const pending of requests) pending.answer({ ok: false, error: errorOf('NoLeader') });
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

/** Identifies the request's user. When it is answered, counts and logs it, and explains its error. */
function withUserAndAccounting(
  system: System,
  clock: NodePorts['clock'],
  { tokens, traffic, requestLog }: Pick<NodeServices, 'tokens' | 'traffic' | 'requestLog'>,
  original: PendingRequest,
): PendingRequest {
  const { request, origin } = original;
  const principal = tokens.identify(original.principal, request.op);
  const trace = original.trace ?? new RequestTrace(clock, original.arrived_ms);
  const pending: PendingRequest = {
    ...original,
    principal,
    trace,
    tally: trace.tally,
    answer: (answer) => {
      countRequest(traffic, pending, answer);
      if (original.trace === undefined) requestLog.note({ op: request.op, request, principal, origin, trace, answer });
      if (answer.ok) return original.answer(answer);
      const error = statusNow(system)?.explain(answer.error, original) ?? answer.error;
      original.answer({ ok: false, error });
    },
  };
  return pending;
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
