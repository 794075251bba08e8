/** Routes the transports' callbacks to the current handler: the bootstrap code, an actor, or none. */
import { errorOf } from '../common/api/errors.js';
import type { Operation } from '../common/operations/registry.js';
import type { Principal } from '../common/api/principal.js';
import type { Index } from '../common/raft-types.js';
import type { ClientApiHandlers, PendingRequest } from '../transport/ports/client-api.js';
import type { NodeStatus, OwnNode } from '../transport/ports/own-node.js';
import type { PeerHandlers } from '../transport/ports/peers.js';
import type { Archiver } from './archive/archiver.js';
import { serviceStatsOf, type NodeStats } from './stats/node-stats.js';
import { post, type System } from './dispatch.js';
import type { NodePorts } from './ports.js';
import { Rates } from './limits/rates.js';
import { ClusterTime } from './cluster-time.js';
import { NatsTrouble } from './report/nats-trouble.js';
import type { Observed } from './report/observer.js';
import { createLogThrottle, type LogThrottle } from './stats/log-throttle.js';
import type { WatchStats } from './watch/hub-state.js';
import { countRequest } from './traffic/count-request.js';
import { TrafficCounter } from './traffic/traffic-counter.js';
import { newTally } from '../common/api/cost.js';

/** Shared by the actors. Each sets its own handlers when it starts and resets them to null when it stops. */
export interface InboundHandlers {
  peers: Omit<PeerHandlers, 'refused'> | null;
  clientApi: (Pick<ClientApiHandlers, 'received' | 'link'> & { status(): NodeStatus | null }) | null;
  watching: ClientApiHandlers['watching'] | null;
  inspecting: ClientApiHandlers['inspecting'] | null;
  isInspected: (() => boolean) | null;
  /** Replaces a valid token by its user. [safety] Every principal from outside passes through it. */
  identify: (principal: Principal, op?: Operation) => Principal;
  vouchFor: OwnNode['vouchFor'];
  /** The log format that a new member must know; null while that is not known. */
  formatNeeded: () => number | null;
  /** False while the state is so incomplete that it may show auth as off although it is on. */
  knowsRights: () => boolean;
  /** Whether a write at this member waits for the result of that entry. */
  isAwaited: (index: Index) => boolean;
  drill: ClientApiHandlers['drill'] | null;
  readonly drills: boolean;
  /** Statistics, read synchronously by service discovery and metrics. */
  watches: (() => WatchStats) | null;
  stats: (() => NodeStats) | null;
  /** This member is a learner until a command promotes it. */
  isLearner: boolean;
  /** Called when the node stops accepting writes. */
  steppedDown: (() => void) | null;
  /** Called when a leader is known, so that the node can serve requests. */
  readonly leaderKnown: () => void;
  readonly started_ms: number;
  /** What the peers actor has seen of the other members. */
  observed: (() => Observed) | null;
  /** Absent without `--archive`. It outlasts the actors, because the node closes it after them. */
  archive?: Archiver | undefined;
  readonly nats: NatsTrouble;
  readonly traffic: TrafficCounter;
  readonly rates: Rates;
  readonly time: ClusterTime;
  /** Requests that were dropped for their reply subject. */
  readonly misdirected: LogThrottle<Misdirected>;
  /** Unforeseen errors in decoding or answering a request. */
  readonly failed: LogThrottle<unknown>;
  /** A large write is refused before the quota counts as full. */
  readonly overQuota: LogThrottle<Record<string, number>>;
  readonly prefixFull: LogThrottle<string>;
  readonly leasesFull: LogThrottle<string>;
}

interface Misdirected {
  readonly subject: string;
  readonly reply: string;
}

export const newInboundHandlers = (
  { clock, logger, drill, ...ports }: NodePorts,
  leaderKnown: () => void,
): InboundHandlers => ({
  peers: null,
  clientApi: null,
  watching: null,
  inspecting: null,
  isInspected: null,
  identify: (principal) => principal,
  vouchFor: () => null,
  formatNeeded: () => null,
  knowsRights: () => false,
  isAwaited: () => true,
  drill: null,
  drills: drill !== null,
  watches: null,
  stats: null,
  isLearner: false,
  steppedDown: null,
  leaderKnown,
  started_ms: clock.now_ms(),
  observed: null,
  rates: new Rates(
    { clock, ...ports },
    createLogThrottle<string>(
      clock,
      (reason, times) => logger.warn('a request is refused by a rule of the limits file', { reason, times }),
      { quiet_ms: 60_000, kinds_max: 16 },
    ),
  ),
  time: new ClusterTime(clock),
  nats: new NatsTrouble(clock, logger),
  traffic: new TrafficCounter(clock),
  misdirected: createLogThrottle<Misdirected>(
    clock,
    (request, times) =>
      logger.warn('requests dropped: nodes do not answer at such a reply subject', { ...request, times }),
    { quiet_ms: 60_000, kinds_max: 1 },
  ),
  failed: createLogThrottle<unknown>(clock, (error, times) => logger.error('a request failed', { error, times })),
  prefixFull: createLogThrottle<string>(
    clock,
    (error, times) => logger.warn('a write is refused: its prefix is full', { error, times }),
    { quiet_ms: 60_000, kinds_max: 8 },
  ),
  leasesFull: createLogThrottle<string>(
    clock,
    (error, times) => logger.warn('a lease is refused: there are too many', { error, times }),
    { quiet_ms: 60_000, kinds_max: 1 },
  ),
  overQuota: createLogThrottle<Record<string, number>>(
    clock,
    (figures, times) => logger.warn('a write is refused: the quota has no space for it', { ...figures, times }),
    { quiet_ms: 60_000, kinds_max: 1 },
  ),
});

