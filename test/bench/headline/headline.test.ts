/** The rules of the headline run: which rounds count, what a range is, and which figures are refused. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { disturbanceOf, type HostReading, timeOfOthers_ms } from './host.js';
import { ETCD, QUORATE, rowOf } from './ratios.js';
import { type CaseRounds, runRounds, type Schedule } from './rounds.js';

const calm: HostReading = { at_ms: 7_000, stolen_ms: 90_000, others_ms: 80_000, compute_ms: 1, sync_ms: 0.5 };

test('steal time, other processes and a changed calibration each disturb a round, but only above a limit', () => {
  const after = (change: Partial<HostReading>) => disturbanceOf(calm, { ...calm, at_ms: 9_000, ...change });
  assert.equal(after({ stolen_ms: 90_200, others_ms: 80_400, compute_ms: 1.5, sync_ms: 0.9 }), null);
  assert.equal(after({ stolen_ms: 90_400 }), 'steal time was 20 % of a core');
  assert.equal(after({ others_ms: 80_600 }), 'other processes used 30 % of a core');
  assert.equal(after({ compute_ms: 2 }), 'a fixed computation went from 1.00 to 2.00 ms');
  assert.equal(after({ compute_ms: 0.5 }), 'a fixed computation went from 1.00 to 0.50 ms');
  assert.equal(after({ sync_ms: 1.5 }), 'a sync went from 0.50 to 1.50 ms');
  assert.equal(disturbanceOf({ ...calm, sync_ms: 0.05 }, { ...calm, at_ms: 9_000, sync_ms: 0.2 }), null);
});

test("neither the benchmark's descendants nor the kernel's threads are other processes", () => {
  const stat = (pid: number, parent: number, ticks: string, flags = 0x40_0000) =>
    `${pid} (a) b) S ${parent} 1 1 0 -1 ${flags} 9 9 9 9 ${ticks} 20 0 1`;
  const own = [stat(10, 1, '500 0 0 0'), stat(11, 10, '500 0 0 0'), stat(12, 11, '500 0 0 0')];
  const others = [stat(1, 0, '1 2 0 0'), stat(20, 1, '0 0 30 40'), stat(3, 2, '0 500 0 0', 0x20_8040)];
  assert.equal(timeOfOthers_ms([...own, ...others], 10), 730);
});

/** Each measurement's value is its number. `during` may disturb the host, or throw. */
function script(during: (count: number, disturb: () => void) => void, more: Partial<Schedule<string>> = {}) {
  const host = { ...calm };
  let count = 0;
  const disturb = (): void => {
    host.stolen_ms += 1_000;
  };
  return runRounds<string>({
    cases: ['put'],
    rounds: 2,
    labelsOf: () => ['a', 'b'],
    isSimultaneous: () => false,
    measure: () => {
      count++;
      host.at_ms += 1_000;
      during(count, disturb);
      return Promise.resolve([count]);
    },
    readHost: () => ({ ...host }),
    hasTime: () => true,
    report: () => undefined,
    ...more,
  });
}

const valuesOf = (taken: CaseRounds | undefined) => taken?.rounds.map(({ a, b }) => `${a?.[0]} ${b?.[0]}`);

test('the cases take turns, and the system that went first goes last', async () => {
  const taken = await script(() => undefined, { cases: ['put', 'get'] });
  assert.deepEqual(valuesOf(taken.get('put')), ['1 2', '6 5']);
  assert.deepEqual(valuesOf(taken.get('get')), ['3 4', '8 7']);
});

test('a disturbed round is repeated for all systems, in the same order', async () => {
  const taken = await script((count, disturb) => count === 4 && disturb());
  assert.deepEqual(valuesOf(taken.get('put')), ['1 2', '6 5']);
  assert.equal(taken.get('put')?.disturbances.length, 1);
});

test('a run ends on a host that never calms down, and when its time is over', async () => {
  const restless = await script((_, disturb) => disturb());
  assert.deepEqual(valuesOf(restless.get('put')), []);
  assert.equal(restless.get('put')?.disturbances.length, 6);
  const answers = [true, false];
  const late = await script(() => undefined, { hasTime: () => answers.shift() ?? true });
  assert.deepEqual(valuesOf(late.get('put')), ['1 2']);
});

test('a failure ends its case and no other, unless the host was disturbed', async () => {
  const failFirst = (isDisturbed: boolean) => (count: number, disturb: () => void) => {
    if (count > 1) return;
    if (isDisturbed) disturb();
    throw new Error('3 requests failed');
  };
  const failed = await script(failFirst(false), { cases: ['put', 'get'] });
  assert.deepEqual(failed.get('put'), { rounds: [], disturbances: [], failure: 'a: 3 requests failed' });
  assert.equal(failed.get('get')?.rounds.length, 2);
  const repeated = (await script(failFirst(true))).get('put');
  assert.equal(repeated?.failure, undefined);
  assert.equal(repeated?.rounds.length, 2);
});

/** The host gets slower with each round. */
function rowWith(ratios: readonly number[], more: Partial<CaseRounds> = {}) {
  const rounds = ratios.map((ratio, at) => ({ [QUORATE]: [0, ratio * 2 ** at], [ETCD]: [0, 2 ** at] }));
  return rowOf({ work: 'a put', client: "etcd's" }, { rounds, disturbances: [], ...more }, 1, ETCD);
}

test('a ratio comes from within the rounds, and its range leaves out the lowest and the highest fifth', () => {
  const { figures, refusal } = rowWith([9, 2, 0.5, 2.5, 1.5, 2, 1, 2, 18, 2]);
  assert.deepEqual(figures, { quorate: 44, other: 24, ratio: 2, low: 1.5, high: 2.5 });
  assert.equal(refusal, undefined);
});

test('a figure is refused for a wide range, too few rounds, a failure, or a value of zero', () => {
  const steady = [2, 2, 2, 2, 2, 2, 2];
  assert.equal(rowWith(steady).refusal, undefined);
  assert.equal(
    rowWith([1, 1, 1.5, 1.5, 1.5, 1.8, 1.8]).refusal,
    'its ratio ranges from 1.00 to 1.80, which is more than a factor of 1.75',
  );
  assert.equal(
    rowWith(steady.slice(1), { disturbances: ['steal', 'steal'] }).refusal,
    'it has 6 rounds on a calm host and 2 on a disturbed one, and needs 7 calm ones',
  );
  assert.match(rowWith([]).refusal ?? '', /it has 0 rounds/);
  assert.equal(rowWith(steady, { failure: 'etcd: no leader' }).refusal, 'a round failed: etcd: no leader');
  assert.notEqual(rowWith(steady.map(() => 0)).refusal, undefined);
});
