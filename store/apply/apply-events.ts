/** Applies a cluster's events to a replica's state, under the cluster's revisions. */
import type { StoreEvent } from '../../common/api/store-types.js';
import { invariant } from '../../common/base/invariant.js';
import { RECORD_WORK } from '../../common/base/time-slices.js';
import { toLatin1 } from '../rows/bytes.js';
import type { StoreState } from '../state/store-state.js';
import { emptyPending, type Pending } from '../state/write-batch.js';

export interface EventBatch {
  /** Whole revisions, in order. Those in between changed only keys that the replica does not hold. */
  readonly revisions: readonly { readonly revision: number; readonly events: readonly StoreEvent[] }[];
  /** The batch lacks no event up to this revision. */
  readonly upTo: number;
  readonly compact_revision: number;
  /** A timeline that has `upTo`, or 0 if none is known. Absent in a batch that only compacts. */
  readonly timeline?: number;
}

/** Revisions that the state has already are skipped. Null if nothing is new. */
export async function applyEvents(state: StoreState, batch: EventBatch): Promise<Pending | null> {
  const { overlay, flushed, pace } = state;
  const pending = emptyPending();
  // [safety] Before the revisions: the old timeline may lack them, but the new one has all earlier revisions too.
  state.copied_timeline = batch.timeline ?? state.copied_timeline;
  for (const { revision, events } of batch.revisions) {
    if (revision <= flushed.revision) continue;
    invariant(revision > overlay.revision, 'revisions come whole and in order', { revision, last: overlay.revision });
    overlay.revision = revision - 1;
    for (const { type, kv, cause } of events) {
      if (type === 'delete') await overlay.delete([toLatin1(kv.key)], cause, pace);
      else overlay.put(toLatin1(kv.key), kv);
      await pace(RECORD_WORK);
    }
    for (const change of overlay.commit()) pending.changes.push(change);
  }
  const revision = Math.max(overlay.revision, batch.upTo);
  overlay.revision = revision;
  const compact_revision = Math.max(flushed.compact_revision, Math.min(batch.compact_revision, revision));
  if (revision === flushed.revision && compact_revision === flushed.compact_revision) return null;
  overlay.compact_revision = compact_revision;
  // A replica has no log, so its index counts batches.
  state.applied_index++;
  return { ...pending, index: state.applied_index, revision, compact_revision };
}
