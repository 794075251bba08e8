/** Reading keys and decoding responses, for all recipes. */
import { fromText, toText } from '../../common/base/bytes.js';
import { badRequest } from '../../common/api/errors.js';
import type { Bytes, GetOptions, KeyValue, OpResponse } from '../types.js';
import type { Scope } from '../scope/scope.js';

/** The first key of a sorted range that matches. The whole range is read only if its first key does not. */
export async function firstMatch(
  scope: Scope,
  key: Bytes,
  range: GetOptions,
  matches: (kv: KeyValue) => boolean,
): Promise<{ readonly kv: KeyValue | undefined; readonly revision: number }> {
  const first = await scope.get(key, { ...range, limit: 1 });
  const { kvs, header } = first.kvs.every(matches) ? first : await scope.get(key, range);
  return { kv: kvs.find(matches), revision: header.revision };
}

/** The pairs that a get inside a transaction returned. */
export function kvsOf(response: OpResponse | undefined): readonly KeyValue[] {
  if (response?.type !== 'get')
    throw badRequest(`client: expected a response to get, but got one to ${String(response?.type)}`);
  return response.kvs;
}

export const asBytes = (value: Bytes): Uint8Array => (typeof value === 'string' ? fromText(value) : value);

/** Decodes a recipe's key as UTF-8, or else as one character per byte. */
export const textOf = (bytes: Uint8Array): string =>
  toText(bytes) ?? Array.from(bytes, (byte) => String.fromCharCode(byte)).join('');
