/** Applies a handler's changes to the context, and chains handlers. */
import { nothing, type Step, type RaftContext } from './context.js';

/** `{ ...c, ...next }`, but a literal gives every context one layout, which V8 copies and reads much faster. */
export function updated(c: RaftContext, next: Partial<RaftContext>): RaftContext {
  const copy: Required<RaftContext> = {
    self: c.self,
    settings: c.settings,
    hardState: c.hardState,
    log: c.log,
    lastApplied: c.lastApplied,
    progress: c.progress,
    ticks: c.ticks,
    election_reset_tick: c.election_reset_tick,
    timeout_ticks: c.timeout_ticks,
    randomState: c.randomState,
    leader: c.leader,
    votes: c.votes,
    noOpIndex: c.noOpIndex,
    configurations: c.configurations,
    incomingSnapshot: c.incomingSnapshot,
    leaderTransferee: c.leaderTransferee,
    isTransferCampaign: c.isTransferCampaign,
    round: c.round,
    readRound: c.readRound,
    queuedReads: c.queuedReads,
    forwardedReads: c.forwardedReads,
    unstable: c.unstable,
    persistedIndex: c.persistedIndex,
    campaign: c.campaign,
    preCandidates: c.preCandidates,
    lastGone: c.lastGone,
    needsSnapshot: c.needsSnapshot,
    leader_contact_tick: c.leader_contact_tick,
    stallCheck: c.stallCheck,
    linksDown: c.linksDown,
    successor: c.successor,
    flushedIndex: c.flushedIndex,
    trimmedIndex: c.trimmedIndex,
    uncommitted: c.uncommitted,
    uncommitted_bytes: c.uncommitted_bytes,
    isServing: c.isServing,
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
