/** Reads the fields of the key browser's requests, and refuses those of the wrong type. */
import { badRequest } from '../../common/api/errors.js';
import type { JsonBody } from '../json-http.js';
import { keyBytes } from './key-text.js';

const refusal = (body: JsonBody, name: string, right: string): Error =>
  badRequest(`${name} is ${JSON.stringify(body[name])?.slice(0, 60) ?? 'missing'}; it must be ${right}`);

export function textIn(body: JsonBody, name: string): string {
  const value = body[name];
  if (typeof value !== 'string') throw refusal(body, name, 'a text');
  return value;
}

export function keyIn(body: JsonBody): Uint8Array {
  const key = keyBytes(textIn(body, 'key'));
  if (key.length === 0) throw refusal(body, 'key', 'at least one character');
  return key;
}

export function valueIn(body: JsonBody, name = 'value'): Uint8Array {
  const text = textIn(body, name);
  const value = Buffer.from(text, 'base64');
  if (value.toString('base64') !== text) throw refusal(body, name, 'base64');
  return value;
}

/** A missing list is empty. */
export function valuesIn(body: JsonBody, name: string): Uint8Array[] {
  const list = body[name] ?? [];
  if (!Array.isArray(list)) throw refusal(body, name, 'a list');
  return list.map((each: unknown) => valueIn({ [name]: each }, name));
}

export function revisionIn(body: JsonBody, name: string, least: 0 | 1): number {
  const value = body[name];
  if (typeof value === 'number' && Number.isSafeInteger(value) && value >= least) return value;
  throw refusal(body, name, `a revision, from ${least}`);
}
