/**
 * Reads a page of one key's changes, newest first. No changes of other keys are read.
 * A flushed change is listed in the key index and has a record in RocksDB. A newer one is only in memory.
 */
import type { StoreEvent } from '../../common/api/store-types.js';
import { futureRevision } from '../../common/api/errors.js';
import { limits } from '../../common/limits.js';
import type { RequestBody, ResultBody } from '../../common/operations/registry.js';
import type { Revision } from '../../common/raft-types.js';
import { DamagedStateError } from '../errors.js';
import { changeAt } from '../state/key-history.js';
import { toLatin1 } from '../rows/bytes.js';
import { type Change, encodeRecord, eventOfRecord, revisionKey } from '../state/revision-record.js';
import type { StoreState } from '../state/store-state.js';
import { locateOne } from './locate.js';

/** Few, because a record may be as large as a request. */
const RECORDS_PER_FETCH = 16;

interface KeyChange {
  readonly revision: number;
  /** Its position among the changes of its revision. */
  readonly position: number;
  /** The whole change, if RocksDB has no record of it yet. */
  readonly unflushed?: Change;
}

export async function readKeyChanges(
  state: StoreState,
  request: RequestBody<'kv.history'>,
): Promise<ResultBody<'kv.history'>> {
  const limit = Math.min(request.limit > 0 ? request.limit : Infinity, limits.watch_read_revisions);
  for (;;) {
    const { revision, compact_revision } = state.applied;
    if (request.revision > revision) throw futureRevision(request.revision, revision);
    const upTo = request.revision > 0 ? request.revision : revision;
    // One change more than the page holds, to know where the next page begins.
    const changes = findChanges(state, toLatin1(request.key), upTo, limit + 1);
    const events = await fetchEvents(state, changes.slice(0, limit));
    if (events === null) {
      // A concurrent compaction may have removed the records: retry on the current state.
      if (state.applied.compact_revision > compact_revision) continue;
      throw new DamagedStateError(`store: records of a key's history up to revision ${upTo} are missing`);
    }
    const next_revision = changes[events.length]?.revision ?? 0;
    return {
      revision: revision as Revision,
      events,
      more: next_revision > 0,
      next_revision,
      compact_revision: Math.max(0, compact_revision),
      archived: false,
    };
  }
}

/** The key's last change in each revision. Compacted changes are omitted even if still stored, so all members agree. */
function findChanges(state: StoreState, key: string, upTo: number, count_max: number): KeyChange[] {
  const history = state.index.get(key);
  const lastUpTo = (revision: number): KeyChange | undefined => {
    const unflushed = state.overlay.changeAt(key, revision);
    if (unflushed !== undefined) return { revision: unflushed.main, position: unflushed.sub, unflushed };
    const flushed = history === undefined ? undefined : changeAt(history, revision);
    return flushed && { revision: flushed.main, position: flushed.sub };
  };
  // A compaction keeps the value that the key had at that revision, however old it is.
  const { compact_revision } = state.applied;
  const oldest = locateOne(state, key, compact_revision)?.location.main ?? compact_revision;
  const changes: KeyChange[] = [];
  let change = lastUpTo(upTo);
  while (change !== undefined && change.revision >= oldest && changes.length < count_max) {
    changes.push(change);
    change = lastUpTo(change.revision - 1);
  }
  return changes;
}

/** Stops when the page is full. Null if a record is missing. */
async function fetchEvents(state: StoreState, changes: readonly KeyChange[]): Promise<StoreEvent[] | null> {
  const events: StoreEvent[] = [];
  let bytes = 0;
  while (events.length < changes.length) {
    // Each fetch is larger than the last, so that a page of large values reads little more than it returns.
    const count = Math.min(events.length + 1, RECORDS_PER_FETCH);
    const some = changes.slice(events.length, events.length + count);
    const records = await state.engine.getMany(some.map(({ revision, position }) => revisionKey(revision, position)));
    for (const [n, { revision, unflushed }] of some.entries()) {
      const record = unflushed === undefined ? records[n] : encodeRecord(unflushed);
      if (record === undefined) return null;
      events.push(eventOfRecord(record, revision));
      bytes += record.length;
      if (bytes >= limits.watch_read_bytes) return events;
    }
  }
  return events;
}
