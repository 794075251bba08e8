/** Turns admitted writes and the node's own commands into pending writes, and responds once they have an outcome. */
import { type ErrorName, errorOf, truncatedError, isError, type QuorateError } from '../../../common/api/errors.js';
import { gistOf } from '../../../common/api/gist.js';
import { ANONYMOUS } from '../../../common/api/principal.js';
import { deny } from '../../../common/auth/rights.js';
import { after, type Eventually } from '../../../common/base/eventually.js';
import { invariant } from '../../../common/base/invariant.js';
import { encodeCommand } from '../../../common/formats/codec.js';
import { limits } from '../../../common/limits.js';
import { type Command, type CommandBody, commandOf } from '../../../common/operations/commands.js';
import type { ClusterId, MemberId, RejectionReason } from '../../../common/raft-types.js';
import type { AppliedEntry, KvStore } from '../../../store/ports.js';
import type { Answer, Operation, PendingRequest, Result } from '../../../transport/ports/client-api.js';
import { flushNow } from '../../shared/calls/flush-now.js';
import { failIn, postIfOpen } from '../../shared/messages/dispatch.js';
import type { InternalProposal, ProposalResult } from '../../shared/messages/proposals.js';
import { headerOf } from '../../shared/responses/header.js';
import type { AuthLog } from '../auth/auth-log.js';
import type { Permissions } from '../auth/permissions.js';
import type { Context } from '../context.js';
import type { Responder } from '../responder.js';
import type { LogFormat } from './log-format.js';
import type { PendingWrite, PendingWrites } from './pending-writes.js';

interface ProposerParts {
  readonly writes: PendingWrites;
  readonly logFormat: LogFormat;
  readonly permissions: Permissions;
  readonly responder: Responder;
  readonly authLog: AuthLog;
}

export class Proposer {
  constructor(
    private readonly context: Pick<Context, 'ports' | 'system' | 'status' | 'cluster' | 'self'>,
    private readonly parts: ProposerParts,
  ) {}

  /** [safety] The node's own commands are proposed only in the term in which it made them. */
  proposeInternal(proposals: readonly InternalProposal[]): void {
    const { status, ports } = this.context;
    const { logFormat, writes } = this.parts;
    const now_ms = ports.clock.now_ms();
    for (const { operation, term, done, timeout_ms = limits.request_timeout_ms } of proposals) {
      const error = status.serving === term ? logFormat.errorFor(operation) : errorOf('NotLeader');
      if (error !== null) {
        done({ ok: false, error });
        continue;
      }
      writes.gather({ timeout_ms, done }, term, logFormat.encodeInternal(operation), now_ms);
    }
  }

  propose(pending: PendingRequest, write: AdmittedWrite, now_ms: number): PendingWrite {
    const { status, ports } = this.context;
    const { writes, permissions, responder } = this.parts;
    const term = status.serving;
    invariant(term !== null, 'only a serving leader admits a write', status.role);
    const logged = isSmall(write) ? smallWrite(write) : largeWrite(ports.kv, write, permissions.areCurrent(pending));
    // The closures keep only these fields, and not `write`. Its bytes can then be freed if the stand-in is logged.
    const { command, refused, detailed, release } = write;
    const finish = (answer: Answer): void => {
      if (answer.ok) return this.#succeed(pending, command.operation, answer);
      const hasDetails = detailed !== undefined && refused !== null && isError(answer.error, refused);
      responder.respond(pending, hasDetails ? { ok: false, error: detailed } : answer);
    };
    const done = (outcome: ProposalResult): void => {
      if (!outcome.ok) return finish(outcome);
      if (pending.request.op !== 'kv.put') this.#reportToLeaseTicker(pending, outcome.entry, now_ms);
      const entry = logged.outcomeOf(outcome.entry);
      if (!(entry instanceof Promise)) return finish(this.#answerOf(pending, entry));
      // If the recorded result cannot be read from the disk, the outcome is unknown.
      entry
        .then((read) => this.#answerOf(pending, read))
        .then(finish, () => responder.fail(pending, errorOf('Timeout', true)));
    };
    const { deadline_ms, timeout_ms, trace } = pending;
    const writer = { deadline_ms, timeout_ms, trace, done, release };
    if (pending.id === null) return writes.gather(writer, term, logged.data, now_ms);
    return writes.gatherOnce(writer, term, logged.data, now_ms);
  }

  /** Reports who got a lease or deleted keys. The lease ticker names that client if a lock is lost. */
  #reportToLeaseTicker({ origin }: PendingRequest, entry: AppliedEntry, proposed_ms: number): void {
    if (origin === undefined) return;
    for (const { id, before } of entry.leases) {
      if (before === null) postIfOpen(this.context.system, 'leaseTicker', { type: 'granted', id, origin });
    }
    if (!entry.events.some(({ type }) => type === 'delete')) return;
    postIfOpen(this.context.system, 'leaseTicker', { type: 'deleted', entry, origin, proposed_ms });
  }

  #answerOf({ request, tally }: PendingRequest, entry: AppliedEntry): Answer {
    const { cluster, self, ports } = this.context;
    if (tally !== undefined) tally.examined_bytes += entry.examined_bytes ?? 0;
    return toAnswer(cluster, self.member.id, request.op, entry, ports.kv);
  }

