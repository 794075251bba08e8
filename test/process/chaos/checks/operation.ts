/** Checks what an operator relies on: the limits of tenants, `doctor`, and the use of resources. */
import { grouped, sizeText } from '../../../../common/text/amounts.js';
import { durationText, MINUTE_MS } from '../../../../common/text/durations.js';
import { momentText } from '../../../../common/text/moments.js';
import type { Measurement, Resource, RoundRecord, Span, Write } from '../record.js';

const MiB = 2 ** 20;

/** While the quiet tenant has this many answers, the flood exceeds its limits on any machine. */
const QUIET_ANSWERS_MIN = 100;

/** Timeouts are no refusals: faults cause them too. */
export function checkQuietTenant({ quietCalls, floodRefusals }: RoundRecord): string[] {
  const answers = quietCalls.filter(({ error }) => error === '').length;
  if (floodRefusals === 0 && answers >= QUIET_ANSWERS_MIN)
    return ['the flood was never refused, so no limit is in force'];
  return quietCalls
    .filter(({ error }) => /too many requests|space exceeded/.test(error))
    .map(({ error, began_ms }) => `its call at ${momentText(began_ms)} failed with ${error}`);
}

/** Writes that follow each other this closely show a cluster that serves. An election takes longer. */
const WRITE_GAP_MS_MAX = 900;
/** `doctor` may report what ended just before it began. */
const SERVING_BEFORE_MS = 1_000;

export function checkDoctor({ diagnoses, writes, outages }: RoundRecord): string[] {
  return diagnoses.flatMap((diagnosis) => {
    const { health, verdict, began_ms, ended_ms } = diagnosis;
    const said = `from ${momentText(began_ms)} to ${momentText(ended_ms)} it found "${verdict}"`;
    if (health === 'down') return didWritesSucceed(writes, diagnosis) ? [`${said}, while writes succeeded`] : [];
    return isInOutage(outages, diagnosis) ? [`${said}, while no write could succeed`] : [];
  });
}

export const isInOutage = (outages: readonly Span[], { began_ms, ended_ms }: Span): boolean =>
  outages.some((outage) => outage.began_ms <= began_ms && ended_ms <= outage.ended_ms);

export function didWritesSucceed(writes: readonly Write[], { began_ms, ended_ms }: Span): boolean {
  let served_ms = began_ms - SERVING_BEFORE_MS;
  // They are in the order of their answers.
  for (const write of writes) {
    if (write.began_ms <= served_ms) continue;
    if (write.ended_ms - served_ms > WRITE_GAP_MS_MAX) return false;
    served_ms = write.began_ms;
    if (served_ms >= ended_ms) return true;
  }
  return false;
}

/**
 * By how much a resource may grow from one third of a process's time to the next, twice in a row. Each is over half of
 * what a sound process gains while its caches and its first log segment fill, however slowly they do.
 */
export const GROWTH_MAX: Record<Resource, number> = {
  'resident memory': 160 * MiB,
  heap: 32 * MiB,
  'file descriptors': 12,
  store: 4 * MiB,
  'data directory': 56 * MiB,
  'backup directory': 24 * MiB,
  backups: 3,
  'archive files': 9,
};
const COUNTED: readonly Resource[] = ['file descriptors', 'backups', 'archive files'];
const MEASURED_MS_MIN = 3 * MINUTE_MS;

export interface Trend {
  readonly owner: string;
  readonly resource: Resource;
  readonly duration_ms: number;
  /** The least amount in each third of that time. Garbage and compactions make the others swing. */
  readonly lows: readonly number[];
}

/** Of the processes that have run long enough to tell. */
export function trendsOf(measurements: readonly Measurement[]): Trend[] {
  const series = new Map<string, Measurement[]>();
  for (const measurement of measurements) {
    const name = `${measurement.owner}: ${measurement.resource}`;
    const earlier = series.get(name) ?? [];
    earlier.push(measurement);
    series.set(name, earlier);
  }
  return [...series.values()].map(trendOf).filter(({ duration_ms }) => duration_ms >= MEASURED_MS_MIN);
}

function trendOf(series: readonly Measurement[]): Trend {
  const { owner, resource, at_ms: began_ms } = series[0] as Measurement;
  const third = series.length / 3;
  const lowOf = (index: number): number =>
    Math.min(...series.slice(Math.floor(index * third), Math.ceil((index + 1) * third)).map(({ amount }) => amount));
  return { owner, resource, duration_ms: (series.at(-1)?.at_ms ?? 0) - began_ms, lows: [0, 1, 2].map(lowOf) };
}

export function trendText({ owner, resource, duration_ms, lows }: Trend): string {
  const amounts = lows.map(COUNTED.includes(resource) ? grouped : sizeText);
  return `${owner}: ${resource} over ${durationText(duration_ms)}: ${amounts.join(', ')}`;
}

export function checkResources({ measurements }: RoundRecord): string[] {
  const keepsGrowing = ({ resource, lows: [early = 0, middle = 0, late = 0] }: Trend): boolean =>
    middle - early > GROWTH_MAX[resource] && late - middle > GROWTH_MAX[resource];
  return trendsOf(measurements).filter(keepsGrowing).map(trendText);
}
