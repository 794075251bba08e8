/** A worker's backlog: its order and its times against a model, and what it keeps. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Backlog } from '../../../client/recipes/tasks/backlog.js';
import { newTask, type Task } from '../../../client/recipes/tasks/task-records.js';
import { op } from '../../../client/txn.js';
import type { KeyValue, Op } from '../../../client/types.js';
import { mirror } from '../../../client/values/mirror.js';
import { toText } from '../../../common/base/bytes.js';
import { type Chance, createChance } from '../../../test-kit/testing/simulated/random.js';
import { forSeeds } from '../../support/seeds.js';
import { modelCluster } from '../model-client.js';
import { drawSmallBatches } from './small-batches.js';

/** The input of each task is the time from which it may start. */
function drawRecord(chance: Chance, name: string, now_ms: number): Op {
  const dueAtMs = now_ms + chance.below(-3, 12);
  const fields = chance.pick<Partial<Task>>([
    { work: dueAtMs },
    { work: dueAtMs },
    { work: dueAtMs, attempt: 1 },
    { scheduledAtMs: dueAtMs },
    { scheduledAtMs: undefined, dueAtMs: undefined },
    { attempt: 1, retryDelayMs: 0 },
    { attempt: 1, state: 'Running' },
    { attempt: 1, state: 'Finished' },
  ]);
  const task = { ...newTask(name, 0, { attemptsMax: 3, scheduledAtMs: 1, dueAtMs }), ...fields };
  return op.put(`t/task/${name}`, JSON.stringify(task));
}

function drawChange(chance: Chance, name: string, now_ms: number, lease: bigint): Op[] {
  const record = drawRecord(chance, name, now_ms);
  const claim = op.put(`t/claim/${name}`, '', chance.happens(0.5) ? { lease } : {});
  return chance.pick([
    [record],
    [record],
    [record, claim],
    [claim],
    [op.delete(`t/claim/${name}`)],
    [op.delete(`t/task/${name}`)],
  ]);
}

/** The open tasks that belong to no worker, the oldest first. A delay of 0.11.0 is a claim on a lease too. */
function unclaimedIn(kept: readonly KeyValue[]): { key: string; start_ms: number }[] {
  return kept
    .toSorted((a, b) => a.createRevision - b.createRevision)
    .flatMap(({ key: bytes, value, modRevision }) => {
      const key = toText(bytes) ?? '';
      if (!key.startsWith('t/task/')) return [];
      const start_ms = (JSON.parse(toText(value) ?? '') as Task<number>).work;
      const claim = kept.find((each) => toText(each.key) === key.replace('task', 'claim'));
      const isFree = claim === undefined || claim.lease === 0n || (start_ms > 0 && claim.modRevision === modRevision);
      return isFree ? [{ key, start_ms }] : [];
    });
}

async function play(chance: Chance): Promise<void> {
  const { client } = modelCluster();
  const { id: lease } = await client.lease.grant(60_000);
  let now_ms = 100;
  const changeSome = async (count: number): Promise<void> => {
    const names = new Set(Array.from({ length: count }, () => String(chance.below(0, 40))));
    const changes = [...names].flatMap((name) => drawChange(chance, name, now_ms, lease));
    // A neighbour's key lies between the claims and the records.
    await client.kv
      .txn()
      .then(op.put('t/other', ''), op.put('t/claim/always', ''), ...changes)
      .commit();
  };
  for (let round = 0; round < 4; round++) await changeSome(20);

  const backlog = new Backlog('t', {}, { runs: () => false, cancel: () => assert.fail() });
  let keptKeys = 0;
  const steps = mirror(client, { ...backlog.source, checkSize: (keys) => (keptKeys = keys) });
  for (let round = 0; round < 30; round++) {
    backlog.apply((await steps.next()).value ?? assert.fail());
    now_ms += chance.pick([0, 1, 1, 8]);
    backlog.reach(now_ms);
    const { kvs } = await client.kv.get('t/', { prefix: true });
    const kept = kvs.filter(({ key, value }) => toText(key) !== 't/other' && !toText(value)?.includes('Finished'));
    const unclaimed = unclaimedIn(kept);
    const free = unclaimed.filter(({ start_ms }) => start_ms <= now_ms);
    const waiting = unclaimed.filter(({ start_ms }) => start_ms > now_ms);
    assert.deepEqual(
      [...backlog.oldestFirst()].map(({ key }) => key),
      free.map(({ key }) => key),
    );
    assert.equal(backlog.nextDue_ms, Math.min(...waiting.map(({ start_ms }) => start_ms)));
    assert.equal(backlog.hasFree, free.length > 0);
    if (round > 0) assert.equal(keptKeys, kept.length);
    await changeSome(chance.pick([1, 3, 10, 30]));
  }
  await steps.return();
}

test('it gives the tasks that are due and unclaimed, the oldest first, and its copy has no finished task', (t) =>
  forSeeds(4, (seed) => {
    const chance = createChance(seed);
    drawSmallBatches(t, chance);
    return play(chance);
  }));
