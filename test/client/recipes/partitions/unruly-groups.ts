/** Seeded runs of a group whose workers crash, hang and throw, with what must hold throughout. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { type TestCluster, testCluster } from 'quorate/testing';
import { sharePartitions } from '../../../../client/index.js';
import { type Chance, createChance } from '../../../../test-kit/testing/simulated/random.js';
import { numbers } from '../crowd.js';
import { Fleet, type Run, TTL_MS, untilAborted, type Worker } from './fleet.js';

const STEP_MS = 250;

/** `sharePartitions` of this or an earlier version. About half of the well-behaved workers use it. */
type Share = typeof sharePartitions;

async function stage(seed: number, other: Share, play: (group: Group) => Promise<void>): Promise<void> {
  await using cluster = await testCluster({ members: 1, seed });
  await play(new Group(cluster, createChance(seed), other)).catch((cause: unknown) => {
    throw new Error(`seed ${seed} fails`, { cause });
  });
}

class Group {
  readonly fleet: Fleet;
  readonly size: number;

  constructor(
    readonly cluster: TestCluster,
    readonly chance: Chance,
    private readonly other: Share,
  ) {
    this.fleet = new Fleet(cluster);
    this.size = chance.pick([5, 12, 24]);
  }

  joinHealthy(): Promise<Worker> {
    return this.fleet.join(this.size, { share: this.chance.pick([sharePartitions, this.other]) });
  }

  /** Moves the time, and checks that no partition has two owners, or runs twice in one worker. */
  async advance(time_ms: number): Promise<void> {
    for (let left_ms = time_ms; left_ms > 0; left_ms -= STEP_MS) {
      await this.cluster.advance(STEP_MS);
      const owned = this.fleet.active.map(({ partition }) => partition);
      assert.equal(new Set(owned).size, owned.length, 'a partition has two owners');
      assert.deepEqual(this.fleet.overlaps, []);
    }
  }
}

/** Each process in a crash loop costs the healthy workers no more than a live worker would. */
export const crashInLoops = (seed: number, other: Share = sharePartitions): Promise<void> =>
  stage(seed, other, async (group) => {
    const { fleet, chance, size } = group;
    const healthy: Worker[] = [];
    for (let count = chance.pick([1, 2, 3]); count > 0; count--) healthy.push(await group.joinHealthy());
    const loopers = numbers(chance.pick([1, 1, 2, 3])).map(() => ({
      worker: undefined as Worker | undefined,
      crashRate: chance.pick([1, 0.3, 0.1]),
      startRate: chance.pick([1, 0.3]),
    }));
    const step = async (): Promise<void> => {
      for (const looper of loopers) {
        if (looper.worker === undefined) {
          if (chance.happens(looper.startRate)) looper.worker = await fleet.start(size);
        } else if (chance.happens(looper.crashRate)) {
          fleet.kill(looper.worker);
          looper.worker = undefined;
        }
      }
      await group.advance(STEP_MS);
    };
    const checkShares = (): void => {
      const share = Math.floor(size / (healthy.length + loopers.length));
      const shares = fleet.sharesOf(...healthy);
      assert.ok(Math.min(...shares) >= share, `the healthy workers run ${shares.join()}, and not ${share} each`);
    };
    for (let time_ms = 0; time_ms < 2 * TTL_MS; time_ms += STEP_MS) {
      await step();
      checkShares();
    }
    // A healthy newcomer may have to wait until the claims of the dead have expired.
    healthy.push(await group.joinHealthy());
    for (let time_ms = 0; time_ms < 2 * TTL_MS; time_ms += STEP_MS) await step();
    checkShares();
  });

/** After any faults, the group comes to rest. Only a partition whose hung function still has its claim stands still. */
export const recoverFromFaults = (seed: number, other: Share = sharePartitions): Promise<void> =>
  stage(seed, other, async (group) => {
    const { cluster, fleet, chance, size } = group;
    const admin = await cluster.client();
    const cure = new AbortController();
    const cured = once(cure.signal, 'abort');
    const hangs = async (run: Run): Promise<void> => {
      await untilAborted(run);
      if (Number(run.partition) % 2 === 0) await cured;
    };
    const fails = (run: Run) => (chance.happens(0.5) ? Promise.reject(new Error('no')) : untilAborted(run));
    const anchor = await group.joinHealthy();
    const others = new Set([await fleet.join(size, { work: hangs })]);
    const add = async (joining: Promise<Worker>) => others.add(await joining);
    const deleteOneOf = async (prefix: string) => {
      const { entries } = await admin.text.list(prefix);
      if (entries.length > 0) await admin.kv.delete(chance.pick(entries).key);
    };
    const faults: readonly ((worker: Worker) => unknown)[] = [
      () => add(group.joinHealthy()),
      () => add(fleet.start(size, { work: hangs })),
      () => add(fleet.start(size, { work: fails })),
      () => deleteOneOf('jobs/partition-worker-'),
      ({ client }) => cluster.pause(client),
      ({ client }) => cluster.cutOff(client),
      () => cluster.heal(),
      (worker) => others.size > 1 && others.delete(worker) && fleet.kill(worker),
      (worker) => others.size > 1 && others.delete(worker) && worker.stop.abort(),
    ];
    for (let count = 0; count < 12; count++) {
      await chance.pick(faults)(chance.pick([...others]));
      await group.advance(chance.pick([0, STEP_MS, 1_500, TTL_MS]));
    }
    cluster.heal();
    await group.advance(3 * TTL_MS);

    const revisionNow = async () => (await admin.kv.get('x')).header.revision;
    const revision = await revisionNow();
    await group.advance(TTL_MS);
    assert.equal(await revisionNow(), revision, 'the workers still write');
    const served = new Set<unknown>();
    for (const run of fleet.runs.filter(({ hasReturned }) => !hasReturned)) {
      if ((await admin.kv.txn().if(run.isOwner()).commit()).succeeded) served.add(run.partition);
    }
    assert.equal(served.size, size, 'a partition stands still');

    cure.abort();
    await group.advance(3 * TTL_MS);
    const shares = fleet.sharesOf(anchor, ...others);
    assert.equal(fleet.active.length, size);
    assert.ok(Math.max(...shares) - Math.min(...shares) <= 1, `the shares are ${shares.join()}`);
  });
