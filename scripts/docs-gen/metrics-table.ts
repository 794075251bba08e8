/** The metrics as a table for docs/reference/metrics.md. */
import { allMetrics } from '../../server/metrics/exposition.js';

export function metricTable(): string {
  const rows = allMetrics.map(({ name, type, labels, help }) => {
    const shown = labels.map((label) => `\`${label}\``).join(', ');
    const kind = labels.length > 0 ? `${type} by ${shown}` : type;
    return `| \`${name}\` | ${kind} | ${help} |`;
  });
  return ['| name | type and labels | meaning |', '|---|---|---|', ...rows].join('\n');
}
