/**
 * Moves the connections of a pool to a nearer server.
 *
 * A round begins with pings. If they show that no server can be clearly nearer, it ends there. Otherwise it times the
 * greetings of all known servers, which needs no login. A server that is clearly nearer in three looks
 * is visited. The connections move only if a message from there reaches them here, so never to a server without routes.
 */
import { setTimeout as delay } from 'node:timers/promises';
import { Events, type NatsConnection } from 'nats';
import type { Clock } from '../../common/base/clock.js';
import { diallerOf, visitOther } from './connection.js';
import { Distances, isClearlyLess } from './dial/distances.js';
import { isLoopback } from './dial/race.js';
import type { Server, ServerPool } from './dial/server-pool.js';
import { jitter } from './dialler.js';

/** A pause between rounds is random, between its base and twice that. A change of the servers resets the base. */
const PAUSE = { first_ms: 500, growth: 1.5, final_growth: 5, last_ms: 300_000 };
const LOOKS = 3;
/** The first rounds correct the first dial, which load can mislead. Later, a server that is back must prove stable. */
const FIRST_ROUNDS = 3;
const FIRST_PACE = { greetings: 6, between_looks_ms: 100 };
const LATER_PACE = { greetings: 3, between_looks_ms: 2_000 };
/** A loopback address is far only if it leads into a tunnel. So much of its round trip may be due to load. */
const LOOPBACK_MS = 20;
/** At this distance, noise matters less, and each greeting takes long. */
const FAR = { round_trip_ms: 20, greetings: 2 };
/** A server that is not nearer after so many greetings gets no more. With TLS, each costs it a handshake. */
const TRIAL_GREETINGS = 2;
const PINGS = 5;
const ECHO_MS = 2_000;
/** With the longest round trip, the time in which a subscription reaches all servers. */
const OVERLAP_MS = 250;

export interface Resident {
  readonly nats: NatsConnection;
  readonly clock: Pick<Clock, 'now_ms'>;
  /** False while `echo` has nothing to send. */
  canEcho(): boolean;
  /** Sends a message over `other`, and resolves if that, or the answer to it, arrives at `nats`. */
  echo(other: NatsConnection): Promise<void>;
  /** The connection has another server now. It was not interrupted. */
  moved?(): void;
}

const searches = new WeakMap<ServerPool, NearestSearch>();

/** Lasts until the connection is closed. */
export function keepNear(resident: Resident): void {
  const { pool } = diallerOf(resident.nats);
  const search = searches.get(pool) ?? new NearestSearch();
  searches.set(pool, search);
  void search.follow(resident);
}

class NearestSearch {
  readonly #residents = new Set<Resident>();
  #running = new AbortController();
  #isMoving = false;
  #rounds = 0;

