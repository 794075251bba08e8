/**
 * Acquires a lock or wins an election for one request: enqueues a key, waits for its turn, and cleans up on failure.
 */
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
} from '../../common/operations/lock-queue.js';
import type { KeyValue, RequestId } from '../../common/api/store-types.js';
import type { CampaignRequest, CoordinationResult, LockResult } from '../../common/operations/lock-types.js';
import { errorOf, isError, QuorateError } from '../../common/api/errors.js';
import { limits } from '../../common/limits.js';
import type { Answer, PendingRequest } from '../../transport/ports/client-api.js';
import { type LockContext, answerWith, type Entry, transact, type Transacted } from './context.js';
import { awaitTurn } from './turn.js';
import { postIfOpen } from '../shared/messages/dispatch.js';
import { drawLeaseId } from '../../common/operations/new-leases.js';

/** Resolves once the contender has won. Otherwise throws a QuorateError and leaves no key of its own behind. */
export async function acquire(
  context: LockContext,
  caller: PendingRequest,
  request: CampaignRequest,
  result: (won: LockResult) => CoordinationResult,
): Promise<Answer> {
  if (context.contending + context.abandoned.length >= limits.contenders_max) throw errorOf('RequestTooManyRequests');
  context.contending++;
  const contest: Contest = {
    contender: contenderFor(request, () => drawLeaseId(context.ports.random)),
    deadline_ms: context.ports.clock.now_ms() + caller.timeout_ms,
    rev: 0,
    found: false,
    unanswered: null,
  };
  shareKey(context, contest.contender.waiting_lease);
  let isWaiting = false;
  try {
    const { makes_ttl_ms, lease, key } = contest.contender;
    let won: Transacted | null;
    do {
      won = await enterContest(context, caller, contest);
      if (won !== null) break;
      // Fail now rather than when its turn comes.
      if (makes_ttl_ms === 0 && context.ports.kv.leases.get(lease) === undefined) throw errorOf('LeaseNotFound');
      isWaiting = true;
      won = (await hasTurn(context, caller, contest)) ? await takeTurn(context, caller, contest) : null;
      // A key that already existed may have been deleted by the call that created it: then enqueue again.
      if (won === null && !contest.found) throw sessionExpired();
    } while (won === null);
    releaseKey(context, contest.contender.waiting_lease);
    return answerWith(won.answer, result({ revision: won.result.revision, key, rev: contest.rev, lease }));
  } catch (error) {
    if (releaseKey(context, contest.contender.waiting_lease)) await withdraw(context, caller, contest, error);
    // The caller's lease ended during the wait.
    const leaseGone = isError(error, 'LeaseNotFound');
    throw leaseGone && isWaiting ? sessionExpired() : error;
  } finally {
    context.contending--;
    revokeWaitingLease(context, contest.contender.waiting_lease);
  }
}

interface Contest {
  /** While it shares another request's key, it has that request's waiting lease. */
  contender: Contender;
  readonly deadline_ms: number;
  /** The key's create revision; 0 until it is known. */
  rev: number;
  /** The key already existed under the caller's lease: another call holds the lock or waits with it. */
  found: boolean;
  /** The entry whose outcome is not known. */
  unanswered: Entry | null;
}

const sessionExpired = (): QuorateError => errorOf('SessionExpired');

const patiently = (caller: PendingRequest): PendingRequest => ({ ...caller, timeout_ms: limits.request_timeout_ms });

const CLIENT_BYTES = 16;

function nextId(context: LockContext): RequestId {
  const { lastId, ports } = context;
  const client = lastId?.client ?? ports.random.bytes(CLIENT_BYTES);
  context.lastId = { client, number: (lastId?.number ?? 0) + 1, since: ports.kv.applied.index };
  return context.lastId;
}

