/**
 * The *overlay* holds the changes that are applied but not yet *flushed*, that is, written to the engine and added to
 * the key index. A read looks here before it looks in the index.
 *
 * A large command adds its changes over many turns of the event loop. They belong to the next revision, so no read sees
 * them until the command is complete.
 */
import SortedBTree from 'sorted-btree';
import type { DeleteCause, KeyValue, StoreEvent } from '../../common/api/store-types.js';
import { memoryCosts, newKeyBytes } from '../../common/api/memory.js';
import type { Eventually } from '../../common/base/eventually.js';
import { invariant } from '../../common/base/invariant.js';
import { limits } from '../../common/limits.js';
import { type Pace, RECORD_WORK } from '../../common/base/time-slices.js';
import { sliceSizes } from '../../common/slice-sizes.js';
import { manyFromLatin1 } from '../rows/bytes.js';
import type { LeaseTable } from '../tables/lease-table.js';
import { type Change, eventOf, tombstoneOf } from './revision-record.js';

export type SortedKeys = SortedBTree.default<string, undefined>;

// The package is CommonJS, so its class is the `default` property of Node's default import.
const noKeys = (): SortedKeys => new SortedBTree.default();

/** Only the first put of a generation can add a key to the index. */
const indexBytes = ({ key, kv }: Change): number => (kv.version === 1 ? newKeyBytes(key.length) : memoryCosts.change);

export class StateOverlay {
  /** The applied revision, before the current command. */
  revision: number;
  /** The applied compaction revision; -1 before any. */
  compact_revision: number;
  /** The current command's changes so far. */
  changes: Change[] = [];
  #events: StoreEvent[] = [];
  /** Oldest first, including the current command's. A flush replaces the list, so a read may keep it. */
  unflushed: Change[] = [];
  /** The most memory that the key index will need for the unflushed changes. */
  index_bytes = 0;
  /** How many of those changes create a key. */
  created_keys = 0;
  /** Oldest first. Most keys have one change, which then needs no list. */
  #byKey = new Map<string, Change | Change[]>();
  /** The keys of the first `#sorted_count` unflushed changes. They are sorted only when a range needs them. */
  #sorted = noKeys();
  #sorted_count = 0;

  constructor(
    private readonly leases: LeaseTable,
    flushed: Pick<StateOverlay, 'revision' | 'compact_revision'>,
  ) {
    this.revision = flushed.revision;
    this.compact_revision = flushed.compact_revision;
  }

  /** The revision that the current command sees: its own once it has changed something. */
  get visibleRevision(): number {
    return this.changes.length > 0 ? this.revision + 1 : this.revision;
  }

  /** Whether the key has a change that is not flushed. */
  has(key: string): boolean {
    return this.#byKey.size > 0 && this.#byKey.has(key);
  }

  /** The key's last unflushed change up to `revision`. */
  changeAt(key: string, revision: number): Change | undefined {
    const known = this.#byKey.get(key);
    if (Array.isArray(known)) return known.findLast(({ main }) => main <= revision);
    return known !== undefined && known.main <= revision ? known : undefined;
  }

  /** The keys with unflushed changes up to `revision`. It may also contain keys of later or just flushed changes. */
  sortedKeys(revision: number, pace: Pace): Eventually<SortedKeys> {
    while ((this.unflushed[this.#sorted_count]?.main ?? Infinity) <= revision) {
      const some = this.unflushed.slice(this.#sorted_count, this.#sorted_count + sliceSizes.unflushed_keys);
      for (const { key } of some) this.#sorted.set(key, undefined);
      this.#sorted_count += some.length;
      const turn = pace(some.length);
      if (turn !== undefined) return turn.then(() => this.sortedKeys(revision, pace));
    }
    return this.#sorted;
  }

  put(key: string, kv: KeyValue): void {
    this.#add(key, kv, undefined);
  }

  /** Deletes one slice of keys. */
  delete(keys: readonly string[], cause: DeleteCause, pace: Pace): Eventually<void> {
    for (const [n, bytes] of manyFromLatin1(keys).entries()) {
      this.#add(keys[n] as string, tombstoneOf(bytes, this.revision + 1), cause);
    }
    return pace(keys.length * RECORD_WORK);
  }

  /** Also moves the key to its new lease, if that differs, and records the move in the change (B-51). */
  #add(key: string, kv: KeyValue, cause: DeleteCause | undefined): void {
    const from = this.leases.leaseOf(key);
    const to = kv.lease;
    if (from !== to) this.leases.move(key, to);
    const moved = from === to ? undefined : { from, to };
    const main = this.revision + 1;
    const sub = this.changes.length;
    const change: Change = { key, main, sub, tombstone: cause !== undefined, kv, cause, moved };
    this.changes.push(change);
    this.unflushed.push(change);
    this.#events.push(eventOf(change));
    this.index_bytes += indexBytes(change);
    if (kv.version === 1) this.created_keys++;
    const known = this.#byKey.get(key);
    if (Array.isArray(known)) known.push(change);
    else this.#byKey.set(key, known === undefined ? change : [known, change]);
  }

  /** Ends the current command and returns what it changed. */
  commit(): { readonly changes: readonly Change[]; readonly events: readonly StoreEvent[] } {
    const done = { changes: this.changes, events: this.#events };
    this.revision = this.visibleRevision;
    this.changes = [];
    this.#events = [];
    return done;
  }

  /** Forgets a change that the key index now holds. */
  settle(change: Change): void {
    const known = this.#byKey.get(change.key);
    const oldest = Array.isArray(known) ? known.shift() : known;
    invariant(oldest === change, 'changes are flushed oldest first', { main: change.main, sub: change.sub });
    this.index_bytes -= indexBytes(change);
    if (change.kv.version === 1) this.created_keys--;
    if (!Array.isArray(known) || known.length === 0) this.#byKey.delete(change.key);
  }

  /** Ends a flush of the oldest `count` changes. Reads in progress keep the old list and the old sorted keys. */
  renew(count: number): void {
    this.unflushed = this.unflushed.slice(count);
    this.#sorted = noKeys();
    this.#sorted_count = 0;
    // A long-lived map keeps settled changes from being collected: see TransientMap. A large map is too slow to copy.
    if (this.#byKey.size <= 10 * limits.keys_per_turn_max) this.#byKey = new Map(this.#byKey);
  }
}
