/**
 * Finds the keys of a range at one revision, and where their records are stored, without reading any value. The key
 * index has the flushed changes. The *overlay* has those that are applied but not flushed, and takes precedence.
 *
 * A long range is read in *slices*, and entries that are applied or flushed between two slices do not affect the
 * result. In a `Reading`, `pace` yields to the event loop, `share` is the read's part of the memory for all reads, and
 * `tally` counts what it has examined.
 */
import type { RangeRequest } from '../../common/api/store-types.js';
import type { Eventually } from '../../common/base/eventually.js';
import { limits } from '../../common/limits.js';
import type { Pace } from '../../common/base/time-slices.js';
import { createOf, isAliveAt, isNewestAt, type KeyHistory, locationAt, versionOf } from '../state/key-history.js';
import { type KeyRange, keyRange } from '../state/key-index.js';
import type { SortedKeys } from '../state/state-overlay.js';
import type { StoreState } from '../state/store-state.js';
import { type Found, type Located, needsLastRows, needsValues, rowsWanted } from './range.js';
import type { Share } from '../state/read-budget.js';
import { COUNTED_KEY_COST_BYTES, DELETED_KEY_COST_BYTES, KEY_COST_BYTES, type Tally } from '../../common/api/cost.js';
import { sliceSizes } from '../../common/slice-sizes.js';

/** One read, or one command that is being applied. */
export interface Reading {
  readonly state: StoreState;
  readonly pace: Pace;
  readonly share: Share;
  readonly tally: Tally;
}

export function locateOne(state: StoreState, key: string, revision: number, withMetadata = false): Located | undefined {
  return locateIn(state, key, state.index.get(key, revision), revision, withMetadata);
}

function locateIn(
  { overlay, leases, flushed }: StoreState,
  key: string,
  history: KeyHistory | undefined,
  revision: number,
  withMetadata: boolean,
): Located | undefined {
  const change = revision > flushed.revision ? overlay.changeAt(key, revision) : undefined;
  if (change !== undefined) return change.tombstone ? undefined : { key, location: change, record: change.kv };
  const location = history === undefined ? undefined : locationAt(history, revision);
  if (history === undefined || location === undefined) return undefined;
  // [safety] The lease table includes unflushed changes, which may be later than `revision`.
  const isKnown = withMetadata && isNewestAt(history, Infinity, location.main, location.sub) && !overlay.has(key);
  if (!isKnown) return { key, location };
  const metadata = { create_revision: createOf(history), version: versionOf(history), lease: leases.leaseOf(key) };
  return { key, location, metadata };
}

interface Scan {
  readonly revision: number;
  readonly keys_max?: number;
  /** From the last key to the first. */
  readonly backward?: boolean;
  readonly withMetadata?: boolean;
  /** The most keys that one step visits. */
  readonly step_max?: number;
}

/** Yields the keys that exist, in order. */
export async function* scanKeys(
  { state, pace, share, tally }: Reading,
  range: Omit<KeyRange, 'single'>,
  { revision, keys_max = Infinity, backward = false, withMetadata = false, step_max = sliceSizes.scanned_keys }: Scan,
): AsyncGenerator<readonly Located[]> {
  const { index } = state;
  const changed = revision > state.flushed.revision ? await state.overlay.sortedKeys(revision, pace) : null;
  let { from, to } = range;
  let wanted = keys_max;
  let deleted = 0;
  for (let most = sliceSizes.first_keys + 1; wanted > 0 && from < to; most = Math.min(8 * most, step_max)) {
    // Deleted keys are visited too, so the steps grow with their number.
    const step = Math.min(most, wanted + deleted);
    if (from !== range.from || to !== range.to) await pace(step);
    while (share.isBlocked) await share.released();
    const some: Located[] = [];
    const take = (key: string, history?: KeyHistory): void => {
      const located = locateIn(state, key, history, revision, withMetadata);
      tally.examined_bytes += costOf(located);
      if (located === undefined) deleted++;
      else some.push(located);
    };
    const part = changed === null ? { from, to } : firstPart(changed, from, to, step, backward);
    const next = backward
      ? index.visitBackward(part.from, part.to, step, take, revision)
      : index.visit(part.from, part.to, step, take, revision);
    // This step covers the keys from `low` up to `high`.
    const low = backward ? (next ?? part.from) : from;
    const high = backward ? to : (next ?? part.to);
    const indexed = some.length;
    const takeIfNew = (key: string): void => {
      if (!index.has(key)) take(key);
    };
    const unflushed = changed?.forRange(low, high, false, takeIfNew) ?? 0;
    if (some.length > indexed) some.sort((a, b) => (a.key < b.key === backward ? 1 : -1));
    if (some.length > wanted) some.length = wanted;
    share.takeKeys(some.length, keyBytesOf(some));
    if (unflushed > 0) await pace(unflushed);
    wanted -= some.length;
    if (backward) to = low;
    else from = high;
    if (some.length > 0) yield some;
  }
}

