/** Encodes events for etcd's Watch service, once for all watchers of a server that receive them. */
import { grouped } from '../../../common/api/sizes.js';
import type { WatchEvent } from '../../../common/api/watch-types.js';
import { writePair } from './kv-responses.js';
import { encodeMessage, type Message, messageType } from '../schema.js';

const DELETE = 1;
/** How much of a large revision is written to a stream in one turn of the event loop. */
const CHUNK_BYTES = 256 * 1024;

/** Each event encoded as a protobuf field. A response is its other fields followed by these. */
const written = new WeakMap<WatchEvent, Uint8Array>();
const together = new WeakMap<readonly WatchEvent[], readonly Uint8Array[]>();

/** One response. `items` are its encoded events. */
export interface EncodedResponse {
  readonly head: Message;
  readonly items: readonly Uint8Array[];
}

/** Encodes the events in chunks of at most `bytes_max`, unless a single one is larger. */
export function writeChunks(events: readonly WatchEvent[], bytes_max: number): readonly Uint8Array[] {
  if (events.length === 1) return [writeOne(events[0] as WatchEvent)];
  return together.getOrInsertComputed(events, () => {
    const groups = grouped(events.map(writeOne), ({ length }) => length, Math.min(bytes_max, CHUNK_BYTES));
    return groups.map((group) => (group.length === 1 ? (group[0] as Uint8Array) : Buffer.concat(group)));
  });
}

/** The responses that carry the chunks, each of at most `bytes_max`. All but the last are marked as fragments. */
export function responsesOf(head: Message, chunks: readonly Uint8Array[], bytes_max: number): EncodedResponse[] {
  const groups = grouped(chunks, ({ length }) => length, bytes_max);
  return groups.map((items, at) => ({ head: at < groups.length - 1 ? { ...head, fragment: true } : head, items }));
}

export const encodeResponse = (fields: Message, events?: Uint8Array): Uint8Array =>
  encodeMessage(messageType('etcdserverpb.WatchResponse'), fields, events);

function writeOne(event: WatchEvent): Uint8Array {
  return written.getOrInsertComputed(event, () => encodeResponse({ events: [eventMessage(event)] }));
}

const eventMessage = ({ event, prev_kv }: WatchEvent): Message => ({
  type: event.type === 'delete' ? DELETE : undefined,
  kv: writePair(event.kv),
  prev_kv: prev_kv === null ? undefined : writePair(prev_kv),
});
