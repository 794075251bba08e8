/** The metrics as a table for docs/reference/metrics.md. */
import { allMetrics } from '../../server/metrics/exposition.js';

export function metricTable(): string {
  const rows = allMetrics.map(({ name, type, labels, help }) => {
    const shown = labels.map((label) => `\`${label}\``).join(', ');
    return `| \`${name}\` | ${type} | ${shown} | ${help} |`;
  });
  return ['| name | type | labels | meaning |', '|---|---|---|---|', ...rows].join('\n');
}
