/** The published figures are the recorded ones, and a run replaces only those that it has measured. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { headlineCases } from '../headline/cases.js';
import { ETCD, type HeadlineRow } from '../headline/ratios.js';
import { readOptions } from '../options.js';
import { argumentsOf, steps } from './sitting.js';
import { figurePages, readRecorded } from './pages.js';
import { refusalOfNats, shippedNats } from './shipped-nats.js';
import { parts, recordsOf, type Run } from './records.js';

const emptyRun: Run = {
  ...{ taken: '2030-01-02T00:00:00Z', took_minutes: 1, notes: [], keys: 0, backup: [] },
  ...{ rows: [], watching: [], elections: [], big: [], delay: [], bulk: [], start: [] },
  machine: { cores: 4, processor: 'test', memory_GiB: 8, kernel: 'Linux', node: '26.0.0', sync_ms: 1 },
};

const record = (found: Partial<Run>) =>
  recordsOf({ ...emptyRun, ...found }, () => ({ versions: 'Quorate 9.9.9', method: 'a test' }));

const figures = { quorate: 777, other: 500, ratio: 1.55, low: 1.4, high: 1.7 };
const allRows = headlineCases.flatMap(({ rows }) => rows.map((row) => ({ ...row, figures })));
const recordRows = (rows: readonly HeadlineRow[]) =>
  record({ headline: { rows: { [ETCD]: rows }, cases: {} } }).records;

test('the pages show the recorded figures (npm run bench -- --only none --write writes them)', () => {
  for (const { is, shouldBe } of figurePages(readRecorded())) assert.equal(is, shouldBe);
});

test("the README's figures are all from the headline run, and no two rows have the same name and client", () => {
  const records = recordRows(allRows);
  assert.deepEqual(Object.keys(records), ['headline']);
  const pages = figurePages({ ...readRecorded(), ...records }).slice(0, 2);
  const [readme = [], performance = []] = pages.map(({ shouldBe }) => {
    assert.match(shouldBe, /Quorate 9\.9\.9/);
    return shouldBe.split('\n').filter((line) => /\| [\d,.]+ \|/.test(line));
  });
  assert.equal(readme.length, allRows.filter(({ isInReadme }) => isInReadme).length);
  assert.equal(new Set(performance).size, allRows.length);
  for (const line of [...readme, ...performance]) assert.ok(line.endsWith('| 777 | 500 | 1.55 (1.40 to 1.70) |'), line);
});

test('a refused figure is on no page, and a run with only refused figures is not recorded', () => {
  const refused = allRows.map((row) => ({ ...row, figures: { ...figures, quorate: 98_765 }, refusal: 'too wide' }));
  const records = recordRows([...refused.slice(0, 1), ...allRows.slice(1)]);
  assert.doesNotMatch(JSON.stringify(records), /98765/);
  for (const { shouldBe } of figurePages({ ...readRecorded(), ...records }).slice(0, 2)) {
    assert.ok(shouldBe.includes(`| ${refused[0]?.work} | etcd's |  |  | no reliable figure |`));
  }
  assert.deepEqual(recordRows(refused), {});
});

test('a part with a table of its own is recorded, and shown under its title', () => {
  const { records } = record({ threeSites: '\n| put | 1.0 / 2.0 |\n' });
  assert.deepEqual(Object.keys(records), ['three-sites']);
  const pages = figurePages({ ...readRecorded(), ...records });
  assert.ok(pages.some(({ shouldBe }) => shouldBe.includes('## Three sites\n\n| put | 1.0 / 2.0 |')));
});

test('a claim in the README names the version with which its part was last measured', () => {
  const { records } = record({ threeSites: '| put | 1.0 / 2.0 |' });
  const readme = figurePages({ ...readRecorded(), ...records })[0]?.shouldBe ?? '';
  assert.deepEqual(readme.match(/\[measured with 9\.9\.9\]\(.*?\)/g), [
    '[measured with 9.9.9](docs/reference/benchmark-results.md#three-sites)',
  ]);
});

test('a part without etcd, or with another number of keys, is not recorded', () => {
  const start = (['Quorate', 'etcd'] as const).map((system) => ({ system, value: 1 }));
  const { records, incomplete } = record({ bulk: start.slice(0, 1), start, keys: 1_000 });
  assert.deepEqual(records, {});
  assert.match(incomplete.join('\n'), /^bulk is not recorded.*\nstart is not recorded.*10000000 keys/);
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
