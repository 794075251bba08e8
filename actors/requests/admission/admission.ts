/**
 * *Admission* is the way of a request from its arrival until it is proposed, read or rejected. It passes the rate
 * limits, then the line that keeps writes in order (write-line.ts). Then checks.ts decides what is to happen, and
 * `#carryOut` does that. The files before and after this one are listed in ../README.md, "A put, file by file".
 *
 * A `Batch` is shared by the requests of one message, so that a read sees the write before it. A *barrier* is a dummy
 * read by which a request waits until the state is recent enough.
 */
import { type ErrorName, errorOf, errors, type QuorateError, stacklessError } from '../../../common/api/errors.js';
import { unreachable } from '../../../common/base/invariant.js';
import type { LeaseEffect } from '../../../common/operations/operation.js';
import { isWrite, leaseEffectOf, validate } from '../../../common/operations/registry.js';
import type { Meter } from '../../../machines/limits/meter.js';
import { type Answer, onFinished, type PendingRequest, respond } from '../../../transport/ports/client-api.js';
import { post, postIfOpen, type System } from '../../shared/messages/dispatch.js';
import type { Batch } from '../../shared/messages/requests.js';
import { holdsBackExpiry, type Permissions, withHash, type WithPassword } from '../auth/permissions.js';
import type { Context } from '../context.js';
import { type Exits, RateGate } from '../limits/rate-gate.js';
import { barrierFor, type PendingReads } from '../reads/pending-reads.js';
import type { Responder } from '../responder.js';
import type { LeadershipTransfers } from '../transfers.js';
import type { PendingWrites } from '../writes/pending-writes.js';
import type { Proposer } from '../writes/proposer.js';
import type { Checks, Decision } from './checks.js';
import { handleAtLeader } from './leader-handlers.js';
import type { WriteLine } from './write-line.js';

interface AdmissionParts {
  readonly writeLine: WriteLine;
  readonly checks: Checks;
  readonly permissions: Permissions;
  readonly proposer: Proposer;
  readonly writes: PendingWrites;
  readonly reads: PendingReads;
  readonly transfers: LeadershipTransfers;
  readonly responder: Responder;
}

const newBatch = (): Batch => ({ lastWrite: null, hasWaiter: false });

export class Admission {
  readonly #rateGate: RateGate;

  constructor(
    private readonly context: Pick<Context, 'ports' | 'settings' | 'services' | 'system' | 'status'>,
    private readonly parts: AdmissionParts,
  ) {
    const { ports, services, system } = context;
    this.#rateGate = new RateGate(ports, services.rates, () => postIfOpen(system, 'requests', { type: 'checkRates' }));
  }

  /** The number of requests that are admitted and have no response yet. */
  get waiting(): number {
    const { writes, reads, transfers } = this.parts;
    return writes.size + reads.size + transfers.size;
  }

  /** Admits one message's requests at once, in order. Only a prepared write goes through write-line.ts first. */
  admit(requests: readonly PendingRequest[], batch = newBatch()): void {
    const now_ms = this.context.ports.clock.now_ms();
    for (const pending of requests) {
      if (pending.stage?.name === 'prepared') this.admitInOrder([pending], batch);
      else this.#admitOne(pending, batch, now_ms);
    }
  }

  /** Like `admit`, but any request may have to wait in the request queue, and be rejected there. */
  admitInOrder(requests: readonly PendingRequest[], batch = newBatch()): void {
    const now_ms = this.context.ports.clock.now_ms();
    for (const pending of requests) {
      if (this.parts.writeLine.pass(pending, batch)) this.#admitOne(pending, batch, now_ms);
    }
  }

  /** Like `admitInOrder`, but a request may first have to wait for a rate limit. */
  admitWithinRates(requests: readonly PendingRequest[]): void {
    const batch = newBatch();
    if (!this.#rateGate.isActive || this.context.status.draining) return this.admitInOrder(requests, batch);
    const now_ms = this.context.ports.clock.now_ms();
    const exits: Exits = {
      admit: (passed) => this.admitInOrder(passed, batch),
      reject: (pending, meter) => this.#rejectForRate(pending, meter),
    };
    const passed: PendingRequest[] = [];
    for (const pending of requests) {
      try {
        if (this.#isFreeOfRates(pending) || this.#rateGate.pass(pending, exits, now_ms)) passed.push(pending);
      } catch (error) {
        this.parts.responder.fail(pending, error);
      }
    }
    exits.admit(passed);
  }

  /** Admits or rejects the rate-limited requests whose wait is over. */
  checkRates(): void {
    this.#rateGate.check({ admitsAll: false });
  }

  /** Admits every request that waits for a rate limit. */
  drain(): void {
    this.#rateGate.check({ admitsAll: true });
  }

  close(): void {
    this.#rateGate.clear();
  }

  #admitOne(pending: PendingRequest, batch: Batch, now_ms: number): void {
    const { checks, permissions, responder } = this.parts;
    // From now on, a renewal or a revocation keeps its leases from expiring, unless its caller lacks permission.
    const leases = leaseEffectOf(pending.request);
    if (holdsBackExpiry(leases)) {
      const denial = permissions.leaseDenial(pending);
      if (denial === null) holdLeases(this.context.system, pending, leases);
      else reportDenial(this.context.system, pending, leases, denial);
    }
    pending.trace?.enter('raft', now_ms);
    try {
      this.#carryOut(checks.decide(pending), pending, batch, now_ms);
    } catch (error) {
      responder.fail(pending, error);
    }
  }

  #carryOut(decision: Decision, pending: PendingRequest, batch: Batch, now_ms: number): void {
    const { proposer, reads, transfers, responder } = this.parts;
    switch (decision.type) {
      case 'propose':
      case 'refuse':
        // A refused write is logged too, with its error as the outcome.
        batch.lastWrite = proposer.propose(pending, decision, now_ms);
        return;
      case 'linearizableRead':
        return reads.addLinearizable(pending, now_ms, batch.lastWrite);
      case 'localRead':
        return reads.addLocal(pending, now_ms);
      case 'delegate':
        return handleAtLeader({ system: this.context.system, transfers }, pending, now_ms);
      case 'invalid':
        // This bypasses the responder, which could log the error as a denial.
        return respond(pending, { ok: false, error: decision.error });
      case 'reject':
        return responder.fail(pending, decision.error);
      case 'awaitPermissions':
        return this.#awaitPermissions(pending, now_ms);
      case 'rejectIfStillLeader':
        return this.#rejectIfStillLeader(pending, now_ms);
      case 'hashPassword':
        return this.#hashPassword(pending, decision.request);
      default:
        return unreachable(decision);
    }
  }

