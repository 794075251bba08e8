/** The metric of certificates, for nodes and replicas. */
import { gauges, type Metric, type View } from './metric.js';

export const certificateMetrics: readonly Metric<Pick<View, 'certificates'>>[] = [
  gauges(
    'quorate_certificate_expiry_timestamp_seconds',
    'When a certificate expires, in Unix time. The source is its flag, or nats-server for one that NATS shows.',
    ['source', 'location', 'subject'],
    ({ certificates = [] }) => certificates.map(({ end_ms, ...labels }) => [labels, end_ms / 1_000]),
  ),
];
