/** The published figures are the recorded ones, and a run replaces only those that it has measured. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Column } from '../real-work/rounds.js';
import { roundsAsMarkdown } from '../real-work/table.js';
import { readOptions } from '../options.js';
import { argumentsOf, steps } from '../sitting.js';
import { figurePages, readRecorded } from './pages.js';
import { refusalOfNats, shippedNats } from './shipped-nats.js';
import { parts, recordsOf, type Run } from './records.js';

const emptyRun: Run = {
  ...{ taken: '2030-01-02T00:00:00Z', took_minutes: 1, notes: [], keys: 0, real: [], kubernetes: [], backup: [] },
  ...{ rows: [], watching: [], elections: [], big: [], delay: [], idle: [], bulk: [], start: [] },
  machine: { cores: 4, processor: 'test', memory_GiB: 8, kernel: 'Linux', node: '26.0.0', sync_ms: 1 },
};

const record = (found: Partial<Run>) =>
  recordsOf({ ...emptyRun, ...found }, () => ({ versions: 'Quorate 9.9.9', method: 'a test' }));

function column(label: string, value: number, hasFailures = false): Column {
  const figures = ['CPU time of the store, s', 'mean time of a request, ms'];
  const samples = figures.map((figure) => ({ work: 'Kubernetes, 1,000 pods', figure, value, hasFailures }));
  return { label, isEtcd: label === 'etcd', rounds: [{ samples }] };
}

test('the pages show the recorded figures (npm run bench -- --only none --write writes them)', () => {
  for (const { is, shouldBe } of figurePages(readRecorded())) assert.equal(is, shouldBe);
});

test('a run of one part changes its own figures on every page, and names their version', () => {
  const { records } = record({ kubernetes: [column('etcd', 500), column('Quorate', 777)] });
  assert.deepEqual(Object.keys(records), ['kubernetes']);
  const pages = figurePages({ ...readRecorded(), ...records });
  for (const { shouldBe } of pages) assert.match(shouldBe, /\| 777 .*Quorate 9\.9\.9/s);
  const { is, shouldBe } = pages.find(({ page }) => page === 'docs/performance.md') ?? assert.fail();
  assert.deepEqual(
    shouldBe.split('\n').filter((line) => line.startsWith('|') && !is.includes(line)),
    [
      '| Kubernetes, 1,000 pods: CPU time of the store, s | 777 | 500 | 1.55 |',
      '| Kubernetes, 1,000 pods: mean time of a request, ms | 777 | 500 | 1.55 |',
    ],
  );
});

test('a part with a table of its own is recorded, and shown under its title', () => {
  const { records } = record({ threeSites: '\n| put | 1.0 / 2.0 |\n' });
  assert.deepEqual(Object.keys(records), ['three-sites']);
  const pages = figurePages({ ...readRecorded(), ...records });
  assert.ok(pages.some(({ shouldBe }) => shouldBe.includes('## Three sites\n\n| put | 1.0 / 2.0 |')));
});

test('a system that skips a case has an empty cell, and its other figures stay in their rows', () => {
  const measured = {
    etcd: { get: 1, put: 2 },
    Quorate: { get: 3, put: 4, lone: 5 },
    floor: { put: 3, lone: 1 },
  };
  const columns = Object.entries(measured).map(([label, values]) => {
    const samples = Object.entries(values).map(([work, value]) => ({ work, figure: 'ms', value }));
    return { label, isEtcd: label === 'etcd', rounds: [{ samples }] };
  });
  assert.deepEqual(roundsAsMarkdown(columns).split('\n').slice(2, 6), [
    '| get | ms | 1.00 | 3.00 (3.00 ×) |  |',
    '| put | ms | 2.00 | 4.00 (2.00 ×) | 3.00 (1.50 ×) |',
    '| lone | ms |  | 5.00 | 1.00 |',
    '',
  ]);
});

test('a figure with failed requests says so', () => {
  const { records } = record({ kubernetes: [column('etcd', 500), column('Quorate', 100, true)] });
  const pages = figurePages({ ...readRecorded(), ...records });
  assert.ok(pages.some(({ shouldBe }) => shouldBe.includes('(failed requests) | 100 | 500 | 0.20 |')));
});

test('a part without etcd, or with another number of keys, is not recorded', () => {
  const start = (['Quorate', 'etcd'] as const).map((system) => ({ system, value: 1 }));
  const { records, incomplete } = record({ kubernetes: [column('Quorate', 777)], start, keys: 1_000 });
  assert.deepEqual(records, {});
  assert.match(incomplete.join('\n'), /^kubernetes is not recorded.*\nstart is not recorded.*10000000 keys/);
});

test('--write alone measures each part of the manual once, with flags that the benchmark takes', () => {
  assert.equal(readOptions(['--write']).sitting, 'new');
  assert.equal(readOptions(['--write', '--resume']).sitting, 'resumed');
  assert.deepEqual(steps.flatMap((step) => step.parts.split(',')).sort(), Object.keys(parts).sort());
  for (const step of steps) assert.equal(readOptions(argumentsOf(step)).sitting, undefined);
});

test('only the NATS server that a release ships is recorded', () => {
  assert.equal(refusalOfNats(shippedNats() ?? ''), null);
  assert.match(refusalOfNats('2.9.10') ?? '', /needs NATS \d+\.\d+\.\d+.* found 2\.9\.10/);
});
