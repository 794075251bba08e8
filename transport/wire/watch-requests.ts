/** Encodes and decodes the requests of a watch stream, as maps of etcd's field names. */
import { badRequest } from '../../common/api/errors.js';
import type { Fields, Value } from '../../common/decoding/msgpack-decode.js';
import { WATCH_FILTERS, type WatchCreate, type WatchFilter, type WatchRequest } from '../../common/api/watch-types.js';
import {
  describe,
  isMap,
  readBytes,
  readFields,
  readFlag,
  readInteger,
  readList,
  readText,
} from '../../common/decoding/read-fields.js';
import { EMPTY } from '../../common/base/bytes.js';
import { withoutDefaults } from '../../common/fields/kv-request-codec.js';
import { keyRanges, readRanges, writeRanges } from '../../common/fields/watch-fields.js';
import { field } from '../../common/fields/field.js';
import { propertiesOf } from '../../common/fields/message.js';
import type { WatchOpening } from '../ports/client-api.js';
import { type Encoding, encodingOf, parse, print } from './values.js';

const createProperties = propertiesOf({
  ranges: keyRanges,
  start_revision: field.integer,
  prev_kv: field.flag,
  filters: field.list(field.oneOf(WATCH_FILTERS)),
  progress_notify: field.flag,
  fragment: field.flag,
  watch_id: field.integer,
  initial_state: field.flag,
  initial_after: field.bytes,
  after_index: field.integer,
  token: field.text,
});
/** The request that opens a stream: its first watcher, and the size of its flow-control window. */
export const openingProperties = { ...createProperties, window_bytes: field.integer.schema };
const createFields = new Set(Object.keys(createProperties));
export const openingFields = new Set(Object.keys(openingProperties));
const REQUESTS = 'create, cancel, progress, acknowledge, end';

/* ---- reading --------------------------------------------------------------------------------------------------- */

export function decodeOpening(body: Uint8Array): {
  readonly opening: WatchOpening;
  readonly token: string;
  readonly encoding: Encoding;
} {
  const fields = readFields('watch', parse('watch', body), openingFields);
  const window_bytes = readInteger('watch', fields, 'window_bytes');
  if (window_bytes < 0) throw badRequest(`watch: window_bytes is ${window_bytes}; it must be 0 or more`);
  const token = readText('watch', fields, 'token');
  return { opening: { create: readCreate(fields), window_bytes }, token, encoding: encodingOf(body) };
}

/** A message to a session: a map with one of its requests. A `create` may have a token of its own. */
export function decodeWatchRequest(body: Uint8Array): WatchRequest & { readonly token?: string } {
  const value = parse('watch', body);
  const names = isMap(value) ? Object.keys(value) : [];
  const [name] = names;
  if (!isMap(value) || name === undefined || names.length > 1) {
    throw badRequest(`watch: ${describe(value)} given; it must be a map with one of ${REQUESTS}`);
  }
  switch (name) {
    case 'create': {
      const fields = readFields('watch', value['create'], createFields);
      const token = readText('watch', fields, 'token');
      return { type: 'create', create: readCreate(fields), ...(token !== '' && { token }) };
    }
    case 'cancel':
      return { type: 'cancel', watch_id: readNumberOf(value['cancel'], 'cancel', 'watch_id') };
    case 'progress':
    case 'end':
      readFields(`watch: ${name}`, value[name], new Set());
      return { type: name };
    case 'acknowledge':
      return { type: 'acknowledge', number: readNumberOf(value['acknowledge'], 'acknowledge', 'number') };
    default:
      throw badRequest(`watch: unknown request ${JSON.stringify(name.slice(0, 40))}; known: ${REQUESTS}`);
  }
}

/** Whether the message is meant as one of these requests, even if it is malformed. */
export function namesWatchRequest(body: Uint8Array): boolean {
  try {
    const value = parse('watch', body);
    return isMap(value) && REQUESTS.split(', ').some((name) => name in value);
  } catch {
    return false;
  }
}

const readNumberOf = (value: Value | undefined, what: string, name: string): number =>
  readInteger(`watch: ${what}`, readFields(`watch: ${what}`, value, new Set([name])), name);

/** A watcher is long-lived, and a view would keep the socket's whole read buffer alive. */
const copyOf = (bytes: Uint8Array): Uint8Array => (bytes.length === 0 ? EMPTY : new Uint8Array(bytes));

function readCreate(fields: Fields): WatchCreate {
  return {
    ranges: readRanges('watch', fields).map(({ key, range_end }) => ({
      key: copyOf(key),
      range_end: copyOf(range_end),
    })),
    start_revision: readInteger('watch', fields, 'start_revision'),
    prev_kv: readFlag('watch', fields, 'prev_kv'),
    filters: readList('watch', fields, 'filters').map(readFilter),
    progress_notify: readFlag('watch', fields, 'progress_notify'),
    fragment: readFlag('watch', fields, 'fragment'),
    watch_id: readInteger('watch', fields, 'watch_id'),
    initial_state: readFlag('watch', fields, 'initial_state'),
    initial_after: copyOf(readBytes('watch', fields, 'initial_after')),
    after_index: readInteger('watch', fields, 'after_index'),
  };
}

function readFilter(value: Value): WatchFilter {
  const filter = WATCH_FILTERS.find((known) => known === value);
  if (filter !== undefined) return filter;
  throw badRequest(`watch: field "filters": ${describe(value)} given; it must be one of ${WATCH_FILTERS.join(', ')}`);
}

/* ---- writing --------------------------------------------------------------------------------------------------- */

const writeCreate = ({ ranges, origin: _origin, ...rest }: WatchCreate, token: string): Fields => ({
  ...writeRanges(ranges),
  ...withoutDefaults(rest),
  ...(token !== '' && { token }),
});

export const encodeOpening = ({ create, window_bytes }: WatchOpening, encoding: Encoding, token = ''): Uint8Array =>
  print({ ...writeCreate(create, token), ...withoutDefaults({ window_bytes }) }, encoding);

export function encodeWatchRequest(request: WatchRequest, encoding: Encoding, token = ''): Uint8Array {
  switch (request.type) {
    case 'create':
      return print({ create: writeCreate(request.create, token) }, encoding);
    case 'cancel':
      return print({ cancel: { watch_id: request.watch_id } }, encoding);
    case 'acknowledge':
      return print({ acknowledge: { number: request.number } }, encoding);
    case 'progress':
    case 'end':
      return print({ [request.type]: {} }, encoding);
  }
}
