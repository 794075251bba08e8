/** Decides when a stream moves to a nearer member, which it could not know or use when it opened. */
import type { Header } from '../../common/api/store-types.js';
import { tokenToSend } from '../connection/login.js';
import type { StreamState } from './stream-state.js';
import type { Subscription } from './subscription.js';

/** The pause doubles with each move, so that no stream keeps going back and forth. */
const PAUSE_FIRST_MS = 5_000;
const PAUSE_MAX_MS = 600_000;

/** Called at a heartbeat, when the watchers' positions are up to date. */
export function hasNearerMember(stream: StreamState, header: Header): boolean {
  const { member } = stream;
  const { members, discovery, log, clock } = stream.connection;
  const [first] = stream.accepted.values();
  if (!discovery.seeksNearest || member === undefined || first === undefined || !stream.mayMove) return false;
  const now_ms = clock.now_ms();
  const lags = members.noteProgress(member, header.raft_index, log.index, now_ms);
  const others = members.nearest(now_ms, [member]);
  // The heartbeat shows that the member works, even if it has just missed a read.
  const isNear = !lags && members.distances.nearest([member, ...others]).includes(member);
  // The distances are only measured again where that could change the choice.
  const isComplete = members.names.every((name) => members.distances.has(name));
  if (!isNear || !isComplete || discovery.isAtOtherServer) discovery.refresh(now_ms, first.principal);
  if (isNear || others.length === 0 || !members.distances.differ) return false;
  const pause_ms = Math.min(PAUSE_MAX_MS, PAUSE_FIRST_MS * 2 ** (stream.moves - 1));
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
  stream.moves = now_ms - stream.moved_ms > 2 * PAUSE_MAX_MS ? 1 : stream.moves + 1;
  stream.moved_ms = now_ms;
  stream.isMoving = true;
  stream.send({ type: 'lost' });
}
