/** The programs of a run, and the faults that befall them. */
import type { Client } from '../../../client/index.js';
import type { Chance } from '../../../test-kit/testing/simulated/random.js';

import { compactBeforeWatches, revokeAfterGrants } from './ambushes.js';
import { Program } from './program.js';
import { deleteByForce, type Scene, type Use } from './scene.js';
import { noTrouble, type Trouble } from './troubled-link.js';

export const PROGRAMS = 4;

export class Fleet {
  /** Those that have neither crashed nor exited. */
  readonly programs: Program[] = [];
  readonly exited: Program[] = [];
  /** Interferes by hand, over a sound connection. */
  readonly #operator: Program;
  readonly #faults: Readonly<Record<string, (victim: Program, chance: Chance) => unknown>> = {
    trouble: (victim, chance) => {
      const [name, lane] = chance.pick(Object.entries(victim.link.lanes));
      lane.trouble = drawTrouble(chance);
      return `${name} ${JSON.stringify(lane.trouble)}`;
    },
    stall: (victim, chance) => {
      const [name, lane] = chance.pick(Object.entries(victim.link.lanes));
      lane.stall(drawWhile(victim, chance));
      return name;
    },
    detour: (victim, chance) => victim.link.lanes.requests.detour(chance.below(200, 700)),
    disconnect: (victim, chance) => victim.link.disconnect(drawWhile(victim, chance)),
    freeze: (victim, chance) =>
      this.#soonOrAfterRequest(victim, chance, () => {
        victim.process.pause();
        this.scene.cluster.world.after(drawWhile(victim, chance), () => victim.process.resume());
      }),
    die: (victim, chance) =>
      this.#soonOrAfterRequest(victim, chance, () => {
        if (this.#replace(victim)) victim.process.end();
      }),
    exit: (victim) =>
      victim.process.reach(() => {
        if (!this.#replace(victim)) return;
        this.exited.push(victim);
        victim.exit();
      }),
    endSession: (victim, chance) =>
      this.#byHand(victim, async () => {
        const session = await victim.session();
        if (chance.happens(0.3)) return session.orphan();
        this.scene.forced.add(session.lease);
        await session.close();
      }),
    revoke: (_victim, chance) => {
      const leased = this.scene.keys.below('').filter(({ lease }) => lease !== 0n);
      if (leased.length === 0) return undefined;
      const { key, lease } = chance.pick(leased);
      this.scene.forced.add(lease);
      this.#byHand(this.#operator, (client) => client.lease.revoke(lease));
      return key;
    },
    compact: (victim, chance) => {
      // Behind the back of one program, whose watches cannot go on then.
      const away_ms = chance.below(0, 500);
      victim.link.disconnect(away_ms);
      const compact = (client: Client) => client.kv.compact(this.scene.keys.revision);
      this.scene.cluster.world.after(0.9 * away_ms, () => this.#byHand(this.#operator, compact));
    },
  };

  constructor(
    private readonly scene: Scene,
    private readonly uses: readonly Use[],
    private readonly trace: (line: string) => void,
  ) {
    this.#operator = new Program(scene, 'operator', trace);
  }

  async begin(): Promise<void> {
    await this.#operator.connect();
    for (let started = 0; started < PROGRAMS; started++) this.#start();
  }

  #start(): void {
    const program = new Program(this.scene, `p${this.scene.count('programs')}`, this.trace);
    if (this.scene.phase === 'faults')
      for (const lane of Object.values(program.link.lanes)) lane.trouble = usualTrouble;
    // The order of writes is promised only where requests keep theirs.
    if (program.chance.happens(0.4)) program.link.lanes.requests.trouble = noTrouble;
    const begin = (): void => {
      this.programs.push(program);
      compactBeforeWatches(program, (act) => this.#byHand(this.#operator, act));
      revokeAfterGrants(program, this.scene);
      for (const use of this.uses) use.start(program);
    };
    program.connect().then(begin).catch(this.scene.cluster.fail);
  }

  /** Without some kinds, the others go deeper. */
  drawKinds(): readonly string[] {
    const { chance } = this.scene.cluster.world;
    return Object.keys(this.#faults).filter((kind) => kind === 'stall' || kind === 'detour' || chance.happens(0.8));
  }

  /** Injects faults of these kinds for as long as that phase lasts. */
  disturb(kinds: readonly string[]): void {
    const { world } = this.scene.cluster;
    const { chance } = world;
    const mean_ms = chance.pick([250, 400, 600]);
    // A program that is replaced at every turn gets nothing done.
    const weighted = kinds.flatMap((kind) => (kind === 'die' || kind === 'exit' ? [kind] : [kind, kind, kind]));
    const again = (): void => {
      if (this.scene.phase !== 'faults') return;
      world.after(2 * mean_ms * chance.fraction(), again);
      if (this.programs.length === 0) return;
      const kind = chance.pick(weighted);
      const victim = chance.pick(this.programs);
      victim.note(`${kind} ${String(this.#faults[kind]?.(victim, chance) ?? '')}`);
    };
    world.after(mean_ms, again);
    this.#deleteSomeKeys();
    this.#redeploy();
    this.#stutter();
  }

  /** Short stalls cost no lease, so they can be frequent. Others act between a program's read and its write. */
  #stutter(): void {
    const { world } = this.scene.cluster;
    const { chance } = world;
    if (this.scene.phase !== 'faults') return;
    world.after(chance.below(0, 200), () => this.#stutter());
    const lanes = this.programs.flatMap(({ link }) => Object.values(link.lanes));
    if (lanes.length > 0) chance.pick(lanes).stall(chance.below(20, 250));
  }

  /** Often just after the key was put, and while its owner is slow to learn it or to react. */
  #deleteSomeKeys(): void {
    const { keys } = this.scene;
    const operator = this.#operator;
    keys.onChange('', ({ before, after }) => {
      if (before !== undefined || after === undefined || after.lease === 0n || !operator.misbehaves(0.1)) return;
      this.#byHand(operator, async (client) => {
        const { chance } = operator;
        await operator.sleep(chance.pick([0, 30, 300, 1_500]));
        const lane = chance.pick(['requests', 'responses', 'events'] as const);
        for (const { link } of this.programs.filter(() => operator.misbehaves(0.5)))
          link.lanes[lane].stall(chance.below(0, chance.pick([50, 50, 50, 600])));
        const now = keys.get(after.key);
        if (now?.create === after.create && now.lease !== 0n) await deleteByForce(this.scene, client, now);
      });
    });
  }

  /** From time to time, one service stops in several programs within a moment, and some of the others learn it late. */
  #redeploy(): void {
    const { world } = this.scene.cluster;
    const { chance } = world;
    if (this.scene.phase !== 'faults') return;
    world.after(chance.below(0, 300), () => this.#redeploy());
    const name = chance.pick(this.programs[0]?.services ?? []) as string | undefined;
    if (name === undefined) return;
    for (const program of this.programs.filter(({ isSteady }) => !isSteady)) {
      for (const stop of program.stopsOf(name).filter(() => chance.happens(0.5)))
        program.process.reachAfter(chance.below(0, 200), () => program.misbehaves(1) && stop.abort());
      if (chance.happens(0.15)) program.link.lanes.events.stall(chance.below(0, 300));
    }
  }

  endFaults(): void {
    for (const { link } of [...this.programs, ...this.exited]) {
      link.afterNextRequest = undefined;
      for (const lane of Object.values(link.lanes)) lane.trouble = noTrouble;
    }
  }

  /** The narrowest moment is the one between a request and its response. */
  #soonOrAfterRequest(victim: Program, chance: Chance, strike: () => void): void {
    if (chance.happens(0.3)) strike();
    else victim.link.afterNextRequest = () => void this.scene.cluster.world.after(0, strike);
  }

  /** False if the program is gone already. */
  #replace(victim: Program): boolean {
    if (!this.programs.includes(victim)) return false;
    const { world } = this.scene.cluster;
    this.programs.splice(this.programs.indexOf(victim), 1);
    world.after(world.chance.below(0, 500), () => this.#start());
    return true;
  }

  #byHand(program: Program, act: (client: Client) => Promise<unknown>): void {
    program.process.reach(() => void program.tolerate('by hand', act(program.client)).catch(this.scene.cluster.fail));
  }
}

/** Short, or about as long as the program's leases, or longer. */
const drawWhile = ({ ttlMs }: Program, chance: Chance): number =>
  chance.fraction() * chance.pick([100, 400, ttlMs, 2 * ttlMs]);

const usualTrouble: Trouble = { delay_ms: 5, lose: 0.005, repeat: 0.02, late: 0.03, late_ms: 600 };

function drawTrouble(chance: Chance): Trouble {
  if (chance.happens(0.3)) return chance.pick([noTrouble, usualTrouble]);
  return {
    delay_ms: chance.pick([2, 20, 120]),
    lose: chance.pick([0, 0, 0.03, 0.2]),
    repeat: chance.pick([0, 0, 0.2]),
    late: chance.pick([0, 0, 0.05, 0.2]),
    late_ms: chance.pick([100, 800, 3000]),
  };
}