  async follow(resident: Resident): Promise<void> {
    const { nats } = resident;
    this.#residents.add(resident);
    if (this.#residents.size === 1) this.#restart();
    void nats.closed().then(() => {
      this.#residents.delete(resident);
      if (this.#residents.size === 0) this.#running.abort();
    });
    for await (const { type } of nats.status()) {
      if (type === Events.Reconnect) this.#rounds = FIRST_ROUNDS;
      if (type === Events.Reconnect || type === Events.Update) this.#restart();
    }
  }

  /** The greeting of a move is an update too, but no reason to look again soon. */
  #restart(): void {
    if (this.#isMoving && !this.#running.signal.aborted) return;
    this.#running.abort();
    if (this.#residents.size === 0) return;
    this.#running = new AbortController();
    void this.#run(this.#running.signal);
  }

  async #run(signal: AbortSignal): Promise<void> {
    let base_ms = PAUSE.first_ms;
    while (!signal.aborted) {
      await rest(jitter.below(Math.round(base_ms), Math.round(2 * base_ms)), signal);
      let growth = PAUSE.growth;
      // There is one address, unless a move or a reconnect has failed for some.
      for (const address of new Set([...this.#residents].map(addressOf))) {
        const distances = await this.#round(address, signal);
        if (distances?.isFinal && this.#rounds >= FIRST_ROUNDS) growth = PAUSE.final_growth;
      }
      base_ms = Math.min(PAUSE.last_ms, base_ms * growth);
    }
  }

  /** Resolves with what it has measured. */
  async #round(address: string | undefined, signal: AbortSignal): Promise<Distances | undefined> {
    const here = (): Resident[] => [...this.#residents].filter((each) => addressOf(each) === address);
    const scout = here().find((each) => each.canEcho());
    if (scout === undefined || signal.aborted) return undefined;
    this.#rounds++;
    const distances = await measure(scout, this.#rounds <= FIRST_ROUNDS ? FIRST_PACE : LATER_PACE, signal);
    if (distances === undefined) return undefined;
    for (const server of distances.ranked()) {
      const hasRoute = await echoesFrom(server, scout, signal);
      if (signal.aborted) break;
      if (!hasRoute) continue;
      await this.#move(here(), server, OVERLAP_MS + distances.furthest_ms);
      break;
    }
    return distances;
  }

  async #move(residents: readonly Resident[], server: Server, overlap_ms: number): Promise<void> {
    this.#isMoving = true;
    await Promise.all(residents.map((each) => diallerOf(each.nats).moveTo(server, overlap_ms, () => each.moved?.())));
    this.#isMoving = false;
  }
}

const addressOf = ({ nats }: Resident): string | undefined => diallerOf(nats).server?.address;

/** Keeps no process alive, and ends early at the signal. */
const rest = (delay_ms: number, signal: AbortSignal): Promise<void> =>
  delay(delay_ms, undefined, { signal, ref: false }).catch(() => undefined);

/** Only the servers that are clearly nearer remain candidates. Undefined if none can be. */
async function measure(scout: Resident, pace: typeof FIRST_PACE, signal: AbortSignal): Promise<Distances | undefined> {
  const { nats } = scout;
  const dialler = diallerOf(nats);
  const { server: own, pool } = dialler;
  if (own === undefined || nats.info === undefined || (pool.size === 1 && own.name === own.address)) return undefined;
  const ping_ms = await shortestPing(scout);
  if (!isClearlyLess(0, ping_ms)) return undefined;
  const distances = new Distances(nats.info ?? {}, await pool.others(own));
  const greetings = ping_ms > FAR.round_trip_ms ? FAR.greetings : pace.greetings;
  distances.addOwn(ping_ms);
  for (let look = 1; look <= LOOKS && distances.candidates.length > 0; look++) {
    if (look > 1) await rest(pace.between_looks_ms, signal);
    for (let count = 1; count <= greetings; count++) {
      // One at a time, or this process would delay one greeting while it reads another.
      for (const server of distances.candidates) distances.add(server, await dialler.sight(server, signal));
      if (count < TRIAL_GREETINGS) continue;
      distances.narrow();
      if (distances.candidates.length === 0) break;
      // Through a proxy, a greeting can be quicker than a ping. Equal servers must not look nearer for that.
      distances.addOwn((await dialler.sight(own, signal))?.round_trip_ms ?? Infinity);
    }
    distances.addOwn(await shortestPing(scout));
    distances.narrow();
  }
  return signal.aborted ? undefined : distances;
}

/** 0 if the connection is lost, so that nothing counts as nearer. */
async function shortestPing({ nats, clock }: Resident): Promise<number> {
  const noise_ms = isLoopback(diallerOf(nats).server?.address ?? '') ? LOOPBACK_MS : 0;
  let least_ms = Infinity;
  try {
    for (let count = 0; count < PINGS && isClearlyLess(0, least_ms); count++) {
      const sent_ms = clock.now_ms();
      await nats.flush();
      least_ms = Math.min(least_ms, clock.now_ms() - sent_ms - noise_ms);
    }
    return least_ms;
  } catch {
    return 0;
  }
}

async function echoesFrom(server: Server, resident: Resident, signal: AbortSignal): Promise<boolean> {
  let other: NatsConnection | undefined;
  try {
    other = await visitOther(resident.nats, new Set(), server);
    const echoed = resident.echo(other).then(
      () => true,
      () => false,
    );
    return (await Promise.race([echoed, rest(ECHO_MS, signal)])) === true;
  } catch {
    return false;
  } finally {
    await other?.close();
  }
}
