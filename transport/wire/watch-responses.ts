/**
 * Encodes and decodes the messages of a watch stream. An event is encoded once per encoding, for all watchers.
 *
 * A *message* is what a member sends at a time. It holds *responses*, each with events and the ids of the watchers that
 * they are for.
 */
import { concatBytes } from '../../common/base/bytes.js';
import { badRequest } from '../../common/api/errors.js';
import type { Fields, Value } from '../../common/decoding/msgpack-decode.js';
import type { WatchEvent, WatchMessage, WatchResponse } from '../../common/api/watch-types.js';
import { isMap, readFlag, readInteger, readList, readMap, readText } from '../../common/decoding/read-fields.js';
import { withoutDefaults } from '../../common/fields/kv-request-codec.js';
import { readEvent, writeEvent } from '../../common/fields/watch-fields.js';
import type { Position } from '../../common/operations/timeline.js';
import type { Encoder } from './encoders/encoder.js';
import { readError } from './responses.js';
import { readHeader, writeHeader } from './response-header.js';
import { encoders, type Encoding, parseAnswer, print } from './values.js';

/* ---- writing --------------------------------------------------------------------------------------------------- */

/** The fields of a response, except for its events. */
const frameOf = ({ events: _events, asked_id, store_revision, ...rest }: WatchResponse): Fields =>
  asked_id === 0 && store_revision === 0 ? rest : { ...rest, ...withoutDefaults({ asked_id, store_revision }) };

const headOf = ({ header, number, heartbeat, ended }: WatchMessage): Fields => ({
  header: writeHeader(header),
  number,
  ...(heartbeat === null ? {} : { heartbeat }),
  ...(ended === '' ? {} : { ended }),
});

export function encodeWatchMessage(message: WatchMessage, encoding: Encoding): Uint8Array {
  // These come first, because they use the encoder too.
  const responses = message.responses.map((response) => ({
    frame: frameOf(response),
    events: response.events.map((event) => encodedOnce(event, encoding)),
  }));
  const encoder = encoders[encoding];
  encoder.clear();
  encoder.write({ ...headOf(message), responses: [] });
  fillLastList(encoder, responses, ({ frame, events }) => {
    encoder.write({ ...frame, events: [] });
    fillLastList(encoder, events, (bytes) => encoder.append(bytes));
  });
  return encoder.take().slice();
}

/** Puts items into the empty list that ends the map which the encoder has just written. */
function fillLastList<Item>(encoder: Encoder, items: readonly Item[], write: (item: Item) => void): void {
  encoder.reopenList(items.length);
  for (const [position, item] of items.entries()) {
    encoder.beginItem?.(position);
    write(item);
  }
  encoder.endList?.();
  encoder.endMap?.();
}

const encodedEvents = { json: new WeakMap<WatchEvent, Uint8Array>(), msgpack: new WeakMap<WatchEvent, Uint8Array>() };

const encodedOnce = (event: WatchEvent, encoding: Encoding): Uint8Array =>
  encodedEvents[encoding].getOrInsertComputed(event, () => print(writeEvent(event), encoding));

/** Encodes a message with one response, whose events come part by part. */
export class LongMessage {
  bytes = 0;
  private count = 0;
  private readonly parts: Uint8Array[] = [];

  constructor(private readonly encoding: Encoding) {}

  add(events: readonly WatchEvent[]): void {
    if (events.length === 0) return;
    const encoder = encoders[this.encoding];
    encoder.clear();
    for (const event of events) {
      encoder.beginItem?.(this.count);
      encoder.write(writeEvent(event));
      this.count++;
    }
    this.bytes += encoder.length;
    this.parts.push(encoder.take().slice());
  }

  /** The bytes of the message, in parts. Its own list of events is empty, and comes last in either encoding. */
  finish(message: WatchMessage): readonly Uint8Array[] {
    const empty = encodeWatchMessage(message, this.encoding);
    if (this.encoding === 'json') return [empty.subarray(0, -JSON_END), ...this.parts, empty.subarray(-JSON_END)];
    const { msgpack } = encoders;
    msgpack.clear();
    msgpack.beginList(this.count);
    return [concatBytes([empty.subarray(0, -1), msgpack.take()]), ...this.parts];
  }
}

/** Closes the events, the response, the responses and the message. */
const JSON_END = ']}]}'.length;

/* ---- reading --------------------------------------------------------------------------------------------------- */

/** Throws the error that the node sent, or InvalidArgument if the message is malformed. */
export function decodeWatchMessage(body: Uint8Array): WatchMessage {
  const message = readMap('watch', parseAnswer('watch: message', body));
  if (isMap(message['error'])) throw readError(message['error']);
  const heartbeat = message['heartbeat'];
  return {
    header: readHeader(message['header'], null),
    number: readInteger('watch', message, 'number'),
    responses: readList('watch', message, 'responses').map(readResponse),
    heartbeat: isMap(heartbeat) ? readHeartbeat(heartbeat) : null,
    ended: readText('watch', message, 'ended'),
  };
}

const readHeartbeat = (fields: Fields): WatchMessage['heartbeat'] => ({
  leader: readFlag('watch', fields, 'leader'),
  behind: readNumbers(fields, 'behind'),
  ...('positions' in fields && { positions: readList('watch', fields, 'positions').map(readPosition) }),
});

function readPosition(value: Value): Position {
  const fields = readMap('watch', value);
  return { timeline: readInteger('watch', fields, 'timeline'), revision: readInteger('watch', fields, 'revision') };
}

const readNumbers = (fields: Fields, name: string): number[] =>
  readList('watch', fields, name).map((value) => {
    if (typeof value === 'number') return value;
    throw badRequest(`watch: field "${name}" must contain only numbers`);
  });

function readResponse(value: Value): WatchResponse {
  const fields = readMap('watch response', value);
  return {
    watch_ids: readNumbers(fields, 'watch_ids'),
    revision: readInteger('watch', fields, 'revision'),
    store_revision: readInteger('watch', fields, 'store_revision'),
    created: readFlag('watch', fields, 'created'),
    canceled: readFlag('watch', fields, 'canceled'),
    compact_revision: readInteger('watch', fields, 'compact_revision'),
    cancel_reason: readText('watch', fields, 'cancel_reason'),
    asked_id: readInteger('watch', fields, 'asked_id'),
    fragment: readFlag('watch', fields, 'fragment'),
    initial: readFlag('watch', fields, 'initial'),
    more: readFlag('watch', fields, 'more'),
    events: readList('watch', fields, 'events').map(readEvent),
  };
}
