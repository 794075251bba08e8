/** Reads typed fields from a decoded JSON or MessagePack map. Errors name the field, its value and the right type. */
import { isBytes } from '../base/realms.js';
import { EMPTY, fromText } from '../base/bytes.js';
import { badRequest, type QuorateError, withDetail } from '../api/errors.js';
import { isText } from './decode-checks.js';
import type { Fields, Value } from './msgpack-decode.js';

const EMPTY_MAP: Fields = {};

export const isMap = (value: Value | undefined): value is Fields =>
  typeof value === 'object' && value !== null && !Array.isArray(value) && !isBytes(value);

/** A response's map, in which unknown fields are allowed. */
export function readMap(what: string, value: Value | undefined): Fields {
  if (isMap(value)) return value;
  throw badRequest(`${what}: not a map`);
}

/** A request's map. A field that is not in `known` is an error. */
export function readFields(what: string, value: Value | undefined, known: ReadonlySet<string>): Fields {
  if (value === undefined || value === null) return EMPTY_MAP;
  if (!isMap(value)) throw badRequest(`${what}: expected a map of fields, got ${describe(value)}`);
  for (const name in value) {
    if (known.has(name)) continue;
    throw badRequest(`${what}: unknown field ${quote(name)}; known: ${[...known].join(', ') || 'none'}`);
  }
  return value;
}

export function readBytes(what: string, fields: Fields, name: string): Uint8Array {
  const value = fields[name];
  if (isBytes(value)) return value;
  if (value === undefined || value === null) return EMPTY;
  if (isText(value)) return fromText(value);
  const base64 = isMap(value) && Object.keys(value).length === 1 ? value['base64'] : undefined;
  if (typeof base64 !== 'string') throw wrongType(what, name, value, 'a UTF-8 string, {"base64":"…"}, or bin');
  try {
    return Uint8Array.fromBase64(base64);
  } catch {
    throw badRequest(`${what}: field "${name}": ${quote(base64)} is not base64`);
  }
}

export function readInteger(what: string, fields: Fields, name: string): number {
  const value = fields[name];
  if (value === undefined || value === null) return 0;
  if (typeof value === 'number' && Number.isSafeInteger(value)) return value === 0 ? 0 : value;
  throw wrongType(what, name, value, 'a whole number between -(2^53-1) and 2^53-1');
}

export function readNumber(what: string, fields: Fields, name: string): number {
  const value = fields[name];
  if (value === undefined || value === null) return 0;
  if (typeof value === 'number' && Number.isFinite(value)) return value;
  throw wrongType(what, name, value, 'a number');
}

/** A 64-bit id, signed or not. JSON has it as a decimal string, since its numbers are rounded beyond 2^53. */
export function readId(what: string, fields: Fields, name: string, kind: 'signed' | 'unsigned'): bigint {
  const value = fields[name];
  if (value === undefined || value === null || value === 0) return 0n;
  const id = toBigInt(value);
  const fits = id !== undefined && (kind === 'signed' ? BigInt.asIntN(64, id) : BigInt.asUintN(64, id)) === id;
  if (fits) return id;
  const error = wrongType(what, name, value, `a ${kind} 64-bit integer (in JSON a decimal string)`);
  if (typeof value !== 'string' || !/^(0x)?[0-9a-f]{1,16}$/i.test(value)) throw error;
  const decimal = BigInt(`0x${value.replace(/^0x/i, '')}`);
  throw withDetail(error, `the id looks like hex, as quoratectl prints it; in decimal it is "${decimal}"`);
}

function toBigInt(value: Value): bigint | undefined {
  if (typeof value === 'bigint') return value;
  if (typeof value === 'number') return Number.isSafeInteger(value) ? BigInt(value) : undefined;
  return typeof value === 'string' && /^-?[0-9]{1,20}$/.test(value) ? BigInt(value) : undefined;
}

export function readFlag(what: string, fields: Fields, name: string): boolean {
  const value = fields[name];
  if (typeof value === 'boolean') return value;
  if (value === undefined || value === null) return false;
  throw wrongType(what, name, value, 'true or false');
}

export function readText(what: string, fields: Fields, name: string): string {
  const value = fields[name];
  if (isText(value)) return value;
  if (value === undefined || value === null) return '';
  throw wrongType(what, name, value, typeof value === 'string' ? 'a UTF-8 string' : 'a string');
}

/** One of `words`; the first is the default. */
export function readWord<Word extends string>(
  what: string,
  fields: Fields,
  name: string,
  words: readonly Word[],
): Word {
  const value = fields[name] ?? words[0];
  const word = words.find((known) => known === value);
  if (word !== undefined) return word;
  throw wrongType(what, name, value ?? null, `one of ${words.join(', ')}`);
}

export function readList(what: string, fields: Fields, name: string): readonly Value[] {
  const value = fields[name];
  if (value === undefined || value === null) return [];
  if (Array.isArray(value)) return value as readonly Value[];
  throw wrongType(what, name, value, 'a list');
}

export const readTexts = (what: string, fields: Fields, name: string): string[] =>
  readList(what, fields, name).map((text) => (isText(text) ? text : describe(text)));

/** [safety] Errors reach logs and statistics, so they never repeat the values of these fields. */
export const SECRET_FIELD = /password|token/i;

function wrongType(what: string, name: string, given: Value, right: string): QuorateError {
  const shown = SECRET_FIELD.test(name) && typeof given !== 'object' ? `a ${typeof given}` : describe(given);
  return badRequest(`${what}: field "${name}": ${shown} given; it must be ${right}`);
}

const quote = (text: string): string => JSON.stringify(text.length > 40 ? `${text.slice(0, 40)}…` : text);

/** A value in few words, for errors. */
export function describe(value: Value): string {
  if (typeof value === 'string') return quote(value);
  if (isBytes(value)) return `${value.length} bytes`;
  if (typeof value !== 'object' || value === null) return String(value);
  return isMap(value) ? 'a map' : 'a list';
}
