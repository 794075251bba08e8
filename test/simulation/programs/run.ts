/** Runs one seed of programs that use the real client and its recipes, through the phases of program.ts. */
import { withLimits } from '../engine/small-limits.js';
import os from 'node:os';
import { actorNow } from '../../../actors/shared/views/views.js';
import * as quorate from '../../../client/index.js';
import type { NodePorts } from '../../../actors/shared/ports.js';
import type { KvStore } from '../../../store/ports.js';
import { must, SimulationFailure } from '../checks/failure.js';
import { openWork } from '../checks/open-work.js';
import { makeDisksWhole, stageOf } from '../engine/cluster-run.js';
import { playOn, type Stage } from '../engine/cluster-script.js';
import { type Cluster, createCluster } from '../engine/cluster.js';
import type { Report } from '../engine/raft-run.js';
import { disturb, drawKinds, endFaults } from '../faults/faults.js';
import { fairWeather } from '../faults/network.js';
import { checkWrites } from './check-writes.js';
import { Fleet, PROGRAMS } from './fleet.js';
import { KeyHistory } from './key-history.js';
import type { Phase, Program, Quorate } from './program.js';
import { backupOf, replaceMembers } from './restore.js';
import { type Scene, trueTime, type Use } from './scene.js';
import { allUses, mixOf, roughUses } from './uses/all-uses.js';

export interface ProgramsOptions {
  readonly faulty_ms?: number;
  /** Instead of the package itself. */
  readonly quorate?: Quorate;
  /** The names of some of `allUses`, instead of the seed's mix. */
  readonly uses?: readonly string[];
  readonly trace?: (line: string) => void;
}

/** Without jitter, messages keep their order, as in NATS. The programs' links add their own delays. */
const evenWeather = { ...fairWeather, jitter_ms: 0 };
/** So that the events of a revision come in fragments, and an initial state in several responses. */
const SMALL_MESSAGES = { watch_message_bytes: 100, watch_fragment_bytes: 100, watch_slice_events: 2 };
const PATIENCE_MS = 40_000;
const PROGRESS = 'every program makes progress once faults have stopped';

/** Every third seed has three members, which have faults of their own. One member leaves more time for the programs. */
export async function runPrograms(seed: number, options: ProgramsOptions = {}): Promise<Report> {
  const run = new Run(seed, seed % 3 === 0 ? 3 : 1, options);
  const { cluster, counts, faults } = run;
  const play = () => inOneProcess(cluster, () => playOn(cluster, (stage) => run.play(stage)));
  // A short memory of requests leaves retries in doubt. With a long one, a request that comes very late is applied.
  const request_window_entries = seed % 4 === 2 ? 60 : 100_000;
  const failure = await withLimits({ request_window_entries, ...(seed % 2 === 1 && SMALL_MESSAGES) }, play);
  const { world } = cluster;
  return { seed, simulated_ms: world.now_ms(), steps: world.steps, hash: world.hash, faults, failure, counts };
}

/**
 * Locks store the name of their host and their process id, whose lengths would make a seed differ between runs. A
 * rejection that nobody handles would end a real program. What recipes log is the programs' own mistakes.
 */
async function inOneProcess<T>(cluster: Cluster, run: () => Promise<T>): Promise<T> {
  const { pid } = process;
  const { hostname } = os;
  const { error: logError } = console;
  const unhandled = (error: unknown): void =>
    cluster.fail(new SimulationFailure('no rejection is left unhandled', { error: (error as Error).stack }));
  Object.defineProperty(process, 'pid', { value: 1 });
  os.hostname = () => 'simulated';
  console.error = () => undefined;
  process.on('unhandledRejection', unhandled);
  try {
    return await run();
  } finally {
    Object.defineProperty(process, 'pid', { value: pid });
    os.hostname = hostname;
    console.error = logError;
    process.off('unhandledRejection', unhandled);
  }
}

