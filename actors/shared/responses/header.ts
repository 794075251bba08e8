/** The header of a response: which member answers, and from which state. */
import type { Header } from '../../../common/api/store-types.js';
import type { ClusterId, Index, MemberId, Term } from '../../../common/raft-types.js';
import type { KvStore } from '../../../store/ports.js';

export function headerOf(
  cluster: ClusterId,
  member: MemberId,
  revision: number,
  term: Term,
  index: Index,
  kv: Pick<KvStore, 'timelineOf'>,
): Header {
  const timeline = kv.timelineOf(revision);
  return { cluster_id: cluster, member_id: member, revision, raft_term: term, raft_index: index, timeline };
}
