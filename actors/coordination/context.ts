/** The lock service's state, and its access to the store as an in-process client of this member. */
import { defaultRange } from '../../common/api/default-requests.js';
import type { KeyValue, RequestId, TxnRequest, TxnResult } from '../../common/api/store-types.js';
import type { Operation, ResultBody } from '../../common/operations/registry.js';
import type { Contender } from '../../common/operations/lock-queue.js';
import type { CoordinationResult } from '../../common/operations/lock-types.js';
import { errorOf, QuorateError } from '../../common/api/errors.js';
import { limits } from '../../common/limits.js';
import type { Revision, Term } from '../../common/raft-types.js';
import type { Answer, PendingRequest, Request } from '../../transport/ports/client-api.js';
import { post, type System } from '../shared/messages/dispatch.js';
import type { NodePorts, NodeSettings } from '../shared/ports.js';

export interface LockServiceInput {
  readonly ports: Pick<NodePorts, 'kv' | 'clock' | 'random'>;
  readonly settings: Pick<NodeSettings, 'min_lease_ttl_ms'>;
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
  /** The lease that the leader renews during the wait, if any. */
  readonly lease: bigint | null;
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

type Step = Pick<PendingRequest, 'principal' | 'request' | 'timeout_ms' | 'id'>;

export function send(context: LockContext, step: Step, type: 'admit' | 'admitWithinRates' = 'admit'): Promise<Answer> {
  const { term } = context;
  if (term === null) return Promise.resolve({ ok: false, error: errorOf('LeaderChanged') });
  return new Promise((answer) => post(context.system, 'requests', { type, requests: [{ ...step, term, answer }] }));
}

const stepOf = ({ principal, timeout_ms }: PendingRequest, request: Request, id: RequestId | null = null): Step => ({
  principal,
  request,
  id,
  timeout_ms: Math.min(timeout_ms, limits.request_timeout_ms),
});

function succeeded(answer: Answer): Succeeded {
  if (!answer.ok) throw answer.error;
  return answer;
}

export const perform = (context: LockContext, caller: PendingRequest, request: Request, id?: RequestId) =>
  send(context, stepOf(caller, request, id)).then(succeeded);

/** For the writes of a repeated request. The request itself is free, because a refused renewal would end its lease. */
export const performWithinRates = (context: LockContext, caller: PendingRequest, request: Request) =>
  send(context, stepOf(caller, request), 'admitWithinRates').then(succeeded);

/** Resolves with the lease's TTL, or with 0 if the lease has ended. */
export async function renew(context: LockContext, caller: PendingRequest, lease: bigint): Promise<number> {
  const answer = await perform(context, caller, { op: 'lease.keepalive', body: { ids: [lease] } });
  return resultOf(answer, 'lease.keepalive').leases[0]?.ttl_ms ?? 0;
}

/** Reads the key from this member's state, without a quorum. */
export async function readKey(
  context: LockContext,
  caller: PendingRequest,
  key: Uint8Array,
): Promise<{ readonly answer: Succeeded; readonly kv: KeyValue | undefined }> {
  const answer = await perform(context, caller, { op: 'kv.range', body: { ...defaultRange(key), serializable: true } });
  return { answer, kv: resultOf(answer, 'kv.range').kvs[0] };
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

export function resultOf<Op extends Operation>(answer: Succeeded, op: Op): ResultBody<Op> {
  if (!('truncated' in answer) && answer.result.op === op) return answer.result.body as ResultBody<Op>;
  throw new QuorateError('Internal', `quorate: ${op} returned no result`);
}

export const revisionOf = (answer: Succeeded): Revision => answer.header.revision as Revision;

export const answerWith = (answer: Succeeded, result: CoordinationResult): Answer => ({
  ok: true,
  header: answer.header,
  result,
});
