/**
 * Handles a member that has no memory for a watcher. Only that watcher moves on, in a stream to another member. If all
 * members are full, a new watcher fails, and one that was accepted before waits, unless its owner can poll.
 */
import { noMemoryForWatcher } from '../../common/api/errors.js';
import type { KnownMembers } from '../connection/members/known.js';
import type { ConnectionState } from '../connection/state.js';
import type { StreamState } from './stream-state.js';
import type { Subscription } from './subscription.js';

/** While the members' names are unknown, NATS chooses a member this many times. */
const BLIND_TRIES = 3;

export function handleFullMember(stream: StreamState, subscription: Subscription): void {
  const fullMembers = [...(subscription.fullMembers ?? []), stream.member ?? ''];
  if (hasOtherMember(stream.connection, fullMembers)) move(stream, subscription, fullMembers);
  else if (subscription.wasAccepted && !subscription.canPoll) stream.waiting.add(subscription);
  else subscription.end(noMemoryForWatcher());
}

/** Lets the watchers that have waited longest try all members again. */
export function retryWaiting(stream: StreamState, count: number): void {
  for (let i = 0; i < count; i++) {
    const [first] = stream.waiting;
    if (first !== undefined) move(stream, first, []);
  }
}

/** The member for a stream that opens with this watcher. */
export const memberFor = (members: KnownMembers, { fullMembers }: Subscription, now_ms: number) =>
  members.next(now_ms, fullMembers ?? []) ?? members.next(now_ms);

function hasOtherMember(
  { members, localMember, replica, clock }: Pick<ConnectionState, 'members' | 'localMember' | 'replica' | 'clock'>,
  full: readonly string[],
): boolean {
  // A watcher of a node's etcd API takes memory on that node, whichever member serves it.
  if (localMember !== undefined || replica !== undefined) return false;
  const { names } = members;
  if (names.length === 0) return full.length < BLIND_TRIES;
  // A shared stream may end up at a member that was tried already.
  if (full.length >= 2 * names.length) return false;
  return names.some((name) => !full.includes(name) && !members.isSilent(name, clock.now_ms()));
}

function move({ pool, requireLeader }: StreamState, subscription: Subscription, full: readonly string[]): void {
  subscription.detach();
  subscription.fullMembers = full;
  subscription.attach((create) => pool.take(create, requireLeader, full));
}
