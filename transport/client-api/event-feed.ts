/** Encodes and publishes the event feed, for the NATS and the memory adapter alike. */
import { limits } from '../../common/limits.js';
import { writeEvent } from '../../common/fields/watch-fields.js';
import { pairBytes } from '../../common/api/sizes.js';
import type { EventFeed, FeedBeat, FeedEvent } from '../ports/client-api.js';
import { beatSubject, eventSubject } from '../subjects.js';
import { messageBytes } from '../wire/codec.js';
import { print } from '../wire/values.js';

/** As much of a connection as the feed needs. */
export interface FeedLink {
  /** The largest message that can be sent now. */
  readonly max_payload: number;
  /** Bytes that were sent and have not passed the server. */
  readonly unsent_bytes: number;
  readonly interruptions: number;
  publish(subject: string, body: Uint8Array): boolean;
}

/** `takesSubject`: whether the server takes a subject of that length. */
export const createFeed = (cluster_name: string, link: FeedLink, takesSubject = (_: string) => true): EventFeed => ({
  send: (event) => {
    if (link.unsent_bytes > limits.event_feed_unsent_bytes_max) return false;
    const subject = eventSubject(cluster_name, event.tokens);
    if (!takesSubject(subject)) return false;
    const bytes_max = messageBytes(link.max_payload);
    const body = pairBytes(event.event.kv) > bytes_max ? null : encodeFeedEvent(event, 'whole');
    return link.publish(
      subject,
      body !== null && body.length <= bytes_max ? body : encodeFeedEvent(event, 'truncated'),
    );
  },
  beat: (beat) => link.publish(beatSubject(cluster_name), encodeBeat(beat)),
  get interruptions() {
    return link.interruptions;
  },
});

/** A truncated event keeps its type and position, and loses its key-value pair. */
function encodeFeedEvent({ event, term, revision, sub, numbers }: FeedEvent, how: 'whole' | 'truncated'): Uint8Array {
  const { prev_kv: _never, ...fields } = writeEvent({ event, prev_kv: null });
  const position = { term, revision, sub, numbers };
  return print(
    how === 'whole' ? { ...position, ...fields } : { ...position, type: event.type, truncated: true },
    'json',
  );
}

const encodeBeat = ({ term, revision, unsent_revision }: FeedBeat): Uint8Array =>
  print({ term, revision, unsent_revision }, 'json');
