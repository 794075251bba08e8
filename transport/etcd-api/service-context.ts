/**
 * What all etcd services share: `request` sends a request to the cluster for a caller, and `header` makes the header of
 * etcd's response, in the name of the member that this server runs in. A caller may require a leader, which is then
 * checked first. A *gateway* is a server that runs outside any member.
 */
import { errorOf, isError, QuorateError, truncatedError, withoutDetail } from '../../common/api/errors.js';
import { MEMBER } from '../../common/api/principal.js';
import type { Header } from '../../common/api/store-types.js';
import { RequestTrace } from '../../common/api/trace.js';
import { type Clock, sleep } from '../../common/base/clock.js';
import { limits } from '../../common/limits.js';
import type { ResultBody } from '../../common/operations/registry.js';
import type { StatusResult } from '../../common/operations/status.js';
import type { Request, Result } from '../ports/client-api.js';
import { refusalOfRequest } from './auth/refusals.js';
import type { Answered, ClusterPort } from './cluster-port.js';
import { noteSeen } from './connections.js';
import { fromId } from './int64.js';
import type { Message } from './schema.js';
import type { Caller } from './service-types.js';

export interface ServiceContextOptions {
  readonly cluster: ClusterPort;
  readonly clock: Clock;
  /** The member that this server runs in; null for a standalone gateway. */
  readonly member: string | null;
  /** Resolves when that member serves. */
  readonly started?: Promise<void> | undefined;
  /** The largest request, and the size above which a response is split for clients that accept fragments. */
  readonly message_bytes_max: number;
  /** The etcd version that is reported to clients. */
  readonly version: string;
}

export interface ServiceContext extends ServiceContextOptions {
  request(request: Request, caller: Caller, budget_ms?: number): Promise<Answered>;
  /** Rejects with NoLeader if no leader is known, waiting only for a quick election. */
  checkLeader(timeout_ms: number): Promise<void>;
  /**
   * Whether the member that answers knows a leader. Null if the cluster seems unreachable, starting or electing.
   * Rejects if NATS does not respond either. With `waits`, it waits for a quick election to finish.
   */
  knowsLeader(timeout_ms: number, waits?: boolean): Promise<boolean | null>;
  /** The newest answer's header, for responses that need no request to the cluster. */
  readonly latest: { readonly header: Header };
  /** Converts an answer's header. `revision`, if given, replaces the answer's. */
  header(header: Header, revision?: number): Message;
}

const LEADER_CHECK_MS = 1_000;

/** The header that is used until the first answer arrives. */
const NONE: Header = {
  cluster_id: 0n as Header['cluster_id'],
  member_id: 0n as Header['member_id'],
  revision: 0,
  raft_term: 0,
  raft_index: 0,
};

export function createServiceContext(options: ServiceContextOptions): ServiceContext {
  const { cluster, member, started, clock } = options;
  let own: bigint | null = null;
  const name = member ?? undefined;
  const latest = { header: NONE };
  const send = async (
    request: Request,
    timeout_ms: number,
    caller?: Caller,
    trace?: RequestTrace,
  ): Promise<Answered> => {
    const principal = caller?.principal ?? MEMBER;
    const origin = caller?.connection.origin;
    if (caller !== undefined) caller.hasRequested = true;
    let answered: Answered;
    try {
      answered = await cluster.request(request, { principal, origin, timeout_ms, member: name, trace });
    } catch (error) {
      throw refusalOfRequest(request, principal, error);
    }
    if (caller !== undefined) noteSeen(caller.connection, answered.header);
    const { revision, cluster_id, age_ms } = answered.header;
    if (age_ms !== undefined) caller?.reportAge?.(age_ms);
    // If the cluster was replaced by a new one, its revisions start again.
    if (revision >= latest.header.revision || cluster_id !== latest.header.cluster_id) latest.header = answered.header;
    return answered;
  };
  const statusOf = async (timeout_ms: number) =>
    resultOf(await send({ op: 'maintenance.status', body: {} }, timeout_ms), 'maintenance.status');
  const hasLeaderSoon = leaderCheck(statusOf, clock);
  const knowsLeader = async (timeout_ms: number, waits = true): Promise<boolean | null> => {
    try {
      return waits ? await hasLeaderSoon(timeout_ms) : (await statusOf(timeout_ms)).leader !== 0n;
    } catch (error) {
      // A gateway's request reaches only members that have a leader.
      if (!isError(error, 'NoLeader')) throw error;
      return (await cluster.hasLostLeader()) ? false : null;
    }
  };
  const checkLeader = sharedCheck((timeout_ms) => requireLeader(knowsLeader(timeout_ms)));
  let learning = false;
  /**
   * Learns the local member's id, which may take until the member has joined. Meanwhile headers name the member that
   * answered.
   */
  const learnMember = async (): Promise<void> => {
    learning = true;
    const answered = await send({ op: 'maintenance.status', body: {} }, limits.request_timeout_ms).catch(() => null);
    if (member !== null && answered !== null) own = answered.header.member_id;
    learning = false;
  };
  // Until this member serves, the member that it replaces may answer under the same name.
  void learnMember().then(() => started?.then(learnMember));
  return {
    ...options,
    latest,
    checkLeader,
    knowsLeader,
    request: (request, caller, budget_ms = limits.request_timeout_ms) => {
      const timeout_ms = Math.max(1, Math.min(budget_ms, caller.remaining_ms));
      if (member !== null && own === null && !learning) void learnMember();
      if (!caller.requireLeader || cluster.hasLeader?.()) return send(request, timeout_ms, caller);
      const trace = new RequestTrace(clock);
      trace.enter('raft');
      return checkLeader(timeout_ms).then(() => send(request, timeout_ms, caller, trace));
    },
    header: (header, revision = header.revision) => ({
      cluster_id: fromId(header.cluster_id),
      member_id: fromId(own ?? header.member_id),
      revision: revision === 0 ? undefined : revision,
      raft_term: header.raft_term,
    }),
  };
}

