/** The rows of docs/reference/limits.md for watches and the event feed. */
import { ELSEWHERE, TUNING } from './limits-format.js';

export const watchRows = {
  watch_sessions_max: [
    'watch streams at one member',
    'ResourceExhausted: `quorate: too many watch streams on this member (limit 4096); try another member`',
  ],
  watchers_per_session_max: [
    'watchers on one stream, which all watches of a TypeScript client share',
    'canceled: `quorate: too many watchers on this stream (limit 10000); open a new stream`',
  ],
  etcd_api_watchers_per_stream_max: [
    'watchers on one stream of an etcd client',
    'canceled: `quorate: too many watchers on this stream (limit 50000); open another stream`',
  ],
  watch_ranges_max: ['ranges of one watcher', 'InvalidArgument'],
  watch_window_bytes_max: ELSEWHERE,
  watch_bytes_per_second: [
    'events to a stream without `window_bytes`, after the first 16 MiB; the pieces of a long response',
    'its watchers fall behind; the next piece waits',
  ],
  watch_unsent_bytes_max: TUNING,
  watch_queued_bytes_max: TUNING,
  watch_message_bytes: TUNING,
  watch_fragment_bytes: TUNING,
  watch_slice_events: TUNING,
  watch_reads_max: TUNING,
  watch_read_bytes: TUNING,
  watch_read_revisions: TUNING,
  follow_page_bytes: TUNING,
  watch_previous_bytes_max: TUNING,
  watch_rest_each_ms: TUNING,
  watch_rest_ms_max: TUNING,
  watch_heartbeat_ms: TUNING,
  watch_heartbeats_unanswered_max: ELSEWHERE,
  leader_wait_ms: TUNING,
  leader_waiters_max: TUNING,
  watch_progress_ms: ELSEWHERE,
  watch_progress_ms_min: ['the shortest interval between progress notifications', 'the flag is refused'],
  event_feed_subject_bytes_max: ['the key in an event’s subject', 'the tokens that do not fit become one: `%long`'],
  event_feed_levels_max: ELSEWHERE,
  event_feed_prefixes_max: [
    'remembered sequence numbers; at least the more recently used half is kept',
    'a forgotten prefix’s subscribers see a gap',
  ],
  event_feed_unsent_bytes_max: [
    'bytes that wait for the NATS server, answers included',
    'events are dropped, which shows as a gap',
  ],
  event_feed_beat_ms: TUNING,
  etcd_api_revision_bytes_max: [
    'the events of one revision for one watcher',
    'canceled: `quorate: the events of revision … have more than 512 MiB; …`',
  ],
  etcd_api_revisions_held_bytes: TUNING,
  etcd_api_watch_stall_ms: [
    'how long a client may read nothing of a large revision while others wait',
    'its stream ends with Unavailable',
  ],
} as const;
