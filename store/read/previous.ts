/** Reads the key-value pairs that events replaced, for watchers with `prev_kv`. */
import type { KeyValue, StoreEvent } from '../../common/api/store-types.js';
import { limits } from '../../common/limits.js';
import { pairBytes } from '../../common/api/sizes.js';
import type { WatchEvent } from '../../common/api/watch-types.js';
import type { RevisionLocation } from '../state/key-history.js';
import { toLatin1 } from '../rows/bytes.js';
import { decodeRecord, revisionKey } from '../state/revision-record.js';
import type { StoreState } from '../state/store-state.js';
import { locateOne } from './locate.js';
import { cachedRecord } from './records.js';

/** Record sizes are unknown in advance, so each fetch takes as many as are likely to fit, within these bounds. */
const RECORDS_AT_FIRST = 2;
const RECORDS_PER_FETCH_MAX = 64;

/**
 * Adds the previous pairs to the first events. It handles at least one, and stops when the pairs fill a fragment.
 * Revisions before `oldest` count as compacted. For live events no `oldest` is given, so a compaction right after them
 * hides their previous pairs only once it is flushed.
 */
export async function readPrevious(
  state: StoreState,
  events: readonly StoreEvent[],
  oldest = 0,
): Promise<readonly WatchEvent[]> {
  const found: WatchEvent[] = [];
  let bytes = 0;
  for (let count = RECORDS_AT_FIRST; found.length < events.length;) {
    for (const each of await fetchPrevious(state, events.slice(found.length, found.length + count), oldest)) {
      found.push(each);
      if (each.prev_kv !== null) bytes += pairBytes(each.prev_kv);
      if (bytes >= limits.watch_fragment_bytes) return found;
    }
    count = Math.min(RECORDS_PER_FETCH_MAX, Math.ceil(((limits.watch_fragment_bytes - bytes) * found.length) / bytes));
  }
  return found;
}

/** `prev_kv` is null if the event created the key, or if the previous pair is compacted. */
async function fetchPrevious(
  state: StoreState,
  events: readonly StoreEvent[],
  oldest: number,
): Promise<readonly WatchEvent[]> {
  const prev: (KeyValue | null)[] = events.map(() => null);
  const absent: { readonly n: number; readonly location: RevisionLocation }[] = [];
  for (const [n, { type, kv }] of events.entries()) {
    const before = kv.mod_revision - 1;
    if ((type === 'put' && kv.version === 1) || before < Math.max(oldest, state.flushed.compact_revision)) continue;
    const located = locateOne(state, toLatin1(kv.key), before);
    if (located === undefined) continue;
    const cached = cachedRecord(state, located);
    if (cached === undefined) absent.push({ n, location: located.location });
    else prev[n] = cached;
  }
  const keys = absent.map(({ location }) => revisionKey(location.main, location.sub));
  const records = keys.length === 0 ? [] : await state.engine.getMany(keys);
  for (const [i, { n, location }] of absent.entries()) {
    const record = records[i];
    if (record !== undefined) prev[n] = decodeRecord(record, location.main);
  }
  return events.map((event, n) => ({ event, prev_kv: prev[n] ?? null }));
}
