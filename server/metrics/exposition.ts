/** A node's metrics in Prometheus's format: our own, and prom-client's process metrics. */
import { collectDefaultMetrics, type Metric as PromMetric, Registry } from 'prom-client';
import { lagMetrics, resetLags } from './event-loop-lag.js';
import { grpcMetrics } from './grpc-metrics.js';
import { queueMetrics } from './queue-metrics.js';
import { networkMetrics } from './network-metrics.js';
import type { Metric, View } from './metric.js';
import { serverMetrics } from './server-metrics.js';
import { archiveMetrics } from './archive-metrics.js';
import { backupMetrics } from './backup-metrics.js';
import { certificateMetrics } from './certificate-metrics.js';
import { storeMetrics } from './store-metrics.js';
import { limitMetrics } from './limit-metrics.js';
import { logMetrics } from './log-metrics.js';

export const allMetrics: readonly Metric[] = [
  ...serverMetrics,
  ...storeMetrics,
  ...queueMetrics,
  ...grpcMetrics,
  ...networkMetrics,
  ...backupMetrics,
  ...archiveMetrics,
  ...limitMetrics,
  ...certificateMetrics,
  ...logMetrics,
];

/** prom-client's timer for the event loop cannot be switched off, only made slow. */
const UNUSED_TIMER_MS = 86_400_000;

export interface Exposition {
  readonly contentType: string;
  text(): Promise<string>;
}

export const createExposition = (look: () => View): Exposition => expositionOf(allMetrics, look);

/** `look` is called once for each scrape. */
export function expositionOf<V>(metrics: readonly Metric<V>[], look: () => V): Exposition {
  const registry = new Registry();
  let view: V | null = null;
  for (const metric of metrics) registry.registerMetric(asMetric(metric, () => view));
  collectDefaultMetrics({ register: registry, eventLoopMonitoringPrecision: UNUSED_TIMER_MS });
  for (const metric of lagMetrics) {
    registry.removeSingleMetric(metric.name);
    registry.registerMetric(asMetric(metric, () => view));
  }
  return {
    contentType: registry.contentType,
    text: () => {
      view = look();
      const text = registry.metrics();
      // The registry has read every metric by now.
      resetLags();
      return text;
    },
  };
}

/** As much of a metric as a registry asks for: nothing is kept between two scrapes. */
function asMetric<V>({ name, help, type, read }: Metric<V>, view: () => V | null): PromMetric {
  const get = () => {
    const now = view();
    const samples = now === null ? [] : read(now);
    const values = samples.map(({ name: metricName = name, labels, value }) => ({ metricName, labels, value }));
    return Promise.resolve({ name, help, type, values, aggregator: 'sum' });
  };
  return { name, get } as unknown as PromMetric;
}
