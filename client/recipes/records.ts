/** The JSON records of recipes. Other programs write below the same prefixes, so a value may not be a record. */
import { isAnyError } from '../../common/base/realms.js';
import { logRejection } from '../arguments/callbacks.js';
import { ArgumentTypeError } from '../arguments/kinds.js';
import { type OptionKinds } from '../arguments/options.js';
import { type Decode, type Decoded, decodeJson, isInvalid } from '../values/codec.js';
import type { InvalidValueError } from '../values/errors.js';
import { parse, stringify } from '../values/json.js';
import type { Entry } from '../values/types.js';

/** Options of the recipes that read JSON records. */
export interface RecordOptions {
  /** Called for a value that is not a record of this recipe, each time it is read. It is skipped unless this throws. */
  readonly onInvalid?: ((error: InvalidValueError) => void) | undefined;
}

export const RECORD_OPTIONS: OptionKinds<RecordOptions> = { onInvalid: 'function' };

/** `place` names the program's value in the record, for the error. */
export function toJson(record: unknown, place = 'the value'): string {
  try {
    return stringify(record);
  } catch (cause) {
    if (!isAnyError(cause) || cause.name !== 'TypeError') throw cause;
    throw new ArgumentTypeError(`client: ${place} cannot be stored: ${cause.message}`, { cause });
  }
}

/** The value as JSON will give it back. A program's later changes do not reach the copy. */
export const jsonCopy = <T extends object>(value: T, place?: string): T => parse(toJson(value, place)) as T;

/** Decodes JSON objects. `read` returns the record, or a text that says why there is none. */
export const recordDecoder =
  <T extends object>(read: (fields: Readonly<Record<string, unknown>>, key: string) => T | string): Decode<T> =>
  (bytes, key) => {
    const json = decodeJson(bytes);
    if (!('value' in json)) return json;
    const isObject = typeof json.value === 'object' && json.value !== null && !Array.isArray(json.value);
    const record = isObject ? read(json.value as Record<string, unknown>, key) : 'it must be a JSON object';
    return typeof record === 'string' ? { reason: record } : { value: record };
  };

/** Returns the entry if it is valid, and reports it otherwise. */
export function validOnly<T>(decoded: Decoded<T> | undefined, { onInvalid }: RecordOptions): Entry<T> | undefined {
  if (decoded === undefined || !isInvalid(decoded)) return decoded;
  logRejection('the onInvalid of a recipe', onInvalid?.(decoded));
  return undefined;
}
