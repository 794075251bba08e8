/** From the rounds of a case to a ratio with its range, and whether that is good enough to publish. */
import { counted } from '../../../common/text/amounts.js';
import { median } from '../measure.js';
import { inShort, table } from '../markdown.js';
import type { CaseRounds } from './rounds.js';

export const QUORATE = 'Quorate';
export const ETCD = 'etcd';

export const ROUNDS_MIN = 7;
/** The upper end of a range over its lower end. */
const RANGE_FACTOR_MAX = 1.75;

export interface RowName {
  readonly work: string;
  readonly client: string;
  /** Of an emulated disk. */
  readonly sync_ms?: number;
  /** The figure varies by nature, so it is published however wide its range is. */
  readonly isErratic?: true;
}

export interface Ratio {
  /** The medians of each system's rounds. */
  readonly quorate: number;
  readonly other: number;
  /** The median of the rounds' ratios. */
  readonly ratio: number;
  /** Without the lowest and the highest fifth of them. */
  readonly low: number;
  readonly high: number;
}

export interface HeadlineRow extends RowName {
  /** Absent without a round. */
  readonly figures?: Ratio | undefined;
  /** Why the figures must not be published. */
  readonly refusal?: string | undefined;
}

/** Compares Quorate with the system `label`, in the case's figure number `at`. */
export function rowOf(name: RowName, taken: CaseRounds, at: number, label: string): HeadlineRow {
  const pairs = taken.rounds.map((round) => [round[QUORATE]?.[at] ?? NaN, round[label]?.[at] ?? NaN] as const);
  const figures = pairs.length === 0 ? undefined : ratioOf(pairs);
  return { ...name, figures, refusal: refusalOf(name, taken, figures) };
}

function ratioOf(pairs: readonly (readonly [number, number])[]): Ratio {
  const ratios = pairs.map(([quorate, other]) => quorate / other).sort((a, b) => a - b);
  const outliers = Math.floor(ratios.length / 5);
  return {
    quorate: median(pairs.map(([quorate]) => quorate)),
    other: median(pairs.map(([, other]) => other)),
    ratio: median(ratios),
    low: ratios[outliers] ?? NaN,
    high: ratios.at(-1 - outliers) ?? NaN,
  };
}

function refusalOf({ isErratic }: RowName, taken: CaseRounds, figures: Ratio | undefined): string | undefined {
  const { rounds, disturbances, failure } = taken;
  if (failure !== undefined) return `a round failed: ${failure}`;
  if (figures === undefined || rounds.length < ROUNDS_MIN) {
    const had = `${counted(rounds.length, 'round')} on a calm host and ${disturbances.length} on a disturbed one`;
    return `it has ${had}, and needs ${ROUNDS_MIN} calm ones`;
  }
  if (isErratic || figures.high / figures.low <= RANGE_FACTOR_MAX) return undefined;
  return `its ratio ranges from ${rangeOf(figures)}, which is more than a factor of ${RANGE_FACTOR_MAX}`;
}

const rangeOf = ({ low, high }: Ratio): string => `${low.toFixed(2)} to ${high.toFixed(2)}`;

/** What tells the rows of the same work apart. On an emulated disk, all have etcd's client. */
const settingOf = ({ client, sync_ms }: RowName) =>
  sync_ms === undefined ? { name: 'client', value: client } : { name: 'a sync', value: `${sync_ms} ms` };

export const refusalsOf = (rows: readonly HeadlineRow[]): string[] =>
  rows.flatMap((row) => {
    const { name, value } = settingOf(row);
    return row.refusal === undefined ? [] : `"${row.work}" (${name}: ${value}): ${row.refusal}`;
  });

export const NO_FIGURE = 'no reliable figure';

/** A row without figures stays, so that a reader sees what is missing. */
export function headlineTable(rows: readonly HeadlineRow[], label: string): string {
  const cells = rows.map(({ figures, ...row }) => {
    const names = [row.work, settingOf(row).value];
    if (figures === undefined) return [...names, '', '', NO_FIGURE];
    const ratio = `${figures.ratio.toFixed(2)} (${rangeOf(figures)})`;
    return [...names, inShort(figures.quorate), inShort(figures.other), ratio];
  });
  const setting = rows[0] === undefined ? '' : settingOf(rows[0]).name;
  return table(['', setting, QUORATE, label, `× ${label} (range)`], 2, cells);
}

/** The rows as they are recorded: a refused one has no figures. */
export const publishable = (rows: readonly HeadlineRow[]): HeadlineRow[] =>
  rows.map(({ figures, refusal, ...name }) => ({ ...name, ...(refusal === undefined && { figures }) }));
