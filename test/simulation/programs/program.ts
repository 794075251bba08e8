/** One process of an application: a real client with its own clock and connection, and the loops that use it. */

import { getEventListeners } from 'node:events';
import type * as index from '../../../client/index.js';
import type { Client, Session, WaitOptions } from '../../../client/index.js';
import { isError, QuorateError } from '../../../common/api/errors.js';
import type { Clock } from '../../../common/base/clock.js';
import { createIncarnation, type Incarnation } from '../../../test-kit/testing/simulated/incarnation.js';
import type { Chance } from '../../../test-kit/testing/simulated/random.js';
import { must, SimulationFailure } from '../checks/failure.js';
import type { Cluster } from '../engine/cluster.js';
import { checkReads } from './check-reads.js';
import type { KeyHistory } from './key-history.js';
import { TroubledLink } from './troubled-link.js';
import { shutdownOf } from '../../../client/hidden.js';

/** The package, or a copy of it with a slip. */
export type Quorate = typeof index;

/**
 * - `faults`: everything goes wrong, and programs give up, throw and dawdle.
 * - `peace`: nothing does, and calls wait without a limit. Each loop of each program must complete a round.
 * - `quiet`: the loops end. Workers and watchers go on until all is done and seen.
 * - `end`: those are stopped too.
 */
export type Phase = 'faults' | 'peace' | 'quiet' | 'end';

export interface Surroundings {
  readonly quorate: Quorate;
  readonly cluster: Cluster;
  readonly keys: KeyHistory;
  readonly phase: Phase;
  /** The programs' wall clocks are far off, and the cluster may be restored. Few uses can be judged then. */
  readonly isRough: boolean;
  /** The programs that have neither crashed nor exited. */
  readonly programs: readonly Program[];
}

const PEACE_REST_MS = 400;
/** For how long a service that was stopped stays away. */
const ABSENCE_MS = 500;
/** A limit that no run reaches, so that its timer shows if it is not cleared. */
export const NEVER_MS = 600_000;

/** What a program's own code throws when it misbehaves. */
export class Mistake extends Error {
  /** A task's record stores it, and its length must not depend on where the tests lie. */
  override stack = '';
}

export class Program {
  readonly name: string;
  readonly chance: Chance;
  readonly process: Incarnation;
  readonly link: TroubledLink;
  /** Of its sessions. */
  readonly ttlMs: number;
  /** Of its calls. */
  readonly timeoutMs: number;
  /** Its services are never restarted, which would mend a service that is stuck. */
  readonly isSteady: boolean;
  /** Never aborts, so a listener that is not removed shows. */
  readonly lifetime: AbortSignal = new AbortController().signal;
  /** The names of the loops and services that have not returned. */
  readonly loops: string[] = [];
  readonly services: string[] = [];
  /** The names of the loops that have yet to complete a round in peace. */
  readonly unproven: string[] = [];
  /** The leases that it has been granted. */
  readonly leases = new Set<bigint>();
  /** The client's timers that are set. */
  readonly timers = new Set<unknown>();
  readonly #scene: Surroundings;
  readonly #trace: (line: string) => void;
  readonly #quiet = new AbortController();
  /** The services that run, with their names. */
  readonly #stops = new Map<AbortController, string>();
  #client: Client | undefined;
  #session: Promise<Session> | undefined;
  #isExiting = false;

  constructor(scene: Surroundings, name: string, trace: (line: string) => void) {
    const { world } = scene.cluster;
    this.#scene = scene;
    this.#trace = trace;
    this.name = name;

    this.chance = world.chance.fork();
    this.process = createIncarnation(world);
    this.link = new TroubledLink(scene.cluster, this.process, world.chance.fork());
    this.ttlMs = this.chance.pick([900, 1500, 3000]);
    this.timeoutMs = this.chance.pick([150, 300, 1000, 5000]);
    this.isSteady = this.chance.happens(0.3);
  }

