/**
 * The entry point `quorate/testing`: the cluster that a test holds. See docs/testing-your-code.md.
 * @module quorate/testing
 */
import { inspect } from 'node:util';
import type { Logger } from '../../actors/shared/ports.js';
import { checkRuntime } from '../../client/arguments/runtime.js';
import type { Client } from '../../client/types.js';
import { badArgument, checkOptions, durationOf, refuseFurtherTargets, testError, wholeNumberOf } from './arguments.js';
import { Callers } from './callers.js';
import type { Host } from './host.js';
import type { Member } from './member.js';
import { type MemoryCluster, startMemoryCluster, MEMBERS_MAX } from './memory-cluster.js';
import { clusters, defaultSeed, printSeedOnFailure, seedOf } from './seed.js';
import { type HostedClient, openTestClient } from './test-client.js';
import type {
  Duration,
  MemberStatus,
  MemberTarget,
  Target,
  TestClientOptions,
  TestCluster,
  TestClusterOptions,
  UntilOptions,
} from './types.js';
import { until } from './until.js';
import { clockOf } from '../../client/hidden.js';

export type * from './types.js';

/** Outlasts a session with the default TTL. */
const DEFAULT_WITHIN = '2m';
const DEFAULT_SLOW_SYNC = '500ms';

/** Starts a cluster in this process, and resolves when it has a leader. */
export async function testCluster(options: TestClusterOptions = {}): Promise<TestCluster> {
  checkRuntime();
  checkOptions('testCluster()', options, { members: null, seed: null, onAdvance: 'function', log: 'function' });
  const members = wholeNumberOf('members', options.members ?? 3, 1, MEMBERS_MAX);
  const seed = options.seed === undefined ? defaultSeed() : seedOf('seed', options.seed);
  printSeedOnFailure(seed, options.seed !== undefined);
  const { log } = options;
  let now = (): number => 0;
  const logger = log && ((member: string) => loggerTo((line) => log(`${now()} ms ${member} ${line}`)));
  const core = await startMemoryCluster({ members, seed, logger });
  now = () => Math.round(core.now_ms);
  core.scheduler.follower = options.onAdvance;
  return new RunningCluster(core);
}

function loggerTo(log: (line: string) => void): Logger {
  const write: Logger['info'] = (what, facts) =>
    log(facts === undefined ? what : `${what} ${inspect(facts, { breakLength: Infinity })}`);
  return { info: write, warn: write, error: write };
}

class RunningCluster implements TestCluster {
  readonly seed: number;
  readonly #core: MemoryCluster;
  readonly #callers: Callers;
  /** By their clocks, which a client shares with its namespaces. */
  readonly #clients = new Map<object, HostedClient>();
  #clientCount = 0;
  #closed: Promise<void> | undefined;

  constructor(core: MemoryCluster) {
    this.seed = core.scheduler.world.seed;
    clusters.open++;
    this.#core = core;
    this.#callers = new Callers(core);
    core.scheduler.needsTime = () => this.#callers.needsTime();
  }

  get now(): number {
    return Math.round(this.#core.now_ms);
  }

  get leader(): string | undefined {
    return this.#core.leader()?.name;
  }

  get members(): readonly MemberStatus[] {
    return this.#core.members.map((member) => member.status());
  }

  async client(options: TestClientOptions = {}): Promise<Client> {
    this.#beginAction();
    checkOptions('client()', options, {
      name: 'string',
      timeoutMs: 'number',
      watchBufferBytes: 'number',
      username: 'string',
      userPassword: 'string',
    });
    const name = options.name ?? this.#takeClientName();
    const hosted = await openTestClient(this.#core, this.#callers, { ...options, name });
    this.#clients.set(clockOf(hosted.client), hosted);
    if (this.#closed !== undefined) await hosted.client.close();
    return hosted.client;
  }

  #takeClientName(): string {
    this.#clientCount++;
    return `client ${this.#clientCount}`;
  }

  advance(duration: Duration): Promise<void> {
    return this.#moving(() => this.#core.advance(durationOf('the duration of advance()', duration)));
  }

  skip(duration: Duration): Promise<void> {
    return this.#moving(() => this.#core.skip(durationOf('the duration of skip()', duration)));
  }

  settle(): Promise<void> {
    return this.advance(0);
  }

  until<T>(awaited: unknown, options: UntilOptions = {}): Promise<T> {
    return this.#moving(() => {
      checkOptions('until()', options, { within: null });
      const within_ms = durationOf('within', options.within ?? DEFAULT_WITHIN);
      return until(this.#core, awaited, within_ms, () => this.#callers.describe()) as Promise<T>;
    });
  }

  cutOff(target: Target, ...more: unknown[]): string {
    const host = this.#host(target, more);
    host.cutOff();
    return host.name;
  }

  pause(target: Target, ...more: unknown[]): string {
    const host = this.#host(target, more);
    if (host.incarnation.state === 'over')
      throw badArgument('the target of pause()', host.name, 'a target that has not been killed');
    host.pause();
    return host.name;
  }

  resume(target: Target, ...more: unknown[]): string {
    const host = this.#host(target, more);
    if (host.incarnation.state !== 'paused') {
      throw badArgument('the target of resume()', host.name, 'a paused target: pause() returns its name');
    }
    host.resume();
    return host.name;
  }

  kill(target: Target, ...more: unknown[]): string {
    const host = this.#host(target, more);
    host.kill();
    return host.name;
  }

  restart(target: MemberTarget, ...more: unknown[]): string {
    refuseFurtherTargets(more);
    const member = this.#member(target);
    member.restart();
    return member.name;
  }

  slowDisk(target: MemberTarget, sync: Duration = DEFAULT_SLOW_SYNC): string {
    const member = this.#member(target);
    member.slowDisk(durationOf('the duration of slowDisk()', sync));
    return member.name;
  }

  heal(target?: Target, ...more: unknown[]): void {
    if (target !== undefined) return this.#host(target, more).heal();
    this.#beginAction();
    this.#core.heal();
  }

  close(): Promise<void> {
    this.#closed ??= this.#close();
    return this.#closed;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  async #close(): Promise<void> {
    const { scheduler } = this.#core;
    clusters.open--;
    // The test's mock timers may be gone by now.
    scheduler.follower = undefined;
    if (scheduler.goals.size > 0) {
      scheduler.fail(testError('Canceled', 'the cluster was closed during advance() or until(); await them first'));
    }
    this.#callers.noteProgress();
    const living = [...this.#clients.values()].filter(({ host }) => host.incarnation.state !== 'over');
    for (const { host } of living) host.resume();
    await Promise.all([this.#core.close(), ...living.map(({ client }) => client.close())]);
  }

  #beginAction(): void {
    if (this.#closed !== undefined) throw testError('Canceled', 'the cluster is closed');
    this.#callers.noteProgress();
  }

  async #moving<T>(move: () => Promise<T>): Promise<T> {
    this.#beginAction();
    try {
      return await move();
    } finally {
      this.#callers.noteProgress();
    }
  }

  #member(target: MemberTarget): Member {
    this.#beginAction();
    return this.#core.member(target);
  }

  #host(target: Target, more: readonly unknown[]): Host {
    refuseFurtherTargets(more);
    this.#beginAction();
    if (typeof target === 'string') return this.#core.host(target);
    const hosted = this.#clients.get(clockOf(target ?? {}));
    if (hosted !== undefined) return hosted.host;
    throw badArgument('the target', target, "a client of this cluster, a member's name, leader or follower");
  }
}
