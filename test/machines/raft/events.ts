/** Short ways to write the events of a story. A leader's term is 2, as `leaderOn` leaves it, and a follower's is 1. */
import type { Configuration, Effect, Entry, LogPosition, MemberId } from '../../../common/raft-types.js';
import type { ProposalId, ReadId, Round } from '../../../common/raft-types.js';
import { index, term } from '../../../common/raft-types.js';
import { effectsOf, members, n1, n2, n3, type Stage } from './stage.js';

export const mark = (i: number, t: number): LogPosition => ({ index: index(i), term: term(t) });

/** The terms of a log of this length, all of term 1. */
export const ones = (length: number): number[] => Array.from({ length }, () => 1);

export const changeAt = (at: number, configuration: Configuration): Entry => ({
  ...mark(at, 1),
  kind: 'configuration',
  configuration,
});

export const snapshotAt = (at: number, inTerm = 1) => ({
  ...mark(at, inTerm),
  configuration: members([n1, n2, n3]),
  id: 's1',
  size_bytes: 10,
});

export const read = (id: number) => ({ type: 'clientRead', id: id as ReadId }) as const;

/* ---- to a follower ----------------------------------------------------------------------------------------------- */

export const heartbeat = (commit = 0, inTerm = 1, from = n2) =>
  ({ type: 'heartbeat', from, term: term(inTerm), leaderCommit: index(commit), round: 1 as Round }) as const;

export const append = (prevLog: LogPosition, entries: readonly Entry[], commit = 1, inTerm = 1) =>
  ({ type: 'appendEntries', from: n2, term: term(inTerm), prevLog, entries, leaderCommit: index(commit) }) as const;

export const offer = (at: number) =>
  ({ type: 'installSnapshot', from: n2, term: term(1), snapshot: snapshotAt(at) }) as const;

export const voteRequest = (from: MemberId, inTerm: number, lastLog: LogPosition) =>
  ({ type: 'requestVote', from, term: term(inTerm), lastLog, campaign: 1, leaderTransfer: true }) as const;

/* ---- to a leader ------------------------------------------------------------------------------------------------- */

/** One batch of commands that count as so many bytes each, their 32 bytes of overhead included. */
export const proposed = (count = 1, bytes = 33) => {
  const data = new Uint8Array(bytes - 32);
  const batch = Array.from({ length: count }, (_, id) => ({ id: id as ProposalId, data }));
  return { type: 'propose', term: term(2), batch } as const;
};

export const accepted = (from: MemberId, upTo: number, inTerm = 2) =>
  ({ type: 'appendEntriesResponse', from, term: term(inTerm), matchIndex: index(upTo) }) as const;

export const rejected = (from: MemberId, previous: number, hint: LogPosition) =>
  ({
    type: 'appendEntriesRejection',
    from,
    term: term(2),
    prevLogIndex: index(previous),
    hint,
    needsSnapshot: false,
  }) as const;

export const lostState = (from: MemberId) => ({ ...rejected(from, 1, mark(1, 1)), needsSnapshot: true }) as const;

export const alive = (from: MemberId, round = 0) =>
  ({ type: 'heartbeatResponse', from, term: term(2), round: round as Round }) as const;

/** Time passes, and these members respond before each tick. */
export function leadOn(raft: Stage, responding: readonly MemberId[], ticks: number): void {
  for (let i = 0; i < ticks; i++) {
    for (const from of responding) raft.send(alive(from));
    raft.tick(1);
  }
}

/** The member's election is due, and n2 grants its pre-vote. Its own vote is not written yet. */
export function nominate(raft: Stage): void {
  if (raft.role === 'follower') raft.campaign();
  const { campaign, hardState } = raft.context;
  raft.send({ type: 'preVoteResponse', from: n2, term: term(hardState.currentTerm + 1), campaign, voteGranted: true });
}

/** The member wins an election among three voters. Its no-op entry is not written yet. */
export function elect(raft: Stage): Stage {
  if (raft.role !== 'candidate') nominate(raft);
  raft.write();
  const { campaign, hardState } = raft.context;
  raft.send({ type: 'requestVoteResponse', from: n2, term: hardState.currentTerm, campaign, voteGranted: true });
  return raft;
}

/* ---- effects ----------------------------------------------------------------------------------------------------- */

export const sentTo = (member: MemberId, effects: readonly Effect[]) =>
  effectsOf(effects, 'send').flatMap(({ messages }) => messages.flatMap((m) => (m.to === member ? m.message : [])));

/** Each append to this member, such as "2 after 7" for the entries 8 and 9. */
export const appendsTo = (member: MemberId, effects: readonly Effect[]): readonly string[] =>
  sentTo(member, effects).flatMap((m) =>
    m.type === 'appendEntries' ? `${m.entries.length} after ${m.prevLog.index}` : [],
  );

export const typesOf = (all: readonly { readonly type: string }[]): readonly string[] => all.map(({ type }) => type);
