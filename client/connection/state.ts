/** The state of a client's connection, and the bookkeeping of its open, queued and in-flight calls. */
import type { Clock, Random } from '../../common/base/clock.js';
import type { Header, RequestId } from '../../common/api/store-types.js';
import type { Position } from '../../common/operations/timeline.js';
import type { ClusterId } from '../../common/raft-types.js';
import { QuorateError } from '../../common/api/errors.js';
import { ANONYMOUS, type Principal } from '../../common/api/principal.js';
import { type ClientLink, LinkError } from '../../transport/ports/link.js';
import { formatClusterId } from '../../transport/wire/codec.js';
import type { Attempt, Call, Succeeded, SendQueue } from './call.js';
import { type Destination, permittedDestination, sendQueueName, TO_LEADER } from './destination.js';
import { newKnownMembers, type KnownMembers } from './members/known.js';
import { closedError } from './retry-policy.js';
import { newSendQueue, enqueue } from './send-queue.js';
import type { ServerOptions } from './server-options.js';
import { TransientMap } from '../../common/base/transient-map.js';
import { Uplink } from './uplink.js';

const MiB = 1024 * 1024;

/** Limits on open and in-flight calls. */
export const bounds = {
  /** Bytes of calls that have no outcome yet; beyond, a call is refused. */
  held_bytes_max: 256 * MiB,
  /** Bytes and calls that are sent and not answered; beyond, calls wait. */
  in_flight_bytes_max: 16 * MiB,
  in_flight_max: 16_384,
  /** Kept free in a message for its headers. */
  headers_bytes: 1024,
} as const;

export interface Credentials {
  readonly name: string;
  readonly password: string;
}

export interface Login extends Credentials {
  /** The token is empty before the first login, and while auth is disabled. */
  readonly principal: { readonly type: 'token'; token: string };
  /** The login under way. The calls of `principal` wait for it. */
  pending: Promise<QuorateError | null> | null;
  call?: Call;
  /** The logins that gave a token, or showed that none is needed. */
  completed: number;
}

/** What the headers so far have shown of the history. */
export interface SeenHistory {
  /** Changed in place, because every answer moves it. */
  readonly furthest: { timeline: number; revision: number };
  /** Timelines that are known to precede it. 0 stands for headers without one. */
  readonly earlier: Set<number>;
  /** The furthest position in another timeline, which waits for a check. */
  unchecked: Position | null;
  check: Promise<void> | null;
  /** When the last check failed, or -Infinity if it did not. */
  failed_ms: number;
  /** A watch stream was opened, so the client may use the watch subjects. */
  isWatched: boolean;
}

export const newSeenHistory = (): SeenHistory => ({
  furthest: { timeline: 0, revision: 0 },
  earlier: new Set(),
  unchecked: null,
  check: null,
  failed_ms: -Infinity,
  isWatched: false,
});

export interface ConnectionState extends ServerOptions {
  /** `undialled` until the first connection is made. */
  link: ClientLink;
  readonly clock: Clock;
  readonly random: Random;
  /** What subjects begin with: the cluster's name, or the `userRoot` of a NATS user. */
  readonly cluster: string;
  /** The replica that gets every request that names no member. */
  readonly replica?: string | undefined;
  readonly login: Login | null;
  /** The principal of the calls and watchers that name none. */
  principal: Principal;
  readonly timeout_ms: number;
  /** Limit on the unread responses of each watcher. */
  readonly watch_buffer_bytes: number;
  /** [safety] 128 random bits: no other process, and no earlier run of this one, has the same request ids. */
  readonly client: Uint8Array;
  /** The calls without an outcome, by number. */
  readonly calls: TransientMap<number, Call>;
  readonly queues: Map<string, SendQueue>;
  /** Attempts under way whose calls may become overdue. */
  readonly attempts: TransientMap<Attempt, Attempt>;
  readonly uplink: Uplink;
  readonly members: KnownMembers;
  /** Set by `connect`: the cluster's name, and the clusters that service discovery has shown while it was silent. */
  search?: { readonly name: string; found: ReadonlySet<string> };
  publishing: boolean;
  closed: boolean;
  /** Set if the connection was closed because its link has ended, and not by `close`. */
  closedBy: QuorateError | undefined;
  readonly timers: Set<unknown>;
  /** NATS permissions forbid batches, so reads are sent one by one. */
  unbatchedReads: boolean;
  /** Until when NATS is taken to pass on only one response for each request. */
  readonly oneResponseUntil: { calls_ms: number; watches_ms: number };
  lastNumber: number;
  /** [safety] The cluster of the first answer, sent with every request from then on, until it is replaced. */
  clusterId: bigint | null;
  /** `clusterId` as the value of the header `Quorate-Cluster-Id`, or empty. */
  clusterHeader: string;
  /** When another cluster first and last refused requests that ours has not answered; null: ours answers. */
  refused: { readonly since_ms: number; readonly last_ms: number } | null;
  /** How often the cluster was replaced, or its history went back. Work begun before must end. */
  replacements: number;
  /** How often the client's position was too old to be checked. Watchers that were under way must end. */
  expiries: number;
  history: SeenHistory;
  /** Called when watchers and leases cannot go on: the cluster was replaced, or the link has ended. */
  readonly onCutOff: Set<(error: QuorateError) => void>;
  /** The highest log index any answer showed, and when the leader last showed one. */
  highestIndex: number;
  index_seen_ms: number;
  /** The highest term any answer showed. */
  term: number;
  held_bytes: number;
  /** Writes without an outcome. */
  openWrites: number;
  inFlight: number;
  in_flight_bytes: number;
  /** The in-flight limit is reached: calls wait for others to be answered. */
  full: boolean;
  /** No call is due before this. */
  earliest_ms: number;
  /** Sends the waiting calls at the end of this turn of the event loop. */
  readonly wake: () => void;
  /** Starts the timer that checks deadlines while calls are open. */
  readonly scheduleSweep: () => void;
}

