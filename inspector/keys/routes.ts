/** Serves `/keys/NAME`, including the writes: checks the access, makes the call, and sends its result or error. */
import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Connection } from '../../client/connection/connection.js';
import { isChangedError, isLockError, lockError } from '../../client/history/undo.js';
import { type Client, compare, op, type Op, QuorateError } from '../../client/index.js';
import type { Readable } from '../../client/listing/readable.js';
import { isError, needsLogin } from '../../common/api/errors.js';
import type { ClientAliases } from '../client-aliases.js';
import type { Examiner } from '../examiner.js';
import { type JsonBody, readJson, respond } from '../json-http.js';
import { type KeyAccess, refusalOf } from './access.js';
import { keyIn, revisionIn, valueIn } from './fields.js';
import { keyText } from './key-text.js';
import type { CallName, ResultOf, StoreStatus, WriteOutcome } from './protocol.js';
import { readDifference, readFacts, readHistory, readListing, readOldValue, readStatus, readValue } from './reads.js';
import { tableReads } from './tables.js';

/** The largest `--max-request-bytes`, in base64. */
const BODY_BYTES_MAX = 44 * 1024 * 1024;

export type KeyRoutes = (name: string, request: IncomingMessage, response: ServerResponse) => Promise<void>;
type Handlers = { readonly [Name in CallName]: (client: Client, body: JsonBody) => Promise<ResultOf<Name>> };

const writes = { put: putKey, delete: deleteKey, undo: undoKey };

const needsUser = (error: QuorateError): boolean => needsLogin(error) || isError(error, 'AuthFailed');

export function keyRoutes(
  client: Client,
  connection: Connection,
  readable: Readable,
  names: Pick<StoreStatus, 'cluster' | 'caller'>,
  access: KeyAccess,
  examiner: Examiner,
  aliases: ClientAliases,
): KeyRoutes {
  const handlers: Handlers = {
    status: async () => ({ ...(await readStatus(readable)), ...names, editable: access.mode === 'edit' }),
    findings: () => Promise.resolve(examiner.unredactedFindings()),
    events: () => Promise.resolve(examiner.unredactedEvents()),
    clientNames: () => Promise.resolve(aliases.names()),
    list: (_, body) => readListing(readable, body),
    facts: readFacts,
    value: readValue,
    history: readHistory,
    oldValue: readOldValue,
    diff: readDifference,
    ...tableReads(connection),
    ...writes,
  };
  return async (name, request, response) => {
    if (!Object.hasOwn(handlers, name)) return respond(response, 404, { ok: false, error: 'unknown endpoint' });
    const refusal = refusalOf(access, request, name in writes);
    if (refusal !== undefined) return respond(response, 403, { ok: false, code: 'PermissionDenied', error: refusal });
    try {
      const result = await handlers[name as CallName](client, await readJson(request, BODY_BYTES_MAX));
      respond(response, 200, { ok: true, result });
    } catch (error) {
      if (!(error instanceof QuorateError)) throw error;
      const doubt = error.maybe_applied ? '; the write may still have been applied' : '';
      const code = needsUser(error) ? 'PermissionDenied' : error.code;
      const advice = needsUser(error) ? '; restart quorate inspect with --user and the current password' : '';
      respond(response, 200, { ok: false, code, error: `${error.message}${doubt}${advice}` });
    }
  };
}

/* ---- writes: each takes effect only if the key is still as the user saw it ---- */

function putKey(client: Client, body: JsonBody): Promise<WriteOutcome> {
  const key = keyIn(body);
  const seen = revisionIn(body, 'seen', 0);
  return guarded(client, key, seen, op.put(key, valueIn(body), { ignoreLease: seen > 0 }));
}

function deleteKey(client: Client, body: JsonBody): Promise<WriteOutcome> {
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
