/** The proposals that actors hand to the requests actor, and their results. */
import type { CommandBody } from '../../../common/operations/commands.js';
import type { QuorateError } from '../../../common/api/errors.js';
import type { Term } from '../../../common/raft-types.js';
import type { AppliedEntry } from '../../../store/ports.js';

/** The result of a proposal. */
export type ProposalResult =
  { readonly ok: true; readonly entry: AppliedEntry } | { readonly ok: false; readonly error: QuorateError };

/** A proposal that the node makes itself. [safety] It names the term it was made in; Raft rejects it in another. */
export interface InternalProposal {
  readonly operation: CommandBody;
  readonly term: Term;
  readonly done: (outcome: ProposalResult) => void;
  /** Default: the timeout of a request. */
  readonly timeout_ms?: number;
}
