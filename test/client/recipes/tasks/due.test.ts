/** Each attempt starts when it is due, although requests are slow and the members' clocks disagree. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createTaskScheduler, type ScheduleOptions, type Task, transact } from '../../../../client/index.js';
import { type Chance, createChance } from '../../../../test-kit/testing/simulated/random.js';
import { forSeeds } from '../../../support/seeds.js';
import { follow } from '../../client-of.js';
import { sleep } from '../../manual-clock.js';
import { modelCluster, tellTime } from '../../model-client.js';
import { drawSmallBatches } from '../small-batches.js';

const TRAVEL_MS = [0, 0, 1, 10];
const RETRY_DELAY_MS = 700;
/** Time for a few requests, and for a race between the workers. */
const LATE_MS_MAX = 400;

async function play(chance: Chance): Promise<void> {
  const { client, clock, slowClient } = modelCluster();
  const doubt_ms = chance.pick([0, 600]);
  tellTime(client, doubt_ms);
  const tasks = createTaskScheduler(client, 't');
  /** When the next attempt of each open task is due. */
  const due = new Map<string, number>();
  const faults: string[] = [];
  let working_ms = Infinity;

  const schedule = async (name: string): Promise<void> => {
    const now_ms = clock.wall_ms();
    const delayMs = chance.pick([1, 300, 2_000, 9_000]);
    const [when, due_ms] = chance.pick<[ScheduleOptions, number]>([
      [{}, now_ms],
      [{ delayMs }, now_ms + doubt_ms + delayMs],
      [{ delayMs }, now_ms + doubt_ms + delayMs],
      [{ at: new Date(now_ms + delayMs) }, now_ms + delayMs],
      [{ at: new Date(now_ms + doubt_ms) }, now_ms + doubt_ms],
    ]);
    const options = { ...when, retryDelayMs: RETRY_DELAY_MS, attemptsMax: 4 };
    due.set(name, due_ms);
    if (chance.happens(0.7)) await tasks.schedule(name, null, options);
    else await Promise.all([transact(client, (stm) => tasks.schedule(name, null, { ...options, stm })), clock.pass(0)]);
  };
  const run = ({ name, attempt }: Task): void => {
    const now_ms = clock.wall_ms();
    const due_ms = due.get(name) ?? Infinity;
    const isOnTime = now_ms >= due_ms && now_ms <= Math.max(due_ms, working_ms) + LATE_MS_MAX;
    if (!isOnTime) faults.push(`attempt ${attempt} of ${name} starts ${now_ms - due_ms} ms after it is due`);
    due.delete(name);
    if (attempt === 4 || chance.happens(0.6)) return;
    due.set(name, now_ms + doubt_ms + RETRY_DELAY_MS * 2 ** (attempt - 1));
    throw new Error('again');
  };
  const stop = new AbortController();
  const work = (name: string): Promise<void> => {
    const travel = () => sleep(clock, chance.pick(TRAVEL_MS));
    const own = slowClient(travel);
    tellTime(own, doubt_ms, travel);
    const options = { name, run, concurrency: 20, onError: () => undefined, signal: stop.signal };
    return createTaskScheduler(own, 't').work(options);
  };

  for (let number = 0; number < 12; number++) await schedule(`before ${number}`);
  await clock.pass(chance.pick([0, 1_000]));
  working_ms = clock.wall_ms();
  const workers = follow(Promise.all(['a', 'b'].slice(chance.below(0, 2)).map(work)));
  for (let number = 0; number < 12; number++) {
    await clock.pass(chance.pick([0, 100, 1_500]));
    await schedule(`beside ${number}`);
  }
  await clock.pass(20_000);
  stop.abort();
  await clock.pass(1_000);
  assert.deepEqual([faults, [...due], workers.error ?? workers.state], [[], [], 'ok']);
}

test('[safety] no attempt starts early or late, whether it waits for a delay, a moment or a retry', (t) =>
  forSeeds(5, (seed) => {
    const chance = createChance(seed);
    drawSmallBatches(t, chance);
    return play(chance);
  }));
