/** Turns admitted writes and the node's own commands into pending writes, and responds once they have an outcome. */
import { errorOf, isError } from '../../../common/api/errors.js';
import { invariant } from '../../../common/base/invariant.js';
import { limits } from '../../../common/limits.js';
import type { CommandBody } from '../../../common/operations/commands.js';
import type { AppliedEntry } from '../../../store/ports.js';
import type { Answer, PendingRequest } from '../../../transport/ports/client-api.js';
import { flushNow } from '../../shared/calls/flush-now.js';
import { failIn, postIfOpen } from '../../shared/messages/dispatch.js';
import type { InternalProposal, ProposalResult } from '../../shared/messages/proposals.js';
import type { Permissions } from '../auth/permissions.js';
import type { AuthLog } from '../auth/auth-log.js';
import type { Context } from '../context.js';
import type { Responder } from '../responder.js';
import { toAnswer } from '../responses.js';
import type { LogFormat } from './log-format.js';
import { type AdmittedWrite, isSmall, largeWrite, smallWrite } from './logged-write.js';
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
    for (const { operation, term, done } of proposals) {
      const error = status.serving === term ? logFormat.errorFor(operation) : errorOf('NotLeader');
      if (error !== null) {
        done({ ok: false, error });
        continue;
      }
      const writer = { timeout_ms: limits.request_timeout_ms, done };
      writes.gather(writer, term, logFormat.encodeInternal(operation), now_ms);
    }
  }

  propose(pending: PendingRequest, write: AdmittedWrite, now_ms: number): PendingWrite {
    const { status, ports } = this.context;
    const { writes, permissions, responder } = this.parts;
    const term = status.serving;
    invariant(term !== null, 'only a serving leader admits a write', status.role);
    const logged = isSmall(write) ? smallWrite(write) : largeWrite(ports.kv, write, permissions.areCurrent(pending));
    // The closures keep these, but not `write`: its bytes are not needed if the stand-in is logged.
    const { command, refused, detailed, release } = write;
    const finish = (answer: Answer): void => {
      if (answer.ok) return this.#succeed(pending, command.operation, answer);
      const hasDetails = detailed !== undefined && refused !== null && isError(answer.error, refused);
      responder.respond(pending, hasDetails ? { ok: false, error: detailed } : answer);
    };
    const done = (outcome: ProposalResult): void => {
      if (!outcome.ok) return finish(outcome);
      if (pending.request.op !== 'kv.put') this.#reportDeletion(pending, outcome.entry, now_ms);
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

  /** The lease ticker logs it if it has broken a lock. */
  #reportDeletion({ origin }: PendingRequest, entry: AppliedEntry, proposed_ms: number): void {
    if (origin === undefined || !entry.events.some(({ type }) => type === 'delete')) return;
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