  #admitAgain(pending: PendingRequest): void {
    postIfOpen(this.context.system, 'requests', { type: 'arrivedUnmetered', requests: [pending] });
  }

  #awaitPermissions(pending: PendingRequest, now_ms: number): void {
    const { reads, permissions, writeLine } = this.parts;
    const release = writeLine.setAside(pending);
    const barrier = barrierFor(pending, (read) => {
      release();
      if (read.ok) this.#admitAgain(pending);
      else respond(pending, read);
    });
    reads.addLocal({ ...barrier, after_index: permissions.currentFrom(pending) }, now_ms);
  }

  /** On a busy machine hashing can outlast the deadline, so the write then gets its whole timeout. */
  #hashPassword(pending: PendingRequest, withPassword: WithPassword): void {
    withHash(this.context.ports.secrets, withPassword).then(
      (request) => {
        pending.request = request;
        pending.deadline_ms = undefined;
        this.#admitAgain(pending);
      },
      (error: unknown) => this.parts.responder.fail(pending, error),
    );
  }

  /** [safety] A deposed leader's log is short too, so a write has expired only once a linearizable read succeeds. */
  #rejectIfStillLeader(pending: PendingRequest, now_ms: number): void {
    const { status } = this.context;
    const term = status.serving;
    const afterRead = (read: Answer): void => {
      // If this member was the leader throughout, its log had every committed entry when the request arrived.
      const isExpired = read.ok && term !== null && status.serving === term;
      respond(pending, { ok: false, error: errorOf(isExpired ? 'RequestExpired' : 'NotLeader') });
    };
    this.parts.reads.addLinearizable(barrierFor(pending, afterRead), now_ms, null);
  }

  /** An invalid transaction and the retry of an applied write count against no rate. */
  #isFreeOfRates({ request, id }: PendingRequest): boolean {
    const { ports, settings } = this.context;
    if (request.op === 'kv.txn' && validate(request, settings) !== null) return true;
    return id !== null && ports.kv.hasApplied(id);
  }

  /**
   * [safety] A rejection is not logged, so a linearizable read first checks that the write was not applied. Another
   * attempt may still be in flight. Only the client knows whether it made one, so the error says `maybe_applied`.
   */
  #rejectForRate(pending: PendingRequest, meter: Meter): void {
    const { ports, services, status } = this.context;
    const { id } = pending;
    const fail = (error: QuorateError): void => this.parts.responder.fail(pending, error);
    if (id === null || !isWrite(pending.request)) return fail(services.rates.reject(meter));
    const term = pending.term ?? status.serving;
    const afterRead = (read: Answer): void => {
      if (!read.ok) return fail(read.error);
      if (term === null || status.serving !== term) return fail(errorOf('NotLeader'));
      if (ports.kv.hasApplied(id)) return this.#admitAgain(pending);
      const maybe_applied = true;
      fail(stacklessError(services.rates.reject(meter), maybe_applied));
    };
    this.parts.reads.addLinearizable(barrierFor(pending, afterRead), ports.clock.now_ms(), null);
  }
}

/** Lets the lease ticker log the true cause, if the leases of this renewal or revocation expire. */
function reportDenial(
  system: System,
  { principal }: PendingRequest,
  { action, ids }: LeaseEffect,
  error: ErrorName,
): void {
  const why = `its ${action === 'ends' ? 'revocation' : 'renewal'} was denied: ${errors[error].message}`;
  const denial = { why, user: principal.type === 'user' ? principal.name : undefined };
  post(system, 'leaseTicker', { type: 'denied', ids, denial });
}

/**
 * Keeps the lease ticker from proposing anything for the leases of a renewal or a revocation until the request ends.
 *
 * [safety] An expiry or a checkpoint names only the lease id. Logged behind a revocation, it could hit a lease that was
 * granted under the same id in between.
 */
function holdLeases(system: System, pending: PendingRequest, { action, ids }: LeaseEffect): void {
  post(system, 'leaseTicker', { type: 'awaited', ids, origin: action === 'renews' ? pending.origin : undefined });
  onFinished(pending, (answer) => {
    const mayBeLogged = !answer.ok && answer.error.maybe_applied;
    postIfOpen(system, 'leaseTicker', { type: 'answered', ids, mayBeLogged });
  });
}
