/** The rows of docs/LIMITS.md for watches and the event feed. */

export const watchRows = {
  watch_sessions_max: {
    bounds: 'streams of watches at one member',
    then: 'ResourceExhausted: `quorate: 4096 streams of watches hang on this member already; ask another one`',
  },
  watchers_per_session_max: {
    bounds: 'watchers on one stream; our client has one for all its watches',
    then: 'canceled: `quorate: 10000 watchers hang on this stream already; open another one`',
  },
  etcd_api_watchers_per_stream_max: {
    bounds: 'watchers on one stream of an etcd client',
    then: 'canceled: `quorate: 50000 watchers are on this stream; at most so many are: open another`',
  },
  watch_ranges_max: { bounds: 'ranges of one watcher', then: 'InvalidArgument' },
  watch_window_bytes_max: {
    bounds: 'bytes to a stream that its client has not acknowledged (one message is always sent)',
    then: 'its watchers lag: only the revision is kept from which each goes on',
  },
  watch_bytes_per_second: {
    bounds: 'events to a stream without `window_bytes`, after the first 16 MiB; the pieces of a long response',
    then: 'its watchers lag; the next piece waits',
  },
  watch_unsent_bytes_max: { bounds: 'what waits for the NATS server when events are due', then: 'the watchers lag' },
  watch_message_bytes: { bounds: 'keys and values in one message to a stream', then: 'the next message' },
  watch_fragment_bytes: { bounds: 'the same, of a revision for a watcher that takes fragments', then: 'a fragment' },
  watch_slice_events: { bounds: 'events in a fragment, and in a turn of the event loop', then: 'the rest later' },
  watch_reads_max: { bounds: 'watchers that catch up from the store at the same time', then: 'the others wait' },
  watch_read_bytes: {
    bounds: 'keys and values that one of them reads at once, and one `watch.history` or `kv.history`',
    then: 'the rest later',
  },
  watch_read_revisions: { bounds: 'the same in revisions', then: 'the rest later' },
  watch_previous_bytes_max: {
    bounds: 'events that wait for the pairs as they were before',
    then: 'their watchers catch up from the store',
  },
  watch_rest_each_ms: { bounds: 'how long events wait for each watcher that received the last ones', then: '' },
  watch_rest_ms_max: { bounds: 'the same for all of them', then: 'they leave together' },
  watch_heartbeat_ms: { bounds: 'between two heartbeats to a stream', then: '' },
  watch_heartbeats_unanswered_max: {
    bounds: 'heartbeats in a row without an answer, from a client that answers each, as ours does',
    then: 'the stream ends; a client that lives opens another',
  },
  watch_progress_ms: {
    bounds: 'idle time before a progress notification, for a watcher that asked for them',
    then: '',
    flag: '--watch-progress-notify-interval',
  },
  watch_progress_ms_min: { bounds: 'the minimum of that interval', then: 'the flag is refused' },
  event_feed_subject_bytes_max: {
    bounds: 'a key in the subject of its event',
    then: 'the first token that does not fit, and all after it, are one token: `%long`',
  },
  event_feed_levels_max: {
    bounds: 'prefixes above one key that have a running number',
    then: 'prefixes of more tokens have none',
  },
  event_feed_prefixes_max: {
    bounds: 'prefixes whose running numbers are remembered (half of them at least, those that had an event last)',
    then: 'one that was forgotten goes on above all that were, which its followers see as a gap',
  },
  event_feed_unsent_bytes_max: {
    bounds: 'what waits for the NATS server, answers among it, while the event feed adds to it',
    then: 'events are left out, which shows as a gap',
  },
  event_feed_beat_ms: { bounds: 'between two heartbeats of the event feed', then: '' },
  etcd_api_revision_bytes_max: {
    bounds: 'the events of one revision for one watcher',
    then: 'canceled: `quorate: the events of revision … have more than 512 MiB; …`',
  },
  etcd_api_revisions_held_bytes: {
    bounds: 'large revisions that a server holds for its watchers, beside the one that is arriving',
    then: 'its watchers wait',
  },
  etcd_api_watch_stall_ms: {
    bounds: 'how long a client reads nothing of a large revision while others wait',
    then: 'its stream ends with Unavailable',
  },
};
