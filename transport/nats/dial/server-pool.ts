/**
 * The NATS servers that a node or a client knows, and the order in which it tries them: the server in use, the
 * configured ("given") servers, then the servers that NATS has announced. All its connections share one pool, so they
 * use one server, and the failure of any other server does not affect them.
 *
 * To *dial* a server is to open a socket and read its *greeting*, the INFO message. The login follows in dialler.ts.
 * The first dial is a *race*: it connects to all given servers at once, to find a near one. A *look* records a server's
 * last greeting and its round trip, by which servers are compared.
 */
import type { NatsConnection } from 'nats';
import { randomInt } from 'node:crypto';
import { isIP } from 'node:net';
import { setTimeout as delay } from 'node:timers/promises';
import { type ConnectionOptions as NatsOptions, ErrorCode, type ServerInfo } from 'nats';
import { isAnyError } from '../../../common/base/realms.js';
import { setNewest } from '../../../common/base/set-newest.js';
import { RoundTrip } from '../../../common/network/round-trip.js';
import type { ConnectionEvent, Server } from '../../../machines/nats/connection.machine.js';
import { hostAndPort, isAddress, readAddress } from '../server-urls.js';
import { childOf, firstOf } from './attempts.js';
import { lookUpInBackground } from './background-lookup.js';
import type { Expiry } from './certificates.js';
import { infoIn } from './greeting.js';
import { handshake, type Measured, type Target } from './handshake.js';
import { hangUp, HELD_MS_MAX, timeHangUp } from './hang-up.js';
import { lookUp, lookUpAnnounced } from './lookup.js';
import { open, type Opened } from './open.js';
import { type Accepted, race } from './race.js';

export interface Reached extends Measured {
  readonly server: Server;
}

export interface Greeting {
  readonly info: Partial<ServerInfo>;
  readonly round_trip_ms: number;
}

/** The last dial of a server. */
export interface Look {
  readonly server: Server;
  readonly at_ms: number;
  readonly greeting: Greeting | undefined;
  /**
   * How long the server took to close the connection after we had hung up. It is measured if this process was too busy
   * to time the greeting. It is only a hint at the round trip, because a proxy may close sooner.
   */
  hangUp_ms?: number;
}

export interface Dial {
  readonly tls: NatsOptions['tls'];
  /** Destroys the sockets. */
  readonly signal: AbortSignal;
  /** Gets the certificate error if the dial began TLS before any greeting, and now goes on without that guess. */
  readonly guessFailed?: (error: unknown) => void;
}

/** A connection, as its pool and the pool's other connections see it. */
export interface PoolUser {
  readonly chart: object;
  readonly nats: Pick<NatsConnection, 'stats'> | undefined;
  readonly server: Server | undefined;
  /** Whether the connection can test a nearer server. */
  readonly mayMove: boolean;
  /** Whether the connection may dial servers just to measure the round trip. */
  readonly maySearch: boolean;
  /** Closes its socket, so that it dials again. */
  drop(): void;
  renewSubscriptions(): void;
  send(event: ConnectionEvent): void;
}

/** A server that does not greet is probably down. */
export const GREETING_TIMEOUT_MS = 2_000;
const RANDOM_RANKS = 2 ** 30;
/** Announced addresses come and go. The ranks and certificates of at most this many are kept. */
const REMEMBERED_MAX = 1024;
const ANNOUNCED_MAX = 32;
/** A name that takes longer to resolve is left out of the first dial's race. */
const RACE_LOOKUP_MS = 50;
/** The pause before the given servers are dialled again: about the pause between two dials that fail at once. */
const GIVEN_AGAIN_MS = 100;
/** NATS makes up a name of this form for a cluster that has none. It changes when servers restart. */
const GENERATED_NAME = /^[0-9A-Za-z]{22}$/;

type Greet = (server: Server, signal: AbortSignal) => Promise<Reached>;
type Attempt = (signal: AbortSignal) => Promise<Reached>;

const pools = new WeakMap<readonly string[], ServerPool>();

/** Connections that are given the same array share a pool. */
export function poolOf(urls: readonly string[]): ServerPool {
  return pools.getOrInsertComputed(urls, () => new ServerPool(urls));
}

