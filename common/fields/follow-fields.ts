/** The cursor and the events of `watch.follow`. */
import { badRequest } from '../api/errors.js';
import type { StoreEvent } from '../api/store-types.js';
import { describe, readMap, readText } from '../decoding/read-fields.js';
import { field, valueField } from './field.js';
import { presentIf, writeAll } from './message.js';
import { storeEvent } from './watch-fields.js';

/** A caller's position in a watch. It has everything that any member needs to continue. */
export interface Cursor {
  readonly cluster: bigint;
  readonly timeline: number;
  readonly revision: number;
  /** A digest of the followed ranges. */
  readonly selection: bigint;
  /** The part of `revision` that the caller still lacks. Null if its copy is complete. */
  readonly rest: RestOfKeys | RestOfEvents | null;
}

/** The keys after `after`, except the first `skip` of them. */
export interface RestOfKeys {
  readonly type: 'keys';
  readonly after: Uint8Array;
  readonly skip: number;
}

/** The changes from number `sub` on. */
export interface RestOfEvents {
  readonly type: 'events';
  readonly sub: number;
  /** 0 at all members. A replica has only some changes of a revision, so it numbers them differently. */
  readonly numbering: bigint;
}

/** A cursor holds at most this much of a key, so that it always fits in a message. */
export const CURSOR_KEY_BYTES = 256;

const ID = '([0-9a-f]{1,16})';
const KEYS = `k\\.((?:[0-9a-f]{2}){0,${CURSOR_KEY_BYTES}})\\.(\\d{1,9})`;
const EVENTS = `e\\.(\\d{1,9})\\.${ID}`;
const CURSOR = new RegExp(`^1\\.${ID}\\.(\\d{1,15})\\.([1-9]\\d{0,14})\\.${ID}(?:\\.${KEYS}|\\.${EVENTS})?$`);

function printCursor({ cluster, timeline, revision, selection, rest }: Cursor): string {
  const position = ['1', cluster.toString(16), timeline, revision, selection.toString(16)];
  if (rest === null) return position.join('.');
  if (rest.type === 'keys') return [...position, 'k', rest.after.toHex(), rest.skip].join('.');
  return [...position, 'e', rest.sub, rest.numbering.toString(16)].join('.');
}

function parseCursor(what: string, text: string): Cursor {
  const match = CURSOR.exec(text);
  if (match === null) {
    throw badRequest(`${what}: ${describe(text)} is not a cursor; send that of the last response unchanged, or none`);
  }
  const [, cluster, timeline, revision, selection, after, skip, sub, numbering] = match;
  let rest: Cursor['rest'] = null;
  if (after !== undefined) rest = { type: 'keys', after: Uint8Array.fromHex(after), skip: Number(skip) };
  if (sub !== undefined) rest = { type: 'events', sub: Number(sub), numbering: idOfHex(numbering) };
  return {
    cluster: idOfHex(cluster),
    timeline: Number(timeline),
    revision: Number(revision),
    selection: idOfHex(selection),
    rest,
  };
}

const idOfHex = (hex = '0'): bigint => BigInt(`0x${hex}`);

export const cursor = valueField<Cursor>(
  field.text.schema,
  ({ what }, fields, name) => parseCursor(what, readText(what, fields, name)),
  printCursor,
);

/** Null in a caller's first request. It is written even then, because it makes the request a `watch.follow`. */
export const optionalCursor = {
  ...valueField<Cursor | null>(
    field.text.schema,
    (scope, fields, name) => (readText(scope.what, fields, name) === '' ? null : cursor.read(scope, fields, name)),
    (given) => (given === null ? '' : printCursor(given)),
  ),
  alwaysWritten: true,
} as const;

const omitted = field.oneOf(['value', 'key']);

/** `omitted` names what did not fit in a message: the value, or even the key. That part of `kv` is empty. */
export type FollowedEvent = StoreEvent & { readonly omitted?: 'value' | 'key' };

export const followedEvent = valueField<FollowedEvent>(
  {
    type: 'object',
    properties: { ...storeEvent.schema.properties, ...presentIf('the event does not fit in a message', { omitted }) },
  },
  (scope, fields, name) => {
    const event = storeEvent.read(scope, fields, name);
    const map = readMap('event', fields[name]);
    return map['omitted'] === undefined ? event : { ...event, omitted: omitted.read(scope, map, 'omitted') };
  },
  (event) => ({
    ...readMap('event', storeEvent.toValue(event, writeAll)),
    ...(event.omitted !== undefined && { omitted: event.omitted }),
  }),
);
