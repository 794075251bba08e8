/**
 * The actor that serves locks, elections and registrations while this member leads (common/operations/lock-queue.ts).
 * It holds nothing that must survive: keys and leases are in the store, so a contender that retries at the next leader
 * keeps its position.
 */
import { fromCallback } from 'xstate';
import { leave, proclaim, WAITING_TTL_MS } from '../../common/operations/lock-queue.js';
import { EMPTY, toHex } from '../../common/base/bytes.js';
import type { CoordinationRequest } from '../../common/operations/lock-types.js';
import { errorOf, QuorateError } from '../../common/api/errors.js';
import { unreachable } from '../../common/base/invariant.js';
import { limits } from '../../common/limits.js';
import { MEMBER } from '../../common/api/principal.js';
import type { AppliedChanges } from '../../store/ports.js';
import type { Answer, PendingRequest } from '../../transport/ports/client-api.js';
import { acquire, undoEntry } from './acquire.js';
import {
  type LockServiceInput,
  type LockContext,
  type Freed,
  answerWith,
  revisionOf,
  send,
  transact,
  type Pending,
} from './context.js';
import type { LockServiceMessage } from '../shared/messages/coordination.js';
import { leaderOf, noteChanges, observe } from './election-observer.js';
import { hold, leaveQueue } from './hold.js';
import { register } from './register.js';
import { unlock } from './unlock.js';

export const lockServiceActor = fromCallback<LockServiceMessage, LockServiceInput>((actor) => {
  const context: LockContext = {
    ...actor.input,
    system: actor.system,
    term: null,
    contending: 0,
    queuedKeys: new Map(),
    waiting: new Set(),
    abandoned: [],
    lastId: null,
    observers: new Set(),
    looking: 0,
    ended: new Set(),
    largeRevisions: 0,
    renewed_ms: 0,
    generation: null,
  };
  actor.receive((message) => handle(context, message));
});

function handle(context: LockContext, message: LockServiceMessage): void {
  switch (message.type) {
    case 'startServing':
      context.term = message.term;
      return;
    case 'stopServing':
      context.term = null;
      return resumeWhere(pending(context), () => true, 'closed');
    case 'coordinate':
      void serve(context, message.pending);
      return;
    case 'applied':
      return noteApplied(context, message.changes);
    case 'waitingLeases':
      return message.resolve(new Set(context.queuedKeys.keys()));
    case 'tick':
      return tick(context, message.now_ms);
    default:
      return unreachable(message);
  }
}

/** Always answers. */
async function serve(context: LockContext, caller: PendingRequest<CoordinationRequest['op']>): Promise<void> {
  try {
    caller.answer(await answerTo(context, caller, caller.request));
  } catch (error) {
    const known = error instanceof QuorateError ? error : new QuorateError('Internal', `quorate: ${String(error)}`);
    caller.answer({ ok: false, error: known });
  }
}

async function answerTo(context: LockContext, caller: PendingRequest, request: CoordinationRequest): Promise<Answer> {
  switch (request.op) {
    case 'lock.lock':
      return acquire(context, caller, { ...request.body, value: EMPTY }, (won) => ({ op: request.op, body: won }));
    case 'election.campaign':
      return acquire(context, caller, request.body, ({ revision, key, rev, lease }) => {
        const leader = { name: request.body.name, key, rev, lease };
        return { op: request.op, body: { revision, leader } };
      });
    case 'lock.unlock': {
      const done = await unlock(context, caller, request.body.key);
      return answerWith(done, { op: request.op, body: { revision: revisionOf(done) } });
    }
    case 'lock.hold':
    case 'election.hold':
      return hold(context, caller, request);
    case 'lock.leave':
    case 'election.leave': {
      const done = await leaveQueue(context, caller, request.body);
      return answerWith(done, { op: request.op, body: { revision: revisionOf(done) } });
    }
    case 'kv.register':
      return register(context, caller, request.body);
    case 'election.proclaim': {
      const { leader, value } = request.body;
      const done = await transact(context, caller, proclaim(leader.key, leader.rev, value));
      if (!done.result.succeeded) throw errorOf('ElectionNotLeader');
      return answerWith(done.answer, { op: request.op, body: { revision: done.result.revision } });
    }
    case 'election.resign': {
      const { leader } = request.body;
      const done = await transact(context, caller, leave(leader.key, leader.rev));
      return answerWith(done.answer, { op: request.op, body: { revision: done.result.revision } });
    }
    case 'election.leader': {
      const { done, kv } = await leaderOf(context, caller, request.body.name);
      if (kv === undefined) throw errorOf('ElectionNoLeader');
      return answerWith(done, { op: request.op, body: { revision: revisionOf(done), kv } });
    }
    case 'election.observe':
      return observe(context, caller, request.body);
    default:
      return unreachable(request);
  }
}

/* ---- waking contenders ------------------------------------------------------------------------------------------ */

/**
 * Looking through a large revision would hold the event loop, so everything that waits reads again instead. [safety] So
 * it does after a change of rights: the read fails for a caller that has lost them.
 */
function noteApplied(context: LockContext, changes: AppliedChanges): void {
  const { enabled, generation } = context.ports.kv.auth;
  const haveRightsChanged = enabled && context.generation !== generation;
  context.generation = generation;
  if (haveRightsChanged || changes.events.some(({ events }) => events.length > limits.watch_slice_events)) {
    context.largeRevisions++;
    return resumeWhere(pending(context), () => true, 'freed');
  }
  noteChanges(context, changes);
  noteEnds(context, changes);
}

function noteEnds(context: LockContext, changes: AppliedChanges): void {
  if (context.looking === 0 && context.waiting.size === 0) return;
  const ended = new Set<string>();
  for (const { events } of changes.events) {
    for (const event of events) if (event.type === 'delete') ended.add(toHex(event.kv.key));
  }
  if (ended.size === 0) return;
  if (context.looking > 0) for (const key of ended) context.ended.add(key);
  resumeWhere([...context.waiting], ({ own, behind }) => ended.has(behind) || ended.has(own), 'freed');
}

/** All waits that have a deadline. */
const pending = ({ waiting, observers }: LockContext): readonly Pending[] => [...waiting, ...observers];

function resumeWhere<P extends Pending>(all: readonly P[], which: (one: P) => boolean, freed: Freed): void {
  for (const one of all) if (which(one)) one.resume(freed);
}

function tick(context: LockContext, now_ms: number): void {
  resumeWhere(pending(context), ({ deadline_ms }) => deadline_ms <= now_ms, 'late');
  if (context.term !== null) for (const entry of context.abandoned.splice(0)) void undoEntry(context, entry);
  if (context.waiting.size === 0) return;
  if (now_ms - context.renewed_ms < WAITING_TTL_MS / 3) return;
  context.renewed_ms = now_ms;
  const ids = [...new Set([...context.waiting].flatMap(({ lease }) => lease ?? []))];
  for (let at = 0; at < ids.length; at += limits.keepalive_leases_max) {
    const request = { op: 'lease.keepalive', body: { ids: ids.slice(at, at + limits.keepalive_leases_max) } } as const;
    void send(context, { principal: MEMBER, request, id: null, timeout_ms: WAITING_TTL_MS / 3 });
  }
}
