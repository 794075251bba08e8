/** Writes a program's values as JSON, and notices what JSON would drop or change. */
import { isDate } from '../../common/base/realms.js';
import { warnOnce } from '../arguments/options.js';

const REMEDY = 'store plain objects, arrays, strings and finite numbers, or give the value a toJSON method';

/**
 * Like `JSON.stringify`, but warns once for each `place` and kind of loss. With `onUnfit`, what JSON certainly cannot
 * represent goes there instead. Properties that are undefined are left out, and `toJSON` is honoured, so a Date becomes
 * a string.
 */
export function stringify(value: unknown, place: string, onUnfit?: (reason: string) => void): string {
  let isTop = true;
  // A replacer: `JSON.stringify` calls it for the value itself, and then for each field. `this` holds that field.
  function check(this: Record<string, unknown>, name: string, converted: unknown): unknown {
    const isOmitted = converted === undefined && !Array.isArray(this);
    const unfit = isOmitted ? undefined : unfitKind(this[name], converted);
    const kind = unfit ?? opaqueKind(converted);
    if (kind !== undefined) {
      const reason = `${isTop ? 'it' : JSON.stringify(name)} is ${kind}, which JSON cannot represent`;
      if (unfit !== undefined && onUnfit !== undefined) onUnfit(reason);
      else warnOnce(`${kind} in ${place}`, `${place} is not stored as it was given: ${reason}; ${REMEDY}`);
    }
    isTop = false;
    return converted;
  }
  return JSON.stringify(value, check);
}

/** Names a value that JSON would drop or change. `converted` is `given` after its `toJSON`. */
function unfitKind(given: unknown, converted: unknown): string | undefined {
  if (typeof converted === 'string' || typeof converted === 'boolean') return undefined;
  if (typeof converted === 'number') return Number.isFinite(converted) ? undefined : String(converted);
  if (ArrayBuffer.isView(given)) return 'binary data';
  if (converted === null) return isDate(given) ? 'an invalid Date' : undefined;
  if (converted === undefined) return 'undefined';
  if (typeof converted !== 'object') return `a ${typeof converted}`;
  const tag = Object.prototype.toString.call(converted);
  if (tag === '[object Object]' || tag === '[object Array]' || tag === '[object Module]') return undefined;
  return `of type ${tag.slice('[object '.length, -1)}`;
}

/** Names an instance of a class that comes out as `{}`, as one does whose fields are all private. */
function opaqueKind(value: unknown): string | undefined {
  if (typeof value !== 'object' || value === null || Array.isArray(value)) return undefined;
  // By name, because under Jest a program has another `Object` than Node's own modules have.
  const name: unknown = (Object.getPrototypeOf(value) as object | null)?.constructor?.name;
  if (typeof name !== 'string' || name === 'Object' || Object.keys(value).length > 0) return undefined;
  return `an instance of ${name || 'a class'} without public fields`;
}
