/** The broken handlers behind the variants that need more than a line. */
import {
  index,
  type Effect,
  type EventOf,
  type Envelope,
  type ReadId,
  type Round,
} from '../../../common/raft-types.js';
import type { Handler, Step, RaftContext } from '../../../machines/raft/context.js';
import { commitTo } from '../../../machines/raft/commit.js';
import { quorumMatch } from '../../../machines/raft/quorum.js';
import { handleReadIndexResponse, forwardRead } from '../../../machines/raft/read-index.js';
import { advanceMatchIndex, withProgress } from '../../../machines/raft/replication.js';
import { termAt } from '../../../machines/raft/unstable-log.js';

export const nothing: Step = { next: {}, out: [] };

/** The messages that should wait for a write are sent at once, if `which` selects them. */
export const early = (outcome: Step, which: (message: Envelope) => boolean): Step => ({
  next: outcome.next,
  out: outcome.out.flatMap((effect): readonly Effect[] => {
    if (effect.type !== 'persist') return [effect];
    const now = effect.messages.filter(which);
    const later = effect.messages.filter((message) => !which(message));
    return [
      { ...effect, messages: later },
      { type: 'send', messages: now },
    ];
  }),
});

export const toOthers = (message: Envelope): boolean => message.to !== 'self';

export function countTwice(c: RaftContext, event: EventOf<'appendEntriesResponse'>): Step {
  const row = c.progress.get(event.from);
  const outcome = advanceMatchIndex(c, event);
  if (row === undefined || event.matchIndex > row.matchIndex) return outcome;
  const other = [...c.progress.keys()].find((id) => id !== event.from);
  const theirs = other === undefined ? undefined : c.progress.get(other);
  if (other === undefined || theirs === undefined || theirs.matchIndex >= event.matchIndex) return outcome;
  const after = { ...c, ...outcome.next };
  return {
    next: { ...outcome.next, ...withProgress(after, other, { ...theirs, matchIndex: event.matchIndex }) },
    out: outcome.out,
  };
}

export function applyFromTail(c: RaftContext): Step {
  const held = quorumMatch(c);
  if (held <= c.hardState.commitIndex || termAt(c, held) !== c.hardState.currentTerm) return nothing;
  const entries = [
    ...c.log.slice(index(c.lastApplied + 1), index(Math.min(held, c.unstable.first - 1)), Infinity),
    ...c.unstable.entries.filter((entry) => entry.index > c.lastApplied && entry.index <= held),
  ];
  const handed = index(Math.max(c.lastApplied, held));
  const outcome = commitTo({ ...c, lastApplied: handed }, held);
  return { next: { ...outcome.next, lastApplied: handed }, out: [...outcome.out, { type: 'apply', entries }] };
}

export function trimFurther(c: RaftContext, effect: Effect): Effect {
  if (effect.type !== 'trimLog') return effect;
  const at = index(Math.min(c.hardState.commitIndex, c.persistedIndex));
  return {
    ...effect,
    lastIncluded: { ...effect.lastIncluded, index: at, term: termAt(c, at) ?? effect.lastIncluded.term },
  };
}

/** An offer is acknowledged before anything of it is here. */
export function acknowledgeAtOnce(
  c: RaftContext,
  event: EventOf<'installSnapshot'>,
  fetchSnapshot: Handler<EventOf<'installSnapshot'>>,
): Step {
  const { next, out } = fetchSnapshot(c, event);
  const upTo = event.snapshot.index;
  const message = {
    type: 'appendEntriesResponse',
    from: c.self,
    term: c.hardState.currentTerm,
    matchIndex: upTo,
  } as const;
  return { next, out: [...out, { type: 'send', messages: [{ to: event.from, message }] }] };
}

/** Commits whatever a quorum holds, of any term. */
export function commitAnyTerm(c: RaftContext): Step {
  const held = quorumMatch(c);
  return held > c.hardState.commitIndex ? commitTo(c, held) : nothing;
}

/** Grants a read index with only the requester's confirmation that this member still leads. */
export const answerAtOnce = (c: RaftContext, { id, from }: EventOf<'readIndex'>): Step => {
  const { currentTerm: term, commitIndex: commit } = c.hardState;
  const message = { type: 'readIndexResponse', from: c.self, term, id, index: commit } as const;
  return { next: {}, out: [{ type: 'send', messages: [{ to: from, message }] }] };
};

/** Answers to heartbeats carry this round, whatever term they are in. */
export const withRound = ({ next, out }: Step, round: Round): Step => ({
  next,
  out: out.map((effect) => {
    if (effect.type !== 'send') return effect;
    const envelopes = effect.messages.map((message): Envelope => {
      if (message.to === 'self' || message.message.type !== 'heartbeatResponse') return message;
      return { ...message, message: { ...message.message, round } };
    });
    return { ...effect, messages: envelopes };
  }),
});

/* ---- reads under few ids ----------------------------------------------------------------------------------------- */

const fewIds = 2;

/** A read is relayed under an id that many have had before it. */
export function relayUnderFewIds(c: RaftContext, event: EventOf<'clientRead'>): Step {
  const { next, out } = forwardRead(c, event);
  const rename = (message: Envelope): Envelope =>
    message.to === 'self' || message.message.type !== 'readIndex'
      ? message
      : { ...message, message: { ...message.message, id: (message.message.id % fewIds) as ReadId } };
  return {
    next,
    out: out.map((effect) => (effect.type === 'send' ? { ...effect, messages: effect.messages.map(rename) } : effect)),
  };
}

/** An answer is for whichever open read has its id. */
export function receiveUnderFewIds(c: RaftContext, event: EventOf<'readIndexResponse'>): Step {
  const open = c.forwardedReads.find((read) => read.id % fewIds === event.id);
  return open === undefined ? nothing : handleReadIndexResponse(c, { ...event, id: open.id });
}
