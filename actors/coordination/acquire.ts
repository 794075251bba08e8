/**
 * Acquires a lock or wins an election for one request. common/operations/lock-transactions.ts explains the queue,
 * and has the transactions named here.
 *
 * 1. `enter` wins a free lock at once. Otherwise it queues the contender's key on a short *waiting lease*.
 * 2. The request waits until its key is the oldest (turn.ts).
 * 3. `take` moves the key to the caller's lease, which wins the lock.
 *
 * If a step fails, the key is deleted again.
 */
import { endOf } from '../../common/api/deadline.js';
import {
  type Contender,
  contenderFor,
  enter,
  entered,
  leave,
  stopWaiting,
  take,
  taken,
  untake,
} from '../../common/operations/lock-transactions.js';
import type { KeyValue } from '../../common/api/store-types.js';
import type { CampaignRequest, CoordinationResult, LockResult } from '../../common/operations/lock-types.js';
import { errorOf, isError, QuorateError } from '../../common/api/errors.js';
import { limits } from '../../common/limits.js';
import type { Answer, PendingRequest } from '../../transport/ports/client-api.js';
import type { EnterTxn } from './contenders.js';
import type { LockContext } from './context.js';
import { finalResponse, type Transacted } from './local-client.js';
import { awaitTurn } from './turn.js';
import { drawLeaseId } from '../../common/operations/new-leases.js';

/**
 * Resolves once the contender has won. Otherwise throws a QuorateError, and deletes its key. If the deletion fails,
 * or `take` has an unknown outcome, the key may stay on the caller's lease, where a repeated request finds it.
 */
export async function acquire(
  context: LockContext,
  caller: PendingRequest,
  request: CampaignRequest,
  result: (won: LockResult) => CoordinationResult,
): Promise<Answer> {
  const { contenders, queuedKeys, client } = context;
  if (contenders.active + contenders.abandoned >= limits.contenders_max) throw errorOf('RequestTooManyRequests');
  contenders.begin();
  const contest: Contest = {
    contender: contenderFor(request, () => drawLeaseId(context.ports.random)),
    deadline_ms: endOf(caller, context.ports.clock.now_ms()),
    rev: 0,
    keyExisted: false,
    pendingEnter: null,
  };
  queuedKeys.share(contest.contender.waiting_lease);
  let isWaiting = false;
  try {
    const { makes_ttl_ms, lease, key } = contest.contender;
    let won: Transacted | null;
    do {
      won = await enterContest(context, caller, contest);
      if (won !== null) break;
      // If the caller's lease is gone, fail now rather than when its turn comes.
      const usesCallersLease = makes_ttl_ms === 0;
      if (usesCallersLease && context.ports.kv.leases.get(lease) === undefined) throw errorOf('LeaseNotFound');
      isWaiting = true;
      won = (await hasTurn(context, caller, contest)) ? await takeTurn(context, caller, contest) : null;
      // Null means that the key is gone. If another call had created it, that call may have deleted it: queue again.
      if (won === null && !contest.keyExisted) throw sessionExpired();
    } while (won === null);
    queuedKeys.release(contest.contender.waiting_lease);
    return finalResponse(won.response, result({ revision: won.result.revision, key, rev: contest.rev, lease }));
  } catch (error) {
    const wasLastRequest = queuedKeys.release(contest.contender.waiting_lease);
    if (wasLastRequest) await withdraw(context, caller, contest, error);
    // The caller's lease ended during the wait.
    const leaseGone = isError(error, 'LeaseNotFound');
    throw leaseGone && isWaiting ? sessionExpired() : error;
  } finally {
    contenders.end();
    const { waiting_lease } = contest.contender;
    if (!queuedKeys.has(waiting_lease)) client.revokeInBackground(waiting_lease);
  }
}

/** One request's attempt to win a lock or an election. */
interface Contest {
  /** While this request shares another request's key, the contender has that request's waiting lease. */
  contender: Contender;
  readonly deadline_ms: number;
  /** The key's create revision; 0 until it is known. */
  rev: number;
  /** The key already existed under the caller's lease: another call holds the lock or waits with it. */
  keyExisted: boolean;
  /** The `enter` transaction whose outcome is not known. */
  pendingEnter: EnterTxn | null;
}

const sessionExpired = (): QuorateError => errorOf('SessionExpired');

/** For steps that must finish even if the caller's time is up. */
const withFullTimeout = (caller: PendingRequest): PendingRequest => ({
  ...caller,
  timeout_ms: limits.request_timeout_ms,
});

