/** Metrics of `--limits-file`. All labels come from the file, so clients cannot add series. */
import { type LimitUse, shareOf } from '../../common/fields/usage.js';
import { counters, gauge, gauges, type Metric, type View } from './metric.js';

const LABELS = ['kind', 'rule', 'limit'] as const;

const byRule =
  (add: (total: number, use: LimitUse) => number) =>
  ({ stats }: View) => {
    const series = new Map<string, [Record<(typeof LABELS)[number], string>, number]>();
    for (const { kind, rule, uses } of stats?.limits?.rows() ?? []) {
      for (const use of uses.filter(({ limit }) => limit >= 0)) {
        const id = `${kind} ${use.name} ${rule}`;
        series.set(id, [{ kind, rule, limit: use.name }, add(series.get(id)?.[1] ?? 0, use)]);
      }
    }
    return series.values();
  };

export const limitMetrics: readonly Metric[] = [
  gauges(
    'quorate_limit_used_ratio',
    'The share of a limit that is used. A rule for many prefixes or users shows the fullest.',
    LABELS,
    byRule((most, use) => Math.max(most, shareOf(use))),
  ),
  counters(
    'quorate_limit_refused_total',
    'Requests that this member refused because of a limit.',
    LABELS,
    byRule((sum, { refused }) => sum + refused),
  ),
  gauge('quorate_limits_file_invalid', 'Whether the limits file is invalid, so that older rules apply.', ({ stats }) =>
    stats?.limits ? Number(stats.limits.error !== '') : null,
  ),
];
