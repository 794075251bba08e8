/** Reads figures from the text of the API server's /metrics. */

/** Sums a metric over the series whose labels contain `label`. */
export const total = (metrics: string, name: string, label = ''): number =>
  metrics
    .split('\n')
    .filter((line) => line.startsWith(`${name}{`) && line.includes(label))
    .reduce((sum, line) => sum + Number(line.split(' ').at(-1)), 0);

/** The API server's requests to the store. */
export function storeRequests(metrics: string): { requests: number; request_mean_ms: number } {
  const requests = total(metrics, 'etcd_request_duration_seconds_count');
  return { requests, request_mean_ms: (1_000 * total(metrics, 'etcd_request_duration_seconds_sum')) / requests };
}
