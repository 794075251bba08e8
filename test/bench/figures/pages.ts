/** The figures of the README, docs/performance.md and its appendix, all written from recorded.json and the goals. */
import { readFileSync, writeFileSync } from 'node:fs';
import { type Goal, goals, partOf } from '../goals.js';
import { goalCells, goalHead, table } from '../report.js';
import { type PartRecord, parts, type Records } from './records.js';

const root = new URL('../../../../', import.meta.url);
const recordedFile = new URL('test/bench/figures/recorded.json', root);
const END = '<!-- end of bench -->';

export const readRecorded = (): Records => JSON.parse(readFileSync(recordedFile, 'utf8')) as Records;

/** The README's rows: the `work` of a goal, and its name there. */
const headlines = new Map([
  ['50 puts a second: median, ms', 'median latency at 50 puts a second, ms'],
  ['500 puts a second: median, ms', 'median latency at 500 puts a second, ms'],
  ['Kubernetes, 1,000 pods: CPU time of the store, s', 'Kubernetes with 1,000 pods: CPU time of the store, s'],
  ['Kubernetes, 1,000 pods: mean time of a request, ms', 'Kubernetes with 1,000 pods: mean latency, ms'],
  ["put by etcd's client, 100 callers, a second", 'puts a second, 100 callers'],
  ['put, 100 callers, a second', 'puts a second, 100 callers †'],
  ['linearizable get, 100 callers, a second', 'linearizable gets a second, 100 callers †'],
  ['leader killed, to the first acknowledged write, median ms', 'median failover after the leader is killed, ms †'],
]);

const OWN_CLIENT = "† Quorate with its own client; all other figures with etcd's Go client.";

const isEveryday = ({ of }: Goal): boolean => of === 'real' || of === 'kubernetes';
const hasBound = ({ least, most, most_ms }: Goal): boolean => (least ?? most ?? most_ms) !== undefined;

function required<T>(value: T | undefined, what: string, part: string): T {
  if (value === undefined) throw new Error(`${what} is not recorded: run npm run bench -- --only ${part} --write`);
  return value;
}

const recordOf = (records: Records, part: string): PartRecord => required(records[part], part, part);

const cellsOf = (records: Records, goal: Goal): string[] =>
  goalCells(goal, required(records[partOf(goal)]?.figures[goal.work], `"${goal.work}"`, partOf(goal)));

/** A goal that is newer than the record of its part has no row until that part is measured again. */
const recordedGoals = (records: Records): readonly Goal[] =>
  goals.filter((goal) => goal.work in recordOf(records, partOf(goal)).figures);

/** Names the parts only where they differ in their versions. */
function versionsOf(records: Records, shown: readonly Goal[]): string {
  const titles = new Map<string, string[]>();
  for (const part of new Set(shown.map(partOf))) {
    const { versions } = recordOf(records, part);
    titles.set(versions, [...(titles.get(versions) ?? []), parts[part]?.title ?? part]);
  }
  const [usual, ...others] = [...titles].sort(([, a], [, b]) => b.length - a.length);
  const exceptions = others.map(([versions, names]) => ` ${names.join(', ')}: measured with ${versions}.`);
  return `Measured with ${usual?.[0]}.${exceptions.join('')}`;
}

/** Without the goals themselves, which are the project's concern and not a user's. */
function goalTable(records: Records, shown: readonly Goal[]): string {
  const rows = shown.map((goal) => {
    const { flaw } = recordOf(records, partOf(goal)).figures[goal.work] ?? {};
    const [work = '', ...figures] = cellsOf(records, goal).slice(0, 4);
    return [flaw === undefined ? work : `${work} (${flaw})`, ...figures];
  });
  return `${table(goalHead.slice(0, 4), 1, rows)}\n\n${versionsOf(records, shown)}`;
}

function headlineTable(records: Records): string {
  const shown = [...headlines.keys()].flatMap((name) => recordedGoals(records).filter(({ work }) => work === name));
  const rows = shown.map((goal) => [headlines.get(goal.work) ?? '', ...cellsOf(records, goal).slice(1, 3)]);
  return `${table(['', 'Quorate', 'etcd'], 1, rows)}\n\n${OWN_CLIENT} ${versionsOf(records, shown)}`;
}