export type ConnectionParts = Pick<
  ConnectionState,
  'clock' | 'random' | 'cluster' | 'replica' | 'timeout_ms' | 'watch_buffer_bytes' | 'wake' | 'scheduleSweep'
> &
  ServerOptions & { readonly credentials?: Credentials | undefined };

const notConnected = (): Promise<never> => Promise.reject(new LinkError('disconnected', 'quorate: not connected yet'));

export const undialled: ClientLink = {
  max_payload: 0,
  connected: false,
  request: notConnected,
  requestMany: notConnected,
  stream: () => {
    throw new LinkError('disconnected', 'quorate: not connected yet');
  },
  publish: () => false,
  close: () => Promise.resolve(),
};

function identityOf(credentials: Credentials | undefined): Pick<ConnectionState, 'login' | 'principal'> {
  if (credentials === undefined) return { login: null, principal: ANONYMOUS };
  const principal = { type: 'token' as const, token: '' };
  return { login: { ...credentials, principal, pending: null, completed: 0 }, principal };
}

export const newConnectionState = ({ credentials, ...parts }: ConnectionParts): ConnectionState => ({
  ...parts,
  ...identityOf(credentials),
  link: undialled,
  client: parts.random.bytes(16),
  calls: new TransientMap(),
  queues: new Map(),
  attempts: new TransientMap(),
  uplink: new Uplink(parts.clock, parts.wake),
  members: newKnownMembers(parts.random.below(0, 1024), parts.own?.name),
  publishing: false,
  closed: false,
  closedBy: undefined,
  timers: new Set(),
  unbatchedReads: false,
  oneResponseUntil: { calls_ms: -Infinity, watches_ms: -Infinity },
  lastNumber: 0,
  clusterId: null,
  clusterHeader: '',
  refused: null,
  replacements: 0,
  expiries: 0,
  history: newSeenHistory(),
  onCutOff: new Set(),
  highestIndex: 0,
  index_seen_ms: -Infinity,
  term: 0,
  held_bytes: 0,
  openWrites: 0,
  inFlight: 0,
  in_flight_bytes: 0,
  full: false,
  earliest_ms: Infinity,
});

/** Returns the cluster that requests name, which is this one if they named none so far. */
export function pinCluster(state: ConnectionState, cluster: ClusterId): bigint {
  if (state.clusterId === null) {
    state.clusterId = cluster;
    state.clusterHeader = formatClusterId(cluster);
  }
  return state.clusterId;
}

export function takeCallNumber(state: ConnectionState): number {
  state.lastNumber++;
  return state.lastNumber;
}

/** The id for a write that is first attempted elsewhere than over this connection. */
export function newRequestId(state: ConnectionState, since: number): RequestId {
  return { client: state.client, number: takeCallNumber(state), since };
}