export class ServerPool {
  /** The round trip to the servers that were dialled, whether or not they greeted. */
  readonly roundTrip = new RoundTrip({ now_ms: () => performance.now() });
  readonly users = new Set<PoolUser>();
  readonly #given: readonly string[];
  #announced: readonly string[] = [];
  /** Includes earlier announcements, newest first: a server that loses its routes stops announcing the others. */
  #everAnnounced: readonly string[] = [];
  /** The name of the NATS cluster that has announced them. */
  #cluster: string | undefined;
  /** The name of the server in use. */
  #preferred: string | undefined;
  /** The rank of each name and address. The lowest is tried first. */
  readonly #ranks = new Map<string, number>();
  #reorderings = RANDOM_RANKS;
  /** By address, since the servers last changed. */
  readonly #looks = new Map<string, Look>();
  /** By address, the oldest handshake first. */
  readonly #certificates = new Map<string, readonly Expiry[]>();
  /** The last announcement. Kept even if announcements are ignored, because it shows when a given server is back. */
  #lastAnnounced: readonly string[] | undefined;
  #hasChanged = false;
  /** The host name by which a server was last reached. */
  #hostname = '';
  /** How many addresses took part in the first dial's race; undefined until a server has greeted. */
  #raced: number | undefined;
  /** The other dials wait for the first dial, and then go to the same server. */
  #firstDial: Promise<unknown> | undefined;

  constructor(urls: readonly string[]) {
    this.#given = urls.flatMap((url) => readAddress(url)?.bare ?? []).map((url) => join(hostAndPort(url)));
  }

