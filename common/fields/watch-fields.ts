/** The fields that `watch.history` and `kv.history` share with watch streams: key ranges and events. */
import { NUL } from '../base/bytes.js';
import type { Fields, Value } from '../decoding/msgpack-decode.js';
import { readFields, readFlag, readInteger, readList, readMap, readText } from '../decoding/read-fields.js';
import type { DeleteCause, StoreEvent } from '../api/store-types.js';
import { badRequest } from '../api/errors.js';
import { limits } from '../limits.js';
import type { KeyRange, WatchEvent } from '../api/watch-types.js';
import { field, valueField } from './field.js';
import { type Field, orNull, presentIf, propertiesOf } from './message.js';
import { keyRange, readKeyRange } from './key-range.js';
import { withoutDefaults } from './kv-request-codec.js';
import { keyValue, readKeyValue, writeKeyValue } from './kv-response-codec.js';

const RANGE_FIELDS = new Set(Object.keys(propertiesOf(keyRange)));

/** The key and range end, unless only `ranges` are given; an empty key means the first of all keys, as in etcd. */
export function readRanges(what: string, fields: Fields): readonly KeyRange[] {
  const others = readList(what, fields, 'ranges').map((value) =>
    readRange(what, readFields(what, value, RANGE_FIELDS)),
  );
  if (others.length >= limits.watch_ranges_max) {
    throw badRequest(`${what}: ${others.length} ranges given; the limit is ${limits.watch_ranges_max} per watcher`);
  }
  const own =
    fields['key'] !== undefined ||
    fields['range_end'] !== undefined ||
    readFlag(what, fields, 'prefix') ||
    others.length === 0;
  return own ? [readRange(what, fields), ...others] : others;
}

function readRange(what: string, fields: Fields): KeyRange {
  const { key, range_end } = readKeyRange(what, fields);
  return { key: key.length === 0 ? NUL : key, range_end };
}

/** The first range is written as in etcd, the others in `ranges`. */
export function writeRanges([first, ...others]: readonly KeyRange[]): Fields {
  const written = first === undefined ? {} : withoutDefaults(first);
  return others.length === 0 ? written : { ...written, ranges: others.map(withoutDefaults) };
}

export const keyRanges: Field<readonly KeyRange[]> = {
  properties: () => propertiesOf({ ...keyRange, ranges: field.list(field.map('range', keyRange)) }),
  read: ({ what }, fields) => readRanges(what, fields),
  write: writeRanges,
};

export const writeEvent = ({ event, prev_kv }: WatchEvent): Fields => ({
  type: event.type,
  kv: writeKeyValue(event.kv),
  prev_kv: prev_kv === null ? null : writeKeyValue(prev_kv),
  cause: event.cause,
});

export function readEvent(value: Value | undefined): WatchEvent {
  const fields = readMap('event', value);
  const { prev_kv } = fields;
  const type = readText('event', fields, 'type');
  if (type !== 'put' && type !== 'delete') throw badRequest(`watch: unknown event type ${JSON.stringify(type)}`);
  // An unknown cause is passed on as it is, not reported as `user`.
  const cause = (readText('event', fields, 'cause') || 'user') as DeleteCause;
  return {
    event: { type, kv: readKeyValue(fields['kv']), cause },
    prev_kv: prev_kv === undefined || prev_kv === null ? null : readKeyValue(prev_kv),
  };
}

const eventProperties = propertiesOf({ type: field.oneOf(['put', 'delete']), kv: keyValue, cause: field.text });

export const watchEvent = valueField(
  { type: 'object', title: 'Event', properties: { ...eventProperties, prev_kv: orNull(keyValue.schema) } },
  (_, fields, name) => readEvent(fields[name]),
  writeEvent,
);

/** An event without its previous pair. */
export const storeEvent = valueField(
  { type: 'object', properties: eventProperties },
  (_, fields, name) => readEvent(fields[name]).event,
  ({ type, kv, cause }) => ({ type, kv: writeKeyValue(kv), cause }),
);

/** The added fields come from the archive, and are left out if they are unknown. */
type KeyChange = StoreEvent & { readonly time_ms?: number; readonly late?: boolean; readonly user?: string };

export const stampFields = (time_ms = 0, late = false, user = '') => ({
  ...(time_ms > 0 && { time_ms }),
  ...(late && { late }),
  ...(user !== '' && { user }),
});

const stampProperties = presentIf('the archive has it', { time_ms: field.integer, late: field.flag, user: field.text });

export const keyChange = valueField<KeyChange>(
  { type: 'object', properties: { ...eventProperties, ...stampProperties } },
  (_, fields, name) => {
    const map = readMap('event', fields[name]);
    const stamp = stampFields(
      readInteger('event', map, 'time_ms'),
      readFlag('event', map, 'late'),
      readText('event', map, 'user'),
    );
    return { ...readEvent(map).event, ...stamp };
  },
  ({ type, kv, cause, time_ms, late, user }) => ({
    type,
    kv: writeKeyValue(kv),
    cause,
    ...stampFields(time_ms, late, user),
  }),
);
