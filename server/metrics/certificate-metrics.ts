/** The metrics of certificates, for nodes and replicas. */
import type { WatchedCertificate } from '../tls/expiry-watch.js';
import { gauges, type Metric, type View } from './metric.js';

const LABELS = ['source', 'location', 'subject'] as const;
const labelsOf = ({ source, location, subject }: WatchedCertificate) => ({ source, location, subject });

export const certificateMetrics: readonly Metric<Pick<View, 'certificates'>>[] = [
  gauges(
    'quorate_certificate_expiry_timestamp_seconds',
    'When a certificate expires, in Unix time. The source is its flag, or nats-server for one that NATS shows.',
    LABELS,
    ({ certificates = [] }) => certificates.map((each) => [labelsOf(each), each.end_ms / 1_000]),
  ),
  gauges(
    'quorate_certificate_lifetime_seconds',
    'How long a certificate is valid in all.',
    LABELS,
    ({ certificates = [] }) => certificates.map((each) => [labelsOf(each), each.lifetime_ms / 1_000]),
  ),
];
