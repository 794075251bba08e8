/** Rewrites a state so that a new cluster can begin with it: its membership, its revision and the ids of its leases. */
import { createHash } from 'node:crypto';
import type { Clock } from '../../common/base/clock.js';
import { invariant } from '../../common/base/invariant.js';
import type { Lease } from '../../common/api/leases.js';
import type { Rebase } from '../ports.js';
import type { Engine, EngineWrite } from '../engine/ports.js';
import { numberOfKey, partOfKey, prefixRange, revisionPrefix } from '../rows/keys.js';
import { toLatin1 } from '../rows/bytes.js';
import { moveWrites } from '../tables/lease-table.js';
import { recoverState } from './recovery.js';
import { decodeRecord, encodeRecord } from './revision-record.js';
import type { StoreState } from './store-state.js';
import { emptyPending, writeBatch } from './write-batch.js';
import { PAGE_BYTES } from '../tables/replicated-table.js';

export async function rebaseState(
  engine: Engine,
  { cluster, mark, revision_jump, keepsLeases = false }: Rebase,
  clock: Clock,
): Promise<void> {
  const state = await recoverState(engine, clock);
  const { flushed } = state;
  invariant(mark.index > flushed.index, 'a new cluster begins after its state', { mark, applied: flushed.index });
  const { index, term, configuration } = mark;
  const revision = flushed.revision + revision_jump;
  // [safety] Clients may have seen revisions that this state lacks, so those revisions are never reused.
  const compact_revision = revision_jump !== 0 ? revision : flushed.compact_revision;
  const pending = {
    ...emptyPending(),
    index,
    term,
    revision,
    compact_revision,
    configuration: { index, configuration },
  };
  if (revision_jump > 0 && !keepsLeases && state.leases.size > 0) {
    const renamed = withNewIds(state.leases.all(), String(cluster));
    await reattachKeys(state, renamed);
    for (const [id, lease] of renamed) {
      state.leases.set(id, null);
      state.notes.setGrantor(id, undefined);
      state.leases.set(lease.id, lease);
    }
  }
  for (const table of state.tables) table.commit(index);
  await writeBatch(state, pending);
}

/**
 * [safety] A lease may have ended in the lost entries, so its holder must not be able to renew it. The new ids depend
 * only on the state and the seed: members that rebase the same state agree.
 */
export function withNewIds(leases: Iterable<Lease>, seed: string): ReadonlyMap<bigint, Lease> {
  const byOldId = new Map(Array.from(leases, (lease) => [lease.id, lease]));
  let next = BigInt(createHash('sha256').update(seed).digest().readUIntBE(0, 6)) + 2n ** 48n;
  for (const [id, { ttl_ms }] of byOldId) {
    while (byOldId.has(next)) next++;
    // The full TTL, because a renewal may be among the lost entries.
    byOldId.set(id, { id: next, ttl_ms, remaining_ms: 0 });
    next++;
  }
  return byOldId;
}

async function reattachKeys({ engine, leases }: StoreState, renamed: ReadonlyMap<bigint, Lease>): Promise<void> {
  for await (const rows of engine.iterate(...prefixRange(revisionPrefix), PAGE_BYTES)) {
    const writes: EngineWrite[] = [];
    for (const [row, record] of rows) {
      const main = numberOfKey(row);
      const kv = decodeRecord(record, main);
      const key = toLatin1(kv.key);
      const lease = renamed.get(kv.lease)?.id;
      if (lease === undefined || leases.leaseOf(key) !== kv.lease) continue;
      const value = encodeRecord({ key, main, sub: partOfKey(row), tombstone: false, kv: { ...kv, lease } });
      writes.push({ type: 'put', key: row, value }, ...moveWrites(key, { from: kv.lease, to: lease }));
    }
    if (writes.length > 0) await engine.write(writes, false);
  }
}
