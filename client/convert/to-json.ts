/**
 * Makes results fit for `JSON.stringify`, which throws on a bigint. Ids come out as decimal strings, as in the
 * responses over NATS. Bytes stay as they are: `toJSON` runs before a program's replacer, which may encode them.
 */

/** A copy of an object or an array, at every depth. */
export function fieldsAsJson(fields: object): unknown {
  if (Array.isArray(fields)) return fields.map(convert);
  return Object.fromEntries(Object.entries(fields).map(([name, value]) => [name, convert(value)]));
}

function convert(value: unknown): unknown {
  if (typeof value === 'bigint') return value.toString();
  const kind = Object.prototype.toString.call(value);
  const isPlain = (kind === '[object Object]' || kind === '[object Array]') && !('toJSON' in (value as object));
  return isPlain ? fieldsAsJson(value as object) : value;
}

function toJSON(this: object): unknown {
  return fieldsAsJson(this);
}

/** Deep equality ignores a property that is not enumerable, but would notice another prototype. */
const TO_JSON: PropertyDescriptor = { value: toJSON, writable: true, configurable: true };

/** Gives `result` a `toJSON`. Call it for each object or array with an id of its own, and for a spread copy. */
export const withJson = <T extends object>(result: T): T => Object.defineProperty(result, 'toJSON', TO_JSON);
