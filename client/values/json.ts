/** Converts a program's values to JSON and back. What JSON would drop or change is refused, and integers stay exact. */
import { isDate } from '../../common/base/realms.js';
import { ArgumentTypeError } from '../arguments/kinds.js';

/** The linter's TypeScript does not know `rawJSON`. */
const json = JSON as { rawJSON(text: string): unknown };

const REMEDY = 'store plain objects, arrays, strings and finite numbers, or give the value a toJSON method';

/**
 * Finds every integer that a number may round, and little else. Only such a text pays for a reviver. Spelled out, the
 * digits are found several times faster than by a count.
 */
const LONG_INTEGER = new RegExp(`(?<![\\w."])${'\\d'.repeat(16)}`);

/** Like `JSON.parse`, but an integer that a number would write back with other digits becomes a bigint. */
export function parse(text: string): unknown {
  return LONG_INTEGER.test(text) ? JSON.parse(text, keepDigits) : JSON.parse(text);
}

function keepDigits(_name: string, value: unknown, { source = '' }: { source?: string } = {}): unknown {
  const isRounded = typeof value === 'number' && /^-?\d{16,}$/.test(source) && String(value) !== source;
  return isRounded ? BigInt(source) : value;
}

/**
 * Like `JSON.stringify`, but it writes a bigint's digits, and throws for what JSON cannot represent.
 * Properties that are undefined are left out, and `toJSON` is honoured, so a Date becomes a string.
 * With `allowsGaps`, undefined in an array becomes null.
 */
export function stringify(value: unknown, { allowsGaps = false } = {}): string {
  let isTop = true;
  // A replacer: `JSON.stringify` calls it for the value itself, and then for each field. `this` holds that field.
  function check(this: Record<string, unknown>, name: string, converted: unknown): unknown {
    if (typeof converted === 'bigint') return json.rawJSON(String(converted));
    const isOmitted = converted === undefined && (allowsGaps || !Array.isArray(this));
    const kind = isOmitted ? undefined : (unfitKind(this[name], converted) ?? opaqueKind(converted));
    if (kind !== undefined) {
      throw new ArgumentTypeError(
        `${isTop ? 'it' : JSON.stringify(name)} is ${kind}, which JSON cannot represent; ${REMEDY}`,
      );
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

/** Names an instance of a class that keeps data where JSON does not look. */
function opaqueKind(value: unknown): string | undefined {
  if (typeof value !== 'object' || value === null || Array.isArray(value)) return undefined;
  const prototype = Object.getPrototypeOf(value) as object | null;
  // By name, because under Jest a program has another `Object` than Node's own modules have.
  const name: unknown = prototype?.constructor?.name;
  if (typeof name !== 'string' || name === 'Object') return undefined;
  const instance = `an instance of ${name || 'a class'}`;
  if (Object.keys(value).length === 0) return `${instance} without public fields`;
  return showsPrivateField(prototype) ? `${instance} with private fields` : undefined;
}

const verdicts = new WeakMap<object, boolean>();

/** Whether a getter of the class reads a private field. Other getters only compute what JSON has anyway. */
function showsPrivateField(prototype: object | null): boolean {
  if (prototype === null) return false;
  return verdicts.getOrInsertComputed(prototype, () => {
    const members = Object.values(Object.getOwnPropertyDescriptors(prototype));
    const hasSuchGetter = members.some((member) => member.get?.toString().includes('this.#'));
    return hasSuchGetter || showsPrivateField(Object.getPrototypeOf(prototype) as object | null);
  });
}