async function requireLeader(known: Promise<boolean | null>): Promise<void> {
  const hasLeader = await known.catch((error: unknown) => {
    if (error instanceof QuorateError && error.code === 'Unavailable') return false;
    throw error;
  });
  if (!hasLeader) throw errorOf('NoLeader');
}

/** A leader check costs more than a read, so calls that arrive together share one, unless their timeout is shorter. */
function sharedCheck(check: ServiceContext['checkLeader']): ServiceContext['checkLeader'] {
  let shared: Promise<void> | null = null;
  return (timeout_ms) => {
    if (timeout_ms < LEADER_CHECK_MS) return check(timeout_ms);
    if (shared === null) {
      queueMicrotask(() => {
        shared = null;
      });
      shared = check(LEADER_CHECK_MS);
    }
    return shared;
  };
}

/** Throws if the result is no longer kept: the error says that the request was applied, and its gist. */
export function resultOf<Op extends Result['op']>(answered: Answered, op: Op): ResultBody<Op> {
  if ('truncated' in answered) throw truncatedError(answered.header.revision, answered);
  if (answered.result.op === op) return answered.result.body as ResultBody<Op>;
  throw new QuorateError('Internal', `quorate: expected a response to ${op}, got ${answered.result.op}`);
}

/** For services whose errors clients compare by their whole text. */
export const withoutDetails = (context: ServiceContext): ServiceContext => ({
  ...context,
  request: (...call) =>
    context.request(...call).catch((error: unknown) => {
      throw error instanceof QuorateError ? withoutDetail(error) : error;
    }),
});

/** A leader whose process has exited is replaced well within this time. */
const ELECTION_MS = 300;
const POLL_MS = 10;

type StatusOf = (timeout_ms: number) => Promise<StatusResult>;

/**
 * Returns a check whether the member knows a leader. So that calls do not fail during a quick election, it waits
 * once in each term, and all callers share that wait.
 */
export function leaderCheck(statusOf: StatusOf, clock: Clock): (timeout_ms: number) => Promise<boolean> {
  let waitedInTerm = -1;
  let waiting: Promise<boolean> | null = null;
  const awaitLeader = async (term: number): Promise<boolean> => {
    const until_ms = clock.now_ms() + ELECTION_MS;
    try {
      while (clock.now_ms() < until_ms) {
        await sleep(clock, POLL_MS);
        if ((await statusOf(ELECTION_MS)).leader !== 0n) return true;
      }
      waitedInTerm = term;
      return false;
    } finally {
      waiting = null;
    }
  };
  return async (timeout_ms) => {
    const { leader, leader_lost, raft_term } = await statusOf(timeout_ms);
    if (leader !== 0n) return true;
    if (!leader_lost || raft_term === waitedInTerm || timeout_ms < ELECTION_MS) return false;
    waiting ??= awaitLeader(raft_term);
    return waiting;
  };
}
