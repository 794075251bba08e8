/** Lists one page of a folder. */
import {
  type Child,
  countInside,
  countKeys,
  type Range,
  rangeOfPrefix,
  scanChildren,
} from '../../client/listing/children.js';
import type { GetRange } from '../../client/listing/readable.js';
import { compareBytes } from '../../common/base/bytes.js';
import { keyBytes, keyText } from './key-text.js';
import type { Entry, Listing, ListRequest } from './protocol.js';

const PAGE_ENTRIES = 50;
/** A page of very long keys has fewer entries. */
const PAGE_BYTES = 256 * 1024;

export async function listFolder(get: GetRange, request: ListRequest): Promise<Listing> {
  const prefix = keyBytes(request.prefix);
  const whole = rangeOfPrefix(prefix);
  const backwards = 'before' in request;
  const cursor = keyBytes(backwards ? request.before : request.from);
  const isInside = cursor.length > prefix.length && compareBytes(cursor.subarray(0, prefix.length), prefix) === 0;
  const part = isInside ? { ...whole, [backwards ? 'end' : 'start']: cursor } : whole;
  let children = await readPage(get, prefix, part, backwards);
  // The keys beyond the cursor were deleted: show the nearest page.
  if (children.length === 0 && isInside) children = await readPage(get, prefix, whole, !backwards);
  const first = children[0];
  const last = children.at(-1);
  if (first === undefined || last === undefined) return { entries: [], earlier: 0, later: 0, next: '' };

  const entryOf = async (child: Child): Promise<Entry> => {
    const path = keyText(child.start);
    if (child.kv === null) return { kind: 'folder', path, count: await countInside(get, child, whole) };
    return { kind: 'key', path, modRevision: child.kv.modRevision, leased: child.kv.lease !== 0n };
  };
  const [earlier, later, entries] = await Promise.all([
    countKeys(get, whole.start, first.start),
    countKeys(get, last.end, whole.end),
    Promise.all(children.map(entryOf)),
  ]);
  return { entries, earlier, later, next: keyText(last.end) };
}

/** The first or last children in a part of the folder, in key order. */
async function readPage(get: GetRange, prefix: Uint8Array, part: Range, backwards: boolean): Promise<Child[]> {
  const children: Child[] = [];
  let bytes = 0;
  const isFull = (): boolean => children.length >= PAGE_ENTRIES || bytes >= PAGE_BYTES;
  for await (const found of scanChildren(get, prefix, { keys_max: PAGE_ENTRIES, part, backwards })) {
    for (const child of found) {
      if (isFull()) break;
      children.push(child);
      bytes += child.start.length;
    }
    if (isFull()) break;
  }
  return backwards ? children.reverse() : children;
}
