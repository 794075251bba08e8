/**
 * The changes that are applied and not yet written to the archive (archiver.ts). Each revision has a *stamp*, its time
 * and its user, which the store does not keep. Changes that do not fit in memory are read back from the store. If a
 * stamp was dropped too, the revision is marked as *late*: its time is only an upper bound.
 */
import { pairBytes } from '../../../common/api/sizes.js';
import { sliceSizes } from '../../../common/slice-sizes.js';
import type { AppliedCommand, KeyChange } from '../../../store/apply/applied-command.js';
import type { ArchivedLease, UnwrittenRevision, Stamp } from '../../../store/archive/types.js';
import { encodeRecord } from '../../../store/state/revision-record.js';
import type { NodePorts } from '../../shared/ports.js';
import { AuthBacklog } from './auth-backlog.js';

/** What a change takes in memory besides its key and value. */
const CHANGE_BYTES = 256;
/** Once this many revisions wait, further revisions are not kept at all. */
const STAMPS_MAX = 200_000;
const WHOLE_HISTORY = {
  ranges: [{ key: Uint8Array.of(0), range_end: Uint8Array.of(0) }],
  prev_kv: false,
  revisions_max: Infinity,
  in_parts: true,
};

interface Waiting {
  readonly stamp: Stamp;
  readonly leases: readonly ArchivedLease[];
  /** Null if too many bytes were waiting. The changes are then read from the store. */
  readonly changes: readonly KeyChange[] | null;
  readonly bytes: number;
}

function toRevision({ stamp, leases }: Pick<Waiting, 'stamp' | 'leases'>, changes: readonly KeyChange[]) {
  const records = { length: changes.length, at: (n: number) => encodeRecord(changes[n] as KeyChange) };
  return { ...stamp, leases, records };
}

export class Backlog {
  /** By revision, in ascending order. */
  readonly #waiting = new Map<number, Waiting>();
  readonly auth: AuthBacklog;
  #bytes = 0;

  constructor(private readonly ports: Pick<NodePorts, 'kv' | 'clock'>) {
    this.auth = new AuthBacklog(ports);
    this.auth.observe(ports.kv.status.revision);
  }

  add({ entry, command, revision, changes }: AppliedCommand, late: boolean): void {
    const { principal, operation } = command;
    const user = principal?.type === 'user' ? principal.name : undefined;
    const stamp = { revision, time_ms: this.#wall_ms(), late, user };
    if (operation.type.startsWith('auth.')) this.auth.add(stamp, entry.index, operation);
    else this.auth.observe(revision);
    if (changes.length === 0 || this.#waiting.size >= STAMPS_MAX) return;
    const fits = this.#bytes < sliceSizes.archive_backlog_bytes;
    const bytes = fits ? changes.reduce((sum, { kv }) => sum + CHANGE_BYTES + pairBytes(kv), 0) : 0;
    this.#bytes += bytes;
    this.#waiting.set(revision, { stamp, leases: this.#leasesOf(changes), changes: fits ? changes : null, bytes });
  }

  stampOf(revision: number): Stamp | undefined {
    return this.#waiting.get(revision)?.stamp;
  }

  /** Forgets what is archived. */
  release(upTo: number): void {
    for (const [revision, { bytes }] of this.#waiting) {
      if (revision > upTo) break;
      this.#waiting.delete(revision);
      this.#bytes -= bytes;
    }
  }

  /** The first revision from `first` on that can still be read. The compacted revision itself may lack records. */
  firstAvailable(first: number): number {
    const inStore = Math.max(first, this.ports.kv.status.compact_revision + 1);
    return Math.min(this.#nextInMemory(first), inStore);
  }

  /** A batch of whole revisions from `first` on. It is empty if a compaction has overtaken the read. */
  async read(first: number, last: number): Promise<readonly UnwrittenRevision[]> {
    const inMemory = this.#nextInMemory(first);
    if (inMemory > first) return this.#readStore(first, Math.min(last, inMemory - 1));
    const batch: UnwrittenRevision[] = [];
    let bytes = 0;
    for (let revision = first; revision <= last && bytes < sliceSizes.archive_batch_bytes; revision++) {
      const waiting = this.#waiting.get(revision);
      if (!waiting?.changes) break;
      batch.push(toRevision(waiting, waiting.changes));
      bytes += waiting.bytes;
    }
    return batch;
  }

  /** The first revision from `first` on whose changes are in memory, or Infinity. */
  #nextInMemory(first: number): number {
    for (const [revision, { changes }] of this.#waiting) if (revision >= first && changes !== null) return revision;
    return Infinity;
  }

  async #readStore(first: number, last: number): Promise<readonly UnwrittenRevision[]> {
    const found = await this.#readChanges(first, last);
    if (first <= this.ports.kv.status.compact_revision) return [];
    if (!found.has(first)) throw new Error(`the store has no changes for revision ${first}`);
    // A revision whose stamp was not kept is marked as late. It was made no later than the revision after this batch.
    const time_ms = this.stampOf(last + 1)?.time_ms ?? this.#wall_ms();
    const batch: UnwrittenRevision[] = [];
    for (const [revision, changes] of found) {
      const stamp = { revision, time_ms, late: true };
      const known = this.#waiting.get(revision) ?? { stamp, leases: this.#leasesOf(changes) };
      batch.push(toRevision(known, changes));
    }
    return batch;
  }

  /** The changes of one batch, by revision. A first revision that is larger than a batch is read in parts. */
  async #readChanges(first: number, last: number): Promise<Map<number, KeyChange[]>> {
    const { kv } = this.ports;
    const found = new Map<number, KeyChange[]>();
    let sub = 0;
    do {
      // A read that continues the first revision ends with it.
      const upTo = sub === 0 ? last : first;
      const before = { main: upTo + 1, sub: 0 };
      const part = await kv.history({
        ...WHOLE_HISTORY,
        bytes_max: sliceSizes.archive_batch_bytes,
        from: first,
        sub,
        before,
      });
      for (const { revision, events } of part.revisions) {
        const changes = found.getOrInsert(revision, []);
        for (const { event } of events) changes.push({ ...event, tombstone: event.type === 'delete' });
      }
      sub = part.next_sub;
    } while (sub !== 0);
    return found;
  }

  #leasesOf(changes: readonly KeyChange[]): readonly ArchivedLease[] {
    const leases: ArchivedLease[] = [];
    for (const { kv } of changes) {
      if (kv.lease === 0n || leases.some(({ id }) => id === kv.lease)) continue;
      const lease = this.ports.kv.leases.get(kv.lease);
      if (lease !== undefined) leases.push({ id: lease.id, ttl: Math.ceil(lease.ttl_ms / 1_000) });
    }
    return leases;
  }

  #wall_ms(): number {
    return Math.floor(this.ports.clock.wall_ms());
  }
}
