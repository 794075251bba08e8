/** What `--write` keeps of a run: one record for each part, so that a part can be measured again alone. */
import type { Backup } from '../backup/backup.js';
import { backupAsMarkdown } from '../backup/report.js';
import { goals, partOf } from '../goals.js';
import type { Headline } from '../headline/headline.js';
import { ETCD, type HeadlineRow, publishable } from '../headline/ratios.js';
import type { Join } from '../join.js';
import { machineInWords } from '../machine.js';
import { jetStreamAsMarkdown } from '../real-work/jetstream-kv.js';
import { compare, type Comparison, electionTable, type Report } from '../report.js';

export interface Run extends Report {
  readonly backup: readonly Backup[];
  readonly headline?: Headline;
  readonly tail?: Headline;
  readonly slowDisk?: Headline | undefined;
  readonly calls?: string;
  readonly kubernetes?: string;
  readonly join?: Join;
  readonly auth?: string;
  readonly crash?: string;
  readonly hop?: string;
  readonly http2?: string;
  readonly followers?: string;
  readonly overload?: string;
  readonly tasks?: string;
  readonly workflows?: string;
  readonly jetstream?: readonly HeadlineRow[];
  readonly limits?: string;
  readonly replica?: string;
  readonly archive?: string;
  readonly rewind?: string;
  readonly memory?: string;
  readonly sites?: string;
  readonly threeSites?: string;
  readonly soak?: string;
}

export interface PartRecord {
  readonly versions: string;
  readonly method: string;
  readonly machine: string;
  readonly date: string;
  /** By the `work` of their goals. */
  readonly figures: Readonly<Record<string, Comparison>>;
  /** Only of the parts `headline`, `tail`, `slow-disk` and `jetstream`. */
  readonly rows?: readonly HeadlineRow[];
  /** Lines of Markdown for the appendix. */
  readonly details: readonly string[];
}

export type Records = Readonly<Record<string, PartRecord>>;

interface Part {
  readonly title: string;
  readonly details?: (run: Run) => string | undefined;
}

/** The parts that the manual shows, by their names for `--only`, in the order of the appendix. */
export const parts: Readonly<Record<string, Part>> = {
  headline: { title: 'The headline run' },
  tail: { title: 'The slowest puts' },
  'slow-disk': { title: 'Slow disks' },
  kubernetes: { title: 'Kubernetes', details: (run) => run.kubernetes },
  watch: { title: 'Many watchers' },
  overload: { title: 'More callers than can be served', details: (run) => run.overload },
  jetstream: {
    title: 'Beside JetStream KV',
    details: ({ jetstream = [] }) =>
      jetstream.some(({ figures }) => figures) ? jetStreamAsMarkdown(jetstream) : undefined,
  },
  tasks: { title: 'Tasks', details: (run) => run.tasks },
  election: { title: 'Failover', details: (run) => electionTable(run.elections) },
  big: { title: 'A large store' },
  backup: { title: 'Backup and restore', details: (run) => backupAsMarkdown(run.backup) },
  'three-sites': { title: 'Three sites', details: (run) => run.threeSites },
};

/** A part that ran without a figure that the docs show gets no record, but a line in `incomplete`. */
export function recordsOf(
  run: Run,
  describe: (part: string) => Pick<PartRecord, 'versions' | 'method'>,
): { records: Records; incomplete: readonly string[] } {
  const records: Record<string, PartRecord> = {};
  const incomplete: string[] = [];
  const setting = { machine: machineInWords(run.machine), date: run.taken.slice(0, 10) };
  for (const [name, part] of Object.entries(parts)) {
    const wanted = goals.filter((goal) => partOf(goal) === name);
    const figures: Record<string, Comparison> = {};
    for (const goal of wanted) {
      const found = compare(goal, run);
      if (found) figures[goal.work] = found;
    }
    const details = part.details?.(run)?.trim();
    if (!details && Object.keys(figures).length === 0) continue;
    const gap = wanted.find(({ work, keys = run.keys }) => figures[work]?.etcd === undefined || keys !== run.keys);
    if (gap) {
      const work = gap.work.replace('KEYS', String(gap.keys));
      incomplete.push(`${name} is not recorded: it needs Quorate's and etcd's figure for "${work}"`);
    } else records[name] = { ...describe(name), ...setting, figures, details: details?.split('\n') ?? [] };
  }
  for (const [name, found] of Object.entries({ headline: run.headline, tail: run.tail, 'slow-disk': run.slowDisk })) {
    const rows = publishable(found?.rows[ETCD] ?? []);
    // A run without one reliable figure says nothing, so the last one stays.
    if (rows.every(({ figures }) => figures === undefined)) continue;
    records[name] = { ...describe(name), ...setting, figures: {}, rows, details: [] };
  }
  if (run.jetstream && records['jetstream']) records['jetstream'] = { ...records['jetstream'], rows: run.jetstream };
  return { records, incomplete };
}
