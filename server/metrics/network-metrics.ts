/** Metrics of a node's traffic, its NATS connections and its process. */
import { hex16 } from '../../common/base/bytes.js';
import { counters, gauge, gauges, histograms, type Metric, type View, summary } from './metric.js';

/** A message arrived within an election timeout. */
function isActive({ peers, settings, now_ms }: View, member: Parameters<View['peers']['members']['get']>[0]): boolean {
  const received_ms = peers.members.get(member)?.received_ms ?? null;
  return received_ms !== null && now_ms - received_ms <= settings.election_ticks * settings.tick_ms;
}

export const networkMetrics: readonly Metric[] = [
  counters('etcd_network_peer_sent_bytes_total', 'Bytes that were sent to each member.', ['To'], function* ({ peers }) {
    for (const [member, { sent_bytes }] of peers.members) yield [{ To: hex16(member) }, sent_bytes];
  }),
  counters(
    'etcd_network_peer_received_bytes_total',
    'Bytes that were received from each member.',
    ['From'],
    function* ({ peers }) {
      for (const [member, { received_bytes }] of peers.members) yield [{ From: hex16(member) }, received_bytes];
    },
  ),
  counters(
    'etcd_network_peer_sent_failures_total',
    'Frames for each member that could not be handed to NATS.',
    ['To'],
    ({ peers }) => [...peers.members].map(([member, { unsent }]) => [{ To: hex16(member) }, unsent]),
  ),
  histograms(
    'etcd_network_peer_round_trip_time_seconds',
    'How long each member took to answer a heartbeat while this one led.',
    ['To'],
    ({ peers }) => [...peers.members].map(([member, { round_trip_s }]) => [{ To: hex16(member) }, round_trip_s]),
  ),
  gauges(
    'etcd_network_active_peers',
    'Whether a peer sent a message within an election timeout. A leader lists all peers, a follower its leader.',
    ['Local', 'Remote'],
    (view) =>
      (view.stats?.partners ?? []).map((member) => [
        { Local: hex16(view.stats?.member ?? 0n), Remote: hex16(member) },
        isActive(view, member) ? 1 : 0,
      ]),
  ),
  gauge('os_fd_used', 'File descriptors that the process has open.', ({ descriptors }) => descriptors?.used ?? null),
  gauge(
    'os_fd_limit',
    'File descriptors that the process may have open.',
    ({ descriptors }) => descriptors?.limit ?? null,
  ),
  summary(
    'quorate_event_loop_delay_seconds',
    'Event loop delay over the last 30 to 60 seconds; quantile 1 is the maximum.',
    ['quantile'],
    ({ signs }) => [
      [{ quantile: '0.5' }, signs.event_loop_delay_p50_ms / 1_000],
      [{ quantile: '0.99' }, signs.event_loop_delay_p99_ms / 1_000],
      [{ quantile: '1' }, signs.event_loop_delay_max_ms / 1_000],
    ],
  ),
  gauges(
    'quorate_nats_connected',
    'Whether a connection to NATS is up and receives its own test messages.',
    ['connection'],
    ({ links }) => links.map(({ link, connected }) => [{ connection: link }, connected ? 1 : 0]),
  ),
  counters(
    'quorate_nats_reconnects_total',
    'Times that a connection to NATS was re-established.',
    ['connection'],
    ({ links }) => links.map(({ link, reconnects }) => [{ connection: link }, reconnects]),
  ),
  counters(
    'quorate_nats_slow_consumers_total',
    'Times that NATS probably disconnected this node as a slow consumer.',
    ['connection'],
    ({ links }) => links.map(({ link, slow_consumers }) => [{ connection: link }, slow_consumers]),
  ),
];
