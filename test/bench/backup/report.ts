/** The results of the backup benchmark beside its goals: a table for each number of keys. */
import { inShort, table } from '../markdown.js';
import { type Backup, CALLERS } from './backup.js';

/** The goals hold from this size on. Below it, the start of a process outweighs the work. */
const GOAL_KEYS = 1_000_000;

/** `met` is undefined where the figure to compare with was not measured. */
type Goal = readonly [text: string, met: ((figure: number) => boolean) | undefined];
type Row = readonly [name: string, figure: (result: Backup) => number, goal?: Goal];

const atMost = (bound: number): Goal => [`≤ ${Number(bound.toFixed(2))}`, (figure) => figure <= bound];

function rowsOf(keys: number, etcd: Backup | undefined): readonly Row[] {
  const twiceEtcd: Goal = ['≤ 2 × etcd', etcd && ((figure) => figure <= 2 * etcd.serving_seconds)];
  const share = (each: Backup): number => each.loadedSave.puts_per_second / each.before.puts_per_second;
  return [
    ['file, MiB', (each) => each.file_MiB],
    ['three members restored and serving, s', (each) => each.serving_seconds, twiceEtcd],
    ['… the restore commands alone, s', (each) => each.restore_seconds],
    ['save, idle, s', (each) => each.idleSave.seconds, atMost((15 * keys) / GOAL_KEYS)],
    ["… largest growth of a member's memory, MiB", (each) => each.idleSave.growth_MiB, atMost(256)],
    [`save beside ${CALLERS} callers that put, s`, (each) => each.loadedSave.seconds],
    ["… largest growth of a member's memory, MiB", (each) => each.loadedSave.growth_MiB, atMost(256)],
    ['… puts meanwhile, as a share of before', share, ['> 0.8', (figure) => figure > 0.8]],
    ['elections during the saves', (each) => each.idleSave.elections + each.loadedSave.elections],
  ];
}

/** Times as multiples of those with the fewest keys. */
function scalingRows(results: readonly Backup[], keys: number, fewest: number): readonly Row[] {
  const row = (name: string, time: (result: Backup) => number): Row => [
    `${name}, × the time of ${inShort(fewest)} keys`,
    (result) => {
      const base = results.find((each) => each.system === result.system && each.keys === fewest);
      return base === undefined ? NaN : time(result) / time(base);
    },
    atMost(keys / fewest),
  ];
  return [row('restored and serving', (each) => each.serving_seconds), row('save', (each) => each.idleSave.seconds)];
}

function shown(figure: number): string {
  if (Number.isNaN(figure)) return '';
  if (Number.isInteger(figure)) return figure.toLocaleString('en');
  return figure >= 10 && figure < 100 ? figure.toFixed(1) : inShort(figure);
}

export function backupAsMarkdown(results: readonly Backup[]): string {
  const sizes = [...new Set(results.map(({ keys }) => keys))];
  const fewest = Math.min(...sizes);
  const tableOf = (keys: number): string => {
    const pair = ['Quorate', 'etcd'].map((name) => results.find((each) => each.system === name && each.keys === keys));
    const rows = [...rowsOf(keys, pair[1]), ...(keys > fewest ? scalingRows(results, keys, fewest) : [])];
    const lines = rows.map(([name, figure, goal]) => {
      const [own = NaN, etcd = NaN] = pair.map((each) => each && figure(each));
      const [text, met] = goal !== undefined && keys >= GOAL_KEYS ? goal : ['', undefined];
      const verdict = met?.(own) ? 'yes' : 'no';
      return [name, shown(own), shown(etcd), text, met === undefined || Number.isNaN(own) ? '' : verdict];
    });
    return `${table([`backup, ${shown(keys)} keys`, 'Quorate', 'etcd', 'goal', 'met'], 1, lines)}\n\n`;
  };
  return sizes.map(tableOf).join('');
}
