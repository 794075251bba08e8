/** Applies a handler's changes to the context, and chains handlers. */
import { nothing, type Step, type RaftContext } from './context.js';

/** `{ ...c, ...next }`, but a literal gives every context one layout, which V8 copies and reads much faster. */
export function updated(c: RaftContext, next: Partial<RaftContext>): RaftContext {
  const copy: Required<RaftContext> = {
    self: c.self,
    settings: c.settings,
    log: c.log,
    hardState: c.hardState,
    unstable: c.unstable,
    persistedIndex: c.persistedIndex,
    lastApplied: c.lastApplied,
    flushedIndex: c.flushedIndex,
    trimmedIndex: c.trimmedIndex,
    configurations: c.configurations,
    needsSnapshot: c.needsSnapshot,
    ticks: c.ticks,
    election_reset_tick: c.election_reset_tick,
    leader_contact_tick: c.leader_contact_tick,
    timeout_ticks: c.timeout_ticks,
    randomState: c.randomState,
    leader: c.leader,
    linksDown: c.linksDown,
    preCandidates: c.preCandidates,
    lastGone: c.lastGone,
    campaign: c.campaign,
    votes: c.votes,
    isTransferCampaign: c.isTransferCampaign,
    progress: c.progress,
    noOpIndex: c.noOpIndex,
    isServing: c.isServing,
    uncommitted: c.uncommitted,
    uncommitted_bytes: c.uncommitted_bytes,
    stallCheck: c.stallCheck,
    leaderTransferee: c.leaderTransferee,
    successor: c.successor,
    round: c.round,
    readRound: c.readRound,
    queuedReads: c.queuedReads,
    forwardedReads: c.forwardedReads,
    incomingSnapshot: c.incomingSnapshot,
    reportedStatus: c.reportedStatus,
    cause: c.cause,
  };
  return Object.assign(copy, next);
}

/** Chains two handlers: the second sees the context as the first left it. */
export function followedBy(context: RaftContext, first: Step, second: (c: RaftContext) => Step): Step {
  const then = second(updated(context, first.next));
  if (then === nothing) return first;
  return { next: Object.assign({}, first.next, then.next), out: [...first.out, ...then.out] };
}
