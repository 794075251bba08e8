/** Reads one level of keys for `ls`. Loaded on demand. */
import { type Child, countInside, rangeOfPrefix, scanChildren } from '../../../client/listing/children.js';
import { type GetRange, Readable } from '../../../client/listing/readable.js';
import { isError } from '../../../common/api/errors.js';
import { loginOf } from '../../../server/config/client-settings.js';
import type { CommandContext } from '../command-context.js';
import { progressLines } from '../output/progress.js';
import { paced } from '../../../client/connection/send/repeat.js';

/** A round trip costs more than reading through a few small folders. */
const READ_SIZES = { keys_per_child: 64, keys_max: 512 };

export interface FolderEntry {
  readonly path: Uint8Array;
  /** The number of keys in a subfolder; undefined for a key. */
  readonly count?: number;
}

/** Yields the entries in key order, some at a time. */
export async function* listFolder(context: CommandContext, prefix: Uint8Array): AsyncGenerator<FolderEntry[]> {
  const folder = rangeOfPrefix(prefix);
  const get = await permittedReads(context, prefix);
  const entryOf = async (child: Child): Promise<FolderEntry> =>
    child.kv === null ? { path: child.start, count: await countInside(get, child, folder) } : { path: child.start };
  for await (const children of scanChildren(get, prefix, READ_SIZES)) {
    yield Promise.all(children.map(entryOf));
  }
}

/** A user who may read only a part of the folder gets that part, and a note. */
async function permittedReads(context: CommandContext, prefix: Uint8Array): Promise<GetRange> {
  const { globals, terminal } = context;
  const { start, end } = rangeOfPrefix(prefix);
  const client = await context.client();
  const call = paced(progressLines(terminal.complain));
  const getAll: GetRange = (key, options) => client.kv.get(key, { ...options, ...call });
  try {
    await getAll(start, { rangeEnd: end, countOnly: true });
    return getAll;
  } catch (error) {
    const user = globals.asNatsUser || loginOf(globals).name;
    if (!isError(error, 'PermissionDenied') || user === '') throw error;
    const readable = new Readable(client, () => user);
    const getReadable: GetRange = (key, options) => readable.get(key, { ...options, ...call });
    const { count } = await getReadable(start, { rangeEnd: end, countOnly: true });
    if (count === 0) throw error;
    terminal.complain(`Showing only the keys that user ${JSON.stringify(user)} may read.\n`);
    return getReadable;
  }
}
