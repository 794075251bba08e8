/** Converts between stored bytes and typed values. Nothing here throws or rejects: a failure is a `Problem`. */
import { toText } from '../../common/base/bytes.js';
import { after, type Eventually } from '../../common/base/eventually.js';
import { messageOf } from '../../common/base/realms.js';
import { warnIfSlow } from '../arguments/callbacks.js';
import type { KeyValue } from '../base-types.js';
import { InvalidValueError, type Problem } from './errors.js';
import { parse, stringify } from './json.js';
import { checkSchema, describeIssues, type Schema, type SchemaResult } from './schema.js';
import type { Entry } from './types.js';

export type Outcome<T> = { readonly value: T } | Problem;

/** Returns a promise only if the validator is asynchronous. */
export type Decode<T> = (bytes: Uint8Array, key: string) => Eventually<Outcome<T>>;

export interface Codec<T> {
  readonly decode: Decode<T>;
  readonly encode: (value: unknown) => Eventually<Outcome<string>>;
}

export const decodeBytes: Decode<Uint8Array> = (bytes) => ({ value: new Uint8Array(bytes) });

function decodeText(bytes: Uint8Array): Outcome<string> {
  const value = toText(bytes);
  if (value !== undefined) return { value };
  const isUtf16 = (bytes[0] === 0xff && bytes[1] === 0xfe) || (bytes[0] === 0xfe && bytes[1] === 0xff);
  return { reason: isUtf16 ? 'it is UTF-16; it must be UTF-8' : 'it is not valid UTF-8' };
}

export function decodeJson(bytes: Uint8Array): Outcome<unknown> {
  const text = decodeText(bytes);
  return 'value' in text ? parseJson(text.value) : text;
}

function encodeText(value: unknown): Outcome<string> {
  if (typeof value !== 'string')
    return { reason: `it is ${value === null ? 'null' : typeof value}; it must be a string` };
  return value.isWellFormed() ? { value } : { reason: 'it has a lone surrogate, which UTF-8 cannot encode' };
}

export const textCodec: Codec<string> = { decode: decodeText, encode: encodeText };

export function jsonCodec<T>(schema?: Schema<unknown, T>): Codec<T> {
  checkSchema(schema);
  return {
    decode: validating(decodeJson, schema),
    encode: (value) => {
      const text = stringifyJson(value);
      if (schema === undefined || !('value' in text)) return text;
      // The schema checks what readers will get. That differs from `value` if `value` has a `toJSON`.
      return after(validate(schema, parse(text.value)), (outcome) => ('value' in outcome ? text : outcome));
    },
  };
}

/** Passes what `decode` gives through the schema, if there is one. */
export function validating<T>(decode: Decode<unknown>, schema: Schema<unknown, T> | undefined): Decode<T> {
  if (schema === undefined) return decode as Decode<T>;
  return (bytes, key) =>
    after(decode(bytes, key), (outcome) => ('value' in outcome ? validate(schema, outcome.value) : outcome));
}

function validate<T>(schema: Schema<unknown, T>, value: unknown): Eventually<Outcome<T>> {
  try {
    const result = schema['~standard'].validate(value);
    if ('then' in result) return warnIfSlow('a validator', schema, result).then(outcomeOf).catch(thrown);
    return outcomeOf(result);
  } catch (error) {
    return thrown(error);
  }
}

const outcomeOf = <T>(result: SchemaResult<T>): Outcome<T> =>
  result.issues ? { reason: describeIssues(result.issues), issues: result.issues } : { value: result.value };

const thrown = (cause: unknown): Problem => ({ reason: messageOf(cause), cause });

/** In a key that is not UTF-8, bytes above 127 become lone surrogates, so that it equals no other key's text. */
export const keyText = (key: Uint8Array): string =>
  toText(key) ?? Array.from(key, (byte) => String.fromCharCode(byte < 0x80 ? byte : 0xdc00 + byte)).join('');

export type Decoded<T> = Entry<T> | InvalidValueError;

export const isInvalid = <T>(decoded: Decoded<T>): decoded is InvalidValueError => decoded instanceof Error;

export function decodeEntry<T>(decode: Decode<T>, kv: KeyValue): Eventually<Decoded<T>> {
  const { createRevision, modRevision, version, lease } = kv;
  const key = toText(kv.key);
  if (key === undefined) return new InvalidValueError(keyText(kv.key), modRevision, { reason: 'its key is not UTF-8' });
  return after(decode(kv.value, key), (outcome) =>
    'value' in outcome
      ? { key, value: outcome.value, createRevision, modRevision, version, lease }
      : new InvalidValueError(key, modRevision, outcome),
  );
}

/** Like `Promise.all`, but returns the list itself if it has no promise. */
export const all = <T>(each: readonly Eventually<T>[]): Eventually<readonly T[]> =>
  each.some((one) => one instanceof Promise) ? Promise.all(each) : (each as readonly T[]);

/** Accepts a byte order mark. */
function parseJson(text: string): { readonly value: unknown } | Problem {
  const bare = text.startsWith('\uFEFF') ? text.slice(1) : text;
  try {
    return { value: parse(bare) };
  } catch (error) {
    if (bare.trim() === '') return { reason: 'it is empty; it must be JSON' };
    if (bare[0] === '\0' || bare[1] === '\0') return { reason: 'it looks like UTF-16; it must be UTF-8' };
    // Only the position is passed on: the parser's message quotes the value.
    const where = / at position \d+(?: \(line \d+ column \d+\))?$/.exec((error as Error).message)?.[0] ?? '';
    return { reason: `it is not valid JSON${where}` };
  }
}

function stringifyJson(value: unknown): { readonly value: string } | Problem {
  try {
    const text = stringify(value) as string | undefined;
    return text === undefined ? { reason: 'it is undefined, which JSON cannot represent' } : { value: text };
  } catch (cause) {
    return thrown(cause);
  }
}
