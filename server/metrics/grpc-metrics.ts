/** Metrics of the gRPC calls of etcd's clients. */
import type { MethodMeters } from '../../transport/grpc/metrics.js';
import { Status } from '../../transport/grpc/status.js';
import { counter, counters, histograms, type Metric, type View } from './metric.js';

type GrpcMetric = Metric<Pick<View, 'grpc'>>;

const LABELS = ['grpc_method', 'grpc_service', 'grpc_type'] as const;
const TYPES = { unary: 'unary', serverStream: 'server_stream', bidiStream: 'bidi_stream' };

function labelsOf({ path, kind }: MethodMeters) {
  const [, grpc_service = '', grpc_method = ''] = path.split('/');
  return { grpc_method, grpc_service, grpc_type: TYPES[kind] };
}

const byMethod = (name: string, help: string, field: 'started' | 'received' | 'sent'): GrpcMetric =>
  counters(name, help, LABELS, ({ grpc }) => grpc.map((method) => [labelsOf(method), method[field]]));

const total = (name: string, help: string, field: 'received_bytes' | 'sent_bytes'): GrpcMetric =>
  counter(name, help, ({ grpc }) => grpc.reduce((sum, method) => sum + method[field], 0));

/** A wait for another client would set off etcd's alert about slow requests. */
const isTimed = ({ kind, path, started }: MethodMeters): boolean =>
  kind === 'unary' && started > 0 && !/\/(Lock|Campaign)$/.test(path);

export const grpcMetrics: readonly GrpcMetric[] = [
  byMethod('grpc_server_started_total', 'gRPC calls that have begun.', 'started'),
  // With zeros, because Prometheus sees no increase in the first value of a series.
  counters('grpc_server_handled_total', 'gRPC calls that have ended.', ['grpc_code', ...LABELS], function* ({ grpc }) {
    for (const method of grpc) {
      const labels = labelsOf(method);
      for (const [grpc_code, code] of Object.entries(Status))
        yield [{ grpc_code, ...labels }, method.handled[code] ?? 0];
    }
  }),
  histograms(
    'grpc_server_handling_seconds',
    'How long unary gRPC calls took, except Lock and Campaign.',
    LABELS,
    ({ grpc }) => grpc.filter(isTimed).map((method) => [labelsOf(method), method.took_s]),
  ),
  byMethod('grpc_server_msg_received_total', 'Messages from gRPC clients.', 'received'),
  byMethod('grpc_server_msg_sent_total', 'Messages to gRPC clients.', 'sent'),
  total('etcd_network_client_grpc_received_bytes_total', 'Bytes of the messages from gRPC clients.', 'received_bytes'),
  total('etcd_network_client_grpc_sent_bytes_total', 'Bytes of the messages to gRPC clients.', 'sent_bytes'),
];
