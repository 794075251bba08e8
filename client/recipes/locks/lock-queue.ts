/**
 * The client's requests on etcd's lock queue: the keys under a prefix, of which the one with the smallest create
 * revision holds the lock. A caller *claims* a place by putting its key, awaits its turn, and removes the key to leave.
 *
 * A key is named after its lease, so a claim may *find* a key that another call with the same lease has created. The
 * creator deletes that key if it gives up. So a finder that *wins* the lock rewrites the key, and the creator deletes
 * it only if it was never rewritten (`winFound`, `removeUnlessWon`).
 *
 * contender.ts and server/cluster-client/lock-by-lease.ts share these steps. The server's queue
 * (common/operations/lock-transactions.ts) differs: the server cannot see a NATS caller go away, so its keys wait on a
 * short lease that the leader renews.
 */
import type { Claim, QueuePosition } from '../../../machines/client/contender.machine.js';
import { compareBytes } from '../../../common/base/bytes.js';
import { anchored, compare, op } from '../../txn.js';
import type { Bytes, Client, Comparison, GetOptions, KeyValue, ResponseHeader } from '../../types.js';
import type { EventCause } from '../../watch-types.js';
import { firstMember, type Judge } from './members.js';
import { asBytes, kvsOf } from '../reads.js';
import type { Session } from '../session.js';
import { awaitDeletion } from '../wait-for-event.js';
import { hiddenOf } from '../../hidden.js';
import type { Scope, Manner } from '../../scope/scope.js';

/** A session's key in the queue. etcd's own clients use the same scheme, and contend with ours. */
export const keyUnder = (prefix: string, session: Session): string => `${prefix}/${session.lease.toString(16)}`;

/** Options of a read for the keys of a prefix, the oldest first. */
export const firstCreated: GetOptions = { prefix: true, sortTarget: 'create', sortOrder: 'ascend' };

/** A `QueuePosition` whose key may be binary. */
export interface AnyPosition {
  readonly key: Bytes;
  readonly revision: QueuePosition['revision'];
}

/** True while the key has not been deleted since `revision` created it. */
export const isStill = ({ key, revision }: AnyPosition): Comparison => compare.createRevision(key).equals(revision);

/** Like `isStill`, for a program: it may use its guard in any namespace of the client. */
export function guardOf(client: Client, position: AnyPosition): Comparison {
  return anchored(isStill(position), hiddenOf(client).prefix);
}

/** Who queues. */
export interface Claimant {
  /** The lease of its key. */
  readonly lease: bigint;
  /** Which keys below the queue's prefix it waits for. By default all, as in etcd. */
  readonly judge?: Judge;
  /** The parts of the queue that can have such keys, each as its first key and its end. By default the whole. */
  readonly ranges?: readonly (readonly [string, string])[];
  /** The value of a new key, if the claim has none. */
  readonly defaultValue?: string;
}

export interface Claimed<Key extends Bytes> {
  /** `found`: another call with the same lease created the key, and may hold the lock with it. */
  readonly position: { readonly key: Key; readonly revision: number; readonly first: boolean; readonly found: boolean };
  readonly header: ResponseHeader;
}

/** The value of a queued key. Null, for a lock, keeps an existing value. */
export type ClaimValue = Bytes | null;

/** Puts the claimant's key unless it exists, and wins if it is first under `queue`. `manner` applies to the put. */
export async function claim<Key extends Bytes>(
  scope: Scope,
  claimant: Claimant,
  queue: Bytes,
  key: Key,
  value: ClaimValue,
  manner: Partial<Manner>,
): Promise<Claimed<Key>> {
  const { lease, judge, defaultValue = '' } = claimant;
  const isNew = compare.createRevision(key).equals(0);
  const put = op.put(key, value ?? defaultValue, { lease });
  const getOldest = op.get(queue, { ...firstCreated, keysOnly: true, limit: 1 });
  for (;;) {
    const response = await scope.with(manner).commit([isNew], [put, getOldest], [op.get(key), getOldest]);
    const { succeeded, responses, header } = response;
    const found = succeeded ? undefined : kvsOf(responses[0])[0];
    const revision = found?.createRevision ?? header.revision;
    const [oldest] = kvsOf(responses[1]);
    let first = oldest === undefined || oldest.createRevision === revision;
    const mayBeData = oldest !== undefined && judge !== undefined && judge(oldest) !== true;
    if (!first && mayBeData) first = await isFirst(scope, claimant, queue, { key, revision });
    const position = { key, revision, first, found: found !== undefined };
    const mustRewrite = found !== undefined && first && !isWonBy(found, lease, value);
    if (!mustRewrite || (await winFound(scope, lease, position, value))) return { position, header };
  }
}

/** Whether the key is already as `winFound` would leave it: rewritten, with this lease and value. */
function isWonBy(found: KeyValue, lease: bigint, value: ClaimValue): boolean {
  const isRewritten = found.modRevision > found.createRevision;
  const hasValue = value === null || compareBytes(found.value, asBytes(value)) === 0;
  return isRewritten && found.lease === lease && hasValue;
}

/**
 * Wins with a key that another call created; false if it is gone. [safety] The key is rewritten, so that its creator
 * does not delete it if it gives up at the same moment.
 */
async function winFound(scope: Scope, lease: bigint, position: AnyPosition, value: ClaimValue): Promise<boolean> {
  const put = op.put(position.key, value ?? '', { lease, ignoreValue: value === null });
  return (await scope.commit([isStill(position)], [put])).succeeded;
}

/** Deletes the key of a caller that created it and gives up, unless another call has won with it. */
export async function removeUnlessWon(scope: Scope, { key, revision }: AnyPosition): Promise<void> {
  await scope.commit([compare.modRevision(key).equals(revision)], [op.delete(key)]);
}

