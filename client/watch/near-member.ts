/** Decides when a stream moves to a nearer member, which it could not know or use when it opened. */
import type { Header } from '../../common/api/store-types.js';
import { refreshMembers, seeksNearest } from '../connection/members/discovery.js';
import { nearestMembers, noteProgress } from '../connection/members/known.js';
import type { StreamState } from './stream-state.js';

/** The pause doubles with each move, so that no stream keeps going back and forth. */
const PAUSE_FIRST_MS = 5_000;
const PAUSE_LAST_MS = 600_000;

/** Called at a heartbeat, when the watchers' positions are up to date. */
export function hasNearerMember(stream: StreamState, header: Header): boolean {
  const { connection, member } = stream;
  const { members, clock } = connection;
  const [first] = stream.accepted.values();
  if (!seeksNearest(connection) || member === undefined || first === undefined || !stream.mayMove) return false;
  const now_ms = clock.now_ms();
  noteProgress(members, member, header.raft_index, connection.highestIndex, now_ms);
  const nearest = nearestMembers(members, now_ms);
  const isNear = nearest.includes(member);
  // The layout is only measured again where that could change the choice.
  const isComplete = members.names.every((name) => members.distances.has(name));
  if (!isNear || !isComplete || members.server !== connection.link.server)
    refreshMembers(connection, now_ms, first.principal);
  if (isNear || nearest.length === 0 || !members.distances.differ) return false;
  const pause_ms = Math.min(PAUSE_LAST_MS, PAUSE_FIRST_MS * 2 ** (stream.moves - 1));
  return now_ms - stream.moved_ms >= pause_ms && stream.accepted.size === stream.subscriptions.size;
}

/** The watchers resume as after a failure. They report no disconnection unless the move fails. */
export function moveNearer(stream: StreamState): void {
  stream.moves++;
  stream.moved_ms = stream.connection.clock.now_ms();
  stream.isMoving = true;
  stream.send({ type: 'lost' });
}
