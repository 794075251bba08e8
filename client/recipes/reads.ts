/** Reading keys and decoding responses, for all recipes. */
import { fromText, toText } from '../../common/base/bytes.js';
import { badRequest } from '../../common/api/errors.js';
import { clockOf } from '../clock.js';
import type { Bytes, Client, GetOptions, GetResponse, KeyValue, OpResponse } from '../types.js';
import { retryUntilDone } from '../connection/wait.js';

/** A read that is retried while the cluster is unavailable. */
export const getWithRetry = (
  client: Client,
  key: Bytes,
  options: GetOptions,
  signal: AbortSignal,
): Promise<GetResponse> => retryUntilDone(clockOf(client), signal, () => client.kv.get(key, { ...options, signal }));

/** The first key of a sorted range that matches. The whole range is read only if its first key does not. */
export async function firstMatch(
  read: (range: GetOptions) => Promise<Pick<GetResponse, 'kvs' | 'header'>>,
  range: GetOptions,
  matches: (kv: KeyValue) => boolean = () => true,
): Promise<{ readonly kv: KeyValue | undefined; readonly revision: number }> {
  const first = await read({ ...range, limit: 1 });
  const { kvs, header } = first.kvs.every(matches) ? first : await read({ ...range, limit: 0 });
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
