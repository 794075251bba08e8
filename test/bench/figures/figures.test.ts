/** The published figures are the recorded ones, and a run replaces only those that it has measured. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { electionRows } from '../election/rows.js';
import { headlineCases } from '../headline/cases.js';
import { ETCD, type HeadlineRow } from '../headline/ratios.js';
import { readOptions } from '../options.js';
import { argumentsOf, steps } from './sitting.js';
import { figurePages, readRecorded } from './pages.js';
import { refusalOfNats, shippedNats } from './shipped-nats.js';
import { parts, type Records, recordsOf, type Run } from './records.js';
import { summary, winRule } from './summary.js';

const emptyRun: Run = {
  ...{ taken: '2030-01-02T00:00:00Z', took_minutes: 1, notes: [], keys: 0, backup: [] },
  ...{ rows: [], watching: [], elections: [], big: [], delay: [], bulk: [], start: [] },
  machine: { cores: 4, processor: 'test', memory_GiB: 8, kernel: 'Linux', node: '26.0.0', sync_ms: 1 },
};

const record = (found: Partial<Run>) =>
  recordsOf({ ...emptyRun, ...found }, () => ({ versions: 'Quorate 9.9.9', method: 'a test' }));

const BIG = { keys: 1e6, filled_seconds: 1, loaded_MiB: [1], page_ms: 1, restart_ms: [1], restarted_MiB: 1 };
const figures = { quorate: 777, other: 500, ratio: 1.55, low: 1.4, high: 1.7 };
const allRows = headlineCases.flatMap(({ rows }) => rows.map((row) => ({ ...row, figures })));
const recordRows = (rows: readonly HeadlineRow[]) =>
  record({ headline: { rows: { [ETCD]: rows }, cases: {} } }).records;

test('the pages show the recorded figures (npm run bench -- --only none --write writes them)', () => {
  for (const { is, shouldBe } of figurePages(readRecorded())) assert.equal(is, shouldBe);
});

/** The README's cells for Quorate and the other store, in the row whose title contains `title`. */
function readmeCells(records: Records, title: string): string | undefined {
  const row = summary(records)
    .split('\n')
    .find((line) => line.includes(title));
  return row
    ?.split(/ ?\| ?/)
    .slice(2, 4)
    .join(' vs ');
}

test('the README marks a win of either store, if it exceeds the widest spread of any case', () => {
  const withRange = (low: number, high: number) => {
    const steady = allRows.map((row) => ({ ...row, figures: { ...figures, low: 1.54, high: 1.56 } }));
    return recordRows([...steady, { work: 'another case', client: 'none', figures: { ...figures, low, high } }]);
  };
  assert.equal(readmeCells(withRange(1, 1.5), 'puts a second'), '**777** vs 500');
  assert.equal(readmeCells(withRange(1, 1.5), 'at 500 a second'), '777 vs **500**');
  assert.doesNotMatch(summary(withRange(1, 1.6)), /\*/);
  assert.match(winRule(withRange(1, 1.6)), /a factor of 1\.60,/);
});

test('the README shows the measured failovers of a dead and of a frozen leader', () => {
  const elections = electionRows.map((row) => ({
    row,
    quorate_ms: row.name === 'frozen' ? [1_000, 1_100, 1_500] : [60, 70, 90],
    etcd_ms: [1_050, 1_200, 1_900],
  }));
  const records = { ...recordRows(allRows), ...record({ elections }).records };
  assert.equal(readmeCells(records, 'dies'), '**70** vs 1,200');
  assert.equal(readmeCells(records, 'freezes'), '1,100 vs 1,200');

  const withoutEtcd = record({ elections: elections.map((each) => ({ ...each, etcd_ms: [] })) }).records;
  assert.match(readmeCells(withoutEtcd, 'dies') ?? '', /^no reliable figure/);
});

test('a refused figure is on no page, and a run with only refused figures is not recorded', () => {
  const refused = allRows.map((row) => ({ ...row, figures: { ...figures, quorate: 98_765 }, refusal: 'too wide' }));
  const records = recordRows(allRows.map((row, at) => (row.work.startsWith('500 puts') && refused[at]) || row));
  assert.doesNotMatch(JSON.stringify(records), /98765/);
  for (const { shouldBe } of figurePages({ ...readRecorded(), ...records }).slice(0, 2)) {
    assert.match(shouldBe, /^\| (etcd: a put|500 puts a second: latency).*no reliable figure/m);
  }
  assert.deepEqual(recordRows(refused), {});
});

test('a part with a table of its own is recorded, and shown under its title', () => {
  const { records } = record({ threeSites: '\n| put | 1.0 / 2.0 |\n' });
  assert.deepEqual(Object.keys(records), ['three-sites']);
  const pages = figurePages({ ...readRecorded(), ...records });
  assert.ok(pages.some(({ shouldBe }) => shouldBe.includes('## Three sites\n\n| put | 1.0 / 2.0 |')));
});

test('a part without etcd, or with another number of keys, is not recorded', () => {
  const big = (['Quorate', 'etcd'] as const).map((system) => ({ system, ...BIG }));
  assert.deepEqual(Object.keys(record({ big, keys: 1e6 }).records), ['big']);
  for (const found of [
    { big: big.slice(0, 1), keys: 1e6 },
    { big, keys: 1_000 },
  ]) {
    const { records, incomplete } = record(found);
    assert.deepEqual(records, {});
    assert.match(incomplete.join('\n'), /^big is not recorded.*1000000 keys/);
  }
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
