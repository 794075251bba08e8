/** Finds the keys of a range in the key index: as many as the request can return, and the count of all. */
import { EMPTY } from '../../machines/common/bytes.js';
import type { Clock } from '../../machines/common/clock.js';
import type { KeyValue, RangeRequest } from '../../machines/common/commands.js';
import { limits } from '../../machines/common/limits.js';
import { createOf, isNewestAt, type KeyHistory, locationAt, versionOf } from '../state/key-history.js';
import { keyRange } from '../state/key-index.js';
import { writeLatin1 } from '../state/keys.js';
import type { StoreState } from '../state/store-state.js';
import { type Found, type Located, needsLastRows, needsValues, rowsWanted } from './range.js';

const NOTHING_FOUND: Found = { count: 0, located: [] };

export function locateOne(state: StoreState, key: string, revision: number, rows_max: number): Found {
  const history = state.index.get(key, revision);
  const location = history === undefined ? undefined : locationAt(history, revision);
  if (location === undefined) return NOTHING_FOUND;
  return { count: 1, located: rows_max > 0 ? [{ key, location }] : [] };
}

/** Works in slices. The result is void if `revision` was compacted meanwhile. */
export async function locate(state: StoreState, clock: Clock, request: RangeRequest, revision: number): Promise<Found> {
  const { index } = state;
  const { from, to, single } = keyRange(request.key, request.range_end);
  const backward = needsLastRows(request);
  const rows_max = backward ? request.limit : rowsWanted(request);
  if (single) return locateOne(state, from, revision, rows_max);
  const withValues = needsValues(request);
  const located: Located[] = [];
  const take = (key: string, history: KeyHistory): void => {
    const location = located.length < rows_max ? locationAt(history, revision) : undefined;
    if (location === undefined) return;
    const isKnown = !withValues && isNewestAt(history, Infinity, location.main, location.sub);
    located.push({ key, location, metadata: isKnown ? metadataOf(state, key, history) : undefined });
  };
  let next: string | undefined = backward ? to : from;
  // Deleted keys are visited too, so the steps grow until there are enough rows.
  for (let step = rows_max; next !== undefined && located.length < rows_max; step *= 2) {
    if (step >= limits.keys_per_turn_max && next !== (backward ? to : from)) await nextTurn(clock);
    const keys = Math.min(step, limits.keys_per_turn_max);
    next = backward
      ? index.visitBackward(from, next, keys, take, revision)
      : index.visit(next, to, keys, take, revision);
  }
  if (backward) located.reverse();
  if (located.length < rows_max) return { count: located.length, located };
  let count = 0;
  for (next = from; next !== undefined;) {
    const slice = index.count(next, to, revision, limits.keys_per_turn_max);
    count += slice.count;
    next = slice.next;
    if (next !== undefined) await nextTurn(clock);
  }
  return { count, located };
}

const nextTurn = (clock: Clock): Promise<void> => new Promise((resolve) => clock.soon(resolve));

function metadataOf({ overlay, leases }: StoreState, key: string, history: KeyHistory): Located['metadata'] {
  // [safety] The lease table includes unflushed changes, which a read must not see.
  if (overlay.hasChanged(key)) return undefined;
  return { create_revision: createOf(history), version: versionOf(history), lease: leases.leaseOf(key) };
}

/** The rows without values that `metadata` gives; undefined where there is none. Their keys share one buffer. */
export function rowsOfMetadata(located: readonly Located[]): (KeyValue | undefined)[] {
  const keys = Buffer.allocUnsafe(located.reduce((sum, { key }) => sum + key.length, 0));
  const { buffer, byteOffset } = keys;
  let at = 0;
  return located.map(({ key, location, metadata }) => {
    if (metadata === undefined) return undefined;
    const bytes = new Uint8Array(buffer, byteOffset + at, key.length);
    at = writeLatin1(keys, at, key);
    const { create_revision, version, lease } = metadata;
    return { key: bytes, create_revision, mod_revision: location.main, version, value: EMPTY, lease };
  });
}
