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
import { clockOf } from '../../clock.js';
import { type RequestOptions, UNTIL_OUTCOME } from '../../connection/call.js';
import { inOrder } from '../../connection/send/ordered-writes.js';
import { ANCHOR, namespacePrefixOf } from '../../namespace.js';
import { anchored, compare, op } from '../../txn.js';
import type { Bytes, CallOptions, Client, Comparison, GetOptions, KeyValue, ResponseHeader } from '../../types.js';
import type { EventCause } from '../../watch-types.js';
import { firstMember, type Judge, retrying } from './members.js';
import { asBytes, kvsOf, getWithRetry, textOf } from '../reads.js';
import type { Session } from '../session.js';
import { awaitDeletion } from '../wait-for-event.js';
import { retryUntilDone, withinLimits } from '../../connection/wait.js';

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
  const prefix = namespacePrefixOf(client);
  return prefix.length === 0 || ANCHOR in client ? anchored(isStill(position), prefix) : isStill(position);
}

/** The lease that a queued key is attached to, and the client that sends the requests. A `Session` fits this type. */
export interface Claimant {
  readonly client: Client;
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

/**
 * Puts the claimant's key unless it exists, and wins if it is first under the prefix `queue`. Retries until the
 * outcome is certain. A caller that needs the outcome even after an abort passes `options` without the signal.
 */
export async function claim<Key extends Bytes>(
  claimant: Claimant,
  queue: Bytes,
  key: Key,
  value: ClaimValue,
  signal: AbortSignal,
  options: CallOptions = { signal },
): Promise<Claimed<Key>> {
  for (;;) {
    const { found, ...claimed } = await putOrFind(claimant, queue, key, value, signal, options);
    const mustRewrite = found !== undefined && claimed.position.first && !isWonBy(found, claimant.lease, value);
    if (!mustRewrite) return claimed;
    const hasWon = await winFound(claimant, claimed.position, value, signal);
    if (hasWon) return claimed;
  }
}

/** One transaction puts the key or reads the existing key, and reads the oldest key of the queue. */
function putOrFind<Key extends Bytes>(
  claimant: Claimant,
  queue: Bytes,
  key: Key,
  value: ClaimValue,
  signal: AbortSignal,
  options: CallOptions,
): Promise<Claimed<Key> & { readonly found: KeyValue | undefined }> {
  const { client, lease, judge, defaultValue = '' } = claimant;
  // Only a request that is resent under its id can distinguish its own key from the key of another call.
  const untilOutcome: RequestOptions = { ...options, [UNTIL_OUTCOME]: true };
  return retryUntilDone(clockOf(client), signal, async () => {
    const getOldest = op.get(queue, { ...firstCreated, keysOnly: true, limit: 1 });
    const put = op.put(key, value ?? defaultValue, { lease });
    const send = (call: CallOptions) =>
      client.kv
        .txn()
        .if(compare.createRevision(key).equals(0))
        .then(put, getOldest)
        .else(op.get(key), getOldest)
        .commit(call);
    // Only a signal could end a wait behind other claims. The server has none, and its callers have no common order.
    const { succeeded, responses, header } = await (options.signal === undefined
      ? send(untilOutcome)
      : inOrder(client, { name: textOf(asBytes(queue)), call: untilOutcome }, send));
    const found = succeeded ? undefined : kvsOf(responses[0])[0];
    const revision = found?.createRevision ?? header.revision;
    const [oldest] = kvsOf(responses[1]);
    let first = oldest === undefined || oldest.createRevision === revision;
    const mayBeData = oldest !== undefined && judge !== undefined && judge(oldest) !== true;
    if (!first && mayBeData) first = await isFirst(claimant, queue, { key, revision }, signal);
    return { position: { key, revision, first, found: found !== undefined }, found, header };
  });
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
async function winFound(
  { client, lease }: Claimant,
  position: AnyPosition,
  value: ClaimValue,
  signal: AbortSignal,
): Promise<boolean> {
  const put = op.put(position.key, value ?? '', { lease, ignoreValue: value === null });
  const { succeeded } = await retryUntilDone(clockOf(client), signal, () =>
    client.kv.txn().if(isStill(position)).then(put).commit({ signal }),
  );
  return succeeded;
}

/** Deletes the key of a caller that created it and gives up, unless another call has won with it. */
export async function removeUnlessWon(client: Client, { key, revision }: AnyPosition): Promise<void> {
  await withinLimits(client, () =>
    client.kv.txn().if(compare.modRevision(key).equals(revision)).then(op.delete(key)).commit(),
  );
}

/** `found`: another call with the same lease created the key, and may withdraw it at any time. */
type Waiter = AnyPosition & { readonly found: boolean };

/** Waits until no key under the prefix `queue` is older. True if the waiter has won, false if its key is gone. */
export async function awaitTurn(
  claimant: Claimant,
  queue: Bytes,
  waiter: Waiter,
  value: ClaimValue,
  signal: AbortSignal,
): Promise<boolean> {
  const { client } = claimant;
  if (!waiter.found) return awaitOldest(claimant, queue, waiter, signal);
  // The call that created the key may delete it at any time, so that is watched too.
  const raceOver = new AbortController();
  const until = AbortSignal.any([signal, raceOver.signal]);
  const gone = awaitGone(client, waiter, until).then(() => false);
  const oldest = awaitOldest(claimant, queue, waiter, until);
  const isOldest = await Promise.race([oldest, gone]).finally(() => raceOver.abort());
  if (!isOldest) return false;
  const sent_ms = clockOf(client).now_ms();
  const hasWon = await winFound(claimant, waiter, value, signal);
  return hasWon && stillHolds(client, waiter, sent_ms, signal);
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
export async function stillHolds(
  client: Client,
  position: AnyPosition,
  sent_ms: number,
  signal: AbortSignal,
): Promise<boolean> {
  const clock = clockOf(client);
  for (let late_ms = LATE_MS; clock.now_ms() - sent_ms > late_ms; late_ms *= 2) {
    sent_ms = clock.now_ms();
    if (!(await stillExists(client, position, signal))) return false;
  }
  return true;
}

/** Runs `claimOnce` again if it has won with a key that is gone by now. That fails if the lease has ended. */
export async function currentClaim(
  { client, signal }: Session,
  claimOnce: (signal: AbortSignal) => Promise<Claim>,
): Promise<Claim> {
  for (;;) {
    const sent_ms = clockOf(client).now_ms();
    const claimed = await claimOnce(signal);
    if (!claimed.first || (await stillHolds(client, claimed, sent_ms, signal))) return claimed;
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
async function awaitOldest(
  claimant: Claimant,
  queue: Bytes,
  position: AnyPosition,
  signal: AbortSignal,
): Promise<boolean> {
  const { client } = claimant;
  for (;;) {
    const sent_ms = clockOf(client).now_ms();
    const { isQueued, predecessor } = await readPredecessor(claimant, queue, position, signal);
    if (!isQueued) return false;
    if (predecessor === undefined) return stillHolds(client, position, sent_ms, signal);
    await awaitDeletion(client, predecessor.key, predecessor.seenAt + 1, signal);
  }
}

/** Resolves when the key has been deleted. */
export async function awaitGone(
  client: Client,
  position: AnyPosition,
  signal: AbortSignal,
): Promise<EventCause | undefined> {
  for (;;) {
    const { kvs, header } = await getWithRetry(client, position.key, { keysOnly: true }, signal);
    if (kvs[0]?.createRevision !== position.revision) return undefined;
    const cause = await awaitDeletion(client, position.key, header.revision + 1, signal);
    if (cause !== undefined) return cause;
  }
}

/** Whether the key exists, and has no older key to wait for. */
export async function isFirst(
  claimant: Claimant,
  queue: Bytes,
  position: AnyPosition,
  signal: AbortSignal,
): Promise<boolean> {
  const { isQueued, predecessor } = await readPredecessor(claimant, queue, position, signal);
  return isQueued && predecessor === undefined;
}

/**
 * Reads whether the key exists and, if so, an older key to wait for, with the revision at which that was seen.
 * [safety] The reads need not be of one revision: each checks the key, and older keys can only go.
 */
async function readPredecessor(
  { client, judge, ranges }: Claimant,
  queue: Bytes,
  position: AnyPosition,
  signal: AbortSignal,
) {
  const send = retrying(client, signal);
  const newest: GetOptions = { sortTarget: 'create', sortOrder: 'descend', maxCreateRevision: position.revision - 1 };
  let isQueued = true;
  const newestIn = (key: Bytes, span: GetOptions) => {
    const read = async (range: GetOptions) => {
      const get = op.get(key, { ...span, ...newest, ...range });
      const { succeeded, responses, header } = await send((options) =>
        client.kv.txn().if(isStill(position)).then(get).commit(options),
      );
      isQueued &&= succeeded;
      return { kvs: succeeded ? kvsOf(responses[0]) : [], header };
    };
    return firstMember(client, send, read, judge);
  };
  const reads = ranges?.map(([key, rangeEnd]) => newestIn(key, { rangeEnd })) ?? [newestIn(queue, { prefix: true })];
  const found = await Promise.all(reads);
  const older = found.flatMap(({ kv, revision }) => (kv === undefined ? [] : [{ ...kv, seenAt: revision }]));
  const [predecessor] = older.sort((a, b) => b.createRevision - a.createRevision);
  return { isQueued, predecessor };
}

/** Whether the key that `position.revision` created still exists. */
export async function stillExists(client: Client, position: AnyPosition, signal: AbortSignal): Promise<boolean> {
  const { kvs } = await getWithRetry(client, position.key, { keysOnly: true }, signal);
  return kvs[0]?.createRevision === position.revision;
}

/** Deletes the key, unless it has been deleted and created again since. */
export async function remove(client: Client, position: AnyPosition, signal?: AbortSignal): Promise<void> {
  await withinLimits(
    client,
    () => client.kv.txn().if(isStill(position)).then(op.delete(position.key)).commit({ signal }),
    { signal },
  );
}
