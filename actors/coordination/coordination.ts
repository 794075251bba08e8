/**
 * The actor that serves locks, elections and registrations while this member leads. Its transactions are in
 * common/operations/lock-transactions.ts.
 *
 * A lock is a queue of keys below its name. Each *contender* puts a key, and the oldest key holds the lock. An
 * *election* is a lock whose keys have values, and a *registration* is a key that lives as long as it is renewed. The
 * actor holds nothing that must survive: keys and leases are in the store, so a contender that retries at the next
 * leader keeps its position.
 */
import type { BriefSummary } from '../../common/api/actor-summaries.js';
import { errorOf, QuorateError } from '../../common/api/errors.js';
import { EMPTY } from '../../common/base/bytes.js';
import { isBug, unreachable } from '../../common/base/invariant.js';
import { proclaim, resign } from '../../common/operations/lock-transactions.js';
import type { CoordinationRequest } from '../../common/operations/lock-types.js';
import { type Answer, type PendingRequest, respond } from '../../transport/ports/client-api.js';
import { type Actor, fromClass } from '../shared/actor.js';
import { markOrigin } from '../shared/errors.js';
import type { CoordinationMessage } from '../shared/messages/addresses.js';
import { post, postIfOpen, type System } from '../shared/messages/dispatch.js';
import { acquire, undoEnter } from './acquire.js';
import { Contenders, QueuedKeys } from './contenders.js';
import type { LockContext, CoordinationInput } from './context.js';
import { leaderOf, observe } from './election-observer.js';
import { hold, leaveQueue } from './hold.js';
import { LocalClient, finalResponse, revisionOf } from './local-client.js';
import { register } from './register.js';
import { unlock } from './unlock.js';
import { Waits } from './waits.js';

type Caller = PendingRequest<CoordinationRequest['op']>;

class Coordination implements Actor<CoordinationMessage> {
  readonly #context: LockContext;
  /** The number of requests that are being served. */
  #serving = 0;

  constructor(
    input: CoordinationInput,
    private readonly system: System,
  ) {
    const { ports } = input;
    const client = new LocalClient(system, ports);
    const waits = new Waits(ports, client);
    this.#context = { ...input, client, waits, contenders: new Contenders(), queuedKeys: new QueuedKeys() };
  }

  handle(message: CoordinationMessage): void {
    const { client, waits, queuedKeys } = this.#context;
    switch (message.type) {
      case 'coordinate':
        void this.#serveSubscribed(message.pending);
        return;
      case 'startServing':
        return client.startServing(message.term);
      case 'stopServing':
        client.stopServing();
        return waits.endAll('deposed');
      case 'applied':
        return waits.applied(message.changes);
      case 'waitingLeases':
        return message.resolve(queuedKeys.leases());
      case 'tick':
        return tick(this.#context, message.now_ms);
      default:
        return unreachable(message);
    }
  }

  isDormant(): boolean {
    return this.#context.waits.isEmpty && this.#context.contenders.abandoned === 0;
  }

  summary(): BriefSummary {
    const { contenders, waits } = this.#context;
    const queued = contenders.active + waits.observers;
    return {
      state: queued > 0 ? 'serving' : 'idle',
      queued,
      facts: { 'waiting for a lock': contenders.active, 'election observers': waits.observers },
    };
  }

  /** Subscribes to applied changes only while requests are being served, because nothing else waits for a change. */
  async #serveSubscribed(caller: Caller): Promise<void> {
    this.#serving++;
    if (this.#serving === 1) post(this.system, 'apply', { type: 'subscribe', subscriber: 'coordination' });
    await serve(this.#context, caller);
    this.#serving--;
    if (this.#serving === 0) postIfOpen(this.system, 'apply', { type: 'unsubscribe', subscriber: 'coordination' });
  }
}

export const coordinationActor = fromClass(Coordination);

/** Always responds, with a result or an error. */
async function serve(context: LockContext, caller: Caller): Promise<void> {
  try {
    respond(caller, await responseTo(context, caller, caller.request));
  } catch (error) {
    const { op } = caller.request;
    if (isBug(error))
      context.services.logs.failed.note(op, markOrigin(error, { actor: 'coordination', message_type: op }));
    const known = error instanceof QuorateError ? error : new QuorateError('Internal', `quorate: ${String(error)}`);
    respond(caller, { ok: false, error: known });
  }
}

async function responseTo(context: LockContext, caller: PendingRequest, request: CoordinationRequest): Promise<Answer> {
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
      return finalResponse(done, { op: request.op, body: { revision: revisionOf(done) } });
    }
    case 'lock.hold':
    case 'election.hold':
      return hold(context, caller, request);
    case 'lock.leave':
    case 'election.leave': {
      const done = await leaveQueue(context.client, caller, request.body);
      return finalResponse(done, { op: request.op, body: { revision: revisionOf(done) } });
    }
    case 'kv.register':
      return register(context, caller, request.body);
    case 'election.proclaim': {
      const { leader, value } = request.body;
      const done = await context.client.transact(caller, proclaim(leader, value));
      if (!done.result.succeeded) throw errorOf('ElectionNotLeader');
      return finalResponse(done.response, { op: request.op, body: { revision: done.result.revision } });
    }
    case 'election.resign': {
      const done = await context.client.transact(caller, resign(request.body.leader));
      return finalResponse(done.response, { op: request.op, body: { revision: done.result.revision } });
    }
    case 'election.leader': {
      const { response, kv } = await leaderOf(context.client, caller, request.body.name);
      if (kv === undefined) throw errorOf('ElectionNoLeader');
      return finalResponse(response, { op: request.op, body: { revision: revisionOf(response), kv } });
    }
    case 'election.observe':
      return observe(context, caller, request.body);
    default:
      return unreachable(request);
  }
}

function tick(context: LockContext, now_ms: number): void {
  const { waits, client, contenders } = context;
  waits.endOverdue(now_ms);
  if (client.isServing) for (const txn of contenders.takeAbandoned()) void undoEnter(context, txn);
  waits.renewLeasesIfDue(now_ms);
}
