/** Shared partitions under seeded faults: real clients and members, with a check at every start of a function. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type TestCluster, testCluster } from 'quorate/testing';
import { pause } from '../../client/connection/wait.js';
import { op } from '../../client/index.js';
import { type Chance, createChance } from '../../test-kit/testing/simulated/random.js';
import { Fleet, type Run, TTL_MS, untilAborted, type Worker } from '../client/recipes/partitions/fleet.js';
import { clockOf } from '../../client/hidden.js';

const SEEDS = 20;
const STEPS = 30;
/** Workers choose one of these numbers of partitions, as during a deploy. */
const COUNTS = [11, 11, 11, 14];

class Scenario {
  readonly fleet: Fleet;
  readonly violations: string[] = [];
  readonly #workers = new Set<Worker>();
  /** The runs that were under way when their worker was paused. They cannot return in time. */
  readonly #frozen = new Set<Run>();

  constructor(
    private readonly cluster: TestCluster,
    private readonly chance: Chance,
  ) {
    this.fleet = new Fleet(cluster);
  }

  get workers(): readonly Worker[] {
    return [...this.#workers];
  }

  async start(count: number): Promise<void> {
    this.#workers.add(await this.fleet.start(count, { work: (run) => this.#work(run) }));
  }

  stop(worker: Worker): void {
    this.#workers.delete(worker);
    worker.stop.abort();
  }

  async step(): Promise<void> {
    const { cluster, chance } = this;
    if (this.#workers.size < 2) return this.start(chance.pick(COUNTS));
    const worker = chance.pick(this.workers);
    const hitLeader = (fault: 'kill' | 'cutOff' | 'pause') => () => cluster.leader && cluster[fault]('leader');
    const kill = (): void => {
      this.#workers.delete(worker);
      this.fleet.kill(worker);
    };
    const freeze = (): void => {
      for (const run of this.fleet.runs) if (run.worker === worker) this.#frozen.add(run);
      cluster.pause(worker.client);
    };
    const join = () => this.start(chance.pick(COUNTS));
    const heal = () => cluster.heal();
    const ofWorkers = [join, join, join, kill, freeze, () => this.stop(worker), () => cluster.cutOff(worker.client)];
    await chance.pick<() => unknown>([...ofWorkers, hitLeader(chance.pick(['kill', 'cutOff', 'pause'])), heal, heal])();
  }

  /** It takes a while to stop, and then writes once more, as a function that saves its progress does. */
  async #work(run: Run): Promise<void> {
    const { client } = run.worker;
    this.#checkStart(run);
    const mark = op.put(`marks/${run.partition}`, String(run.fencingToken));
    const write = () =>
      void client.kv
        .txn()
        .if(run.isOwner())
        .then(mark)
        .commit()
        .catch(() => undefined);
    write();
    if (this.chance.happens(0.05)) throw new Error('the function fails');
    await untilAborted(run);
    await pause(clockOf(client), this.chance.pick([0, 10, TTL_MS / 4]), undefined, 'background');
    write();
  }

  #checkStart(run: Run): void {
    const report = (what: string) => this.violations.push(`${run.partition} at ${run.started_ms} ms: ${what}`);
    for (const other of this.fleet.runs) {
      if (other === run || other.partition !== run.partition) continue;
      const isSameWorker = other.worker === run.worker;
      if (other.fencingToken >= run.fencingToken + Number(isSameWorker)) report('the token has not risen');
      if (other.hasReturned || other.worker.isKilled === true) continue;
      if (!other.signal.aborted) report('two owners');
      if (isSameWorker || !this.#frozen.has(other)) report('the earlier function still runs');
    }
  }
}

for (let seed = 1; seed <= SEEDS; seed++) {
  test(`[safety] seed ${seed}: a partition never has two owners, and the workers settle`, async () => {
    await using cluster = await testCluster({ seed });
    const chance = createChance(seed);
    const scenario = new Scenario(cluster, chance);
    const { fleet } = scenario;
    const admin = await cluster.client();
    for (let step = 0; step < STEPS; step++) {
      await scenario.step();
      await cluster.advance(chance.pick([0, 5, 300, TTL_MS / 2, TTL_MS * 1.2]));
    }
    cluster.heal();
    for (const worker of scenario.workers) {
      await scenario.start(11);
      scenario.stop(worker);
      await cluster.advance(chance.pick([0, 300]));
    }
    await cluster.advance(4 * TTL_MS);
    assert.deepEqual(scenario.violations, []);
    assert.equal(new Set(fleet.active.map(({ partition }) => partition)).size, 11);
    const shares = fleet.sharesOf(...scenario.workers);
    assert.ok(Math.max(...shares) - Math.min(...shares) <= 1, `the shares are ${shares.join()}`);
    assert.ok(scenario.workers.every(({ call }) => call?.state === 'open'));
    for (const { partition, fencingToken } of fleet.active) {
      const { events } = await admin.kv.history(`marks/${partition}`, { limit: 1_000 });
      const marks = events.toSorted((a, b) => a.kv.modRevision - b.kv.modRevision);
      const tokens = marks.map(({ kv }) => Number(new TextDecoder().decode(kv.value)));
      assert.deepEqual(
        tokens,
        tokens.toSorted((a, b) => a - b),
        'a former owner has written',
      );
      assert.equal(tokens.at(-1), fencingToken);
    }
  });
}
