/**
 * A client's connection: puts its parts together, dials, and takes calls.
 *
 * client/README.md defines the terms, and follows a put file by file. In short, a call goes this way:
 *
 * 1. submit.ts gives it a number and a deadline, and puts it into the queue for its destination.
 * 2. send/ takes the waiting calls at the end of the turn, in the order of their numbers, and sends them as attempts.
 *    send/waits.ts has the reasons for which a queue or a call waits. One is that a new write needs a recent log index,
 *    its `since` (send/log-index.ts). The other new calls of its queue then wait with it.
 * 3. receive.ts settles it with a result. After an error, a failed attempt or too long a silence, `decide` in
 *    retry-policy.ts says what follows, and resend.ts does that: it fails the call, or queues it again for step 2.
 * 4. The sweep in scheduler.ts fails it at its deadline. The checks in checks/ end a useless wait earlier.
 *
 * Invariants:
 * - Every attempt of a write has the same request id: the client's id, the call's number and `since`. The cluster
 *   applies an id once, and responds to a copy with the first outcome. Only a write that was certainly not applied gets
 *   a new `since`.
 * - A call belongs to at most one attempt, its newest. An outcome counts from any attempt, but only a failure of the
 *   newest causes a resend.
 * - `Call.possibleDeliveries` counts the attempts that may have reached a node. It falls only when `decide` rules
 *   a delivery out. If a write ends without an outcome while the count is above 0, its error has
 *   `maybe_applied`.
 *
 * Example: the leader commits put 7 and dies before it responds. The call is resent, and NATS reports "no responders",
 * so the count goes from 1 to 2 and back to 1. The queue backs off and tries again, until the new leader finds the
 * request id and responds with the first outcome. Had the deadline come first, the put would have failed with a timeout
 * and `maybe_applied`.
 */
import { asQuorateError, QuorateError } from '../../common/api/errors.js';
import { ANONYMOUS } from '../../common/api/principal.js';
import { TransientMap } from '../../common/base/transient-map.js';
import type { Request } from '../../transport/ports/client-api.js';
import { type ClientLink, LinkError } from '../../transport/ports/link.js';
import type { RequestOptions, Submission, Submit, Succeeded } from './call.js';
import { rejectAtCaller } from './caller-stack.js';
import { ClusterSearch } from './checks/cluster-search.js';
import { RouteCheck } from './checks/routes.js';
import { ClusterIdentity } from './cluster-identity.js';
import type { Destination } from './destination.js';
import { Lifecycle } from './lifecycle.js';
import { type Credentials, Login } from './login.js';
import { loseHistory, refuseCall } from './lost-history.js';
import { MemberDiscovery } from './members/discovery.js';
import { KnownMembers } from './members/known.js';
import { nearDestination } from './members/nearby.js';
import { OpenCalls } from './open-calls.js';
import { CALL_LIMIT_KEPT_MS, ResponseLimit, WATCH_LIMIT_KEPT_MS } from './response-limit.js';
import { closedClient, noOutcomeError } from './errors.js';
import { Scheduler } from './scheduler.js';
import { SeenLog } from './seen-log.js';
import { Lines } from './send/ordered-writes.js';
import { SendQueues } from './send/send-queue.js';
import { Uplink } from './send/uplink.js';
import { Stalls } from './stalls.js';
import type { ConnectionSettings, ConnectionState } from './state.js';
import { submit } from './submit.js';
import { judgePosition } from './timeline-check.js';
import { HistoryTracker } from './timelines.js';

export interface ConnectionParts extends ConnectionSettings {
  /** Makes the first connection to a server. Rejects if none accepts it. */
  readonly dial: () => Promise<ClientLink>;
  readonly credentials?: Credentials | undefined;
}

export interface Connection {
  /** For code that needs more than `request`, such as watches and keepalives. */
  readonly state: ConnectionState;
  /** Makes one call. `read` converts the node's answer to the caller's result. */
  request<T>(
    request: Request,
    write: boolean,
    destination: Destination,
    options: RequestOptions | undefined,
    read: (answer: Succeeded) => T,
    attempted?: Submission['attempted'],
  ): Promise<T>;
  close(): Promise<void>;
}

const notConnected = (): LinkError => new LinkError('disconnected', 'quorate: not connected yet');

/** The link of a connection before its first dial. */
export const undialled: ClientLink = {
  max_payload: 0,
  connected: false,
  request: () => Promise.reject(notConnected()),
  requestMany: () => Promise.reject(notConnected()),
  stream: () => {
    throw notConnected();
  },
  publish: () => false,
  close: () => Promise.resolve(),
};

