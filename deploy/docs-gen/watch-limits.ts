/** The rows of docs/LIMITS.md for watches and the event feed. */

export const watchRows = {
  watch_sessions_max: {
    bounds: 'watch streams at one member',
    then: 'ResourceExhausted: `quorate: 4096 streams of watches hang on this member already; ask another one`',
  },
  watchers_per_session_max: {
    bounds: 'watchers on one stream, which all watches of a TypeScript client share',
    then: 'canceled: `quorate: 10000 watchers hang on this stream already; open another one`',
  },
  etcd_api_watchers_per_stream_max: {
    bounds: 'watchers on one stream of an etcd client',
    then: 'canceled: `quorate: 50000 watchers are on this stream; at most so many are: open another`',
  },
  watch_ranges_max: { bounds: 'ranges of one watcher', then: 'InvalidArgument' },
  watch_window_bytes_max: {
    bounds: 'unacknowledged bytes on a stream; one message always fits',
    then: 'its watchers fall behind, and later catch up from the store',
  },
  watch_bytes_per_second: {
    bounds: 'events to a stream without `window_bytes`, after the first 16 MiB; the pieces of a long response',
    then: 'its watchers fall behind; the next piece waits',
  },
  watch_unsent_bytes_max: {
    bounds: 'bytes that wait for the NATS server when events are due',
    then: 'the watchers fall behind',
  },
  watch_message_bytes: { bounds: 'keys and values in one message to a stream', then: 'the rest go in the next' },
  watch_fragment_bytes: { bounds: 'keys and values in one fragment of a revision', then: 'the rest go in the next' },
  watch_slice_events: {
    bounds: 'events in a fragment, and in a turn of the event loop',
    then: 'the rest follow later',
  },
  watch_reads_max: { bounds: 'watchers that catch up from the store at the same time', then: 'the others wait' },
  watch_read_bytes: {
    bounds: 'keys and values in one such read, or in one `watch.history` or `kv.history`',
    then: 'the rest follow later',
  },
  watch_read_revisions: { bounds: 'revisions in one such read', then: 'the rest follow later' },
  watch_previous_bytes_max: {
    bounds: 'events that wait for their previous pairs',
    then: 'their watchers catch up from the store',
  },
  watch_rest_each_ms: { bounds: 'the pause after a delivery, for each watcher that received it', then: '' },
  watch_rest_ms_max: { bounds: 'that pause in all', then: 'the gathered events are sent' },
  watch_heartbeat_ms: { bounds: 'the time between a stream’s heartbeats', then: '' },
  watch_heartbeats_unanswered_max: {
    bounds: 'unanswered heartbeats in a row, if the client has promised to answer them',
    then: 'the stream ends; a live client opens another',
  },
  watch_progress_ms: {
    bounds: 'idle time before a progress notification, for a watcher that requested them',
    then: '',
    flag: '--watch-progress-notify-interval',
  },
  watch_progress_ms_min: { bounds: 'the minimum of that interval', then: 'the flag is refused' },
  event_feed_subject_bytes_max: {
    bounds: 'the key in an event’s subject',
    then: 'the tokens that do not fit become one: `%long`',
  },
  event_feed_levels_max: {
    bounds: 'prefixes of one key that have a sequence number',
    then: 'longer prefixes have none',
  },
  event_feed_prefixes_max: {
    bounds: 'remembered sequence numbers; at least the more recently used half is kept',
    then: 'a forgotten prefix’s subscribers see a gap',
  },
  event_feed_unsent_bytes_max: {
    bounds: 'bytes that wait for the NATS server, answers included',
    then: 'events are dropped, which shows as a gap',
  },
  event_feed_beat_ms: { bounds: 'the time between the feed’s heartbeats', then: '' },
  etcd_api_revision_bytes_max: {
    bounds: 'the events of one revision for one watcher',
    then: 'canceled: `quorate: the events of revision … have more than 512 MiB; …`',
  },
  etcd_api_revisions_held_bytes: {
    bounds: 'large revisions that a server holds for its watchers, besides the one that is arriving',
    then: 'its watchers wait',
  },
  etcd_api_watch_stall_ms: {
    bounds: 'how long a client may read nothing of a large revision while others wait',
    then: 'its stream ends with Unavailable',
  },
};