  /** The given and the announced servers. One server may have several names. */
  get names(): readonly string[] {
    return [...new Set([...this.#given, ...this.#announced])];
  }

  /** The number of known servers. A given name may have several addresses. */
  get size(): number {
    return Math.max(this.names.length, this.#raced ?? 0);
  }

  /** A server has failed or joined since the start. */
  get hasChanged(): boolean {
    return this.#hasChanged;
  }

  recentLooks(age_ms_max: number): readonly Readonly<Look>[] {
    return [...this.#looks.values()].filter(({ at_ms }) => performance.now() - at_ms < age_ms_max);
  }

  /** For each address, when the certificate that it last presented expires. */
  get certificates(): ReadonlyMap<string, readonly Expiry[]> {
    return this.#certificates;
  }

  forgetCertificates(isGone: (address: string) => boolean): void {
    for (const address of this.#certificates.keys()) if (isGone(address)) this.#certificates.delete(address);
  }

  /** Records the servers that the server in use announces. Returns whether a server has joined. */
  announce({ connect_urls, cluster }: Partial<ServerInfo>, isIgnored = false): boolean {
    const before = this.#lastAnnounced;
    const names = connect_urls?.filter(isAddress) ?? before ?? [];
    const hasJoined = before !== undefined && names.some((name) => !before.includes(name));
    if (hasJoined) this.noteChange();
    this.#lastAnnounced = names;
    if (isIgnored || connect_urls === undefined) return hasJoined;
    this.#announced = names;
    this.#everAnnounced = [...new Set([...names, ...this.#everAnnounced])].slice(0, ANNOUNCED_MAX);
    this.#cluster = cluster;
    return hasJoined;
  }

  noteChange(): void {
    this.#hasChanged = true;
    this.#looks.clear();
  }

  /** Resolves with the first server that greets. The servers that were tried before it move to the end. */
  async dial(dial: Dial): Promise<Reached> {
    while (this.#firstDial !== undefined) await this.#firstDial;
    const dialling = this.#dialInOrder(dial);
    if (this.#raced === undefined)
      this.#firstDial = Promise.allSettled([dialling]).then(() => (this.#firstDial = undefined));
    return dialling;
  }

  async #dialInOrder(dial: Dial): Promise<Reached> {
    const tried: Server[] = [];
    // Filled when the race ends, so that the later attempts skip the winner's address.
    const raceWinner: string[] = [];
    const greet = (server: Server, signal: AbortSignal, opened?: Opened): Promise<Reached> => {
      tried.push(server);
      if (opened !== undefined) raceWinner.push(server.address);
      return this.#greetAsOurs(server, { ...dial, signal }, opened);
    };
    const nearest: Attempt = (signal) => this.#raceGiven({ ...dial, signal }, greet);
    const attempts = this.#inOrder(this.#announced, greet, raceWinner);
    try {
      const reached = await firstToSucceed(this.#raced === undefined ? [nearest, ...attempts] : attempts, dial.signal);
      for (const server of tried.slice(0, tried.indexOf(reached.server))) this.tryLast(server);
      this.#raced ??= 0;
      this.prefer(reached.server);
      return reached;
    } catch (error) {
      // The time ran out, perhaps before every server was tried.
      if (dial.signal.aborted) for (const server of tried) this.tryLast(server);
      throw mostTelling(error);
    }
  }

  /**
   * The attempts of one dial. While dials of announced addresses are pending, the given servers are dialled again, so
   * that announced addresses never delay the return to a given server.
   */
  #inOrder(announced: readonly string[], greet: Greet, except: readonly string[]): readonly Attempt[] {
    const first = [...new Set([this.#preferred ?? [], this.#sorted(this.#given)].flat())];
    const rest = this.#sorted(announced.filter((name) => !first.includes(name)));
    const running = new Set<string>();
    const attemptAt =
      (name: string): Attempt =>
      (signal) => {
        running.add(name);
        return this.#dialName(name, signal, greet, except).finally(() => running.delete(name));
      };
    const givenAgain: Attempt = async (signal) => {
      while ([...running].some((name) => !this.#given.includes(name))) {
        const failed = this.#given.filter((name) => !running.has(name));
        const reached = await firstToSucceed(failed.map(attemptAt), signal).catch(() => undefined);
        if (reached !== undefined) return reached;
        await delay(GIVEN_AGAIN_MS, undefined, { signal });
      }
      throw withoutReason();
    };
    return [...first.map(attemptAt), (signal) => firstToSucceed(rest.map(attemptAt), signal), givenAgain];
  }

  /** Dials one server. It does not change the order. */
  async reach(server: Server, { tls, signal, guessFailed }: Dial, opened?: Opened): Promise<Reached> {
    const { host: named } = hostAndPort(server.name);
    // Servers name each other by address, and usually share a certificate for the name by which they were found.
    const isAnnouncedByIp = !server.isGiven && isIP(named) !== 0 && this.#hostname !== '';
    const identities: Target['identities'] = isAnnouncedByIp ? [this.#hostname, named] : [named];
    const target = { ...hostAndPort(server.address), identities, tls: tls ?? undefined, roundTrip: this.roundTrip };
    const socket = opened ?? (await open(target, signal));
    const shown = (expiries: readonly Expiry[]): void =>
      setNewest(this.#certificates, server.address, expiries, REMEMBERED_MAX);
    const measured = await handshake(socket, { ...target, shown, guessFailed }, signal);
    if (isIP(identities[0]) === 0) this.#hostname = identities[0];
    this.#noteGreeting(server, { info: infoIn(measured.greeting), round_trip_ms: measured.round_trip_ms });
    return { ...measured, server };
  }

  /** Like `dial`, among the servers that are left to visit. It does not change their order. */
  async reachNext(own: Server | undefined, visited: Set<string>, dial: Dial): Promise<Reached> {
    const greet: Greet = (server, signal) => this.reach(server, { ...dial, signal });
    const reached = await firstToSucceed(
      this.#inOrder(this.#everAnnounced, greet, [own?.address ?? '', ...visited]),
      dial.signal,
    );
    visited.add(reached.server.address);
    return reached;
  }

  /** Dials `own` and then the others, or only the others, without a login. Undefined if none greets in time. */
  async firstToGreet(own: Server, dial: Dial, which: 'ownFirst' | 'others' = 'ownFirst'): Promise<Server | undefined> {
    const greet: Greet = (server, signal) => this.#greetAsOurs(server, { ...dial, signal });
    const others = this.#inOrder(this.#announced, greet, [own.address]);
    const attempts: readonly Attempt[] = which === 'others' ? others : [(each) => greet(own, each), ...others];
    const { signal } = childOf(dial.signal, GREETING_TIMEOUT_MS + 4 * this.roundTrip.least_ms);
    const reached = await firstToSucceed(attempts, signal).catch(() => undefined);
    if (reached !== undefined) hangUp(reached.socket);
    return reached?.server;
  }

  /** Reads a server's greeting without a login, unless a recent one is known. Undefined if it does not greet. */
  async greetingOf(server: Server, dial: Dial, age_ms_max = 0): Promise<Greeting | undefined> {
    const known = this.#looks.get(server.address);
    if (known !== undefined && performance.now() - known.at_ms < age_ms_max) return known.greeting;
    try {
      await this.#lookAt(server, dial);
    } catch (error) {
      // A refused dial is not cached: redialling costs a stopped server nothing.
      if (isRefused(error as NodeJS.ErrnoException)) this.#looks.delete(server.address);
    }
    return this.#looks.get(server.address)?.greeting;
  }

  /** All known servers but `own`, in random order. A server that has greeted is not listed under its other name. */
  async others(own: Server, signal: AbortSignal): Promise<readonly Server[]> {
    const aliases = [...this.#looks].flatMap(([address, { greeting }]) => {
      const name = join({ host: greeting?.info.host ?? '', port: greeting?.info.port ?? 0 });
      return this.#given.includes(address) && name !== address ? [name] : [];
    });
    const names = [...this.#given, ...this.#announced.filter((name) => !aliases.includes(name))];
    const servers = await this.#resolveAll(names, (host) => lookUpInBackground(host, signal));
    const ranked = servers.map((server) => ({ server, rank: randomInt(RANDOM_RANKS) }));
    return ranked
      .sort((a, b) => a.rank - b.rank)
      .flatMap(({ server }) => (server.address === own.address ? [] : server));
  }

  /** Drops every connection to `own`, so that each dials again and tries `other` first. */
  leave(own: Server, other: Server): void {
    this.tryLast(own);
    this.prefer(other);
    for (const user of this.users) if (user.server?.address === own.address) user.drop();
  }

  renewSubscriptions(): void {
    for (const user of this.users) user.renewSubscriptions();
  }

  prefer({ name, address }: Server): void {
    this.#preferred = name;
    this.#reorderings++;
    for (const key of [name, address]) setNewest(this.#ranks, key, -this.#reorderings, REMEMBERED_MAX);
  }

  tryLast({ name, address }: Server): void {
    if (this.#preferred === name) this.#preferred = undefined;
    this.#reorderings++;
    for (const key of [name, address]) setNewest(this.#ranks, key, this.#reorderings, REMEMBERED_MAX);
  }

  /** [safety] Seen from here, an announced address may lead to another NATS system. Its greeting often shows that. */
  async #greetAsOurs(server: Server, dial: Dial, opened?: Opened): Promise<Reached> {
    const reached = await this.reach(server, dial, opened);
    if (server.isGiven) return reached;
    const { cluster, connect_urls = [] } = infoIn(reached.greeting);
    const isSameName = GENERATED_NAME.test(this.#cluster ?? '') ? cluster !== undefined : cluster === this.#cluster;
    const others = connect_urls.filter((name) => name !== server.name);
    if (isSameName && (others.length === 0 || others.some((name) => this.#everAnnounced.includes(name))))
      return reached;
    hangUp(reached.socket);
    throw withoutReason();
  }

  #noteGreeting(server: Server, greeting?: Greeting): void {
    this.#looks.set(server.address, { server, at_ms: performance.now(), greeting });
  }

  /** Reads a greeting and hangs up. Only a server's first hang-up is timed, so a false hint costs at most one dial. */
  async #lookAt(server: Server, dial: Dial, accepted?: Accepted<Server>): Promise<void> {
    const isFirst = !this.#looks.has(server.address);
    const attempt = childOf(dial.signal, GREETING_TIMEOUT_MS + HELD_MS_MAX.otherwise);
    attempt.signal.addEventListener('abort', () => accepted?.abort());
    const late = AbortSignal.timeout(GREETING_TIMEOUT_MS);
    const abort = (): void => attempt.abort();
    late.addEventListener('abort', abort);
    this.#noteGreeting(server);
    const { socket, greeting, wasBusy } = await this.reach(server, { ...dial, signal: attempt.signal }, accepted);
    const look = this.#looks.get(server.address);
    if (!isFirst || !wasBusy || look === undefined) return hangUp(socket);
    late.removeEventListener('abort', abort);
    void timeHangUp(socket, infoIn(greeting)).then((hangUp_ms) => (look.hangUp_ms = hangUp_ms));
  }

  /** Dials all given servers at once. If none accepts, it rejects without a reason. Later dials find the reason. */
  async #raceGiven(dial: Dial, greet: (...given: [...Parameters<Greet>, Opened]) => Promise<Reached>) {
    const { signal } = dial;
    const late = delay(RACE_LOOKUP_MS, [], { ref: false });
    const servers = await this.#resolveAll(this.#sorted(this.#given), (host) => Promise.race([lookUp(host), late]));
    const winner = await race(servers, signal, (loser) => this.#dismiss(loser, dial));
    if (winner === undefined) throw withoutReason();
    this.#raced = servers.length;
    if (signal.aborted) winner.abort();
    signal.addEventListener('abort', winner.abort);
    return greet(winner.server, signal, winner);
  }

  /**
   * Completes the greeting with a server that has lost the race, or NATS would log an unfinished TLS handshake. A later
   * comparison of the servers then needs no dial.
   */
  #dismiss(loser: Accepted<Server>, { tls }: Dial): void {
    loser.socket.unref();
    this.#lookAt(loser.server, { tls, signal: new AbortController().signal }, loser).catch(loser.abort);
  }

  async #dialName(name: string, signal: AbortSignal, greet: Greet, except: readonly string[]): Promise<Reached> {
    const find = this.#given.includes(name) ? lookUp : (host: string) => lookUpAnnounced(host, signal);
    const choices = (await this.#resolve(name, find)).filter(({ address }) => !except.includes(address));
    return firstOf(choices, signal, greet);
  }

  async #resolve(name: string, find: typeof lookUp): Promise<readonly Server[]> {
    const { host, port } = hostAndPort(name);
    const addresses = (await find(host)).map((address) => join({ host: address, port }));
    return this.#sorted(addresses).map((address) => ({ name, address, isGiven: this.#given.includes(name) }));
  }

  /** Each address once, under the first of its names. */
  async #resolveAll(names: readonly string[], find: typeof lookUp): Promise<readonly Server[]> {
    const servers = (await Promise.all(names.map((name) => this.#resolve(name, find).catch(() => [])))).flat();
    return servers.filter((server) => server === servers.find(({ address }) => address === server.address));
  }

  /** Sorts by rank. A key without a rank gets a random one, which spreads nodes and clients over the servers. */
  #sorted(keys: readonly string[]): readonly string[] {
    for (const key of keys)
      if (!this.#ranks.has(key)) setNewest(this.#ranks, key, randomInt(RANDOM_RANKS), REMEMBERED_MAX);
    return [...new Set(keys)].sort((a, b) => (this.#ranks.get(a) ?? 0) - (this.#ranks.get(b) ?? 0));
  }
}

const firstToSucceed = (attempts: readonly Attempt[], signal: AbortSignal): Promise<Reached> =>
  firstOf(attempts, signal, (attempt, own) => attempt(own));

const join = ({ host, port }: { host: string; port: number }): string =>
  isIP(host) === 6 ? `[${host}]:${port}` : `${host}:${port}`;

/** Fails an attempt, and leaves it to the other attempts to say why the dial failed. */
const withoutReason = (): Error => new AggregateError([]);

const reasonsIn = (error: unknown): unknown[] =>
  isAnyError(error) && 'errors' in error ? (error.errors as unknown[]).flatMap(reasonsIn) : [error];

const isRefused = ({ code }: NodeJS.ErrnoException): boolean => code === (ErrorCode.ConnectionRefused as string);

/** The error of a server that was reached, if there is one: a wrong certificate says more than a closed port. */
function mostTelling(error: unknown): unknown {
  const errors = reasonsIn(error) as NodeJS.ErrnoException[];
  const wasReached = (each: NodeJS.ErrnoException): boolean =>
    !isRefused(each) && !/^(connect|getaddrinfo|query)/.test(each.syscall ?? '');
  return errors.find(wasReached) ?? errors.find(isRefused) ?? errors[0] ?? error;
}