/** Visits the keys that a command changes, in slices. One key needs no scan, which would sort the unflushed keys. */
export function visitKeys(
  reading: Reading,
  range: KeyRange,
  revision: number,
  visit: (some: readonly Located[]) => Eventually<void>,
): Eventually<void> {
  if (!range.single) return visitSlices(scanKeys(reading, range, { revision }), visit);
  const { state, tally } = reading;
  const one = locateOne(state, range.from, revision);
  const isKnown = one !== undefined || state.overlay.has(range.from) || state.index.has(range.from);
  if (isKnown) tally.examined_bytes += costOf(one);
  return one === undefined ? undefined : visit([one]);
}

async function visitSlices<Slice>(
  slices: AsyncIterable<Slice>,
  visit: (slice: Slice) => Eventually<void>,
): Promise<void> {
  for await (const slice of slices) await visit(slice);
}

/** What it costs to look at a key, which may be deleted. */
const costOf = (located: Located | undefined): number =>
  located === undefined ? DELETED_KEY_COST_BYTES : KEY_COST_BYTES + located.key.length;

/** Cuts a range off after its first `count` unflushed keys, so that a step stays short however many there are. */
function firstPart(changed: SortedKeys, from: string, to: string, count: number, backward: boolean) {
  if (changed.size < count) return { from, to };
  let seen = 0;
  for (const [key] of backward ? changed.entriesReversed(to, undefined, true) : changed.entries(from)) {
    if (key < from || key >= to) break;
    seen++;
    if (seen === count) return backward ? { from: key, to } : { from, to: `${key}\0` };
  }
  return { from, to };
}

export const keyBytesOf = (located: readonly Located[]): number =>
  located.reduce((sum, { key }) => sum + key.length, 0);

/** Finds as many keys as the request can return, and counts all keys of its range. */
export async function locate(reading: Reading, request: RangeRequest, revision: number): Promise<Found> {
  const range = keyRange(request.key, request.range_end);
  const backward = needsLastRows(request);
  const keys_max = backward ? request.limit : rowsWanted(request);
  const withMetadata = !needsValues(request);
  if (range.single) {
    const one = locateOne(reading.state, range.from, revision, withMetadata);
    if (one === undefined || keys_max === 0) return { count: Number(one !== undefined), located: [] };
    reading.share.takeKeys(1, one.key.length);
    reading.tally.examined_bytes += costOf(one);
    return { count: 1, located: [one] };
  }
  const located: Located[] = [];
  for await (const some of scanKeys(reading, range, { revision, keys_max, backward, withMetadata })) {
    for (const each of some) located.push(each);
  }
  if (backward) located.reverse();
  return { count: located.length < keys_max ? located.length : await countKeys(reading, range, revision), located };
}

/** Counts in the index, and corrects for the overlay. [safety] No flush can run between the two within a slice. */
async function countKeys({ state, pace, tally }: Reading, { from, to }: KeyRange, revision: number): Promise<number> {
  const changed = revision > state.flushed.revision ? await state.overlay.sortedKeys(revision, pace) : null;
  let count = 0;
  for (let next = from; next < to;) {
    if (next !== from) await pace(limits.keys_per_turn_max);
    const keys = changed?.getRange(next, to, false, sliceSizes.scanned_keys).map(([key]) => key) ?? [];
    const end = keys.length < sliceSizes.scanned_keys ? to : (keys.at(-1) as string);
    const slice = state.index.count(next, end, revision, limits.keys_per_turn_max);
    count += slice.count;
    tally.examined_bytes += COUNTED_KEY_COST_BYTES * slice.visited;
    next = slice.next ?? end;
    for (const key of keys) {
      if (key >= next) break;
      tally.examined_bytes += COUNTED_KEY_COST_BYTES;
      const history = state.index.get(key, revision);
      if (history !== undefined && isAliveAt(history, revision)) count--;
      if (locateIn(state, key, history, revision, false) !== undefined) count++;
    }
    if (keys.length > 0) await pace(keys.length);
  }
  return count;
}
