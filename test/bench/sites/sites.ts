/** Quorate beside etcd, with one member at each site and slow links between the sites. */
import type { Layout } from '../../process/sites/cluster.js';
import { type Link, whyNoSites } from '../../process/sites/network.js';
import { type Outcome, runRow, type SiteRow, siteRows } from '../../process/sites/rows.js';
import { attempt, log } from '../attempts.js';
import type { SitesOptions } from '../options.js';
import { table } from '../markdown.js';
import type { System } from '../system.js';

const names: Record<Layout, string> = { etcd: 'etcd', external: 'Quorate, external NATS', own: 'Quorate, own NATS' };
const head = ['link', 'work', 'system', 'new terms', 'failed calls', 'MB crossed', '× etcd', 'time, s', '× etcd'];

const inWords = ({ mbit, round_trip_ms, loss }: Link): string =>
  `${mbit} Mbit/s, ${round_trip_ms} ms${loss === undefined ? '' : `, ${100 * loss} % loss`}`;

export async function benchSites(systems: readonly System[], options: SitesOptions): Promise<string> {
  const reason = whyNoSites();
  if (reason) throw new Error(reason);
  const layouts = options.layouts.filter((layout) => layout !== 'etcd' || systems.some(({ name }) => name === 'etcd'));
  const lines: string[][] = [];
  for (const row of options.rows) lines.push(...(await benchRow(row, { ...options, layouts })));
  const rounds = options.rounds > 1 ? ` Terms and calls are sums of ${options.rounds} rounds, the rest are means.` : '';
  const method = `${options.members} members, one at each site, called through the etcd API.${rounds}`;
  return `\n${method}\n\n${table(head, 3, lines)}\n`;
}

async function benchRow(row: SiteRow, { layouts, rounds, members, isShort }: SitesOptions): Promise<string[][]> {
  const found: (Outcome & { readonly layout: Layout })[] = [];
  for (let round = 0; round < rounds; round++) {
    for (const layout of layouts) {
      const name = `sites: ${row}, ${layout}`;
      for (const outcome of (await attempt(name, () => runRow(row, { layout, members, isShort }))) ?? []) {
        log(`${name}: ${outcome.work}: ${Math.round(outcome.took_ms)} ms ${outcome.errors[0] ?? ''}`);
        found.push({ ...outcome, layout });
      }
    }
  }
  return [...new Set(found.map(({ work }) => work))].flatMap((work) => {
    const of = (layout: Layout): Outcome[] => found.filter((each) => each.work === work && each.layout === layout);
    return layouts
      .filter((layout) => of(layout).length > 0)
      .map((layout) => [inWords(siteRows[row].link), work, names[layout], ...cells(of(layout), of('etcd'))]);
  });
}

const sum = (outcomes: readonly Outcome[], figure: 'newTerms' | 'calls' | 'bytes' | 'took_ms'): number =>
  outcomes.reduce((total, outcome) => total + outcome[figure], 0);

function cells(outcomes: readonly Outcome[], etcd: readonly Outcome[]): string[] {
  const compared = (figure: 'bytes' | 'took_ms', unit: number): string[] => {
    const mean = (some: readonly Outcome[]): number => sum(some, figure) / some.length / unit;
    return [mean(outcomes).toFixed(1), etcd.length > 0 ? (mean(outcomes) / mean(etcd)).toFixed(2) : ''];
  };
  const failed = `${outcomes.flatMap(({ errors }) => errors).length} of ${sum(outcomes, 'calls')}`;
  return [String(sum(outcomes, 'newTerms')), failed, ...compared('bytes', 1e6), ...compared('took_ms', 1e3)];
}
