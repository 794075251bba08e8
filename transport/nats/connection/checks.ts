/**
 * Three checks of a NATS server: whether it is frozen, whether it has lost its *routes*, the connections to the other
 * NATS servers, and whether another is nearer. A *login* is one authenticated socket to a server. All checks use
 * `testServer`, which makes a second login and runs a test over it.
 */
import type { NatsConnection } from 'nats';
import { type Clock, orTimeout } from '../../../common/base/clock.js';
import type { ConnectionEvent, Server } from '../../../machines/nats/connection.machine.js';
import { LinkError } from '../../ports/link.js';
import { childOf } from '../dial/attempts.js';
import { type Choice, type Dialler, SLOW_LOGIN_MS } from '../dial/dialler.js';
import type { Login } from '../dial/login.js';
import { silenceOf } from '../dial/start-tls.js';
import { isLoss } from '../errors.js';
import type { Pings } from './pings.js';

/** Sends a message over `other` to the login in use. Resolves when it has arrived. */
export type Echo = (other: NatsConnection) => Promise<void>;

/** A connection with the login that is in doubt. */
export interface Tested {
  readonly login: Login;
  readonly pings: Pings;
  readonly echo: Echo | undefined;
  readonly dialler: Dialler;
  readonly clock: Clock;
  readonly signal: AbortSignal;
}

export interface RouteSearch {
  /** Whether the cluster is out of reach at the server in use. */
  isCutOff(): Promise<boolean>;
  /** Whether the cluster can be reached at another server. */
  isReached(other: Login): Promise<boolean>;
}

/** How long an echo gets to arrive, beyond two round trips. TCP can send a lost packet twice more in this time. */
const ECHO_MS = 1_000;
/** For a second login and its question. */
const TEST_MS = 8_000;
/** From the dial to the end of a login with TLS. */
const LOGIN_ROUND_TRIPS = 5;

/** Resolves with the second login, still open, if it passes the test. A server that rejects the login fails it. */
async function testServer(
  { dialler, clock, signal }: Tested,
  choice: Choice,
  question: (other: Login) => Promise<boolean>,
  name?: string,
): Promise<Login | undefined> {
  const test = childOf(signal);
  const aborted = new Promise<undefined>((resolve) => test.signal.addEventListener('abort', () => resolve(undefined)));
  const run = async (): Promise<Login | undefined> => {
    const other = await dialler.visit(choice, test.signal, name);
    return (await question(other)) ? other : undefined;
  };
  const passed = await orTimeout(clock, TEST_MS, Promise.race([run(), aborted])).catch((error: unknown) => {
    if (!isLoss(error)) throw error;
    return undefined;
  });
  if (passed === undefined) test.abort();
  return passed;
}

/** Waits for `delay_ms`. Rejects when the signal aborts, so that no timer outlasts the operation. */
export function rest({ clock, signal }: Pick<Tested, 'clock' | 'signal'>, delay_ms: number): Promise<void> {
  return new Promise((resolve, reject) => {
    const timer = clock.setTimeout(() => {
      signal.removeEventListener('abort', end);
      resolve();
    }, delay_ms);
    const end = (): void => {
      clock.clearTimeout(timer);
      reject(new LinkError('closed', 'the operation was ended'));
    };
    if (signal.aborted) end();
    else signal.addEventListener('abort', end);
  });
}

/**
 * A late pong alone proves nothing: the ping may wait behind an upload, or the link may be slow. So the server is
 * dialled anew, and is frozen only if another that was dialled 250 ms later greets first.
 *
 * A greeting shows only that the server can send. So a second login follows there. If that gets no answer, but a later
 * login at another server does, the server does not hear this process, and counts as frozen too.
 */
