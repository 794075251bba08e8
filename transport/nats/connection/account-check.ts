/**
 * Makes sure that the other NATS servers have a node's subscriptions. A server drops the subscriptions of an account
 * that it does not know, and does not get them again when it learns of the account. The node is not notified, and the
 * cluster may work without that server.
 *
 * So a node that misses a member logs in at each other server, and sends an echo from there. A server that rejects the
 * login, or does not pass the echo on, is tried a few more times. If it then passes, the process renews all its
 * subscriptions.
 */
import { type NatsConnection, nuid, type ServerInfo, type Subscription } from 'nats';
import { type Clock, orTimeout } from '../../../common/base/clock.js';
import type { Server } from '../../../machines/nats/connection.machine.js';
import type { Refused } from '../../ports/peers.js';
import { childOf } from '../dial/attempts.js';
import { infoIn } from '../dial/handshake.js';
import { hangUp } from '../dial/hang-up.js';
import type { Login } from '../dial/login.js';
import { GREETING_TIMEOUT_MS } from '../dial/server-pool.js';
import { isLoginRejected, isLoss } from '../errors.js';
import { rest } from './checks.js';
import type { Connection } from './connection.js';

/** The time allowed for a new subscription to reach the other server, and for an echo to arrive from there. */
const CROSSING_MS = 1_000;
/** The pause before each attempt. They are few, because a server logs each rejection, and may lock the user out. */
const PAUSES_MS = [0, 4_000, 30_000, 120_000, 600_000];

interface Parts {
  readonly connection: Connection;
  readonly clock: Clock;
  readonly refused: Refused;
  /** The subject of the echoes. */
  readonly subject: string;
}

/** Each login has a separate instance. */
export class AccountCheck {
  /** The ids of the servers that passed. A server's id changes at each restart. */
  readonly #passed = new Set<string>();
  /** The addresses of the servers that failed. */
  readonly #failed = new Set<string>();
  #running: AbortController | undefined;
  #subscription: Subscription | undefined;
  #onEcho = (): void => undefined;

  constructor(
    private readonly login: Login,
    private readonly parts: Parts,
  ) {
    this.#subscribe();
  }

  /** Only the first call has an effect. */
  start(): void {
    if (this.#running !== undefined) return;
    this.#running = new AbortController();
    const { signal } = this.#running;
    this.#run(signal).catch((error: unknown) => {
      if (!signal.aborted && !isLoss(error)) throw error;
    });
  }

  stop(): void {
    this.#running?.abort();
  }

  async #run(signal: AbortSignal): Promise<void> {
    const { clock, connection } = this.parts;
    for (const pause_ms of PAUSES_MS) {
      await rest({ clock, signal }, pause_ms);
      let isDone = true;
      for (const server of await connection.dialler.pool.others(this.login.server, signal)) {
        const mustRetry = await this.#check(server, signal);
        if (mustRetry) isDone = false;
      }
      if (isDone) return;
    }
  }

  /** Returns whether the server must be tried again. A stopped server gets all subscriptions on its return. */
  async #check(server: Server, signal: AbortSignal): Promise<boolean> {
    const id = await this.#identify(server, signal);
    if (id === undefined) return this.#failed.has(server.address);
    if (this.#passed.has(id)) return false;
    const hasPassed = await this.#passesEcho(server, signal);
    if (!hasPassed) {
      this.#failed.add(server.address);
      return true;
    }
    this.#passed.add(id);
    const hadFailed = this.#failed.delete(server.address);
    if (hadFailed) this.parts.connection.dialler.pool.renewSubscriptions();
    return false;
  }

  /** [safety] The server's id, or undefined unless it is another server of this cluster: no other may get the login. */
  async #identify(server: Server, signal: AbortSignal): Promise<string | undefined> {
    const { dialler } = this.parts.connection;
    const dial = dialler.dialWith(childOf(signal, GREETING_TIMEOUT_MS).signal);
    const reached = await dialler.pool.reach(server, dial).catch(() => undefined);
    if (reached === undefined) return undefined;
    hangUp(reached.socket);
    const other = infoIn(reached.greeting);
    return isNeighbour(this.login.nats, other) ? other.server_id : undefined;
  }

  async #passesEcho(server: Server, signal: AbortSignal): Promise<boolean> {
    const { connection, clock, refused } = this.parts;
    const visit = childOf(signal);
    try {
      const { nats } = await connection.dialler.visit(
        server,
        visit.signal,
        `account test of ${connection.dialler.name}`,
      );
      const hasArrived = await this.#echo(nats);
      if (hasArrived) return true;
      // Only the echo's subscription is renewed at first, because the server may merely have lost its routes.
      this.#failed.add(server.address);
      this.#subscribe();
      await rest({ clock, signal }, CROSSING_MS);
      return await this.#echo(nats);
    } catch (error) {
      if (signal.aborted || !isLoss(error)) throw error;
      const reason = `the NATS server at ${server.name} rejects the login that ${this.login.server.name} accepts`;
      if (isLoginRejected(error)) refused(server.name, reason, 'account');
      return false;
    } finally {
      visit.abort();
    }
  }

  async #echo(other: NatsConnection): Promise<boolean> {
    const { clock, subject } = this.parts;
    const arrived = new Promise<boolean>((resolve) => (this.#onEcho = () => resolve(true)));
    other.publish(subject);
    return (await orTimeout(clock, CROSSING_MS, arrived)) === true;
  }

  /** In a queue group, because a plain subscription also gets what a server forwards for a wildcard subscriber. */
  #subscribe(): void {
    this.#subscription?.unsubscribe();
    const callback = (error: Error | null): void => (error === null ? this.#onEcho() : undefined);
    this.#subscription = this.login.nats.subscribe(this.parts.subject, { queue: nuid.next(), callback });
  }
}

function isNeighbour(
  { info }: NatsConnection,
  { cluster, server_id, connect_urls = [] }: Partial<ServerInfo>,
): boolean {
  const sharesServers = connect_urls.length === 0 || connect_urls.some((url) => info?.connect_urls?.includes(url));
  return cluster === info?.cluster && server_id !== info?.server_id && sharesServers;
}