  get client(): Client {
    if (this.#client === undefined) throw new Error(`${this.name} has not connected`);
    return this.#client;
  }

  /** Aborts when the loops are to end. */
  get quiet(): AbortSignal {
    return this.#quiet.signal;
  }

  async connect(): Promise<void> {
    const { chance, link } = this;
    const options = { clusterName: 'simulated', link, clock: this.#clientClock(), random: chance.fork() };
    const limits = {
      timeoutMs: this.timeoutMs,
      watchBufferBytes: chance.pick([1_000, 1_000_000]),
    };
    this.#client = await this.#scene.quorate.connect({ ...options, ...limits });
    checkReads(this.#client, this.#scene.cluster, this.#scene.keys);
  }

  /** Machines' wall clocks differ. A timer takes at least a millisecond, as in Node.js. */
  #clientClock(): Clock {
    const { clock } = this.process;
    const { cluster, isRough } = this.#scene;
    const skew_ms = Math.floor(cluster.world.now_ms()) + this.chance.below(-400, 400) * (isRough ? 10_000 : 1);
    return {
      ...clock,
      wall_ms: () => clock.wall_ms() + skew_ms,
      setTimeout: (run, delay_ms) => {
        const timer = clock.setTimeout(
          () => {
            this.timers.delete(timer);
            run();
          },
          Math.max(1, delay_ms),
        );
        this.timers.add(timer);
        return timer;
      },
      clearTimeout: (timer) => {
        this.timers.delete(timer);
        clock.clearTimeout(timer);
      },
    };
  }

  note(what: string): void {
    this.#scene.cluster.world.note(what);
    this.#trace(`${this.name} ${what}`);
  }

  /** True by this chance, but only while the faults last. */
  misbehaves(chance: number): boolean {
    return this.#scene.phase === 'faults' && this.chance.happens(chance);
  }

  /** Sleeps for up to this long, or until the signal aborts. */
  sleep(longest_ms: number, signal?: AbortSignal): Promise<void> {
    return new Promise((resolve) => {
      const wake = (): void => {
        signal?.removeEventListener('abort', wake);
        resolve();
      };
      signal?.addEventListener('abort', wake);
      this.process.reachAfter(this.chance.fraction() * longest_ms, wake);
    });
  }

  /** The options of a call that waits. A program that misbehaves gives up at any moment. */
  patience(signal?: AbortSignal): WaitOptions {
    if (!this.misbehaves(0.4))
      return this.chance.pick([{ signal }, { signal: signal ?? this.lifetime }, { signal, timeoutMs: NEVER_MS }]);
    const limit_ms = this.chance.below(1, this.chance.pick([10, 100, 1500]));
    if (this.chance.happens(0.5)) return { signal, timeoutMs: limit_ms };
    const impatient = new AbortController();
    this.process.reachAfter(limit_ms, () => impatient.abort());
    return { signal: impatient.signal };
  }

  /** The session that all its recipes share. A new one is opened when that has ended. */
  async session(): Promise<Session> {
    for (;;) {
      this.#session ??= this.#scene.quorate.openSession(this.client, { ttlMs: this.ttlMs });
      const opening = this.#session;
      let session: Session | undefined;
      try {
        session = await opening;
        if (!session.signal.aborted) return session;
      } finally {
        if (this.#session === opening && session?.signal.aborted !== false) this.#session = undefined;
      }
    }
  }

  /**
   * Runs one round after another, up to `rest_ms` apart, until one is complete that began in peace. Loops that need
   * each other go on `together`, until all of their name have got that far.
   */
  loop(name: string, rest_ms: number, round: () => Promise<unknown>, how?: 'together'): void {
    const rounds = async (): Promise<void> => {
      let isProven = false;
      for (;;) {
        await this.sleep(this.#scene.phase === 'faults' ? rest_ms : PEACE_REST_MS);
        if (this.quiet.aborted || (isProven && how !== 'together')) return;
        if (!this.#scene.programs.some(({ unproven }) => unproven.includes(name))) continue;
        const isInPeace = this.#scene.phase === 'peace';
        const isComplete = await this.tolerate(name, round());
        if (!isComplete || !isInPeace || isProven) continue;
        isProven = true;
        remove(this.unproven, name);
      }
    };
    this.unproven.push(name);
    this.#track(this.loops, name, rounds());
  }

  /** Runs a service again and again. Its signal aborts at the end, and when a fault restarts it. */
  serve(name: string, service: (signal: AbortSignal) => Promise<unknown>): void {
    const runs = async (): Promise<void> => {
      while (this.#scene.phase !== 'end' && !this.#isExiting) {
        const stop = new AbortController();
        this.#stops.set(stop, name);
        await this.tolerate(name, service(stop.signal));
        const wasStopped = stop.signal.aborted;
        this.#stops.delete(stop);
        stop.abort();
        if (wasStopped && this.misbehaves(0.8))
          await new Promise<void>((resolve) => this.process.reachAfter(ABSENCE_MS, resolve));
        await this.sleep(300);
      }
    };
    this.#track(this.services, name, runs());
  }

  /** False if the call fails in a way that a program must expect. */
  async tolerate(name: string, call: Promise<unknown>): Promise<boolean> {
    try {
      await call;
      return true;
    } catch (error) {
      if (error instanceof SimulationFailure) throw error;
      const isExpected = error instanceof QuorateError || error instanceof Mistake || isAbort(error);
      must(isExpected, 'a call fails only with an error of the client', { name, error: (error as Error).stack });
      const isOutlasted = name === 'by hand' || !isError(error, 'Compacted');
      must(isOutlasted, 'a recipe outlasts a compaction', { name, error: (error as Error).stack });
      this.note(`${name}: ${String(error)}`);
      return false;
    }
  }

  /** For a call that waits through outages. */
  async waiting<T>(call: Promise<T>): Promise<T> {
    return call.catch((error: unknown) => {
      const isOutage = error instanceof QuorateError && error.code === 'Unavailable';
      must(!isOutage || this.#isExiting, 'a wait outlasts an outage', { error: (error as Error).stack });
      throw error;
    });
  }

  /** For a call that goes on until its signal aborts, whatever happens to its lease and its connection. */
  async lasting(signal: AbortSignal, call: Promise<unknown>): Promise<void> {
    const judge = (error?: unknown): void =>
      must(signal.aborted || error instanceof SimulationFailure, 'a lasting recipe ends only when it is told to', {
        program: this.name,
        error: (error as Error | undefined)?.stack,
      });
    await call.then(judge, (error: unknown) => {
      judge(error);
      throw error;
    });
  }

  /** For a callback, whose errors a recipe would take for the program's own: a broken promise ends the run. */
  judging<Given extends unknown[], T>(callback: (...given: Given) => T | Promise<T>): (...given: Given) => Promise<T> {
    return async (...given) => {
      try {
        return await callback(...given);
      } catch (error) {
        if (error instanceof SimulationFailure) this.#scene.cluster.fail(error);
        throw error;
      }
    };
  }

  #track(running: string[], name: string, work: Promise<void>): void {
    running.push(name);
    work.then(() => remove(running, name), this.#scene.cluster.fail);
  }

  endLoops(): void {
    this.#quiet.abort();
  }

  /** What stops each service that runs under this name, or under any. */
  stopsOf(name?: string): AbortController[] {
    return [...this.#stops].filter(([, service]) => service === (name ?? service)).map(([stop]) => stop);
  }

  stopServices(): void {
    for (const stop of this.stopsOf()) stop.abort();
  }

  /** When all its recipes have ended, it closes the session that they shared. */
  retire(): void {
    const closeSession = async (): Promise<void> => {
      const session = await this.#session;
      if (session === undefined || session.signal.aborted) return;
      await this.#awaitNoListener('session', session.signal);
      await session.close();
    };
    const retire = async (): Promise<void> => {
      await this.tolerate('retire', closeSession());
      await this.#awaitNoListener('caller', this.lifetime);
      await this.#awaitNoListener('shutdown', shutdownOf(this.client).signal);
    };
    this.#track(this.services, 'retire', retire());
  }

  async #awaitNoListener(whose: string, signal: AbortSignal): Promise<void> {
    const name = `listens to the signal of the ${whose}`;
    this.services.push(name);
    while (getEventListeners(signal, 'abort').length > 0) await this.sleep(500);
    remove(this.services, name);
  }

  /** Closes the client. The process lives on, so whatever the client leaves open shows. */
  exit(): void {
    this.#isExiting = true;
    this.#track(this.services, 'close', this.client.close());
    this.endLoops();
    this.stopServices();
  }
}

const isAbort = (error: unknown): boolean => error instanceof DOMException && error.name === 'AbortError';

const remove = (names: string[], name: string): unknown => names.splice(names.indexOf(name), 1);

export const untilAborted = (signal: AbortSignal): Promise<unknown> =>
  new Promise((resolve) => (signal.aborted ? resolve(null) : signal.addEventListener('abort', resolve)));

/** Whether a write that has failed with this error may have been applied, or may yet be. */
export const isInDoubt = (error: unknown): boolean => error instanceof QuorateError && error.maybe_applied;

/** Like `Promise.all`, but waits for all, and rejects with a broken promise rather than another error. */
export async function allOf(calls: readonly Promise<unknown>[]): Promise<void> {
  const errors = (await Promise.allSettled(calls)).flatMap((one) =>
    one.status === 'rejected' ? [one.reason as Error] : [],
  );
  const error = errors.find((one) => !(one instanceof QuorateError)) ?? errors[0];
  if (error !== undefined) throw error;
}