/** Resolves with the transaction if it has won a free lock, or with null once the key is in the queue. */
async function enterContest(
  context: LockContext,
  caller: PendingRequest,
  contest: Contest,
): Promise<Transacted | null> {
  let found: KeyValue | null = null;
  for (;;) {
    const { contender } = contest;
    const entry = { caller, contender, body: enter(contender, found), id: nextId(context) };
    contest.unanswered = entry;
    const done = await transact(context, caller, entry.body, entry.id);
    contest.unanswered = null;
    const outcome = entered(contender, done.result, found);
    if (outcome.type !== 'found') {
      contest.rev = outcome.rev;
      contest.found = outcome.type === 'held';
      return outcome.type === 'won' ? done : null;
    }
    found = outcome.kv;
    // A key left by an earlier leader is taken over. Otherwise share it with the request that waits with it.
    if (found === null || !context.queuedKeys.has(found.lease)) continue;
    shareKey(context, found.lease);
    releaseKey(context, contender.waiting_lease);
    contest.contender = { ...contender, waiting_lease: found.lease };
    contest.rev = found.create_revision;
    contest.found = false;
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

/** Awaits the outcome even past the caller's deadline. Otherwise the lock could stay held without an owner. */
async function takeTurn(
  context: LockContext,
  caller: PendingRequest,
  { contender, rev }: Contest,
): Promise<Transacted | null> {
  const { clock } = context.ports;
  const late_ms = clock.now_ms() + caller.timeout_ms;
  const patient = patiently(caller);
  const done = await transact(context, patient, take(contender, rev));
  const outcome = taken(done.result);
  if (outcome === 'gone') return null;
  const isShared = (context.queuedKeys.get(contender.waiting_lease)?.requests ?? 0) > 1;
  if (outcome === 'again' || isShared || clock.now_ms() <= late_ms) return done;
  await transact(context, patient, untake(contender.key, done.result.revision));
  throw errorOf('Timeout');
}

/* ---- leaving ---------------------------------------------------------------------------------------------------- */

function shareKey({ queuedKeys }: LockContext, waiting_lease: bigint): void {
  const queued = queuedKeys.get(waiting_lease);
  if (queued === undefined) queuedKeys.set(waiting_lease, { requests: 1 });
  else queued.requests++;
}

/** Returns true if this was the key's last request. The key is then no longer shared and may be deleted. */
function releaseKey({ queuedKeys }: LockContext, waiting_lease: bigint): boolean {
  const queued = queuedKeys.get(waiting_lease);
  if (queued === undefined) return false;
  queued.requests--;
  if (queued.requests > 0) return false;
  return queuedKeys.delete(waiting_lease);
}

/** Deletes the contender's key. If this member no longer leads, the key expires with its short lease. */
async function withdraw(
  context: LockContext,
  caller: PendingRequest,
  { contender, rev, unanswered }: Contest,
  reason: unknown,
): Promise<void> {
  // [safety] The key may exist, or be created later, although no answer has arrived.
  if (unanswered !== null && reason instanceof QuorateError && reason.maybe_applied)
    return undoEntry(context, unanswered);
  if (rev === 0 || context.term === null) return;
  // No other request knows a lease made for this one, so none shares the key.
  const isAlone = contender.makes_ttl_ms > 0;
  try {
    const left = isAlone ? leave(contender.key, rev) : stopWaiting(contender);
    await transact(context, patiently(caller), left);
  } catch (error) {
    if (!(error instanceof QuorateError)) throw error;
  }
}

/**
 * Deletes the key of an entry whose outcome is unknown, because it may hold the lock for a caller that got an error.
 * Without a quorum, the entry is kept until this member serves again.
 *
 * [safety] Only the recorded result tells this key from one with which another call of the same lease holds the lock.
 */
export async function undoEntry(context: LockContext, entry: Entry): Promise<void> {
  const { contender, body, id } = entry;
  const caller = patiently(entry.caller);
  try {
    // This write follows the entry in the log. So afterwards the entry has been applied, or never will be.
    await transact(context, caller, stopWaiting(contender));
    if (!context.ports.kv.hasApplied(id)) return;
    const { result } = await transact(context, caller, body, id);
    if (result.succeeded) await transact(context, caller, untake(contender.key, result.revision));
  } catch (error) {
    if (!(error instanceof QuorateError)) throw error;
    if (error.code === 'Unavailable') context.abandoned.push(entry);
  }
}

/** Revokes the waiting lease, unless other requests still share the key. */
function revokeWaitingLease(context: LockContext, id: bigint): void {
  const { term, system } = context;
  if (term === null || context.queuedKeys.has(id) || context.ports.kv.leases.get(id) === undefined) return;
  const operation = { type: 'lease.revoke', id, expired: false } as const;
  postIfOpen(system, 'requests', { type: 'propose', proposals: [{ operation, term, done: () => undefined }] });
}
