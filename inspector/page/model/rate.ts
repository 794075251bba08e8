/** A rate that decays while nothing is counted. */

export interface Rate {
  /** The rate at `at_ms`, when it was last updated. `rateAt` gives it for a later time. */
  readonly per_second: number;
  readonly at_ms: number;
}

/** Rates are averaged over about this long. With a shorter time they would change too fast to read. */
const rate_over_s = 1.5;

export const rateAt = ({ per_second, at_ms }: Rate, now_ms: number): number =>
  per_second * Math.exp(-Math.max(0, now_ms - at_ms) / (rate_over_s * 1000));

export const added = (before: Rate | undefined, count: number, at_ms: number): Rate => ({
  per_second: (before === undefined ? 0 : rateAt(before, at_ms)) + count / rate_over_s,
  at_ms,
});
