/** Serves `/keys/NAME`: checks the access, makes the call, and sends its result or error. */
import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Connection } from '../../client/connection/connection.js';
import { type Client, QuorateError } from '../../client/index.js';
import { isError, needsLogin } from '../../common/api/errors.js';
import type { ClientAliases } from '../client-aliases.js';
import type { Examiner } from '../examiner.js';
import { type JsonBody, readJson, respond } from '../json-http.js';
import { type KeyAccess, refusalOf } from './access.js';
import type { CallName, ResultOf, StoreStatus } from './protocol.js';
import type { Readable } from '../../client/listing/readable.js';
import { readDifference, readFacts, readHistory, readListing, readOldValue, readStatus, readValue } from './reads.js';
import { tableReads } from './tables.js';
import { deleteKey, putKey, undoKey } from './writes.js';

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
