/**
 * The NATS servers that a node or a client knows, in the order in which it tries them. All its connections share one
 * pool, so they use one server: the failure of another then does not touch it.
 */
import { randomInt } from 'node:crypto';
import type { LookupAddress } from 'node:dns';
import { lookup } from 'node:dns/promises';
import { isIP, type Socket } from 'node:net';
import { type ConnectionOptions as NatsOptions, ErrorCode } from 'nats';
import { RoundTrip } from '../../../common/network/round-trip.js';
import { type Greeted, handshake, type Target } from './handshake.js';
import { hostAndPort, readAddress } from '../server-urls.js';
import { firstOf } from '../waiting.js';

/** Both are `host:port`. A name may have several addresses. */
export interface Server {
  readonly name: string;
  readonly address: string;
}

export interface Reached extends Greeted {
  readonly server: Server;
}

interface Dial {
  readonly tls: NatsOptions['tls'];
  readonly signal: AbortSignal;
  readonly guessFailed?: (error: unknown) => void;
}

/** A look at another server than the one in use. */
export interface Visit {
  /** The address of the server in use. */
  readonly own: string;
  /** The addresses that have had their turn. The one that greets is added. */
  readonly visited: Set<string>;
  /** Ends its dial or login, which would keep the process from exiting. */
  readonly signal: AbortSignal;
}

const RANDOM_RANKS = 2 ** 30;
/** Discovered addresses come and go. The ranks of more than this many are forgotten, the oldest first. */
const RANKS_MAX = 1024;
const ANNOUNCED_MAX = 32;

const lookups = new Map<string, Promise<readonly LookupAddress[]>>();

/** A lookup cannot be cancelled, and Node.js runs only two at once. So a name that hangs may occupy only one. */
function sharedLookup(host: string): Promise<readonly LookupAddress[]> {
  const running = lookups.get(host) ?? lookup(host, { all: true }).finally(() => lookups.delete(host));
  lookups.set(host, running);
  return running;
}

const pools = new WeakMap<readonly string[], ServerPool>();

/** Connections that are given the same array share a pool. */
export function poolOf(urls: readonly string[]): ServerPool {
  const pool = pools.get(urls) ?? new ServerPool(urls);
  pools.set(urls, pool);
  return pool;
}

export class ServerPool {
  /** To the servers that were dialled, whether or not they greeted. */
  readonly roundTrip = new RoundTrip({ now_ms: () => performance.now() });
  /** Servers that another has named. They may be unreachable from here, so they begin behind the configured ones. */
  #discovered: readonly string[] = [];
  /** Also those that were named earlier, the latest first: a server that loses its routes stops naming the others. */
  #announced: readonly string[] = [];
  readonly #configured: readonly string[];
  /** Of names and addresses; the lowest is tried first. */
  readonly #ranks = new Map<string, number>();
  #moves = 2 * RANDOM_RANKS;
  readonly #sockets = new Map<Socket, Server>();
  /** The host name by which a server was last reached. */
  #hostname = '';

  constructor(urls: readonly string[]) {
    this.#configured = urls.flatMap((url) => readAddress(url)?.bare ?? []).map((url) => join(hostAndPort(url)));
  }

