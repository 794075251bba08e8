/** The key browser's writes. Each takes effect only if the key is still as the user saw it. */
import { isChangedError } from '../../client/history/undo.js';
import { type Client, compare, type Op, op } from '../../client/index.js';
import type { JsonBody } from '../json-http.js';
import { keyIn, revisionIn, valueIn } from './fields.js';
import { keyText } from './key-text.js';
import type { WriteOutcome } from './protocol.js';

export function putKey(client: Client, body: JsonBody): Promise<WriteOutcome> {
  const key = keyIn(body);
  const seen = revisionIn(body, 'seen', 0);
  return guarded(client, key, seen, op.put(key, valueIn(body), { ignoreLease: seen > 0 }));
}

export function deleteKey(client: Client, body: JsonBody): Promise<WriteOutcome> {
  const key = keyIn(body);
  return guarded(client, key, revisionIn(body, 'seen', 1), op.delete(key));
}

export async function undoKey(client: Client, body: JsonBody): Promise<WriteOutcome> {
  const key = keyIn(body);
  const to = revisionIn(body, 'to', 1);
  const seen = revisionIn(body, 'seen', 1);
  try {
    const { header } = await client.kv.undo(key, { to, seen, lease: body['withoutLease'] === true ? 0n : undefined });
    return { written: true, revision: header.revision, key: keyText(key) };
  } catch (error) {
    if (isChangedError(error)) return conflict(client, key);
    throw error;
  }
}

async function guarded(client: Client, key: Uint8Array, seen: number, write: Op): Promise<WriteOutcome> {
  const { succeeded, header } = await client.kv.txn().if(compare.modRevision(key).equals(seen)).then(write).commit();
  return succeeded ? { written: true, revision: header.revision, key: keyText(key) } : conflict(client, key);
}

async function conflict(client: Client, key: Uint8Array): Promise<WriteOutcome> {
  const { kvs } = await client.kv.get(key, { keysOnly: true });
  return { written: false, revision: kvs[0]?.modRevision ?? 0, key: keyText(key) };
}
