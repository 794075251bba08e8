/**
 * The NATS servers that a node or a client knows, in the order in which it tries them. All its connections share one
 * pool, so they use one server: the failure of another then does not touch it.
 */
import { randomInt } from 'node:crypto';
import type { LookupAddress } from 'node:dns';
import { lookup } from 'node:dns/promises';
import { isIP, type Socket } from 'node:net';
import { setTimeout as delay } from 'node:timers/promises';
import { type ConnectionOptions as NatsOptions, ErrorCode, type ServerInfo } from 'nats';
import { isAnyError } from '../../../common/base/realms.js';
import { RoundTrip } from '../../../common/network/round-trip.js';
import { GREETING_TIMEOUT_MS } from '../../ports/reconnect-policy.js';
import { handshake, infoIn, type Measured, open, type Opened, type Target } from './handshake.js';
import { type Entrant, race } from './race.js';
import { hostAndPort, readAddress } from '../server-urls.js';
import { firstOf } from '../waiting.js';

export interface Server {
  /** Both are `host:port`. A name may have several addresses. */
  readonly name: string;
  readonly address: string;
  /** Otherwise another server has named it. */
  readonly isConfigured: boolean;
}

export interface Reached extends Measured {
  readonly server: Server;
}

/** What a server's greeting shows. */
export interface Sighting {
  readonly info: Partial<ServerInfo>;
  readonly round_trip_ms: number;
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
  /** If given, no other is tried. */
  readonly only?: Server | undefined;
  /** Ends its dial or login, which would keep the process from exiting. */
  readonly signal: AbortSignal;
}

const RANDOM_RANKS = 2 ** 30;
/** Discovered addresses come and go. The ranks of more than this many are forgotten, the oldest first. */
const RANKS_MAX = 1024;
const ANNOUNCED_MAX = 32;
/** A name that takes longer to resolve is left out of the first dial's race; of a measurement. */
const LOOKUP_MS = { race: 50, measurement: 2_000 };