class Run implements Scene {
  readonly quorate: Quorate;
  readonly cluster: Cluster;
  readonly keys = new KeyHistory(() => this.cluster.world.now_ms());
  readonly forced = new Set<bigint | string>();
  readonly counts: Record<string, number> = {};
  readonly faults: string[] = [];
  readonly isRough: boolean;
  phase: Phase = 'faults';
  peace_ms = Infinity;
  readonly #options: ProgramsOptions;
  readonly #uses: ReadonlyMap<string, Use>;
  readonly #fleet: Fleet;
  /** The first write that broke a rule. The run goes on, because the harm, if it comes, says more. */
  #breach: Error | undefined;

  constructor(seed: number, members: number, options: ProgramsOptions) {
    this.#options = options;
    this.quorate = options.quorate ?? quorate;
    this.cluster = createCluster(seed, members, {
      twist: () => ({ ports: (ports) => this.#twist(ports) }),
      ...(options.trace && { trace: this.#trace }),
    });
    this.cluster.network.weather = evenWeather;
    this.keys.onChange('', ({ key, revision, after, cause }) =>
      this.#trace(`revision ${revision}: ${after ? `put ${key} ${after.value}` : `delete ${key} (${cause})`}`),
    );
    const names = options.uses ?? mixOf(seed);
    this.isRough = names.every((name) => roughUses.includes(name));
    const chosen = Object.entries(allUses).filter(([name]) => names.includes(name));
    this.#uses = new Map(chosen.map(([name, create]) => [name, create(this)]));
    this.#fleet = new Fleet(this, [...this.#uses.values()], this.#trace);
  }

  get programs(): readonly Program[] {
    return this.#fleet.programs;
  }

  readonly count = (what: string): number => {
    const count = (this.counts[what] ?? 0) + 1;
    this.counts[what] = count;
    return count;
  };

  readonly #trace = (what: string): void =>
    this.#options.trace?.(`${this.cluster.world.now_ms().toFixed(1).padStart(9)}  ${what}`);

  /** A simulated wall clock would begin anew at each start of its member. */
  #twist(ports: NodePorts): NodePorts {
    return { ...ports, kv: this.#watch(ports.kv), clock: { ...ports.clock, wall_ms: () => trueTime(this) } };
  }

  #watch(kv: KvStore): KvStore {
    const checked = checkWrites(kv, (breach) => (this.#breach ??= breach as Error));
    return this.keys.watch(checked, this.cluster.fail);
  }

  async play(stage: Stage): Promise<void> {
    await stage.leader(this.cluster.members);
    await stage.done(this.#fleet.begin());
    await this.#suffer(stage, this.#options.faulty_ms ?? 8_000);

    this.#enter('peace');
    this.peace_ms = trueTime(this);
    await this.#await(stage, PROGRESS, () =>
      this.programs.length < PROGRAMS ? { programs: this.programs.length } : namesIn(this.programs, 'unproven'),
    );

    this.#enter('quiet');
    for (const program of this.programs) program.endLoops();
    await this.#await(stage, PROGRESS, () => namesIn(this.programs, 'loops'));
    await this.#await(stage, 'all work gets done, and every change is seen', () => this.#owed());

    this.#enter('end');
    for (const program of this.programs) program.stopServices();
    await this.#await(stage, 'a recipe stops when it is told to', () => namesIn(this.programs, 'services'));
    await this.#retire(stage);
    await this.#close(stage);
    for (const use of this.#uses.values()) use.judge?.();
    if (this.#breach !== undefined) throw this.#breach;
  }

  async #suffer(stage: Stage, faulty_ms: number): Promise<void> {
    const { cluster } = this;
    const servers = stageOf(cluster);
    // With a clock that runs fast, a lease may end before its holder expects it.
    const serverKinds = cluster.members.length > 1 ? drawKinds(servers).filter((kind) => kind !== 'drift') : [];
    const kinds = this.#fleet.drawKinds();
    this.faults.push(...kinds, ...serverKinds);
    this.#fleet.disturb(kinds);
    const endure = (while_ms: number): Promise<void> => {
      disturb(servers, serverKinds, cluster.world.now_ms() + while_ms, this.#trace);
      return stage.pass(while_ms);
    };
    // Seven is prime to the other cycles of the seeds.
    if (this.isRough && cluster.world.seed % 7 >= 3) await this.#sufferRestore(stage, endure, faulty_ms);
    else await endure(faulty_ms);
    this.#fleet.endFaults();
    endFaults(servers);
    makeDisksWhole(cluster);
    cluster.network.weather = evenWeather;
  }

  /** The programs' faults go on during the outage. The checks of the store itself end with the old cluster. */
  async #sufferRestore(stage: Stage, endure: (while_ms: number) => Promise<void>, faulty_ms: number): Promise<void> {
    const { cluster, keys } = this;
    const { chance } = cluster.world;
    const lost_ms = chance.fraction() * chance.pick([0.01, 0.2]) * faulty_ms;
    await endure(0.6 * faulty_ms - lost_ms);
    const backup = backupOf(cluster, keys);
    const returns = [...this.#uses.values()].map((use) => use.backUp?.());
    await endure(lost_ms);
    const members = await replaceMembers(stage, keys, backup);
    for (const goBack of returns) goBack?.();
    this.#trace(`restore: revision ${keys.revision} is ${backup.revision} again`);
    this.count('restores');
    await stage.pass(chance.below(0, chance.pick([100, 3_000])));
    for (const member of members) cluster.start(member);
    await endure(0.4 * faulty_ms);
  }

  /** The clients stay open meanwhile, because closing them would also end what a recipe has forgotten. */
  async #retire(stage: Stage): Promise<void> {
    const members = this.cluster.members.filter(({ lost }) => !lost);
    for (const program of this.programs) program.retire();
    await this.#await(stage, 'a recipe that has ended leaves no listener', () => namesIn(this.programs, 'services'));
    await stage.until('every member starts', () =>
      members.every(({ node }) => node !== null && actorNow(node.system, 'requests') !== undefined),
    );
    await this.#await(stage, 'nothing stays open', () => {
      const busy = members.flatMap((member) => Object.entries(openWork(member)));
      const leases = members.flatMap(({ kv }) => [...(kv?.leases.all() ?? [])]);
      return busy.length + leases.length === 0 ? undefined : { busy, leases };
    });
    await this.#await(stage, 'a recipe that has ended leaves no timer', () => withTimers(this.programs));
  }

  async #close(stage: Stage): Promise<void> {
    const all = [...this.programs, ...this.#fleet.exited];
    for (const program of this.programs) program.exit();
    await this.#await(
      stage,
      'every call ends when its client closes',
      () => namesIn(all, 'loops') ?? namesIn(all, 'services'),
    );
    await stage.pass(100);
    must(withTimers(all) === undefined, 'a client that is closed has no timers', { ...withTimers(all) });
  }

  #enter(phase: Phase): void {
    this.phase = phase;
    this.#trace(phase);
  }

  #owed(): object | undefined {
    for (const [name, use] of this.#uses) {
      const owed = use.owed?.();
      if (owed !== undefined) return { [name]: owed };
    }
    return undefined;
  }

  /** Lets the world go on until nothing is `lacking`. */
  async #await(stage: Stage, check: string, lacking: () => object | undefined): Promise<void> {
    const { world } = this.cluster;
    const until_ms = world.now_ms() + PATIENCE_MS;
    for (let facts = lacking(); facts !== undefined; facts = lacking()) {
      must(world.now_ms() < until_ms, check, { ...facts });
      await stage.pass(100);
    }
  }
}

function withTimers(programs: readonly Program[]): object | undefined {
  const names = programs.filter(({ timers }) => timers.size > 0).map(({ name }) => name);
  return names.length === 0 ? undefined : { timers: names };
}

/** Undefined if all these lists are empty. */
function namesIn(programs: readonly Program[], list: 'unproven' | 'loops' | 'services'): object | undefined {
  const names = programs.flatMap((program) => program[list].map((name) => `${program.name} ${name}`));
  return names.length === 0 ? undefined : { [list]: names };
}
