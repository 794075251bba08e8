/**
 * Lists one page of a folder. It reads a few keys at a time and jumps over each subfolder, so a page costs about two
 * small reads for each entry at most, however many keys there are. They name no revision, so no compaction fails them.
 */
import type { KeyValue } from '../../client/index.js';
import { compareBytes, concatBytes, NUL, prefixEnd } from '../../common/base/bytes.js';
import { keyBytes, keyText } from './key-text.js';
import type { Entry, Listing, ListRequest } from './protocol.js';
import type { GetRange } from './readable.js';

const PAGE_ENTRIES = 50;
/** A page of very long keys has fewer entries. */
const PAGE_BYTES = 256 * 1024;
const FIRST_READ_KEYS = 4;
const SLASH = 0x2f;

interface Range {
  readonly start: Uint8Array;
  readonly end: Uint8Array;
}

/** A key or a subfolder, as the range that it covers. */
interface Child extends Range {
  /** Null for a subfolder. */
  readonly kv: KeyValue | null;
}

export async function listFolder(get: GetRange, request: ListRequest): Promise<Listing> {
  const prefix = keyBytes(request.prefix);
  const whole = { start: prefix.length === 0 ? NUL : prefix, end: prefixEnd(prefix) };
  const backwards = 'before' in request;
  const cursor = keyBytes(backwards ? request.before : request.from);
  const isInside = cursor.length > prefix.length && compareBytes(cursor.subarray(0, prefix.length), prefix) === 0;
  const part = isInside ? { ...whole, [backwards ? 'end' : 'start']: cursor } : whole;
  let children = await scan(get, prefix.length, part, backwards);
  // The keys beyond the cursor were deleted: show the nearest page.
  if (children.length === 0 && isInside) children = await scan(get, prefix.length, whole, !backwards);
  const first = children[0];
  const last = children.at(-1);
  if (first === undefined || last === undefined) return { entries: [], earlier: 0, later: 0, next: '' };

  const count = async (start: Uint8Array, end: Uint8Array): Promise<number> =>
    compareBytes(start, end) === 0 ? 0 : (await get(start, { rangeEnd: end, countOnly: true })).count;
  // Both ends of a very long name may not fit in one request.
  const countInside = async (start: Uint8Array, end: Uint8Array): Promise<number> =>
    start.length < PAGE_BYTES ? count(start, end) : (await count(start, whole.end)) - (await count(end, whole.end));
  const entryOf = async ({ start, end, kv }: Child): Promise<Entry> =>
    kv === null
      ? { kind: 'folder', path: keyText(start), count: await countInside(start, end) }
      : { kind: 'key', path: keyText(start), modRevision: kv.modRevision, leased: kv.lease !== 0n };
  const [earlier, later, entries] = await Promise.all([
    count(whole.start, first.start),
    count(last.end, whole.end),
    Promise.all(children.map(entryOf)),
  ]);
  return { entries, earlier, later, next: keyText(last.end) };
}

/** The first or last children in a range, in key order. */
async function scan(get: GetRange, prefixLength: number, range: Range, backwards: boolean): Promise<Child[]> {
  const children: Child[] = [];
  let { start, end } = range;
  let bytes = 0;
  let limit = FIRST_READ_KEYS;
  const isFull = (): boolean => children.length >= PAGE_ENTRIES || bytes >= PAGE_BYTES;
  while (!isFull()) {
    const sortOrder = backwards ? 'descend' : 'ascend';
    const { kvs, more } = await get(start, { rangeEnd: end, keysOnly: true, limit, sortOrder });
    const known = children.length;
    for (const kv of kvs) {
      const child = childOf(kv, prefixLength);
      const previous = children.at(-1);
      if (isFull() || (previous !== undefined && compareBytes(previous.start, child.start) === 0)) continue;
      children.push(child);
      bytes += child.start.length;
      if (backwards) end = child.start;
      else start = child.end;
    }
    if (!more) break;
    // Read further ahead only while that finds more children.
    limit = Math.min(PAGE_ENTRIES, FIRST_READ_KEYS * Math.max(1, children.length - known));
  }
  return backwards ? children.reverse() : children;
}

function childOf(kv: KeyValue, prefixLength: number): Child {
  const slash = kv.key.indexOf(SLASH, prefixLength);
  if (slash < 0) return { start: kv.key, end: concatBytes([kv.key, NUL]), kv };
  const start = kv.key.subarray(0, slash + 1);
  return { start, end: prefixEnd(start), kv: null };
}
