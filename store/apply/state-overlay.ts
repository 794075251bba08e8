/**
 * Changes that are applied but not yet flushed, laid over the key index. One command, or a run of commands
 * whose records were not in memory, can be rolled back. That is over before anything else can look at the overlay.
 */
import type { Decision, KeyValue, RangeRequest } from '../../machines/common/commands.js';
import type { Lease } from '../../machines/common/leases.js';
import { EMPTY } from '../../machines/common/bytes.js';
import type { ErrorName } from '../../machines/common/errors.js';
import { invariant } from '../../machines/common/invariant.js';
import type { Revision } from '../../machines/common/raft-types.js';
import {
  createOf,
  isDeleted,
  type KeyHistory,
  type RevisionLocation,
  locationAt,
  versionOf,
} from '../state/key-history.js';
import { type KeyIndex, type KeyRange, keyRange } from '../state/key-index.js';
import type { LeaseTable } from '../state/lease-table.js';
import type { LeaseChange } from '../ports.js';
import { type Found, rowsWanted } from '../read/range.js';
import type { Change } from '../state/revision-record.js';
import { locateApplied } from './overlay-range.js';

/** A key's create revision, its version, and the location of its newest record. */
export interface KeyMetadata {
  readonly create: number;
  readonly version: number;
  readonly location: RevisionLocation;
}

/** What one command changed. */
export interface Committed {
  readonly changes: readonly Change[];
  readonly leases: readonly LeaseChange[];
}

export const refuse = (overlay: StateOverlay, error: ErrorName): Decision => ({
  type: 'error',
  error,
  revision: overlay.revision as Revision,
});

export interface StateOverlay {
  /** The applied revision, before the current command. */
  revision: number;
  /** The applied compaction revision; -1 before any. */
  compact_revision: number;
  /** The current command's changes so far. */
  readonly changes: readonly Change[];
  /** Records that were needed but not in memory. The commands that needed them must be applied again. */
  readonly missing: readonly RevisionLocation[];

  /** The revision that a read sees now: that of the current command once it has changed something. */
  visibleRevision(): number;
  /** Undefined if the key is absent or deleted. */
  metadataOf(key: string): KeyMetadata | undefined;
  /** Whether the key has a change that is not flushed. */
  hasChanged(key: string): boolean;
  locate(range: KeyRange, revision: number, rows_max: number): Found;
  /** A key's record at a location, if it is in memory. */
  cachedRecordOf(key: string, location: RevisionLocation): KeyValue | undefined;
  /** A key's record at a location. If it is not in memory, returns an empty one and adds the location to `missing`. */
  recordOf(key: string, location: RevisionLocation): KeyValue;
  add(change: Change): void;
  /** The leases as the current command sees them. */
  readonly leases: Pick<LeaseTable, 'get' | 'leaseOf' | 'keysOf'>;
  /** Makes, changes or ends a lease. */
  setLease(id: bigint, lease: Lease | null): void;

  /** Ends the current command and returns its changes. */
  commit(): Committed;
  /** Undoes a committed command. Call it for the newest command first. */
  rollback(committed: Committed): void;
  /** Forgets changes that the key index now holds. */
  settle(changes: readonly Change[]): void;
  clearMissing(): void;
}

