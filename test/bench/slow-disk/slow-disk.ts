/** The part `slow-disk`: rounds as in the headline run, with every system on the same emulated disk. */
import { grouped } from '../../../common/text/amounts.js';
import { pause } from '../../../server/system/clock.js';
import { byEtcds, type HeadlineCase, headlineCase, medianCall_ms, steadyPuts } from '../headline/cases.js';
import { benchHeadline, type Headline, type HeadlineOptions } from '../headline/headline.js';
import type { System } from '../system.js';
import { type SlowDisk, withSlowDisk } from './disk.js';

export interface SlowDiskOptions extends Omit<HeadlineOptions, 'cases'> {
  readonly syncs_ms: readonly number[];
  /** The names of the chosen cases. */
  readonly rows: readonly string[];
  /** Whether it fails without FUSE. */
  readonly isRequired: boolean;
}

/** Both stores flush their data within this time after a put. */
const FLUSH_MS = 600;

const latencyAt = (rate: number): HeadlineCase => ({
  name: `put-${rate}`,
  rows: [byEtcds(`${grouped(rate)} puts a second: latency, ms`)],
  isOnlyPuts: true,
  measure: async ({ system }, cluster) => [(await steadyPuts(system, cluster, rate, 2)).p50_ms],
});

const getBesidePuts: HeadlineCase = {
  name: 'get',
  rows: [byEtcds('a linearizable get beside 200 puts a second, ms')],
  measure: async ({ system }, cluster) => {
    // The puts begin earlier and end later, since a few moments of fast gets would decide the median.
    const puts = steadyPuts(system, cluster, 200, 2);
    const gets = pause(200).then(() => medianCall_ms(system, cluster, 'get', 1));
    const [get_ms] = await Promise.all([gets, puts]);
    return [get_ms];
  },
};

/** Shows that neither store escapes the emulation. At this rate, puts rarely share a sync. */
const lonePuts = (disk: SlowDisk, sync_ms: number): HeadlineCase => ({
  name: 'put-50',
  rows: ['latency, ms', 'syncs a put', 'time of a sync, ms'].map((figure) => byEtcds(`50 puts a second: ${figure}`)),
  isOnlyPuts: true,
  measure: async ({ system }, cluster) => {
    // The other store's last flush must not be counted.
    await pause(FLUSH_MS);
    await disk.set(sync_ms);
    const { p50_ms, count } = await steadyPuts(system, cluster, 50, 1);
    await pause(FLUSH_MS);
    const syncs = await disk.set(sync_ms);
    return [p50_ms, syncs.count / count, syncs.mean_ms];
  },
});

const underLoad = [getBesidePuts, headlineCase('lock'), latencyAt(500), latencyAt(1_500), headlineCase('puts')];

export const slowDiskRows = ['put-50', ...underLoad.map(({ name }) => name)];

function casesAt(disk: SlowDisk, sync_ms: number, chosen: readonly string[]): readonly HeadlineCase[] {
  const cases = [lonePuts(disk, sync_ms), ...underLoad].filter(({ name }) => chosen.includes(name));
  return cases.map((each) => ({
    ...each,
    name: `${each.name} at ${sync_ms} ms`,
    rows: each.rows.map((row) => ({ ...row, sync_ms })),
    measure: async (contender, cluster) => {
      await disk.set(sync_ms);
      return each.measure(contender, cluster);
    },
  }));
}

/** Undefined where FUSE is missing. */
export function benchSlowDisk(systems: readonly System[], options: SlowDiskOptions): Promise<Headline | undefined> {
  return withSlowDisk(options.isRequired, (disk) => {
    const cases = options.syncs_ms.flatMap((sync_ms) => casesAt(disk, sync_ms, options.rows));
    return benchHeadline(systems, { ...options, cases }, (system) => disk.under(system).start());
  });
}
