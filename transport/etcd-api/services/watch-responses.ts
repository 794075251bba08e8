/** Encodes events for etcd's Watch service, once for all watchers of a server that receive them. */
import type { WatchEvent } from '../../../machines/common/watch-types.js';
import { writePair } from './kv-responses.js';
import { encodeMessage } from '../protobuf-writer.js';
import { type Message, messageType } from '../schema.js';

const DELETE = 1;

/** Each event encoded as a protobuf field. A response is its other fields followed by these. */
const written = new WeakMap<WatchEvent, Uint8Array>();
const together = new WeakMap<readonly WatchEvent[], Uint8Array>();

/**
 * The responses that carry `events`, each of at most `bytes_max` unless a single event is larger. All but the last are
 * marked as fragments.
 */
export function writeEvents(
  header: Message,
  watch_id: number,
  events: readonly WatchEvent[],
  bytes_max: number,
): readonly Uint8Array[] {
  const all = writeAll(events);
  if (all.length <= bytes_max) return [encode({ header, watch_id }, all)];
  const parts: Uint8Array[][] = [[]];
  let bytes = 0;
  for (const event of events) {
    const one = writeOne(event);
    if (bytes > 0 && bytes + one.length > bytes_max) {
      parts.push([]);
      bytes = 0;
    }
    parts.at(-1)?.push(one);
    bytes += one.length;
  }
  return parts.map((part, at) =>
    encode(at === parts.length - 1 ? { header, watch_id } : { header, watch_id, fragment: true }, Buffer.concat(part)),
  );
}

const encode = (fields: Message, events?: Uint8Array): Uint8Array =>
  encodeMessage(messageType('etcdserverpb.WatchResponse'), fields, events);

function writeAll(events: readonly WatchEvent[]): Uint8Array {
  if (events.length === 1) return writeOne(events[0] as WatchEvent);
  const known = together.get(events);
  if (known !== undefined) return known;
  const made = Buffer.concat(events.map(writeOne));
  together.set(events, made);
  return made;
}

function writeOne(event: WatchEvent): Uint8Array {
  const known = written.get(event);
  if (known !== undefined) return known;
  const made = encode({ events: [eventMessage(event)] });
  written.set(event, made);
  return made;
}

const eventMessage = ({ event, prev_kv }: WatchEvent): Message => ({
  type: event.type === 'delete' ? DELETE : undefined,
  kv: writePair(event.kv),
  prev_kv: prev_kv === null ? undefined : writePair(prev_kv),
});