export async function checkServer(tested: Tested): Promise<ConnectionEvent> {
  const { login, pings, dialler, signal } = tested;
  const own = login.server;
  const isSilent = silenceOf(login.socket);
  const first = await dialler.pool.firstToGreet(own, dialler.dialWith(signal));
  if (first === undefined) return { type: 'inconclusive' };
  if (first !== own && isSilent()) return { type: 'frozen', own, other: first };
  const mayBeDeaf = pings.isOverdue && dialler.pool.size > 1;
  if (!isSilent() && !mayBeDeaf) return { type: 'inconclusive' };
  const check = childOf(signal);
  const unheard = childOf(check.signal);
  const atOwn = testSocket({ ...tested, signal: check.signal }, isSilent, () => unheard.abort());
  const atOther = findHearing({ ...tested, signal: unheard.signal }).catch(() => undefined);
  const other = await Promise.race([atOther, atOwn.then(() => undefined)]);
  const verdict: ConnectionEvent = other === undefined ? await atOwn : { type: 'frozen', own, other };
  // This closes both logins.
  check.abort();
  return verdict;
}

/**
 * If the server accepts a second login, a NAT or load balancer may have dropped the socket. No upload delays an echo,
 * and a download shows in the bytes received. So the socket counts as dropped only if not one byte arrives. A server
 * that refuses the second login would also refuse a replacement.
 */
async function testSocket(tested: Tested, isSilent: () => boolean, loggedIn: () => void): Promise<ConnectionEvent> {
  const { login, pings, clock, echo } = tested;
  const witness = await testServer(tested, login.server, async ({ nats }) => {
    loggedIn();
    // The echo's arrival shows at the socket.
    echo?.(nats).catch(() => undefined);
    await nats.flush();
    await rest(tested, ECHO_MS + 2 * pings.least_ms);
    // After a stall of this process, the echo may not have been read yet.
    await new Promise<void>((resolve) => clock.soon(resolve));
    return isSilent();
  });
  return { type: witness === undefined ? 'inconclusive' : 'dropped' };
}

/** Gives the server in use a head start, and then logs in at another. */
async function findHearing(tested: Tested): Promise<Server | undefined> {
  const { login, pings, dialler, signal } = tested;
  await rest(tested, SLOW_LOGIN_MS + LOGIN_ROUND_TRIPS * pings.least_ms);
  const other = await dialler.pool.firstToGreet(login.server, dialler.dialWith(signal), 'others');
  if (other === undefined) return undefined;
  // If this one does not hear either, the next check tries another.
  dialler.pool.tryLast(other);
  const accepted = await testServer(tested, other, () => Promise.resolve(true));
  return accepted?.server;
}

/**
 * "No responders" alone proves nothing: the cluster may be down, and leaving would put open writes in doubt. So the
 * connection stays until another server is seen to reach the cluster. Each call tests one server, which costs a login.
 */
export async function testRoute(
  tested: Tested,
  search: RouteSearch | undefined,
  visited: Set<string>,
): Promise<ConnectionEvent> {
  if (search === undefined || !(await search.isCutOff())) return { type: 'served' };
  const own = tested.login.server;
  // An election may have ended meanwhile.
  const isBetter = async (other: Login): Promise<boolean> => (await search.isReached(other)) && search.isCutOff();
  const count = visited.size;
  const better = await testServer(tested, { own, visited }, isBetter);
  better?.socket.destroy();
  if (better !== undefined) return { type: 'cutOff', own, other: better.server };
  if (visited.size > count || count === 0) return { type: 'inconclusive' };
  // All servers have had their turn.
  visited.clear();
  return testRoute(tested, search, visited);
}

/** Logs in at the first of the servers from which an echo arrives. A server without routes is thus never chosen. */
export async function testNearer(tested: Tested, servers: readonly Server[]): Promise<Login | undefined> {
  const { echo, clock, pings } = tested;
  if (echo === undefined) return undefined;
  const hasRoute = ({ nats }: Login): Promise<boolean> => {
    const waiting = childOf(tested.signal);
    const late = rest({ clock, signal: waiting.signal }, 2 * ECHO_MS + 2 * pings.least_ms).then(() => false);
    return Promise.race([echo(nats).then(() => true), late]).finally(() => waiting.abort());
  };
  for (const server of servers) {
    const login = await testServer(tested, server, hasRoute, tested.dialler.name);
    if (login !== undefined) return login;
  }
  return undefined;
}
