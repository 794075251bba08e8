/** The figures of the README, docs/performance.md and results.md, all written from recorded.json and the goals. */
import { readFileSync, writeFileSync } from 'node:fs';
import { goals, partOf } from '../goals.js';
import { ETCD, type HeadlineRow, headlineTable } from '../headline/ratios.js';
import { table } from '../markdown.js';
import { goalCells, goalHead } from '../report.js';
import { type PartRecord, parts, type Records } from './records.js';
import { summary, winRule } from './summary.js';

const root = new URL('../../../../', import.meta.url);
const recordedFile = new URL('test/bench/figures/recorded.json', root);
const END = '<!-- end of bench -->';

export const readRecorded = (): Records => JSON.parse(readFileSync(recordedFile, 'utf8')) as Records;

function recordOf(records: Records, part: string): PartRecord {
  const record = records[part];
  if (record === undefined) throw new Error(`${part} is not recorded: run npm run bench -- --only ${part} --write`);
  return record;
}

const rowsOf = (records: Records, part: string): readonly HeadlineRow[] => recordOf(records, part).rows ?? [];

/**
 * Without the goals themselves, which are the project's concern and not a user's. A goal that is newer than the record
 * of its part has no row until that part is measured again.
 */
function goalTable(records: Records): string {
  const rows = goals.flatMap((goal) => {
    const found = records[partOf(goal)]?.figures[goal.work];
    return found === undefined ? [] : [goalCells(goal, found).slice(0, 4)];
  });
  return table(goalHead.slice(0, 4), 1, rows);
}

/** What a part's report has for contributors only. */
const HIDDEN_COLUMNS = /^ ?(goal|met|kills)\b/;

/** A part's report, as the manual shows it. */
function forReaders(lines: readonly string[]): readonly string[] {
  let head: readonly string[] | null = null;
  return lines.map((line) => {
    const cells = line.split('|');
    head = line.startsWith('|') ? (head ?? cells) : null;
    return cells.filter((_, at) => !HIDDEN_COLUMNS.test(head?.[at] ?? '')).join('|');
  });
}

/** Nothing for a part without a table of its own. */
function section(records: Records, name: string, title: string): readonly string[] {
  if (parts[name]?.details === undefined) return [];
  const details = records[name]?.details ?? [`The part \`${name}\` has not been measured yet.`];
  return [`## ${title}`, forReaders(details).join('\n').trim()];
}

function groupedBy(names: readonly string[], keyOf: (name: string) => string): readonly [string, string[]][] {
  const groups = new Map<string, string[]>();
  for (const name of names) groups.set(keyOf(name), [...(groups.get(keyOf(name)) ?? []), name]);
  return [...groups];
}

/** States a machine or a set of versions once for all parts that share it. */
function methods(records: Records): readonly string[] {
  const machineOf = (name: string): string => `**Machine: ${recordOf(records, name).machine}.**`;
  const versionsOf = (name: string): string => {
    const { versions, date } = recordOf(records, name);
    return `Measured on ${date} with ${versions}:`;
  };
  const measured = Object.keys(parts).filter((name) => name in records);
  return groupedBy(measured, machineOf).flatMap(([machine, names]) => [
    machine,
    ...groupedBy(names, versionsOf).flatMap(([versions, same]) => [versions, commands(records, same)]),
  ]);
}

const commands = (records: Records, names: readonly string[]): string =>
  names.map((name) => `- ${parts[name]?.title}: ${recordOf(records, name).method}`).join('\n');

function appendix(records: Records): string {
  const sections = Object.entries(parts).flatMap(([name, { title }]) => section(records, name, title));
  const shared = ['## Many watchers and many keys', goalTable(records)];
  return [...shared, ...sections, '## How each part was measured', ...methods(records)].join('\n\n');
}

/** Each page as it is, and with the blocks between its marks written from `records`. */
export function figurePages(records: Records): readonly { page: string; is: string; shouldBe: string }[] {
  // The time of a sync only checks the emulated disk.
  const slowDiskRows = rowsOf(records, 'slow-disk').filter(({ work }) => !work.includes('time of a sync'));
  const pages: Record<string, Record<string, string>> = {
    'README.md': { headlines: summary(records) },
    'docs/performance.md': {
      headlines: headlineTable([...rowsOf(records, 'headline'), ...(records['tail']?.rows ?? [])], ETCD),
      'slow disks': headlineTable(slowDiskRows, ETCD),
      wins: winRule(records),
    },
    'test/bench/figures/results.md': { parts: appendix(records) },
  };
  return Object.entries(pages).map(([page, blocks]) => {
    const is = readFileSync(new URL(page, root), 'utf8');
    const shouldBe = Object.entries(blocks).reduce((text, [name, block]) => {
      const begin = `<!-- bench, ${name}: written by npm run bench -- --write -->`;
      const from = text.indexOf(begin);
      const to = text.indexOf(END, from);
      if (from < 0 || to < 0) throw new Error(`${page}: the marks ${begin} and ${END} are missing`);
      return `${text.slice(0, from)}${begin}\n\n${block}\n\n${text.slice(to)}`;
    }, is);
    return { page, is, shouldBe };
  });
}

export function writeFigures(records: Records): void {
  writeFileSync(recordedFile, `${JSON.stringify(records, undefined, 2)}\n`);
  for (const { page, shouldBe } of figurePages(records)) writeFileSync(new URL(page, root), shouldBe);
}
