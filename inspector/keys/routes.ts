/** Serves `/keys/NAME`: checks the access, makes the call, and sends its result or error. */
import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Connection } from '../../client/connection/connection.js';
import { type Client, QuorateError } from '../../client/index.js';
import type { Readable } from '../../client/listing/readable.js';
import type { ClientAliases } from '../client-aliases.js';
import type { Examiner } from '../examiner.js';
import { type JsonBody, readJson, respond } from '../json-http.js';
import { type KeyAccess, refusalOf } from './access.js';
import { failureOf } from './failures.js';
import type { CallName, ResultOf, StoreStatus } from './protocol.js';
import { readDifference, readFacts, readHistory, readListing, readOldValue, readStatus, readValue } from './reads.js';
import { tableReads } from './tables.js';
import { findWork, retryWork, workReader } from './work.js';
import { deleteKey, putKey, undoKey } from './writes.js';

/** The largest `--max-request-bytes`, in base64. */
const BODY_BYTES_MAX = 44 * 1024 * 1024;
const RECENT_WRITES_MAX = 100;

export type KeyRoutes = (name: string, request: IncomingMessage, response: ServerResponse) => Promise<void>;
type Handlers = { readonly [Name in CallName]: (client: Client, body: JsonBody) => Promise<ResultOf<Name>> };

const writes = { put: putKey, delete: deleteKey, undo: undoKey, retry: retryWork };

export function keyRoutes(
  client: Client,
  connection: Connection,
  readable: Readable,
  names: Pick<StoreStatus, 'cluster' | 'caller'>,
  access: KeyAccess,
  examiner: Examiner,
  aliases: ClientAliases,
): KeyRoutes {
  const editable = access.mode === 'edit';
  const readWork = workReader(client, editable);
  const handlers: Handlers = {
    status: async () => ({ ...(await readStatus(readable)), ...names, editable }),
    findings: () => Promise.resolve(examiner.unredactedFindings()),
    events: () => Promise.resolve(examiner.unredactedEvents()),
    clientNames: () => Promise.resolve(aliases.names()),
    list: (_, body) => readListing(readable, body),
    facts: (_, body) => readFacts(client, connection, body),
    value: readValue,
    history: readHistory,
    oldValue: readOldValue,
    diff: readDifference,
    work: (_, body) => readWork(body),
    workPrefixes: () => findWork(readable),
    ...tableReads(connection),
    ...writes,
  };
  // A browser repeats a request by itself if the connection breaks before the response.
  const recentWrites = new Map<string, Promise<unknown>>();
  const handle = (name: CallName, body: JsonBody): Promise<unknown> => {
    const { id } = body;
    if (!(name in writes) || typeof id !== 'string') return handlers[name](client, body);
    const result = recentWrites.get(id) ?? handlers[name](client, body);
    recentWrites.set(id, result);
    for (const oldest of [...recentWrites.keys()].slice(0, -RECENT_WRITES_MAX)) recentWrites.delete(oldest);
    return result;
  };
  return async (name, request, response) => {
    if (!Object.hasOwn(handlers, name)) return respond(response, 404, { ok: false, error: 'unknown endpoint' });
    const refusal = refusalOf(access, request, name in writes);
    if (refusal !== undefined) return respond(response, 403, { ok: false, code: 'PermissionDenied', error: refusal });
    try {
      const result = await handle(name as CallName, await readJson(request, BODY_BYTES_MAX));
      respond(response, 200, { ok: true, result });
    } catch (error) {
      if (!(error instanceof QuorateError)) throw error;
      respond(response, 200, await failureOf(connection, error));
    }
  };
}
