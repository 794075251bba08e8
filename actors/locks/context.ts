/** The lock service's state, and its access to the store as an in-process client of this member. */
import type { RangeResult, RequestId, TxnRequest, TxnResult } from '../../common/api/store-types.js';
import type { Contender } from '../../common/operations/lock-queue.js';
import type { CoordinationResult } from '../../common/operations/lock-types.js';
import { errorOf, QuorateError } from '../../common/api/errors.js';
import { limits } from '../../common/limits.js';
import type { Revision, Term } from '../../common/raft-types.js';
import type { Principal } from '../../common/api/principal.js';
import type { Answer, PendingRequest, Request } from '../../transport/ports/client-api.js';
import { post, type System } from '../dispatch.js';
import type { NodePorts } from '../ports.js';

export interface LockServiceInput {
  readonly ports: Pick<NodePorts, 'kv' | 'clock' | 'random'>;
}

export type Succeeded = Extract<Answer, { readonly ok: true }>;
export type Freed = 'freed' | 'late' | 'closed';

/** A wait with a deadline. */
export interface Pending {
  readonly deadline_ms: number;
  readonly resume: (freed: Freed) => void;
}

/** Waits for a key to be deleted. */
export interface Waiting extends Pending {
  /** Its own key as hex, and the one before that. */
  readonly own: string;
  readonly behind: string;
  readonly lease: bigint;
}

/** Waits for a change below a name. */
export interface Observer extends Pending {
  readonly name: Uint8Array;
}

/** A queued key, shared by the requests of one lease. The last of them deletes it. */
export interface QueuedKey {
  requests: number;
}

/** A contender's `enter` transaction. The store records its result under `id`. */
export interface Entry {
  readonly caller: PendingRequest;
  readonly contender: Contender;
  readonly body: TxnRequest;
  readonly id: RequestId;
}

export interface LockContext extends LockServiceInput {
  readonly system: System;
  /** The term that this member serves as leader, or null. */
  term: Term | null;
  /** Lock and campaign requests in progress. */
  contending: number;
  /** By the id of the short lease that the key is attached to. */
  readonly queuedKeys: Map<bigint, QueuedKey>;
  readonly waiting: Set<Waiting>;
  /** Entries of failed requests that could not be undone yet. They count towards the limit of contenders. */
  readonly abandoned: Entry[];
  /** The id of the last entry. */
  lastId: RequestId | null;
  readonly observers: Set<Observer>;
  /** How many contenders are reading their queue. `ended` collects the keys deleted meanwhile. */
  looking: number;
  readonly ended: Set<string>;
  /** Counts the revisions whose keys were too many for `ended`. */
  largeRevisions: number;
  renewed_ms: number;
  /** The rights that all waits were checked against. */
  generation: object | null;
}

export function send(
  context: LockContext,
  principal: Principal,
  request: Request,
  timeout_ms: number,
  id: RequestId | null = null,
): Promise<Answer> {
  const { term } = context;
  if (term === null) return Promise.resolve({ ok: false, error: errorOf('LeaderChanged') });
  return new Promise((answer) => {
    const pending = { request, principal, id, timeout_ms, term, answer };
    post(context.system, 'requests', { type: 'received', requests: [pending] });
  });
}

export async function perform(
  context: LockContext,
  caller: PendingRequest,
  request: Request,
  id?: RequestId,
): Promise<Succeeded> {
  const timeout_ms = Math.min(caller.timeout_ms, limits.request_timeout_ms);
  const answer = await send(context, caller.principal, request, timeout_ms, id);
  if (!answer.ok) throw answer.error;
  return answer;
}

export interface Transacted {
  readonly answer: Succeeded;
  readonly result: TxnResult;
}

export async function transact(
  context: LockContext,
  caller: PendingRequest,
  body: TxnRequest,
  id?: RequestId,
): Promise<Transacted> {
  const answer = await perform(context, caller, { op: 'kv.txn', body }, id);
  return { answer, result: resultOf(answer, 'kv.txn') };
}

interface Results {
  readonly 'kv.txn': TxnResult;
  readonly 'kv.range': RangeResult;
}

export function resultOf<Op extends keyof Results>(answer: Succeeded, op: Op): Results[Op] {
  if (!('truncated' in answer) && answer.result.op === op) return answer.result.body as Results[Op];
  throw new QuorateError('Internal', `quorate: ${op} returned no result`);
}

export const revisionOf = (answer: Succeeded): Revision => answer.header.revision as Revision;

export const answerWith = (answer: Succeeded, result: CoordinationResult): Answer => ({
  ok: true,
  header: answer.header,
  result,
});
