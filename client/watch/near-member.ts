/**
 * Moves a watch stream to a nearer member. A stream may be at a far one because the distances were not measured yet
 * when it opened, or because the near one was down. It also leaves a member that lags behind the others.
 */
import type { Header } from '../../common/api/store-types.js';
import { tokenToSend } from '../connection/login.js';
import type { StreamState } from './stream-state.js';
import type { Subscription } from './subscription.js';

/** The least time between two moves. It doubles with each move, so that no stream keeps going back and forth. */
const PAUSE_FIRST_MS = 5_000;
const PAUSE_MAX_MS = 600_000;
/** After this long without a move, the pause starts over. */
const PAUSE_RESET_MS = 2 * PAUSE_MAX_MS;

/** Whether the stream should move now. Called at a heartbeat, when the watchers' positions are up to date. */
export function hasNearerMember(stream: StreamState, header: Header): boolean {
  const { member } = stream;
  const { members, discovery, log, clock } = stream.connection;
  const [first] = stream.accepted.values();
  if (!discovery.seeksNearest || member === undefined || first === undefined || !stream.mayMove) return false;

  const now_ms = clock.now_ms();
  const lags = members.noteProgress(member, header.raft_index, log.index, now_ms);
  const nearestOthers = members.nearest(now_ms, [member]);
  // The stream's member competes even if it is marked as silent: the heartbeat shows that it works.
  const isAtNearest = !lags && members.distances.nearest([member, ...nearestOthers]).includes(member);

  // The distances are measured again only where that could change the choice.
  const areAllMeasured = members.names.every((name) => members.distances.has(name));
  if (!isAtNearest || !areAllMeasured || discovery.isAtOtherServer) discovery.refresh(now_ms, first.principal);

  if (isAtNearest || nearestOthers.length === 0 || !members.distances.differ) return false;
  return hasPauseEnded(stream, now_ms) && canResumeAll(stream);
}

function hasPauseEnded({ moves, moved_ms }: StreamState, now_ms: number): boolean {
  const pause_ms = Math.min(PAUSE_MAX_MS, PAUSE_FIRST_MS * 2 ** (moves - 1));
  return now_ms - moved_ms >= pause_ms;
}

/**
 * Whether another member would accept every watcher. An open watcher keeps working after its token has expired, but
 * creating it again needs a valid one. So each must have no token, or the one that the client's login renews.
 */
function canResumeAll({ connection, accepted, subscriptions }: StreamState): boolean {
  const hasValidToken = ({ principal }: Subscription): boolean =>
    tokenToSend(principal) === '' || principal === connection.login?.principal;
  return accepted.size === subscriptions.size && [...accepted.values()].every(hasValidToken);
}

/** Drops the link, so that the stream opens anew. Its watchers report no disconnection unless the move fails. */
export function moveNearer(stream: StreamState): void {
  const now_ms = stream.connection.clock.now_ms();
  stream.moves = now_ms - stream.moved_ms > PAUSE_RESET_MS ? 1 : stream.moves + 1;
  stream.moved_ms = now_ms;
  stream.isMoving = true;
  stream.send({ type: 'lost' });
}