  #succeed(pending: PendingRequest, operation: CommandBody, answer: Answer): void {
    const { request, principal } = pending;
    if (operation.type.startsWith('auth.')) this.parts.authLog.changed(principal, operation);
    const isPhysicalCompaction = request.op === 'kv.compact' && request.body.physical;
    if (isPhysicalCompaction) this.#respondWhenCompacted(pending, request.body.revision, answer);
    else this.parts.responder.respond(pending, answer);
  }

  #respondWhenCompacted(pending: PendingRequest, revision: number, answer: Answer): void {
    const { system, ports } = this.context;
    flushNow(system, ports.kv)
      .then(() => ports.kv.compacted(revision))
      .then(() => this.parts.responder.respond(pending, answer), failIn(system, 'requests', 'kv.compact'));
  }
}

/*
 * What the leader logs for a client's write. A *refused* write is logged too, with its error (admission/checks.ts says
 * why). If it is large, an empty transaction, the *stand-in*, replaces its operation, so that no follower gets the
 * bytes of a write that will fail.
 */

/** A rejected write of more bytes than this is replaced in the log by STAND_IN. */
const SMALL_BYTES = 1024;

/** An empty transaction, which every member applies like any other refused command. */
const STAND_IN: CommandBody = { type: 'txn', txn: { compare: [], success: [], failure: [] } };

/** A write that admission has decided to log. */
export interface AdmittedWrite {
  /** The command without any refusal, and its encoding. */
  readonly command: Command;
  readonly data: Uint8Array;
  /** The error to log as its outcome, or null. [safety] A new name needs a new log format. */
  readonly refused: ErrorName | null;
  /** That error with details, for the client. */
  readonly detailed: QuorateError | undefined;
  /** Frees what the limits have reserved for the write. */
  readonly release: (() => void) | undefined;
}

interface LoggedWrite {
  readonly data: Uint8Array;
  /** The applied entry with the result to send to the client. */
  readonly outcomeOf: (entry: AppliedEntry) => Eventually<AppliedEntry>;
}

const isSmall = ({ data }: AdmittedWrite): boolean => data.length <= SMALL_BYTES;

function smallWrite({ command, data, refused }: AdmittedWrite): LoggedWrite {
  return { data: refused === null ? data : encodeCommand({ ...command, refused }), outcomeOf: unchanged };
}

/** `hasCurrentPermissions`: this member's users and roles are those that the write will meet when it is applied. */
function largeWrite(kv: KvStore, write: AdmittedWrite, hasCurrentPermissions: boolean): LoggedWrite {
  const { command, data, refused } = write;
  const { operation, principal = ANONYMOUS } = command;
  // Permissions are normally checked when a write is applied. The stand-in has no keys, so they are checked here.
  const denied = hasCurrentPermissions ? deny(kv, principal, commandOf(operation.type).needs, operation) : null;
  const standIn = { ...command, refused: denied ?? refused, operation: STAND_IN };
  if (standIn.refused === null) return { data, outcomeOf: (entry) => withEarlierResult(kv, entry, standIn) };
  return { data: encodeCommand(standIn), outcomeOf: (entry) => withEarlierResult(kv, entry, command) };
}

/**
 * [safety] A client may send a write twice, with one attempt logged whole and the other as the stand-in. The store
 * then sees two commands under one request id, and fails the second. The client must get the result of the first.
 */
function withEarlierResult(kv: KvStore, entry: AppliedEntry, otherForm: Command): Eventually<AppliedEntry> {
  const isIdReused = entry.result?.type === 'error' && entry.result.error === 'RequestIdReused';
  if (!isIdReused) return entry;
  const recorded = kv.recordedResult(otherForm);
  return recorded === null ? entry : after(recorded, (result) => ({ ...entry, result }));
}

const unchanged = (entry: AppliedEntry): AppliedEntry => entry;

/** The response for an applied entry. `op` is the operation that proposed it. */
export function toAnswer(
  cluster: ClusterId,
  member: MemberId,
  op: Operation,
  entry: AppliedEntry,
  kv: Pick<KvStore, 'timelineOf'>,
): Answer {
  const { result, term, index } = entry;
  invariant(result !== null, 'a command has a result', { index });
  if (result.type === 'error') return { ok: false, error: errorOf(result.error) };
  if (result.type === 'truncated') {
    // [safety] A missing `succeeded` would be read as false, and a missing `deleted` as 0.
    const isUnknown = (op === 'kv.txn' || op === 'kv.delete') && (result.succeeded ?? result.deleted) === undefined;
    if (isUnknown) return { ok: false, error: truncatedError(result.revision) };
    const header = headerOf(cluster, member, result.revision, term, index, kv);
    return { ok: true, header, truncated: true, ...gistOf(result) };
  }
  const { body } = result;
  const header = headerOf(cluster, member, body.revision, term, index, kv);
  return { ok: true, header, result: { op, body } as Result };
}

/** The error for a proposal that Raft rejected. It had no effect, so it can be retried later or at another member. */
export function errorOfRejection(reason: RejectionReason): QuorateError {
  switch (reason) {
    case 'notLeader':
    case 'staleTerm':
    case 'transferringLeadership':
      return errorOf('NotLeader');
    case 'tooManyUncommitted':
      return errorOf('RequestTooManyRequests');
    case 'changeInProgress':
      return errorOf('Unhealthy');
  }
}
