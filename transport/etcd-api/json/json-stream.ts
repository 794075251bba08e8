/** Splits a text stream into consecutive JSON values, and parses them without rounding 64-bit integers. */
import { badRequest, errorOf } from '../../../common/api/errors.js';
import { limits } from '../../../common/limits.js';
import { hasMoreValues } from '../../wire/values.js';
import { readWhole } from '../int64.js';

export interface JsonCutter {
  /** Returns the objects that this text completes. Throws on invalid JSON. */
  add(text: string): readonly unknown[];
  /** Throws if the last object is incomplete. */
  end(): void;
  /** The length of the object that is still incomplete. */
  heldLength(): number;
}

export function createJsonCutter(bytes_max: number): JsonCutter {
  /** The incomplete object so far. It is only appended to: reading it for each piece would take quadratic time. */
  let held = '';
  /** The nesting depth at its end, whether that is inside a string, and whether it follows a backslash there. */
  let depth = 0;
  let quoted = false;
  let escaped = false;
  /** Takes one character; true if that ends an object. */
  const step = (character: string): boolean => {
    if (quoted) {
      quoted = escaped || character !== '"';
      escaped = !escaped && character === '\\';
      return false;
    }
    const closes = character === '}' || character === ']';
    if (character === '"') quoted = true;
    else if (character === '{' || character === '[') depth++;
    else if (closes) depth--;
    return closes && depth <= 0;
  };
  /** Takes text up to the end of an object, and returns the rest. Undefined if the object does not end in it. */
  const take = (given: string): string | undefined => {
    const text = held === '' ? given.trimStart() : given;
    if (held === '' && text !== '' && !text.startsWith('{')) {
      throw badRequest(`${JSON.stringify(text.slice(0, 32))} is not a JSON object`);
    }
    let length = 0;
    while (length < text.length && !step(text[length] as string)) length++;
    held += text.slice(0, length + 1);
    if (held.length > bytes_max) throw badRequest(`JSON object is too long (limit ${bytes_max} characters)`);
    return length < text.length ? text.slice(length + 1) : undefined;
  };
  return {
    add: (text) => {
      const values: unknown[] = [];
      for (let rest = take(text); rest !== undefined; rest = take(rest)) {
        values.push(parse(held));
        held = '';
      }
      return values;
    },
    heldLength: () => held.length,
    end: () => {
      if (held !== '') throw badRequest(`unexpected end of JSON after ${JSON.stringify(held.slice(-32))}`);
    },
  };
}

/** Whether there is a number that a double may not hold; may also match inside a string. */
const LARGE_NUMBER = /[:,[\s]-?(?:[\d.]{16}|[\d.]+[eE])/;

/** Ids of leases have 64 bits, and a number would round them. */
function keepDigits(_name: string, value: unknown, { source = '' } = {}): unknown {
  return typeof value === 'number' && !Number.isSafeInteger(value) ? (readWhole(source) ?? value) : value;
}

/** Throws InvalidArgument. Whole numbers that a double does not hold are bigints. */
export function parse(text: string): unknown {
  const most = limits.request_values_max;
  if (text.length > most && hasMoreValues(Buffer.from(text), most)) throw errorOf('RequestTooLarge');
  try {
    return LARGE_NUMBER.test(text) ? JSON.parse(text, keepDigits) : JSON.parse(text);
  } catch (error) {
    throw badRequest(`invalid JSON: ${(error as Error).message}`);
  }
}
