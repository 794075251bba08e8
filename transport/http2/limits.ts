/** The bounds of the HTTP/2 server. docs/reference/limits.md says what happens at each. */

const KiB = 1024;
const MiB = 1024 * KiB;

/** A bound with `total` in its name is for all connections together. */
export const http2Limits = {
  connections_max: 10_000,
  handshakes_per_turn: 8,
  handshake_ms: 20_000,
  read_slice_ms: 1,
  read_total_ms: 24,
  aborts_per_turn: 64,
  streams_max: 65_536,
  calls_max: 16_384,
  control_frames_max: 1_000,
  header_list_bytes_max: 64 * KiB,
  header_frames_max: 32,
  header_ms: 10_000,
  response_header_bytes_max: 4 * KiB,
  head_bytes_max: 128 * MiB,
  head_total_bytes_max: 512 * MiB,
  granted_bytes_max: 16 * MiB,
  unfinished_bytes_max: 64 * MiB,
  unfinished_total_bytes_max: 256 * MiB,
  write_bytes_max: 256 * KiB,
  unsent_stream_bytes_max: 256 * KiB,
  unsent_bytes_max: 16 * MiB,
  unsent_total_bytes_max: 512 * MiB,
  stall_ms: 60_000,
  idle_ms: 2 * 3_600_000,
  ping_ms: 20_000,
  shutdown_ping_ms: 1_000,
  linger_ms: 1_000,
  sweep_ms: 2_000,
};

export type Http2Limits = Readonly<typeof http2Limits>;
