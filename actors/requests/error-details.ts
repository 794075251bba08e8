/** Adds a plain `detail` to the errors whose text misleads. The text stays, because programs match it. */
import { isError, PermanentError, type QuorateError, withDetail } from '../../common/api/errors.js';
import type { StoreMark } from '../../store/ports.js';
import type { PendingRequest, Request } from '../../transport/ports/client-api.js';

/** What the member knows when it answers. */
export interface Circumstances {
  readonly cluster_name: string;
  readonly name: string;
  readonly applied: StoreMark;
  /** The name of the leader, or undefined if none is known. */
  leaderName(): string | undefined;
}

export function explained(error: QuorateError, { request, term }: PendingRequest, known: Circumstances): QuorateError {
  // Only a request to the leader's subjects has a term.
  if (isError(error, 'NotLeader')) return explainedNotLeader(error, term === null, known);
  const detail = detailOf(error, request, known);
  return detail === null ? error : withDetail(error, detail);
}

function detailOf(error: QuorateError, request: Request, known: Circumstances): string | null {
  if (isError(error, 'DeadlineExceeded')) return aboutWait(request);
  if (isError(error, 'ElectionNoLeader')) return 'this election has no candidates; the cluster itself has a leader';
  if (isError(error, 'Compacted') || isError(error, 'FutureRev')) return aboutRevisions(request, known.applied);
  if (isError(error, 'LeaseNotFound')) {
    return 'the lease has expired, was revoked or never existed; note that ids are decimal here, but hex in quoratectl';
  }
  return null;
}

function aboutWait({ op }: Request): string | null {
  if (op === 'election.observe') return 'the election had no new leader or value before the timeout';
  if (op !== 'lock.lock' && op !== 'election.campaign') return null;
  const cause = op === 'lock.lock' ? 'another client held the lock' : 'another candidate led';
  return `${cause} until the timeout, and this request has left the queue; give a "holder" to keep your place`;
}

function aboutRevisions({ op }: Request, { revision, compact_revision }: StoreMark): string {
  if (op !== 'kv.compact') return `the valid revisions are ${Math.max(1, compact_revision)} to ${revision}`;
  if (compact_revision >= revision) return `the store is already compacted at its latest revision, ${revision}`;
  return `the valid revisions to compact at are ${Math.max(1, compact_revision + 1)} to ${revision}`;
}

function explainedNotLeader(error: QuorateError, namesMember: boolean, known: Circumstances): QuorateError {
  const { name, cluster_name } = known;
  const leader = known.leaderName();
  const isAtFollower = namesMember && leader !== undefined && leader !== name;
  if (!isAtFollower) return withDetail(error, 'the leadership is changing, and nothing was applied');
  const cause =
    `${name} is a follower, and ${leader} leads; nothing was applied. ` +
    `A subject without "member.NAME", such as ${cluster_name}.kv.put, always reaches the leader`;
  return new PermanentError(error.code, error.message, error.maybe_applied, { cause });
}