/** Dials and logs in. Rejects also if the cluster rejects the login. */
export async function dialAndLogIn(parts: ConnectionParts): Promise<Connection> {
  const connection = await dialConnection(parts);
  const { login } = connection.state;
  const rejection = login === null ? null : await login.logIn();
  if (rejection === null) return connection;
  await connection.close();
  throw rejection;
}

/** Needs no cluster: the login waits until a member asks for it. */
export async function dialConnection({ dial, credentials, ...settings }: ConnectionParts): Promise<Connection> {
  const state = createState(settings, credentials);
  const { lifecycle } = state;
  try {
    state.link = await dial();
  } catch (error) {
    lifecycle.noteDial('refused');
    throw error;
  }
  lifecycle.noteDial('opened');
  const close = async (): Promise<void> => {
    lifecycle.close();
    await state.link.close();
  };
  void state.link.ended?.then((cause) => {
    if (lifecycle.isClosed) return;
    const error = new QuorateError('Canceled', cause.message, false, { cause });
    lifecycle.close(error);
    void close();
    lifecycle.cutOff(() => error);
  });
  return { state, request: createRequester(state), close };
}

/** Only this file sets the link. */
interface DiallingState extends Omit<ConnectionState, 'link'> {
  link: ClientLink;
}

function createState(settings: ConnectionSettings, credentials: Credentials | undefined): DiallingState {
  const { clock, random, localMember } = settings;
  const wake = (): void => scheduler.scheduleSend();
  const submitCall: Submit = (submission) => submit(state, submission);
  const calls = new OpenCalls(random.bytes(16), wake, () => scheduler.cancelSweep());
  const queues = new SendQueues(clock);
  const identity = new ClusterIdentity();
  const members = new KnownMembers(random.below(0, 1024), localMember?.name);
  const login = credentials ? new Login(credentials, { ...settings, calls, submit: submitCall, wake }) : null;
  const lifecycle: Lifecycle = new Lifecycle(clock, {
    sendWaiting: wake,
    forgetSilence: () => members.forgetSilence(),
    endCalls: () => {
      for (const call of calls.values()) call.fail(noOutcomeError(call, lifecycle.closedBy ?? closedClient()));
    },
  });
  const state: DiallingState = {
    ...settings,
    link: undialled,
    lifecycle,
    stalls: new Stalls(clock),
    login,
    principal: settings.principal ?? login?.principal ?? ANONYMOUS,
    calls,
    queues,
    lines: new Lines(clock),
    attempts: new TransientMap(),
    uplink: new Uplink(clock, wake),
    wake,
    scheduleSweep: () => scheduler.scheduleSweep(),
    identity,
    log: new SeenLog(clock, settings.ignoresSeenIndex === true),
    history: new HistoryTracker({
      clock,
      isInsideMember: localMember !== undefined,
      judge: (position) => judgePosition(state, position),
      onLost: (reason, keepsRevisions) => loseHistory(state, reason, keepsRevisions),
    }),
    members,
    discovery: new MemberDiscovery({ ...settings, members, lifecycle, submit: submitCall, link: () => state.link }),
    search: new ClusterSearch(identity, queues, settings.replica),
    routeCheck: new RouteCheck({
      ...settings,
      identity,
      members,
      link: () => state.link,
      isWatching: () => state.history.isWatched,
    }),
    callResponseLimit: new ResponseLimit(CALL_LIMIT_KEPT_MS),
    watchResponseLimit: new ResponseLimit(WATCH_LIMIT_KEPT_MS),
  };
  const scheduler = new Scheduler(state);
  return state;
}

function createRequester(state: ConnectionState): Connection['request'] {
  return (request, write, requested, options, read, attempted) =>
    new Promise((resolve, reject) => {
      const fail = (error: QuorateError): void => {
        if (state.forwardsErrors) reject(error);
        else resolve(rejectAtCaller(error));
      };
      const succeed = (answer: Succeeded): void => {
        try {
          resolve(read(answer));
        } catch (error) {
          fail(asQuorateError(error, 'Internal'));
        }
      };
      if (state.history.objection !== undefined) return refuseCall(state, state.history.objection, fail);
      const near = requested.type === 'leader' ? nearDestination(state, request) : undefined;
      const destination = near ?? state.queues.permitted(request.op, requested);
      submit(state, { request, write, destination, options, attempted, succeed, fail });
    });
}