/** Stands for the winner of a race among all addresses. */
const NEAREST = Symbol('nearest');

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
  /** How many addresses took part in the first dial's race. */
  #raced = 0;
  /** The other dials wait for the first, and follow it. */
  #firstDial: Promise<unknown> | undefined;

  constructor(urls: readonly string[]) {
    this.#configured = urls.flatMap((url) => readAddress(url)?.bare ?? []).map((url) => join(hostAndPort(url)));
  }

  /** How many names of servers it knows. */
  get size(): number {
    return new Set([...this.#configured, ...this.#discovered]).size;
  }

  /** A race always finds the same server first. If that refuses the login, each other address needs its turn. */
  get racedCount(): number {
    return this.#raced;
  }

  /** Takes the servers that the one in use announces now. */
  discover(names: readonly string[]): void {
    this.#discovered = names;
    this.#announced = [...new Set([...names, ...this.#announced])].slice(0, ANNOUNCED_MAX);
  }

  /** Resolves with the first server that greets. Those that were tried before it go last. */
  async dial(dial: Dial): Promise<Reached> {
    while (this.#firstDial !== undefined) await this.#firstDial;
    if (this.#sockets.size > 0) return this.#dialAmong(this.#names(), dial);
    const dialling = this.#dialAmong([NEAREST, ...this.#names()], dial);
    this.#firstDial = Promise.allSettled([dialling]).then(() => (this.#firstDial = undefined));
    return dialling;
  }

  async #dialAmong(choices: readonly (string | typeof NEAREST)[], dial: Dial): Promise<Reached> {
    const tried: Server[] = [];
    const raced: string[] = [];
    const greet: Greet = (server, signal, opened) => {
      tried.push(server);
      if (opened !== undefined) raced.push(server.address);
      return this.#greet(server, dial, signal, opened);
    };
    try {
      const reached = await firstOf(choices, dial.signal, (choice, signal) =>
        choice === NEAREST ? this.#dialNearest(dial, signal, greet) : this.#dialName(choice, signal, greet, raced),
      );
      for (const server of tried.slice(0, tried.indexOf(reached.server))) this.tryLast(server);
      this.use(reached);
      return reached;
    } catch (error) {
      throw mostTelling(error);
    }
  }

  /** A connection uses this socket from now on. The next dials try its server first. */
  use({ server, socket }: Reached): void {
    this.#tryFirst(server);
    for (const each of this.#sockets.keys()) if (each.destroyed) this.#sockets.delete(each);
    this.#sockets.set(socket, server);
  }

  /** Dials one server. It does not change the order. */
  reach(server: Server, dial: Dial): Promise<Reached> {
    return this.#greet(server, dial, dial.signal);
  }

  /** Reads a server's greeting, and hangs up without a login. Undefined if it does not greet. */
  async sight(server: Server, { tls, signal }: Dial): Promise<Sighting | undefined> {
    if (signal.aborted) return undefined;
    const end = new AbortController();
    const abort = (): void => end.abort();
    AbortSignal.timeout(GREETING_TIMEOUT_MS).addEventListener('abort', abort);
    signal.addEventListener('abort', abort);
    try {
      const { socket, greeting, round_trip_ms } = await this.reach(server, { tls, signal: end.signal });
      hangUp(socket);
      return { info: infoIn(greeting), round_trip_ms };
    } catch {
      end.abort();
      return undefined;
    } finally {
      signal.removeEventListener('abort', abort);
    }
  }

  /** All known servers but `own`, in random order. */
  async others(own: Server): Promise<readonly Server[]> {
    const servers = await this.#resolveAll([...this.#configured, ...this.#discovered], LOOKUP_MS.measurement);
    return shuffled(servers.filter(({ address }) => address !== own.address));
  }

  /** Like `dial`, among the servers that are left to visit. It does not change their order. */
  async visit({ own, visited, only }: Visit, dial: Dial): Promise<Reached> {
    if (only !== undefined) return this.reach(only, dial);
    const greet: Greet = (server, signal) => this.#greet(server, dial, signal);
    const names = new Set([...this.#names(), ...this.#announced]);
    const reached = await firstOf([...names], dial.signal, (name, signal) =>
      this.#dialName(name, signal, greet, [own, ...visited]),
    );
    visited.add(reached.server.address);
    return reached;
  }

  /**
   * Dials `own`, and the others after it. If one of those greets first, every connection to `own` moves there. Resolves
   * with whether `own` greeted first.
   */
  async leaveIfSilent(own: Server, dial: Dial): Promise<boolean> {
    const greet: Greet = (server, signal) => this.#greet(server, dial, signal);
    const others = this.#names().filter((name) => name !== own.address);
    const reached = await firstOf([own, ...others], dial.signal, (choice, signal) =>
      typeof choice === 'string' ? this.#dialName(choice, signal, greet, [own.address]) : greet(own, signal),
    ).catch(() => undefined);
    reached?.socket.destroy();
    if (reached === undefined || dial.signal.aborted) return false;
    if (reached.server !== own) this.move(own, reached.server);
    return reached.server === own;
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

  /** Without a winner it rejects with no reason, which the dials by name then find. */
  async #dialNearest(dial: Dial, signal: AbortSignal, greet: Greet): Promise<Reached> {
    const servers = await this.#resolveAll(this.#names(), LOOKUP_MS.race);
    const winner = await race(servers, signal, (loser) => this.#dismiss(loser, dial));
    if (winner === undefined) throw new AggregateError([]);
    this.#raced = servers.length;
    if (signal.aborted) winner.abort();
    signal.addEventListener('abort', winner.abort);
    return greet(winner.server, signal, winner);
  }

  /** NATS logs an error if a connection ends before its TLS handshake. */
  #dismiss(loser: Entrant<Server>, { tls }: Dial): void {
    const signal = AbortSignal.timeout(GREETING_TIMEOUT_MS);
    signal.addEventListener('abort', loser.abort);
    loser.socket.unref();
    this.#greet(loser.server, { tls, signal }, signal, loser).then(({ socket }) => hangUp(socket), loser.abort);
  }

  async #dialName(name: string, signal: AbortSignal, greet: Greet, except: string[] = []): Promise<Reached> {
    const choices = (await this.#resolve(name)).filter(({ address }) => !except.includes(address));
    return firstOf(choices, signal, greet);
  }

  async #resolve(name: string): Promise<readonly Server[]> {
    const { host, port } = hostAndPort(name);
    const addresses = (await sharedLookup(host)).map(({ address }) => join({ host: address, port }));
    return this.#sorted(addresses).map((address) => ({ name, address, isConfigured: this.#configured.includes(name) }));
  }

  /** Each address once, under the first of its names. */
  async #resolveAll(names: readonly string[], wait_ms: number): Promise<readonly Server[]> {
    const late = delay(wait_ms, [], { ref: false });
    const lists = await Promise.all(names.map((name) => Promise.race([this.#resolve(name).catch(() => []), late])));
    const servers = lists.flat();
    return servers.filter((server) => server === servers.find(({ address }) => address === server.address));
  }

  async #greet(server: Server, { tls, guessFailed }: Dial, signal: AbortSignal, opened?: Opened): Promise<Reached> {
    const { host: named } = hostAndPort(server.name);
    // Servers name each other by address, and usually share a certificate for the name by which they were found.
    const isNameless = !server.isConfigured && isIP(named) !== 0 && this.#hostname !== '';
    const identities: Target['identities'] = isNameless ? [this.#hostname, named] : [named];
    const target = { ...hostAndPort(server.address), identities, tls: tls ?? undefined, roundTrip: this.roundTrip };
    const greeted = await handshake(opened ?? (await open(target, signal)), target, signal, guessFailed);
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

type Greet = (server: Server, signal: AbortSignal, opened?: Opened) => Promise<Reached>;

/** Unlike `destroy`, this lets the end of a TLS handshake reach the server. The dial's signal still destroys it. */
function hangUp(socket: Socket): void {
  socket.unref().resume().end();
}

const shuffled = <Item>(items: readonly Item[]): Item[] =>
  items
    .map((item) => ({ item, rank: randomInt(RANDOM_RANKS) }))
    .sort((a, b) => a.rank - b.rank)
    .map(({ item }) => item);

const join = ({ host, port }: { host: string; port: number }): string =>
  isIP(host) === 6 ? `[${host}]:${port}` : `${host}:${port}`;

const reasonsIn = (error: unknown): unknown[] =>
  isAnyError(error) && 'errors' in error ? (error.errors as unknown[]).flatMap(reasonsIn) : [error];

/** The error of a server that was reached, if there is one: a wrong certificate says more than a closed port. */
function mostTelling(error: unknown): unknown {
  const errors = reasonsIn(error) as NodeJS.ErrnoException[];
  const isRefused = ({ code }: NodeJS.ErrnoException): boolean => code === (ErrorCode.ConnectionRefused as string);
  const wasReached = (each: NodeJS.ErrnoException): boolean =>
    !isRefused(each) && each.syscall !== 'connect' && each.syscall !== 'getaddrinfo';
  return errors.find(wasReached) ?? errors.find(isRefused) ?? errors[0] ?? error;
}
