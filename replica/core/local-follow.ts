/** Reads a page of `watch.follow` from a replica's copy. Like a watch, a cursor goes on while it is cut off. */
import type { Followed } from '../../actors/node/follow.js';
import { type FollowedStore, type FollowRequest, readFollowed } from '../../actors/requests/reads/follow-page.js';
import { isError, QuorateError } from '../../common/api/errors.js';
import { fromText } from '../../common/base/bytes.js';
import { digest64 } from '../../common/base/digest.js';
import { isShed } from '../../common/overload/job.js';
import type { ReplicaStore } from '../../store/replica/replica-store.js';
import { catchUp, cutOff, inTurnToRead, type ReadLimit, type ReadParts, requireStaleReads } from './local-reads.js';

/** The copy must hold all keys of the request. Returns null if the cluster has to answer. */
export async function followLocally(
  parts: ReadParts,
  name: string,
  request: FollowRequest,
  limit: ReadLimit,
): Promise<Followed | null> {
  const { store, tracker } = parts;
  const { cursor } = request;
  const isCurrent = cursor === null ? await catchUp(parts, false, limit) : tracker.state === 'following';
  if (tracker.isConnected && !isCurrent) return null;
  if (!store.hasCopy) throw cutOff('has no copy');
  if (cursor === null && !isCurrent) requireStaleReads(parts);
  try {
    return await inTurnToRead(parts, { op: 'watch.follow', body: request }, limit, async () => {
      const body = await readFollowed(followedCopy(store, name), request);
      return { ok: true, header: parts.header(body.revision), result: { op: 'watch.follow', body } } as const;
    });
  } catch (error) {
    if (isShed(error)) throw error;
    if (!(error instanceof QuorateError)) tracker.fail(error);
    if (tracker.isConnected) return null;
    // [safety] Starting over must not take the caller back to an older state.
    const isAhead = cursor?.cluster === store.cluster && cursor.revision > store.revision;
    if (cursor === null || isAhead || !isError(error, 'Compacted')) throw cutOff('cannot read this revision');
    return followLocally(parts, name, { ...request, cursor: null }, limit);
  }
}

const followedCopy = (store: ReplicaStore, name: string): FollowedStore => ({
  kv: store.kv,
  cluster: store.cluster ?? 0n,
  numbering: digest64([fromText(name)]),
  latest: () => ({ timeline: store.timeline, revision: store.revision }),
  hasReached: ({ timeline, revision }) => {
    if (revision > store.revision) return false;
    if (timeline === store.timeline) return true;
    return store.file.positions.some((known) => known.timeline === timeline && known.revision >= revision);
  },
});
