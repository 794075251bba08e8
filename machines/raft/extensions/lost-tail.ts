/**
 * A member whose log may have lost its end. A write that a crash has interrupted looks like one that a faulty disk has
 * zeroed, but only the second was acknowledged. So the member is *in doubt*: it may have promised to hold entries that
 * it now lacks, and its ordinary vote could elect a leader without them. Its term and its vote are not lost.
 *
 * [safety] In doubt, it does not campaign, and votes only for a log that reaches the *floor*: a position so late that
 * such a log has every committed entry which this member may have acknowledged. Three positions qualify:
 *
 * - any entry of a later term than the member's own at its start;
 * - the end of the current leader's log;
 * - the most up-to-date end among the logs of all other voters.
 *
 * It asks the others where their logs end, and the doubt is over once its own log reaches the floor. So a running
 * leader ends the doubt without an election, and so does the return of all members after a power cut.
 */
import type { EventOf, Envelope, LogPosition } from '../../../common/raft-types.js';
import { persist } from '../commit.js';
import { type Doubt, followedBy, type Handler, nothing, type RaftContext, send, type Step } from '../context.js';
import { otherVoters } from '../election.js';
import { hasOtherVoters } from '../membership.js';
import { lastPosition, reaches } from '../unstable-log.js';

/** Runs at each tick. Core NATS can lose a message, so the question is repeated like a heartbeat. */
export function askForLogEnds(c: RaftContext): Step {
  const { doubt } = c;
  if (doubt === null) return nothing;
  if (reaches(lastPosition(c), doubt.floor) || !hasOtherVoters(c)) return endDoubt(c);
  if (c.ticks % c.settings.heartbeat_ticks !== 0) return nothing;
  const message = { type: 'logEnd', from: c.self, term: c.hardState.currentTerm, boot: doubt.boot } as const;
  return send(...otherVoters(c).map((to): Envelope => ({ to, message })));
}

/** Every role answers, whatever the terms are. */
export const answerLogEnd: Handler<EventOf<'logEnd'>> = (c, event) =>
  send({
    to: event.from,
    message: {
      type: 'logEndResponse',
      from: c.self,
      term: c.hardState.currentTerm,
      boot: event.boot,
      lastLog: lastPosition(c),
      isLeader: c.leader === c.self,
    },
  });

/** [safety] Only an answer from after this member's start counts. Each floor is safe, so the lowest is kept. */
export const recordLogEnd: Handler<EventOf<'logEndResponse'>> = (c, event) => {
  if (c.doubt?.boot !== event.boot) return nothing;
  const logEnds = new Map(c.doubt.logEnds).set(event.from, event.lastLog);
  const isCurrentLeader = event.isLeader && event.term >= c.hardState.currentTerm;
  const found = isCurrentLeader ? event.lastLog : bestOfAll(c, logEnds);
  const floor = found === null || reaches(found, c.doubt.floor) ? c.doubt.floor : found;
  const recorded: Step = { next: { doubt: { ...c.doubt, logEnds, floor } }, out: [] };
  return reaches(lastPosition(c), floor) ? followedBy(c, recorded, endDoubt) : recorded;
};

/** Null until every other voter has answered. */
function bestOfAll(c: RaftContext, logEnds: Doubt['logEnds']): LogPosition | null {
  let best = lastPosition(c);
  for (const id of otherVoters(c)) {
    const end = logEnds.get(id);
    if (end === undefined) return null;
    if (reaches(end, best)) best = end;
  }
  return best;
}

/** Writes finish in order, so the disk forgets the doubt only once it has the entries that have ended it. */
function endDoubt(c: RaftContext): Step {
  const { mayLackEntries: _over, ...hardState } = c.hardState;
  return { next: { hardState, doubt: null }, out: [persist({ ...c, hardState }, [], [])] };
}