/** `found`: another call with the same lease created the key, and may withdraw it at any time. */
type Waiter = AnyPosition & { readonly found: boolean };

/** Waits until no key under the prefix `queue` is older. True if the waiter has won, false if its key is gone. */
export async function awaitTurn(
  scope: Scope,
  claimant: Claimant,
  queue: Bytes,
  waiter: Waiter,
  value: ClaimValue,
): Promise<boolean> {
  if (!waiter.found) return awaitOldest(scope, claimant, queue, waiter);
  // The call that created the key may delete it at any time, so that is watched too.
  const raceOver = new AbortController();
  const race = scope.orUntil(raceOver.signal);
  const gone = awaitGone(race, waiter).then(() => false);
  const isOldest = await Promise.race([awaitOldest(race, claimant, queue, waiter), gone]).finally(() =>
    raceOver.abort(),
  );
  if (!isOldest) return false;
  const sent_ms = scope.clock.now_ms();
  const hasWon = await winFound(scope, claimant.lease, waiter, value);
  return hasWon && stillHolds(scope, waiter, sent_ms);
}

/**
 * A response that took longer is too old to grant a lock. Two intercontinental round trips take less. [safety] So a
 * winner's information is no older than a holder's between two renewals: a third of the TTL, by default at least 2 s.
 */
const LATE_MS = 650;

/**
 * [safety] Whether a win that was requested at `sent_ms` is still valid. A late response may be a result that was
 * stored before the lease ended, so the key is read again. The time limit doubles with each read, to allow for a slow
 * link.
 */
export async function stillHolds(scope: Scope, position: AnyPosition, sent_ms: number): Promise<boolean> {
  const { clock } = scope;
  for (let late_ms = LATE_MS; clock.now_ms() - sent_ms > late_ms; late_ms *= 2) {
    sent_ms = clock.now_ms();
    if (!(await stillExists(scope, position))) return false;
  }
  return true;
}

/** Runs `claimOnce` again if it has won with a key that is gone by now. That fails if the lease has ended. */
export async function currentClaim(scope: Scope, claimOnce: () => Promise<Claim>): Promise<Claim> {
  for (;;) {
    const sent_ms = scope.clock.now_ms();
    const claimed = await claimOnce();
    if (!claimed.first || (await stillHolds(scope, claimed, sent_ms))) return claimed;
  }
}

/**
 * True once the key is the oldest under `queue`, false if it is gone. Each waiter watches only the key before its own,
 * so a release wakes one waiter.
 *
 * [safety] The key may have expired with its lease during the wait, as Jepsen showed. One linearizable read therefore
 * shows both that the key exists and that no key is older, at the same revision. A watch event alone never grants the
 * lock, because the event may be of any age.
 */
async function awaitOldest(scope: Scope, claimant: Claimant, queue: Bytes, position: AnyPosition): Promise<boolean> {
  for (;;) {
    const sent_ms = scope.clock.now_ms();
    const { isQueued, predecessor } = await readPredecessor(scope, claimant, queue, position);
    if (!isQueued) return false;
    if (predecessor === undefined) return stillHolds(scope, position, sent_ms);
    await awaitDeletion(scope, predecessor.key, predecessor.seenAt + 1);
  }
}

/** Resolves when the key has been deleted. */
export async function awaitGone(scope: Scope, position: AnyPosition): Promise<EventCause | undefined> {
  for (;;) {
    const { kvs, header } = await scope.get(position.key, { keysOnly: true });
    if (kvs[0]?.createRevision !== position.revision) return undefined;
    const cause = await awaitDeletion(scope, position.key, header.revision + 1);
    if (cause !== undefined) return cause;
  }
}

/** Whether the key exists, and has no older key to wait for. */
export async function isFirst(scope: Scope, claimant: Claimant, queue: Bytes, position: AnyPosition): Promise<boolean> {
  const { isQueued, predecessor } = await readPredecessor(scope, claimant, queue, position);
  return isQueued && predecessor === undefined;
}

/**
 * Reads whether the key exists and, if so, an older key to wait for, with the revision at which that was seen.
 * [safety] The reads need not be of one revision: each checks the key, and older keys can only go.
 */
async function readPredecessor(scope: Scope, { judge, ranges }: Claimant, queue: Bytes, position: AnyPosition) {
  const newest: GetOptions = { sortTarget: 'create', sortOrder: 'descend', maxCreateRevision: position.revision - 1 };
  let isQueued = true;
  const newestIn = (key: Bytes, span: GetOptions) => {
    const read = async (range: GetOptions) => {
      const get = op.get(key, { ...span, ...newest, ...range });
      const { succeeded, responses, header } = await scope.commit([isStill(position)], [get]);
      isQueued &&= succeeded;
      return { kvs: succeeded ? kvsOf(responses[0]) : [], header };
    };
    return firstMember(scope, read, judge);
  };
  const reads = ranges?.map(([key, rangeEnd]) => newestIn(key, { rangeEnd })) ?? [newestIn(queue, { prefix: true })];
  const found = await Promise.all(reads);
  const older = found.flatMap(({ kv, revision }) => (kv === undefined ? [] : [{ ...kv, seenAt: revision }]));
  const [predecessor] = older.sort((a, b) => b.createRevision - a.createRevision);
  return { isQueued, predecessor };
}

/** Whether the key that `position.revision` created still exists. */
export async function stillExists(scope: Scope, position: AnyPosition): Promise<boolean> {
  const { kvs } = await scope.get(position.key, { keysOnly: true });
  return kvs[0]?.createRevision === position.revision;
}

/** Deletes the key, unless it has been deleted and created again since. */
export async function remove(scope: Scope, position: AnyPosition): Promise<void> {
  await scope.commit([isStill(position)], [op.delete(position.key)]);
}
