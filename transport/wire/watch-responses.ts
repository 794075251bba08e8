/** Encodes and decodes the messages of a watch stream. An event is encoded once per encoding, for all watchers. */
import { concatBytes, fromText } from '../../common/base/bytes.js';
import { badRequest } from '../../common/api/errors.js';
import type { Fields, Value } from '../../common/decoding/msgpack-decode.js';
import type { WatchEvent, WatchMessage, WatchResponse } from '../../common/api/watch-types.js';
import { isMap, readFlag, readInteger, readList, readMap, readText } from '../../common/decoding/read-fields.js';
import { withoutDefaults } from '../../common/fields/kv-request-codec.js';
import { readEvent, writeEvent } from '../../common/fields/watch-fields.js';
import type { Position } from '../../common/operations/timeline.js';
import { pack, packListHead } from './msgpack-encode.js';
import { readError } from './responses.js';
import { readHeader, writeHeader } from './response-header.js';
import { type Encoding, parseAnswer, printText } from './values.js';

/* ---- writing --------------------------------------------------------------------------------------------------- */

/** The fields of a response other than its events. */
const frameOf = ({ events: _events, asked_id, store_revision, ...rest }: WatchResponse): Fields =>
  asked_id === 0 && store_revision === 0 ? rest : { ...rest, ...withoutDefaults({ asked_id, store_revision }) };

const headOf = ({ header, number, heartbeat, ended }: WatchMessage): Fields => ({
  header: writeHeader(header),
  number,
  ...(heartbeat === null ? {} : { heartbeat }),
  ...(ended === '' ? {} : { ended }),
});

export const encodeWatchMessage = (message: WatchMessage, encoding: Encoding): Uint8Array =>
  encoding === 'json' ? fromText(messageText(message)) : packMessage(message);

const texts = new WeakMap<WatchEvent, string>();

function textOf(event: WatchEvent): string {
  const known = texts.get(event);
  if (known !== undefined) return known;
  const text = printText(writeEvent(event));
  texts.set(event, text);
  return text;
}

function messageText(message: WatchMessage): string {
  const responses = message.responses.map((response) =>
    extended(printText(frameOf(response)), `"events":[${response.events.map(textOf).join(',')}]`),
  );
  return extended(printText(headOf(message)), `"responses":[${responses.join(',')}]`);
}

/** The text of a map with one more field. */
const extended = (map: string, field: string): string => `${map.slice(0, -1)},${field}}`;

const packed = new WeakMap<WatchEvent, Uint8Array>();

function packedEvent(event: WatchEvent): Uint8Array {
  const known = packed.get(event);
  if (known !== undefined) return known;
  const bytes = pack(writeEvent(event));
  packed.set(event, bytes);
  return bytes;
}

const EVENTS = pack('events');
const RESPONSES = pack('responses');

function packMessage(message: WatchMessage): Uint8Array {
  const parts: Uint8Array[] = [extendable(headOf(message)), RESPONSES, packListHead(message.responses.length)];
  for (const response of message.responses) {
    parts.push(extendable(frameOf(response)), EVENTS, packListHead(response.events.length));
    for (const event of response.events) parts.push(packedEvent(event));
  }
  return concatBytes(parts);
}

/** Packs a map of at most 14 fields with a length one too high, so that another field can be appended. */
function extendable(map: Fields): Uint8Array {
  const bytes = pack(map);
  bytes[0] = (bytes[0] as number) + 1;
  return bytes;
}

/** Encodes a message with one response, whose events come part by part. */
export class LongMessage {
  bytes = 0;
  private count = 0;
  private readonly parts: Uint8Array[] = [];

  constructor(private readonly encoding: Encoding) {}

  add(events: readonly WatchEvent[]): void {
    if (events.length === 0) return;
    const fields = events.map(writeEvent);
    const part =
      this.encoding === 'json'
        ? fromText(`${this.count > 0 ? ',' : ''}${printText(fields).slice(1, -1)}`)
        : pack(fields).subarray(packListHead(events.length).length);
    this.parts.push(part);
    this.count += events.length;
    this.bytes += part.length;
  }

  /** The bytes of the message, in parts. Its own list of events is empty, and comes last in either encoding. */
  finish(message: WatchMessage): readonly Uint8Array[] {
    const empty = encodeWatchMessage(message, this.encoding);
    if (this.encoding === 'json') return [empty.subarray(0, -JSON_END), ...this.parts, empty.subarray(-JSON_END)];
    return [concatBytes([empty.subarray(0, -1), packListHead(this.count)]), ...this.parts];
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