/** The most characters to log of a subject that a client chose. */
const SHOWN_MAX = 128;

export const peerHandlers = (inbound: InboundHandlers): PeerHandlers => ({
  message: (message) => inbound.peers?.message(message),
  noResponders: (number) => inbound.peers?.noResponders?.(number),
  bootstrap: (from, message) => inbound.peers?.bootstrap(from, message),
  membership: (from, message) => inbound.peers?.membership?.(from, message),
  wrongKey: (of, from) => inbound.peers?.wrongKey?.(of, from),
  addresses: (from, known, wall_ms) => inbound.peers?.addresses(from, known, wall_ms),
  hash: (from, stateHash) => inbound.peers?.hash(from, stateHash),
  backupReport: (from, report) => inbound.peers?.backupReport?.(from, report),
  piece: (from, id, number) => inbound.peers?.piece(from, id, number) ?? Promise.resolve(null),
  link: (link, state) => {
    inbound.nats.linkChanged(link, state);
    inbound.peers?.link(link, state);
  },
  dropped: (reason, from) => inbound.peers?.dropped(reason, from),
  refused: inbound.nats.refused,
});

/** The request with its user, for whom it is counted when it is answered. */
function identified({ identify, traffic }: InboundHandlers, given: PendingRequest): PendingRequest {
  const pending: PendingRequest = {
    ...given,
    principal: identify(given.principal, given.request.op),
    tally: newTally(),
    answer: (answer) => {
      countRequest(traffic, pending, answer);
      given.answer(answer);
    },
  };
  return pending;
}

export const clientApiHandlers = (inbound: InboundHandlers): ClientApiHandlers => ({
  received: (requests) => {
    if (inbound.clientApi) return inbound.clientApi.received(requests.map((each) => identified(inbound, each)));
    for (const pending of requests) pending.answer({ ok: false, error: errorOf('NoLeader') });
  },
  watching: (stream, opening, principal) => {
    if (!inbound.watching) throw errorOf('NoLeader');
    const listener = inbound.watching(stream, opening, inbound.identify(principal));
    return { gone: () => listener.gone(), received: (request, by) => listener.received(request, inbound.identify(by)) };
  },
  inspecting: (stream, request, principal) => {
    if (!inbound.inspecting) throw errorOf('NoLeader');
    if (!inbound.knowsRights()) throw errorOf('CatchingUp');
    return inbound.inspecting(stream, request, inbound.identify(principal));
  },
  drills: inbound.drills,
  drill: async (drill, for_ms, principal, member) => {
    if (!inbound.drill) throw errorOf('NoLeader');
    if (!inbound.knowsRights()) throw errorOf('CatchingUp');
    return inbound.drill(drill, for_ms, inbound.identify(principal), member);
  },
  link: (state) => {
    inbound.nats.linkChanged('door', state);
    inbound.clientApi?.link(state);
  },
  stats: () => serviceStatsOf(inbound.stats?.() ?? null),
  refused: inbound.nats.refused,
  misdirected: (subject, reply) => inbound.misdirected.note('reply', { subject, reply: reply.slice(0, SHOWN_MAX) }),
  failed: (error) => inbound.failed.note('request', error),
});

/** A connection went silent or recovered. Raft is notified if a leader needs that connection. */
export function linkChanged(
  system: System,
  link: 'control' | 'bulk' | 'snapshot' | 'door',
  state: 'silent' | 'heard',
): void {
  // No election can happen over a silent connection, so the count restarts when it is back.
  const leaderless_ticks = state === 'heard' ? 0 : -Infinity;
  post(system, 'requests', { type: 'stateUpdated', update: { leaderless_ticks } });
  if (link !== 'bulk' && link !== 'door') return;
  post(system, 'raft', { type: state === 'silent' ? 'link.down' : 'link.up', link: link === 'door' ? 'client' : link });
}
