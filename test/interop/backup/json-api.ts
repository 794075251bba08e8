/** etcd's API as JSON over HTTP, which Quorate and every release of etcd answer alike. */
import { once } from 'node:events';
import { type IncomingMessage, request } from 'node:http';
import { createInterface } from 'node:readline';
import { text } from 'node:stream/consumers';

export const base64 = (bytes: string | Uint8Array): string => Buffer.from(bytes).toString('base64');
export const allKeys = { key: 'AA==', range_end: 'AA==' };

/** A connection for each call, because servers come and go at one address. */
async function post(url: string, path: string, body: object): Promise<IncomingMessage> {
  const sent = request(`${url}/v3/${path}`, { method: 'POST', agent: false }).end(JSON.stringify(body));
  const [response] = (await once(sent, 'response')) as [IncomingMessage];
  if (response.statusCode !== 200) throw new Error(`${path} at ${url}: ${await text(response)}`);
  return response;
}

export const call = async <T = object>(url: string, path: string, body: object = {}) =>
  JSON.parse(await text(await post(url, path, body))) as T & { header: { revision: string; member_id: string } };

export async function* stream<T>(url: string, path: string, body: object = {}): AsyncGenerator<T> {
  const response = await post(url, path, body);
  try {
    for await (const line of createInterface({ input: response })) {
      const { result } = JSON.parse(line) as { result?: T };
      if (result === undefined) throw new Error(`${path} at ${url}: ${line}`);
      yield result;
    }
  } finally {
    response.destroy();
  }
}

export const revisionOf = async (url: string): Promise<number> =>
  Number((await call(url, 'kv/range', { key: 'AA==' })).header.revision);

export const put = (url: string, key: string | Uint8Array, value: string | Uint8Array, more: object = {}) =>
  call(url, 'kv/put', { key: base64(key), value: base64(value), ...more });

/** Resolves with the revision of the deletion. */
export const remove = async (url: string, key: string, end = ''): Promise<number> =>
  Number((await call(url, 'kv/deleterange', { key: base64(key), range_end: base64(end) })).header.revision);

export const compact = (url: string, revision: number) => call(url, 'kv/compaction', { revision, physical: true });