/** Resolves with the transaction if it has won a free lock, or with null once the key is in the queue. */
async function enterContest(
  { client, queuedKeys }: LockContext,
  caller: PendingRequest,
  contest: Contest,
): Promise<Transacted | null> {
  let found: KeyValue | null = null;
  for (;;) {
    const { contender } = contest;
    const txn = { caller, contender, body: enter(contender, found), id: client.nextId() };
    contest.pendingEnter = txn;
    const done = await client.transact(caller, txn.body, txn.id);
    contest.pendingEnter = null;
    const outcome = entered(contender, done.result, found);
    if (outcome.type !== 'found') {
      contest.rev = outcome.rev;
      contest.keyExisted = outcome.type === 'held';
      return outcome.type === 'won' ? done : null;
    }
    // The key exists on another lease, or has just been deleted (null).
    found = outcome.kv;
    // If another request waits with the key, share it. Otherwise an earlier leader left it, and the next pass takes it
    // over.
    if (found === null || !queuedKeys.has(found.lease)) continue;
    queuedKeys.share(found.lease);
    queuedKeys.release(contender.waiting_lease);
    contest.contender = { ...contender, waiting_lease: found.lease };
    contest.rev = found.create_revision;
    contest.keyExisted = false;
    return null;
  }
}

/** Resolves with true when its key is first in the queue, or false if its key is gone. */
async function hasTurn(context: LockContext, caller: PendingRequest, contest: Contest): Promise<boolean> {
  const { contender, rev, deadline_ms } = contest;
  const { outcome } = await awaitTurn(context, caller, { ...contender, rev, deadline_ms });
  if (outcome === 'late') throw errorOf('DeadlineExceeded');
  return outcome === 'first';
}

/**
 * Moves the key to the caller's lease. Resolves with null if the key is gone. It awaits the outcome even past the
 * caller's deadline, because the lock could otherwise stay held without an owner.
 */
async function takeTurn(
  { client, queuedKeys, ports: { clock } }: LockContext,
  caller: PendingRequest,
  { contender, rev }: Contest,
): Promise<Transacted | null> {
  const late_ms = clock.now_ms() + caller.timeout_ms;
  const patient = withFullTimeout(caller);
  const done = await client.transact(patient, take(contender, rev));
  const outcome = taken(done.result);
  if (outcome === 'gone') return null;
  const isShared = queuedKeys.isShared(contender.waiting_lease);
  if (outcome === 'again' || isShared || clock.now_ms() <= late_ms) return done;
  // The caller has timed out, and no other request uses the key, so the lock is given back.
  await client.transact(patient, untake(contender.key, done.result.revision));
  throw errorOf('Timeout');
}

/* ---- leaving ---------------------------------------------------------------------------------------------------- */

/** Deletes the contender's key. If this member no longer leads, the key expires with its short lease. */
async function withdraw(
  context: LockContext,
  caller: PendingRequest,
  { contender, rev, pendingEnter }: Contest,
  reason: unknown,
): Promise<void> {
  // [safety] The key may exist, or be created later, although no response has arrived.
  if (pendingEnter !== null && reason instanceof QuorateError && reason.maybe_applied)
    return undoEnter(context, pendingEnter);
  if (rev === 0 || !context.client.isServing) return;
  // If the lease was granted for this request, no other request knows it, so no other request shares the key.
  const isAlone = contender.makes_ttl_ms > 0;
  try {
    const deletion = isAlone ? leave(contender.key, rev) : stopWaiting(contender);
    await context.client.transact(withFullTimeout(caller), deletion);
  } catch (error) {
    if (!(error instanceof QuorateError)) throw error;
  }
}

/**
 * Deletes the key of an `enter` whose outcome is unknown, because it may hold the lock for a caller that got an error.
 * If that fails for now, the transaction is kept, and tried again at a tick at which this member serves.
 *
 * [safety] Only the recorded result distinguishes this key from a key with which another call of the same lease holds
 * the lock.
 */
export async function undoEnter({ client, contenders, ports }: LockContext, txn: EnterTxn): Promise<void> {
  const { contender, body, id } = txn;
  const caller = withFullTimeout(txn.caller);
  try {
    // This write follows the `enter` in the log. So afterwards the `enter` has been applied, or never will be.
    await client.transact(caller, stopWaiting(contender));
    if (!ports.kv.hasApplied(id)) return;
    // Repeating the `enter` under the same id applies nothing, and returns its recorded result.
    const { result } = await client.transact(caller, body, id);
    if (result.succeeded) await client.transact(caller, untake(contender.key, result.revision));
  } catch (error) {
    if (!(error instanceof QuorateError)) throw error;
    if (mayPass(error)) contenders.abandon(txn);
  }
}

/** A leader also rejects writes while it transfers its leadership, which may fail, and while it is overloaded. */
const mayPass = (error: QuorateError): boolean =>
  error.code === 'Unavailable' || isError(error, 'NotLeader') || isError(error, 'RequestTooManyRequests');