/** Later answers must not be older than this one. `isCurrent`: it came from the leader, or by a read index. */
export function noteAnswer(state: ConnectionState, header: Header, isCurrent: boolean): void {
  state.refused = null;
  if (header.raft_index > state.highestIndex && !state.ignoresSeenIndex) state.highestIndex = header.raft_index;
  if (isCurrent && header.age_ms === undefined) state.index_seen_ms = state.clock.now_ms();
  noteTerm(state, header);
}

export function noteTerm(state: ConnectionState, { raft_term }: Header): void {
  if (raft_term <= state.term) return;
  // An attempt that left before any term was known counts as of the first. Otherwise a slow one would be repeated.
  for (const attempt of state.attempts.values()) if (attempt.term === 0) attempt.term = raft_term;
  if (state.term > 0) state.uplink.forgetPath();
  state.term = raft_term;
}

/** What to add to a timeout for the distance to the cluster: an answer from the leader rarely takes longer. */
export const roundTripTimeout = ({ queues }: ConnectionState): number =>
  Math.ceil(queues.get('leader')?.roundTrip.timeout_ms ?? 0);

export function sendQueueTo(state: ConnectionState, destination: Destination): SendQueue {
  const name = sendQueueName(destination);
  const known = state.queues.get(name);
  if (known !== undefined) return known;
  const queue = newSendQueue(destination, state.clock);
  state.queues.set(name, queue);
  return queue;
}

/** Throws if the client would hold too many bytes with this call. */
export function requireCapacity({ calls, held_bytes }: ConnectionState, call: Call): void {
  if (held_bytes + call.bytes <= bounds.held_bytes_max || calls.size === 0) return;
  const held = `${calls.size} calls are pending, at the limit of ${bounds.held_bytes_max / MiB} MiB`;
  const text = `quorate: client: ${held}; await some before making more`;
  throw new QuorateError('ResourceExhausted', text);
}

/** Registers and queues a call. Throws if the client is closed. */
export function admit(state: ConnectionState, call: Call): void {
  if (state.closed) throw closedError(call, state.closedBy);
  state.calls.set(call.number, call);
  state.held_bytes += call.bytes;
  if (call.write) state.openWrites++;
  state.earliest_ms = Math.min(state.earliest_ms, call.deadline_ms);
  enqueue(call.queue, call);
  state.wake();
  state.scheduleSweep();
}

/** The call is part of an attempt now. */
export function markInFlight(state: ConnectionState, call: Call, attempt: Attempt): void {
  call.attempt = attempt;
  call.isHeld = false;
  state.inFlight++;
  state.in_flight_bytes += call.bytes;
}

function clearInFlight(state: ConnectionState, call: Call): void {
  if (call.attempt === null) return;
  markHeld(state, call);
  call.attempt = null;
}

/** Frees the call's share of the in-flight limit. */
export function markHeld(state: ConnectionState, call: Call): void {
  if (call.isHeld) return;
  call.isHeld = true;
  state.inFlight--;
  state.in_flight_bytes -= call.bytes;
}

/** Puts a call back into its queue after a failed attempt, or into the leader's after one at a near member. */
export function sendAgain(state: ConnectionState, call: Call): void {
  clearInFlight(state, call);
  if (call.queue.destination.type === 'near')
    call.queue = sendQueueTo(state, permittedDestination(state, call.request.op, TO_LEADER));
  enqueue(call.queue, call);
}

function release(state: ConnectionState, call: Call): void {
  call.settled = true;
  clearInFlight(state, call);
  state.calls.delete(call.number);
  state.held_bytes -= call.bytes;
  if (call.write) state.openWrites--;
  call.unhook?.();
  if (state.full) state.wake();
}

const ignore = (): void => undefined;

export function succeed(state: ConnectionState, call: Call, answer: Succeeded): void {
  release(state, call);
  call.succeed(answer);
  call.succeed = ignore;
  call.fail = ignore;
}

export function fail(state: ConnectionState, call: Call, error: QuorateError): void {
  release(state, call);
  call.fail(error);
}

/** The timer ends with the client, so that it does not hold up a program that has closed the client. */
export function setTimer({ clock, timers, closed }: ConnectionState, run: () => void, delay_ms: number): void {
  if (closed) return;
  const timer = clock.setTimeout(() => {
    timers.delete(timer);
    run();
  }, delay_ms);
  timers.add(timer);
}

export function clearTimers({ clock, timers }: ConnectionState): void {
  for (const timer of timers) clock.clearTimeout(timer);
  timers.clear();
}
