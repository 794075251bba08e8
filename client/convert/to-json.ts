/**
 * Makes results fit for `JSON.stringify`, which throws on a bigint. They come out as in the responses over NATS: ids as
 * decimal strings, and bytes as text or as `{ base64 }`.
 */
import { bytesAsJson } from '../../common/base/bytes.js';
import { isBytes } from '../../common/base/realms.js';

/** A copy of an object or an array, at every depth. */
export function fieldsAsJson(fields: object): unknown {
  if (Array.isArray(fields)) return fields.map(convert);
  return Object.fromEntries(Object.entries(fields).map(([name, value]) => [name, convert(value)]));
}

function convert(value: unknown): unknown {
  if (typeof value === 'bigint') return value.toString();
  if (isBytes(value)) return bytesAsJson(value);
  const kind = Object.prototype.toString.call(value);
  const isPlain = (kind === '[object Object]' || kind === '[object Array]') && !('toJSON' in (value as object));
  return isPlain ? fieldsAsJson(value as object) : value;
}

function toJSON(this: object): unknown {
  return fieldsAsJson(this);
}

/** Deep equality ignores a property that is not enumerable, but would notice another prototype. */
const TO_JSON: PropertyDescriptor = { value: toJSON, writable: true, configurable: true };

/**
 * Gives `result` a `toJSON`. Call it for each object or array with an id or bytes of its own, and for a spread copy.
 */
export const withJson = <T extends object>(result: T): T => Object.defineProperty(result, 'toJSON', TO_JSON);

/** An option of `kv.get` for pairs that no user will see. They get no `toJSON`, which costs a tenth of reading one. */
export const BARE_PAIRS = Symbol.for('quorate.barePairs');
