/** The key browser's writes. Each takes effect only if the key is still as the user saw it. */
import { isChangedError, isLockError, lockError } from '../../client/history/undo.js';
import { type Client, compare, op, type Op } from '../../client/index.js';
import { compareBytes } from '../../common/base/bytes.js';
import type { JsonBody } from '../json-http.js';
import { keyIn, revisionIn, valueIn, valuesIn } from './fields.js';
import { keyText } from './key-text.js';
import type { WriteOutcome } from './protocol.js';

/** The change that is in the way may be the user's own earlier save. That is recognized by its value. */
export async function putKey(client: Client, body: JsonBody): Promise<WriteOutcome> {
  const key = keyIn(body);
  const seen = revisionIn(body, 'seen', 0);
  const value = valueIn(body);
  const ownValues = valuesIn(body, 'unsure');
  const putOver = (revision: number) =>
    guarded(client, key, revision, op.put(key, value, { ignoreLease: revision > 0 }));
  const outcome = await putOver(seen);
  if (outcome.written || ownValues.length === 0) return outcome;

  const { events } = await client.kv.history(key);
  const own = events.find(
    ({ type, kv }) =>
      type === 'put' && kv.modRevision > seen && ownValues.some((each) => compareBytes(each, kv.value) === 0),
  );
  if (own === undefined) return outcome;
  const ownRevision = own.kv.modRevision;
  const isSaved = own === events[0] && compareBytes(own.kv.value, value) === 0;
  return isSaved
    ? { ...outcome, written: true, revision: ownRevision }
    : { ...(await putOver(ownRevision)), ownRevision };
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
    throw isLockError(error) ? lockError('quoratectl undo --include-leased') : error;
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
