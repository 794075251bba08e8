/** A simulated cluster under overlapping faults from a seed: what its members log, and what really happens. */
import assert from 'node:assert/strict';
import type { NodePorts } from '../../actors/shared/ports.js';
import type { PastEvent } from '../../doctor/rules/examination.js';
import { playCluster, type Stage } from '../simulation/engine/cluster-script.js';
import type { Cluster, ClusterMember, ClusterTwist } from '../simulation/engine/cluster.js';

const SAMPLE_MS = 50;
const FAULTS = 14;
const DISK_STALL_MS = 4_000;

export interface Sample {
  readonly at_ms: number;
  readonly states: Readonly<Record<string, 'running' | 'paused' | 'killed' | 'stopped'>>;
  /** `a b` for each two members that run and reach each other. */
  readonly links: ReadonlySet<string>;
  /** The members whose disks have finished no sync since they were made to stall. */
  readonly stalledDisks: readonly string[];
  /** The members that lead, and reach a quorum. */
  readonly leaders: readonly string[];
}

export class StagedNight {
  readonly events: PastEvent[] = [];
  readonly samples: Sample[] = [];
  /** When each member that was stopped on request has exited. */
  readonly #stops = new Map<string, number>();
  /** How many syncs each disk had finished when it was last made to stall. */
  readonly #diskStalls = new Map<string, number>();
  #now = (): number => 0;

  static async play(seed: number, size: number): Promise<StagedNight> {
    const night = new StagedNight();
    const twist: ClusterTwist = (name) => ({ ports: (ports) => night.#observe(name, ports) });
    assert.equal((await playCluster(seed, twist, (stage) => night.#play(stage), size))?.message, undefined);
    return night;
  }

  #log(member: string, level: PastEvent['level'], text: string, given: Record<string, unknown> = {}): void {
    const { code, ...fields } = Object.fromEntries(Object.entries(given).map(([name, value]) => [name, String(value)]));
    if (code === undefined) return;
    this.events.push({ member, at_ms: this.#now(), age_ms: 0, level, code, text, details: '', fields });
  }

  #observe(name: string, ports: NodePorts): NodePorts {
    const watchEventLoop = (): void => {
      ports.vitals.delays.noteRun(SAMPLE_MS);
      ports.clock.setTimeout(watchEventLoop, SAMPLE_MS);
    };
    watchEventLoop();
    const at = (level: PastEvent['level']) => this.#log.bind(this, name, level);
    return { ...ports, logger: { info: at('info'), warn: at('warn'), error: at('error') } };
  }

  async #play(stage: Stage): Promise<void> {
    const { cluster } = stage;
    const { chance } = cluster.world;
    this.#now = () => Math.round(cluster.world.now_ms());
    await stage.leader(cluster.members);
    for (let n = 0; n < FAULTS; n++) {
      const until_ms = this.#now() + chance.pick([1_000, 4_000, 7_000]);
      while (this.#now() < until_ms) {
        this.samples.push(this.#sample(cluster));
        await stage.pass(SAMPLE_MS);
      }
      if (n < FAULTS - 1) this.#change(stage);
    }
  }

  #change(stage: Stage): void {
    const { cluster } = stage;
    const { members, network, world } = cluster;
    const leader = members.find(({ role }) => role === 'leader');
    const victim = (world.chance.happens(0.5) && leader) || world.chance.pick(members);
    const others = members.filter((each) => each !== victim);
    const failed = members.filter(({ incarnation }) => incarnation?.state !== 'running');
    if (failed.includes(victim)) return this.#revive(cluster, victim);
    if (failed.length > 0 && world.chance.happens(0.5)) return failed.forEach((each) => this.#revive(cluster, each));
    const faults = [
      () => cluster.stop(victim, false),
      () => void victim.node?.stop().then(() => this.#stops.set(victim.name, this.#now())),
      () => victim.incarnation?.pause(),
      () => this.#stallDisk(stage, victim),
      () => stage.apart([victim], others),
      () => stage.apart([victim, ...others.slice(0, 1)], others.slice(1)),
      () => network.heal(),
      () => network.heal(),
    ];
    world.chance.pick(faults)();
  }

  #stallDisk(stage: Stage, { name, disk }: ClusterMember): void {
    const usual = disk.pace;
    disk.pace = { ...usual, sync_ms: DISK_STALL_MS };
    this.#diskStalls.set(name, disk.syncs);
    stage.put('key');
    stage.cluster.world.after(SAMPLE_MS, () => (disk.pace = usual));
  }

  /** Logs `previous-run` as `quorate serve` does. */
  #revive(cluster: Cluster, member: ClusterMember): void {
    if (member.incarnation !== null) return member.incarnation.resume();
    const ended_ms = this.#stops.get(member.name);
    this.#stops.delete(member.name);
    const code = 'previous-run';
    if (ended_ms === undefined)
      this.#log(member.name, 'warn', 'the previous run was killed', { code, subcode: 'run-killed' });
    else this.#log(member.name, 'info', 'it was told to stop', { code, ended_at: new Date(ended_ms).toJSON() });
    cluster.start(member);
  }

  #sample({ members, network }: Cluster): Sample {
    const stateOf = ({ name, incarnation }: ClusterMember): Sample['states'][string] => {
      if (incarnation === null) return this.#stops.has(name) ? 'stopped' : 'killed';
      return incarnation.state === 'paused' ? 'paused' : 'running';
    };
    const running = members.filter((each) => stateOf(each) === 'running');
    const reachedBy = ({ name }: ClusterMember) => running.filter((other) => network.reaches(name, other.name));
    // A leader that wakes from a pause may not know yet that its term has ended.
    const winner = this.events.findLast(({ text }) => text === 'elected leader')?.member;
    const leaders = running.filter(
      (each) => each.name === winner && each.role === 'leader' && reachedBy(each).length > members.length / 2,
    );
    return {
      at_ms: this.#now(),
      states: Object.fromEntries(members.map((each) => [each.name, stateOf(each)])),
      links: new Set(running.flatMap((each) => reachedBy(each).map((other) => `${each.name} ${other.name}`))),
      stalledDisks: members
        .filter(({ name, disk }) => this.#diskStalls.get(name) === disk.syncs)
        .map(({ name }) => name),
      leaders: leaders.map(({ name }) => name),
    };
  }
}
