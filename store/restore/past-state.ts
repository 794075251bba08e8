/**
 * The keys as of a revision, from a backup and the archived changes after it. One pass finds the last change of each
 * key, and a second gives those changes. Memory grows only with the keys that exist at the same time.
 */
import { createHash } from 'node:crypto';
import type { Lease } from '../../common/api/leases.js';
import type { KeyValue } from '../../common/api/store-types.js';
import type { Clock } from '../../common/base/clock.js';
import type { ClusterId } from '../../common/raft-types.js';
import { sliceSizes } from '../../common/slice-sizes.js';
import type { ArchivedLease, ArchivedRevision, RevisionRange } from '../archive/types.js';
import type { Engine } from '../engine/ports.js';
import type { FileAccounts } from '../etcd-file/accounts.js';
import type { EtcdContents } from '../etcd-file/contents.js';
import { toLatin1 } from '../rows/bytes.js';
import { decodeRecord } from '../state/revision-record.js';
import { type Imported, importState } from './import-state.js';

/** The TTL of a lease that had ended before its keys were archived. [safety] A lock without a lease never expires. */
export const UNKNOWN_TTL_MS = 60_000;
const BATCH_BYTES = 1024 * 1024;

export interface PastSource {
  readonly backup: Pick<EtcdContents, 'revision' | 'history' | 'leases'>;
  /** Gives every revision of the range, or throws. */
  readonly archived: (range: RevisionRange) => AsyncIterable<ArchivedRevision>;
}

export interface PastOptions {
  readonly revision: number;
  /** A backup is read synchronously. With a clock, the read yields to the event loop, so that signals are handled. */
  readonly clock?: Clock;
  /** Chooses the keys. By default, all are included. */
  readonly includes?: (key: Uint8Array) => boolean;
  /** Called often, with the changes read so far. Their total is unknown in the first pass. May throw to cancel. */
  readonly progress?: (done: number, total?: number) => void;
}

export interface PastState {
  readonly revision: number;
  readonly count: number;
  /** The leases that have keys, in the order of their ids. This list is the same whichever backup was read. */
  readonly leases: readonly Lease[];
  /** How many of the leases got UNKNOWN_TTL_MS. */
  readonly unknown_ttls: number;
  /** Gives the keys in the order of their last changes. They are views of larger buffers: copy what you keep. */
  keys(): AsyncIterable<readonly KeyValue[]>;
}

/** A put or, with version 0, a deletion. `leases` are those that were archived with its revision. */
interface PastChange {
  readonly kv: KeyValue;
  readonly leases: readonly ArchivedLease[];
}

/** The result of the first pass, which numbers all changes from 0. */
interface LastChanges {
  /** The number of each live key's last change, in ascending order. */
  readonly positions: Float64Array;
  /** The number of all changes. */
  readonly total: number;
  /** The TTLs of the keys' leases in milliseconds, with 0 for a lease that the archive lacks. */
  readonly ttls: Map<bigint, number>;
}

export async function pastState(source: PastSource, options: PastOptions): Promise<PastState> {
  const { positions, total, ttls } = await findLastChanges(source, options);
  for (const { id, ttl_ms } of source.backup.leases()) if (ttls.get(id) === 0) ttls.set(id, ttl_ms);
  const leases = Array.from(ttls, ([id, ttl_ms]) => ({ id, ttl_ms: ttl_ms || UNKNOWN_TTL_MS, remaining_ms: 0 }));
  return {
    revision: options.revision,
    count: positions.length,
    leases: leases.sort((a, b) => (a.id < b.id ? -1 : 1)),
    unknown_ttls: [...ttls.values()].filter((ttl_ms) => ttl_ms === 0).length,
    async *keys() {
      let position = 0;
      let found = 0;
      for await (const changes of changesUpTo(source, options)) {
        const kept: KeyValue[] = [];
        for (const { kv } of changes) {
          if (position === positions[found]) {
            kept.push(kv);
            found++;
          }
          position++;
        }
        options.progress?.(position, total);
        yield kept;
        if (found === positions.length) return;
      }
    },
  };
}

async function findLastChanges(source: PastSource, options: PastOptions): Promise<LastChanges> {
  const { includes, progress } = options;
  const live = new Map<string, number>();
  const attached = new Map<string, ArchivedLease>();
  let total = 0;
  for await (const changes of changesUpTo(source, options)) {
    for (const { kv, leases } of changes) {
      const position = total;
      total++;
      if (includes?.(kv.key) === false) continue;
      const key = toLatin1(kv.key);
      if (kv.version === 0) live.delete(key);
      else live.set(key, position);
      if (kv.lease === 0n) attached.delete(key);
      else attached.set(key, leases.find(({ id }) => id === kv.lease) ?? { id: kv.lease, ttl: 0 });
    }
    progress?.(total);
  }
  const ttls = new Map<bigint, number>();
  // The TTLs are rounded up to whole seconds, as a backup has them.
  for (const { id, ttl } of attached.values()) ttls.set(id, Math.max(Math.ceil(ttl) * 1000, ttls.get(id) ?? 0));
  return { positions: Float64Array.from(live.values()).sort(), total, ttls };
}

/** The backup's changes and then the archive's, in batches. */
async function* changesUpTo(
  { backup, archived }: PastSource,
  { revision: last, clock }: PastOptions,
): AsyncGenerator<readonly PastChange[]> {
  const batch: PastChange[] = [];
  let bytes = 0;
  const add = (change: PastChange): void => {
    batch.push(change);
    bytes += change.kv.key.length + change.kv.value.length;
  };
  const isFull = (): boolean => batch.length >= sliceSizes.restore_read_changes || bytes >= BATCH_BYTES;
  const take = async (): Promise<PastChange[]> => {
    if (clock) await new Promise<void>((resolve) => clock.soon(resolve));
    bytes = 0;
    return batch.splice(0);
  };
  const cursor = backup.history();
  while (cursor.next()) {
    add({ kv: cursor.kv, leases: [] });
    if (isFull()) yield take();
  }
  if (last > backup.revision) {
    for await (const { revision, records, leases } of archived({ first: backup.revision + 1, last })) {
      for (const record of records) {
        add({ kv: decodeRecord(record, revision), leases });
        if (isFull()) yield take();
      }
    }
  }
  yield batch;
}

/**
 * Writes the past state into an empty engine. [safety] Its digest covers all that decides the state, but not the
 * backup: members may have read different backups.
 */
export function importPast(
  past: PastState,
  { cluster, auth, jump }: { readonly cluster: ClusterId; readonly auth: FileAccounts | null; readonly jump: number },
  engine: Engine,
  step: () => void,
): Promise<Imported> {
  const { revision, count, leases } = past;
  const hash = createHash('sha256').update(`${cluster} ${revision} ${count} ${JSON.stringify(auth)}`);
  for (const { id, ttl_ms } of leases) hash.update(` ${id}:${ttl_ms}`);
  const source = { sha256: hash.digest('hex'), revision, compact_revision: revision, auth };
  return importState({ ...source, leases: () => leases, history: () => past.keys() }, engine, jump, step);
}
