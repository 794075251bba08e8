/** How a metric is declared: its name, its help text, and how its value is read at a scrape. */
import type { NodeStats } from '../../actors/shared/views/status.js';
import type { Counts, NodeSettings } from '../../actors/shared/ports.js';
import type { Buckets } from '../../common/base/histogram.js';
import type { VitalSigns } from '../../common/operations/status.js';
import type { QueueStatus } from '../../common/overload/request-queue.js';
import type { MethodMeters } from '../../transport/grpc/metrics.js';
import type { ClientApiMeters } from '../../transport/ports/client-api.js';
import type { LinkMeters, PeerMeters } from '../../transport/ports/peers.js';
import type { WatchedCertificate } from '../tls/expiry-watch.js';
import type { HealthCounts } from './health.js';

/** A snapshot of everything that metrics read. */
export interface View {
  readonly settings: NodeSettings;
  /** Null while the node is in no cluster. */
  readonly stats: NodeStats | null;
  readonly counts: Counts;
  readonly signs: VitalSigns;
  readonly clientApi: Pick<ClientApiMeters, 'served' | 'streams_opened' | 'misdirected'>;
  readonly queue: QueueStatus;
  readonly grpc: readonly MethodMeters[];
  readonly peers: Pick<PeerMeters, 'members' | 'heartbeats_unsent'>;
  readonly links: readonly LinkMeters[];
  readonly log_written_bytes: number;
  readonly health: HealthCounts;
  readonly certificates?: readonly WatchedCertificate[];
  /** Null if the system does not provide them. */
  readonly descriptors: { readonly used: number; readonly limit: number } | null;
  /** By the clock of the node. */
  readonly now_ms: number;
}

export interface Sample {
  /** Set only for a histogram's parts, whose names differ from the metric's. */
  readonly name?: string;
  readonly labels: Readonly<Record<string, string | number>>;
  readonly value: number;
}

export interface Metric<V = View> {
  readonly name: string;
  readonly type: 'counter' | 'gauge' | 'histogram' | 'summary';
  readonly help: string;
  readonly labels: readonly string[];
  readonly read: (view: V) => readonly Sample[];
}

/** Null: there is no value at the moment. */
type Read<V = View> = (view: V) => number | null;

const single =
  (type: 'counter' | 'gauge') =>
  <V = View>(name: string, help: string, read: Read<V>): Metric<V> => ({
    name,
    type,
    help,
    labels: [],
    read: (view) => {
      const value = read(view);
      return value === null ? [] : [{ labels: {}, value }];
    },
  });
export const counter = single('counter');
export const gauge = single('gauge');

type Labels<L extends string> = Readonly<Record<L, string>>;

const several =
  (type: Exclude<Metric['type'], 'histogram'>) =>
  <L extends string, V = View>(
    name: string,
    help: string,
    labels: readonly L[],
    read: (view: V) => Iterable<readonly [labels: Labels<L>, value: number]>,
  ): Metric<V> => ({
    name,
    type,
    help,
    labels,
    read: (view) => Array.from(read(view), ([given, value]) => ({ labels: given, value })),
  });
export const counters = several('counter');
export const gauges = several('gauge');
/** Prometheus reserves the label `quantile` for this type. */
export const summary = several('summary');

export const histograms = <L extends string, V = View>(
  name: string,
  help: string,
  labels: readonly L[],
  read: (view: V) => Iterable<readonly [labels: Labels<L>, buckets: Buckets]>,
): Metric<V> => ({
  name,
  type: 'histogram',
  help,
  labels,
  read: (view) => [...read(view)].flatMap(([given, buckets]) => samplesOf(name, given, buckets)),
});

export const histogram = (name: string, help: string, read: (view: View) => Buckets): Metric =>
  histograms(name, help, [], (view) => [[{}, read(view)]]);

/** Prometheus buckets are cumulative. */
function samplesOf(name: string, labels: Readonly<Record<string, string>>, { first, counts, sum }: Buckets): Sample[] {
  let below = 0;
  const samples: Sample[] = counts.map((count, at) => {
    below += count;
    const le = at === counts.length - 1 ? '+Inf' : first * 2 ** at;
    return { name: `${name}_bucket`, labels: { ...labels, le }, value: below };
  });
  samples.push({ name: `${name}_sum`, labels, value: sum }, { name: `${name}_count`, labels, value: below });
  return samples;
}

/** A value that exists only while the node is a member of a cluster. */
export const fact =
  (read: (stats: NodeStats) => number): Read =>
  ({ stats }) =>
    stats === null ? null : read(stats);