  /** How many names of servers it knows. */
  get size(): number {
    return new Set([...this.#configured, ...this.#discovered]).size;
  }

  /** Takes the servers that the one in use announces now. */
  discover(names: readonly string[]): void {
    this.#discovered = names;
    this.#announced = [...new Set([...names, ...this.#announced])].slice(0, ANNOUNCED_MAX);
  }

  /** Resolves with the first server that greets. Those that were tried before it go last. */
  async dial(dial: Dial): Promise<Reached> {
    const tried: Server[] = [];
    const greet: Greet = (server, signal) => {
      tried.push(server);
      return this.#greet(server, dial, signal);
    };
    try {
      const reached = await firstOf(this.#names(), dial.signal, (name, signal) => this.#dialName(name, signal, greet));
      for (const server of tried.slice(0, tried.indexOf(reached.server))) this.tryLast(server);
      this.#tryFirst(reached.server);
      for (const socket of this.#sockets.keys()) if (socket.destroyed) this.#sockets.delete(socket);
      this.#sockets.set(reached.socket, reached.server);
      return reached;
    } catch (error) {
      throw mostTelling(error);
    }
  }

  /** Like `dial`, among the servers that are left to visit. It does not change their order. */
  async visit({ own, visited }: Visit, dial: Dial): Promise<Reached> {
    const greet: Greet = (server, signal) => this.#greet(server, dial, signal);
    const names = new Set([...this.#names(), ...this.#announced]);
    const reached = await firstOf([...names], dial.signal, (name, signal) =>
      this.#dialName(name, signal, greet, [own, ...visited]),
    );
    visited.add(reached.server.address);
    return reached;
  }

  /** Dials `own`, and the others after it. If one of those greets first, every connection to `own` moves there. */
  async leaveIfSilent(own: Server, dial: Dial): Promise<void> {
    const greet: Greet = (server, signal) => this.#greet(server, dial, signal);
    const others = this.#names().filter((name) => name !== own.address);
    const reached = await firstOf([own, ...others], dial.signal, (choice, signal) =>
      typeof choice === 'string' ? this.#dialName(choice, signal, greet, [own.address]) : greet(own, signal),
    ).catch(() => undefined);
    reached?.socket.destroy();
    if (reached === undefined || reached.server === own || dial.signal.aborted) return;
    this.move(own, reached.server);
  }

  /** Has every connection to `own` reconnect, to `other` first. */
  move(own: Server, other: Server): void {
    if (!this.#names().includes(other.name)) this.#discovered = [...this.#discovered, other.name];
    this.tryLast(own);
    this.#tryFirst(other);
    // Unlike nats.js's reconnect(), this does not wait until a frozen server has taken what was written.
    for (const [socket, { address }] of this.#sockets) if (address === own.address) socket.destroy();
  }

  tryLast({ name, address }: Server): void {
    for (const key of [name, address]) {
      this.#moves++;
      this.#setRank(key, this.#moves);
    }
  }

  #tryFirst({ name, address }: Server): void {
    for (const key of [name, address]) {
      this.#moves++;
      this.#setRank(key, -this.#moves);
    }
  }

  async #dialName(name: string, signal: AbortSignal, greet: Greet, except: string[] = []): Promise<Reached> {
    const { host, port } = hostAndPort(name);
    const addresses = (await sharedLookup(host)).map(({ address }) => join({ host: address, port }));
    const choices = this.#sorted(addresses.filter((address) => !except.includes(address)));
    return firstOf(choices, signal, (address, own) => greet({ name, address }, own));
  }

  async #greet(server: Server, { tls, guessFailed }: Dial, signal: AbortSignal): Promise<Reached> {
    const { host: named } = hostAndPort(server.name);
    // Servers name each other by address, and usually share a certificate for the name by which they were found.
    const isNameless = !this.#configured.includes(server.name) && isIP(named) !== 0 && this.#hostname !== '';
    const identities: Target['identities'] = isNameless ? [this.#hostname, named] : [named];
    const target = { ...hostAndPort(server.address), identities, tls: tls ?? undefined, roundTrip: this.roundTrip };
    const greeted = await handshake(target, signal, guessFailed);
    if (isIP(identities[0]) === 0) this.#hostname = identities[0];
    return { ...greeted, server };
  }

  #names(): readonly string[] {
    return this.#sorted([...this.#configured, ...this.#discovered]);
  }

  /** What has no rank yet gets a random one, which spreads nodes and clients over the servers. */
  #sorted(keys: readonly string[]): readonly string[] {
    for (const key of keys) {
      const behind = this.#discovered.includes(key) && !this.#configured.includes(key) ? RANDOM_RANKS : 0;
      if (!this.#ranks.has(key)) this.#setRank(key, behind + randomInt(RANDOM_RANKS));
    }
    return [...new Set(keys)].sort((a, b) => (this.#ranks.get(a) ?? 0) - (this.#ranks.get(b) ?? 0));
  }

  #setRank(key: string, rank: number): void {
    this.#ranks.delete(key);
    this.#ranks.set(key, rank);
    const [oldest = ''] = this.#ranks.keys();
    if (this.#ranks.size > RANKS_MAX) this.#ranks.delete(oldest);
  }
}

type Greet = (server: Server, signal: AbortSignal) => Promise<Reached>;

const join = ({ host, port }: { host: string; port: number }): string =>
  isIP(host) === 6 ? `[${host}]:${port}` : `${host}:${port}`;

/** The error of a server that was reached, if there is one: a wrong certificate says more than a closed port. */
function mostTelling(error: unknown): unknown {
  if (!(error instanceof AggregateError)) return error;
  const errors = (error.errors as unknown[]).map(mostTelling) as NodeJS.ErrnoException[];
  const isRefused = ({ code }: NodeJS.ErrnoException): boolean => code === (ErrorCode.ConnectionRefused as string);
  const wasReached = (each: NodeJS.ErrnoException): boolean =>
    !isRefused(each) && each.syscall !== 'connect' && each.syscall !== 'getaddrinfo';
  return errors.find(wasReached) ?? errors.find(isRefused) ?? errors[0] ?? error;
}
