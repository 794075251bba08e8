/** A rate that fades while nothing comes. */

export interface Rate {
  /** When it was counted last; `rateAt` says what it is later. */
  readonly per_second: number;
  readonly at_ms: number;
}

/** Rates are averaged over about this long; a faster one would be unreadable. */
const rate_over_s = 1.5;

export const rateAt = ({ per_second, at_ms }: Rate, now_ms: number): number =>
  per_second * Math.exp(-Math.max(0, now_ms - at_ms) / (rate_over_s * 1000));

export const added = (before: Rate | undefined, count: number, at_ms: number): Rate => ({
  per_second: (before === undefined ? 0 : rateAt(before, at_ms)) + count / rate_over_s,
  at_ms,
});
