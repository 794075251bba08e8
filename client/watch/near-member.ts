/** Decides when a stream moves to a nearer member, which it could not know or use when it opened. */
import type { Header } from '../../common/api/store-types.js';
import { tokenToSend } from '../connection/login.js';
import { refreshMembers, seeksNearest } from '../connection/members/discovery.js';
import { nearestMembers, noteProgress } from '../connection/members/known.js';
import type { StreamState } from './stream-state.js';
import type { Subscription } from './subscription.js';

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
  const lags = noteProgress(members, member, header.raft_index, connection.highestIndex, now_ms);
  const others = nearestMembers(members, now_ms, [member]);
  // The heartbeat shows that the member works, even if it has just missed a read.
  const isNear = !lags && members.distances.nearest([member, ...others]).includes(member);
  // The layout is only measured again where that could change the choice.
  const isComplete = members.names.every((name) => members.distances.has(name));
  if (!isNear || !isComplete || members.server !== connection.link.server)
    refreshMembers(connection, now_ms, first.principal);
  if (isNear || others.length === 0 || !members.distances.differ) return false;
  const pause_ms = Math.min(PAUSE_LAST_MS, PAUSE_FIRST_MS * 2 ** (stream.moves - 1));
  return now_ms - stream.moved_ms >= pause_ms && canResumeAll(stream);
}

/** An open watcher outlives its token. It could not be created again with one that this client cannot renew. */
function canResumeAll({ connection, accepted, subscriptions }: StreamState): boolean {
  const hasValidToken = ({ principal }: Subscription): boolean =>
    tokenToSend(principal) === '' || principal === connection.login?.principal;
  return accepted.size === subscriptions.size && [...accepted.values()].every(hasValidToken);
}

/** The watchers resume as after a failure. They report no disconnection unless the move fails. */
export function moveNearer(stream: StreamState): void {
  const now_ms = stream.connection.clock.now_ms();
  stream.moves = now_ms - stream.moved_ms > 2 * PAUSE_LAST_MS ? 1 : stream.moves + 1;
  stream.moved_ms = now_ms;
  stream.isMoving = true;
  stream.send({ type: 'lost' });
}