/** The README's rows of the part `three-sites`, and their names there. */
const callsAcrossSites = new Map([
  ['put, 100 a second', 'put'],
  ['linearizable get', 'linearizable get'],
  ['lock and unlock', 'lock and unlock'],
]);

/** The milliseconds of the last table of that part, which is for the farthest sites. */
function sitesTable(records: Records): string {
  const { details, versions } = recordOf(records, 'three-sites');
  const rows = [...callsAcrossSites].map(([call, name]) => {
    const row = details.findLast((line) => line.startsWith(`| ${call} |`)) ?? '';
    const [etcd = '', , quorate = ''] = Array.from(row.matchAll(/\((\S+) \/ (\S+)\)/g), ([, near, far]) =>
      [near, far].map((ms) => Number(ms).toFixed(0)).join(' / '),
    );
    return [name, quorate, etcd];
  });
  const head = ["median ms at the leader's site / at another", 'Quorate †', 'etcd'];
  return `${table(head, 1, rows)}\n\nMeasured over simulated links with ${versions}.`;
}

/** Drops the lines and the columns in which a part's report compares its figures with the goals. */
function withoutGoals(lines: readonly string[]): readonly string[] {
  let head: readonly string[] | null = null;
  return lines.flatMap((line) => {
    if (line.startsWith('Goal met')) return [];
    const cells = line.split('|');
    head = line.startsWith('|') ? (head ?? cells) : null;
    return cells.filter((_, at) => !/^ ?(goal|met)\b/.test(head?.[at] ?? '')).join('|');
  });
}

/** Nothing for a part whose figures are all in docs/performance.md. */
function section(records: Records, name: string, title: string): readonly string[] {
  if (!(name in records)) return [`## ${title}`, `The part \`${name}\` has not been measured yet.`];
  const unbounded = recordedGoals(records).filter((goal) => partOf(goal) === name && !hasBound(goal));
  const rows = unbounded.map((goal) => cellsOf(records, goal).slice(0, 4));
  const blocks = [
    rows.length > 0 ? table(goalHead.slice(0, 4), 1, rows) : '',
    withoutGoals(recordOf(records, name).details).join('\n'),
  ];
  const shown = blocks.filter((text) => text !== '');
  return shown.length > 0 ? [`## ${title}`, ...shown] : [];
}

function groupedBy(names: readonly string[], keyOf: (name: string) => string): readonly [string, string[]][] {
  const groups = new Map<string, string[]>();
  for (const name of names) groups.set(keyOf(name), [...(groups.get(keyOf(name)) ?? []), name]);
  return [...groups];
}

/** States a setting or a method once for all parts that share it. */
function methods(records: Records): readonly string[] {
  const settingOf = (name: string): string => {
    const { versions, machine, date } = recordOf(records, name);
    return `**${versions}.** Machine: ${machine}. Date: ${date}.`;
  };
  const label = (name: string): string => `${parts[name]?.title} (\`${name}\`)`;
  const measured = Object.keys(parts).filter((name) => name in records);
  return groupedBy(measured, settingOf).flatMap(([setting, names]) => {
    const byMethod = groupedBy(names, (name) => recordOf(records, name).method);
    return [setting, byMethod.map(([method, same]) => `- ${same.map(label).join(', ')}: ${method}`).join('\n')];
  });
}

function appendix(records: Records): string {
  const sections = Object.entries(parts).flatMap(([name, { title }]) => section(records, name, title));
  return [...sections, '## How each part was measured', ...methods(records)].join('\n\n');
}

/** Each page as it is, and with the blocks between its marks written from `records`. */
export function figurePages(records: Records): readonly { page: string; is: string; shouldBe: string }[] {
  const warm = recordedGoals(records).filter((goal) => !isEveryday(goal) && hasBound(goal));
  const pages: Record<string, Record<string, string>> = {
    'README.md': { headlines: headlineTable(records), sites: sitesTable(records) },
    'docs/performance.md': {
      everyday: goalTable(records, recordedGoals(records).filter(isEveryday)),
      warm: goalTable(records, warm),
    },
    'docs/reference/benchmark-results.md': { parts: appendix(records) },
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