export function makeOverlay(
  index: KeyIndex,
  leases: LeaseTable,
  cachedRecord: (key: string, location: RevisionLocation) => KeyValue | undefined,
  { revision, compact_revision }: { readonly revision: number; readonly compact_revision: number },
): StateOverlay {
  let overlay: Overlay = new Map();
  let changes: Change[] = [];
  let leaseChanges: LeaseChange[] = [];
  let missing: RevisionLocation[] = [];

  return {
    revision,
    compact_revision,
    get changes() {
      return changes;
    },
    get missing() {
      return missing;
    },
    visibleRevision() {
      return changes.length > 0 ? this.revision + 1 : this.revision;
    },
    metadataOf: (key) => metadataOf(overlay.get(key), index.get(key, Infinity)),
    hasChanged: (key) => overlay.size > 0 && overlay.has(key),
    locate: (range, revision, rows_max) => locateApplied(index, overlay, range, revision, rows_max),
    cachedRecordOf(key, location) {
      const change = overlay.get(key)?.findLast(({ main, sub }) => main === location.main && sub === location.sub);
      return change?.kv ?? cachedRecord(key, location);
    },
    recordOf(key, location) {
      const kv = this.cachedRecordOf(key, location);
      if (kv !== undefined) return kv;
      missing.push(location);
      return MISSING_RECORD;
    },
    add(given) {
      const change = movedBy(leases, given);
      addChange(overlay, change);
      changes.push(change);
    },
    leases,
    setLease(id, after) {
      leaseChanges.push({ id, before: leases.get(id) ?? null, after });
      leases.set(id, after);
    },
    commit() {
      const done = { changes, leases: leaseChanges };
      changes = [];
      if (leaseChanges.length > 0) leaseChanges = [];
      if (done.changes.length > 0) this.revision++;
      return done;
    },
    rollback(done) {
      for (const change of done.changes.toReversed()) {
        takeNewest(overlay, change);
        if (change.moved !== undefined) leases.move(change.key, change.moved.from);
      }
      for (const { id, before } of done.leases.toReversed()) leases.set(id, before);
    },
    settle(done) {
      for (const change of done) takeOldest(overlay, change);
      // A map that lived on would keep these changes from being collected: see TransientMap.
      overlay = new Map(overlay);
    },
    clearMissing() {
      missing = [];
    },
  };
}

/** Applied changes that are not in the key index yet, by key, oldest first. */
type Overlay = Map<string, Change[]>;

function addChange(overlay: Overlay, change: Change): void {
  const list = overlay.get(change.key);
  if (list === undefined) overlay.set(change.key, [change]);
  else list.push(change);
}

function takeNewest(overlay: Overlay, change: Change): void {
  const list = overlay.get(change.key);
  invariant(list?.at(-1) === change, 'changes are taken back newest first', { main: change.main, sub: change.sub });
  list.pop();
  if (list.length === 0) overlay.delete(change.key);
}

function takeOldest(overlay: Overlay, change: Change): void {
  const list = overlay.get(change.key);
  invariant(list?.[0] === change, 'changes are written oldest first', { main: change.main, sub: change.sub });
  if (list.length === 1) overlay.delete(change.key);
  else list.shift();
}

/** Moves the key to its new lease, if that differs, and records the move in the change (B-51). */
function movedBy(leases: LeaseTable, change: Change): Change {
  const from = leases.leaseOf(change.key);
  const to = change.tombstone ? 0n : change.kv.lease;
  if (from === to) return change;
  leases.move(change.key, to);
  return { ...change, moved: { from, to } };
}

function metadataOf(
  unflushed: readonly Change[] | undefined,
  history: KeyHistory | undefined,
): KeyMetadata | undefined {
  const change = unflushed?.at(-1);
  if (change !== undefined) {
    if (change.tombstone) return undefined;
    return { create: change.kv.create_revision, version: change.kv.version, location: change };
  }
  if (history === undefined || isDeleted(history)) return undefined;
  const location = locationAt(history, Infinity);
  invariant(location !== undefined, 'a living key has a place', { history });
  return { create: createOf(history), version: versionOf(history), location };
}

const MISSING_RECORD: KeyValue = {
  key: EMPTY,
  create_revision: 0,
  mod_revision: 0,
  version: 0,
  value: EMPTY,
  lease: 0n,
};

/** The keys that a range request finds through the overlay. */
export const findInOverlay = (overlay: StateOverlay, request: RangeRequest, revision: number): Found =>
  overlay.locate(keyRange(request.key, request.range_end), revision, rowsWanted(request));
