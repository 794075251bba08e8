/** Reads the tables of the Clients view. Their rows are built by the same functions as those of `quoratectl`. */
import type { Connection } from '../../client/connection/connection.js';
import type { Client } from '../../client/index.js';
import { listLocks } from '../../client/recipes/locks/list-locks.js';
import { createReader, send } from '../../client/operation-call.js';
import { fetchTop } from '../../client/maintenance.js';
import { isAboutRights } from '../../common/api/errors.js';
import { topNotes, topTables } from '../../common/listings/top.js';
import { lockTable, queueLines } from '../../common/listings/locks.js';
import { usageTable } from '../../common/listings/usage.js';
import { errorText } from '../../server/errors/error-text.js';
import type { JsonBody } from '../json-http.js';
import { textIn } from './fields.js';
import { keyBytes } from './key-text.js';
import type { ShownTable, ShownTables } from './protocol.js';

const TOP_ROWS_MAX = 8;
/** How long the table waits for a member that does not respond. */
const MEMBER_TIMEOUT_MS = 2_000;

const readUsage = createReader('maintenance.usage', (_, usage) => usage);

export const tableReads = (connection: Connection) => ({
  top: async (client: Client): Promise<ShownTables> => {
    const top = await fetchTop(connection, await memberNames(client), MEMBER_TIMEOUT_MS);
    return { tables: topTables(top, TOP_ROWS_MAX), notes: topNotes(top) };
  },
  usage: async (client: Client): Promise<ShownTables> => {
    const missing: string[] = [];
    const request = (member: string) =>
      send(
        connection,
        { op: 'maintenance.usage', body: {} },
        { member, timeoutMs: MEMBER_TIMEOUT_MS },
        readUsage,
      ).catch((error: unknown) => {
        if (isAboutRights(error)) throw error;
        missing.push(`member ${member} did not respond: ${errorText(error)}`);
        return [];
      });
    const answers = await Promise.all((await memberNames(client)).map(request));
    return shown(usageTable(answers.flat()), missing);
  },
  locks: async (_: Client, body: JsonBody): Promise<ShownTables> => {
    const list = await listLocks(connection, keyBytes(textIn(body, 'prefix')));
    return shown({ ...lockTable(list), details: list.locks.map(queueLines) });
  },
});

const shown = (
  { notes, ...table }: ShownTable & Pick<ShownTables, 'notes'>,
  more: readonly string[] = [],
): ShownTables => ({ tables: [table], notes: [...notes, ...more] });

async function memberNames(client: Client): Promise<readonly string[]> {
  const { members } = await client.cluster.memberList({ linearizable: false });
  return [...new Set(members.flatMap(({ name }) => name || []))];
}
