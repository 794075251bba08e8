/**
 * Broken variants: the honest product with one thing replaced, so that it loses data in one particular way. Each must
 * be caught by the simulation; what does not catch these cannot be trusted to catch anything.
 */
import { index, type EventOf } from '../../../common/raft-types.js';
import { appended, termAt } from '../../../machines/raft/unstable-log.js';
import * as election from '../../../machines/raft/election.js';
import { acceptEntries } from '../../../machines/raft/append-entries.js';
import { commitTo } from '../../../machines/raft/commit.js';
import { advanceFlushedIndex } from '../../../machines/raft/extensions/log-trimming.js';
import { isStalled } from '../../../machines/raft/extensions/stall-check.js';
import { sendHeartbeats, becomeLeader } from '../../../machines/raft/leadership.js';
import { activeConfiguration } from '../../../machines/raft/membership.js';
import { quorumSize } from '../../../machines/raft/quorum.js';
import { raftChart } from '../../../machines/raft/raft.machine.js';
import { step } from '../../../machines/raft/setup.js';
import { fetchSnapshot } from '../../../machines/raft/snapshots.js';
import {
  acknowledgeAtOnce,
  answerAtOnce,
  applyFromTail,
  commitAnyTerm,
  countTwice,
  early,
  nothing,
  toOthers,
  trimFurther,
  withRound,
} from './broken-handlers.js';
import type { SimulationFailure } from '../checks/failure.js';
import { playFigureEight } from './figure-eight.js';
import { playScenario } from './played-scenario.js';
import type { RaftTwist } from '../engine/raft-cluster.js';
import type { BrokenVariant } from './broken-variant.js';

export interface RaftVariant extends BrokenVariant {
  readonly level: 'raft';
  readonly twist: RaftTwist;
  /** A script instead of a swarm. */
  readonly play?: (seed: number, twist: RaftTwist) => Promise<SimulationFailure | null>;
  /** The kinds of faults that bring it out, where the swarm would take long. */
  readonly kinds?: readonly string[];
}

export const raftVariants: readonly RaftVariant[] = [
  {
    level: 'raft',
    name: 'commit without quorum',
    breaks: 'a leader commits what is durable in its own log',
    check: 'what is applied is durable on a quorum',
    twist: {
      machine: raftChart.provide({
        actions: {
          advanceCommitIndex: step((c) =>
            termAt(c, c.persistedIndex) === c.hardState.currentTerm && c.persistedIndex > c.hardState.commitIndex
              ? commitTo(c, c.persistedIndex)
              : nothing,
          ),
        },
      }),
    },
    seeds: 5,
  },
  {
    level: 'raft',
    name: "commit by counting an older term's entries",
    breaks: 'a leader commits what a quorum holds, of whatever term (Raft, figure 8)',
    check: 'no member that lacks a committed entry can be elected',
    twist: { machine: raftChart.provide({ actions: { advanceCommitIndex: step(commitAnyTerm) } }) },
    seeds: 5,
    play: playFigureEight,
  },
  {
    level: 'raft',
    name: 'vote twice in a term',
    breaks: 'a vote is given to every candidate whose log will do, and not remembered',
    check: 'a vote that was given is remembered',
    twist: {
      machine: raftChart.provide({
        guards: {
          mayVote: ({ context, event }) => election.candidateUpToDate(context, event as EventOf<'requestVote'>),
        },
        actions: {
          grantVote: step<'requestVote'>((c, event) => {
            const granted = election.grantVote({ ...c, hardState: { ...c.hardState, votedFor: null } }, event);
            return { next: { election_reset_tick: c.ticks }, out: granted.out };
          }),
        },
      }),
    },
    seeds: 60,
    kinds: ['partition', 'crashAll'],
  },
  {
    level: 'raft',
    name: 'vote lost at restart',
    breaks: 'a restarted node remembers its term but not its vote',
    check: 'a vote that was given is remembered',
    twist: {
      restart: ({ log }) => log.write({ hardState: { ...log.hardState, votedFor: null }, entries: [] }),
    },
    seeds: 200,
  },
  {
    level: 'raft',
    name: 'vote asked before it is durable',
    breaks: 'a candidate asks for votes while its own is still on its way to the disk',
    check: 'a term is durable before it is sent',
    twist: {
      machine: raftChart.provide({
        actions: { becomeCandidate: step((c) => early(election.becomeCandidate(c), toOthers)) },
      }),
    },
    seeds: 5,
  },
  {
    level: 'raft',
    name: 'vote given before it is durable',
    breaks: 'a voter answers while its vote is still on its way to the disk',
    check: 'a term is durable before it is sent',
    twist: {
      machine: raftChart.provide({
        actions: { grantVote: step<'requestVote'>((c, event) => early(election.grantVote(c, event), toOthers)) },
      }),
    },
    seeds: 5,
  },
  {
    level: 'raft',
    name: 'own acknowledgement of an earlier term counted',
    breaks: "a node believes its log's answer whatever the term, and whatever the log holds there now",
    check: 'what a node believes durable is on its disk',
    twist: { machine: raftChart.provide({ guards: { isWriteCurrent: () => true } }) },
    seeds: 60,
    kinds: ['slowDisk', 'partition', 'pause'],
  },
  {
    level: 'raft',
    name: 'answer before fsync',
    breaks: 'a follower acknowledges entries that are still on their way to its disk',
    check: 'entries are durable before they are acknowledged',
    twist: {
      machine: raftChart.provide({
        actions: { acceptEntries: step<'appendEntries'>((c, event) => early(acceptEntries(c, event), toOthers)) },
      }),
    },
    seeds: 5,
  },
  {
    level: 'raft',
    name: 'read without a quorum round',
    breaks: 'a leader answers read indexes without asking whether it still leads',
    check: 'a read sees every write that was acknowledged before it',
    twist: {
      machine: raftChart.provide({ guards: { leadershipConfirmed: ({ context }) => context.readRound !== null } }),
    },
    seeds: 60,
    kinds: ['wake'],
  },
  {
    level: 'raft',
    name: 'requester of a read index taken for a quorum',
    breaks: 'a leader of five answers read indexes at once to any requester',
    check: 'scenario reads/read-index-five.txt',
    twist: { machine: raftChart.provide({ actions: { queueForwardedRead: step<'readIndex'>(answerAtOnce) } }) },
    seeds: 1,
    play: playScenario('reads/read-index-five.txt'),
  },
  {
    level: 'raft',
    name: 'heartbeat of an earlier term confirms a read',
    breaks: 'a late heartbeat is answered in the newer term with the round that it had in its own',
    check: 'scenario reads/heartbeat-of-earlier-term.txt',
    twist: {
      machine: raftChart.provide({
        actions: {
          rejectOlderTerm: step<election.PeerRequest['type']>((c, event) => {
            const answer = election.rejectRequest(c, event);
            return event.type === 'heartbeat' ? withRound(answer, event.round) : answer;
          }),
        },
      }),
    },
    seeds: 1,
    play: playScenario('reads/heartbeat-of-earlier-term.txt'),
  },
  {
    level: 'raft',
    name: 'read index before the own first entry',
    breaks: 'a new leader serves before an entry of its own term is committed',
    check: 'a read sees every write that was acknowledged before it',
    twist: { machine: raftChart.provide({ guards: { noOpCommitted: () => true } }) },
    seeds: 60,
    kinds: ['newcomer', 'transfer', 'weather'],
  },
  {
    level: 'raft',
    name: 'read index id reused',
    breaks: 'reads are asked under few ids, again and again',
    check: 'a read is answered once, and only if it was asked',
    twist: { readId: (n) => n % 3 },
    seeds: 200,
  },
  {
    level: 'raft',
    name: 'read before applied',
    breaks: 'a read index is answered from whatever is applied',
    check: 'a read sees every write that was acknowledged before it',
    twist: { effect: (effect) => (effect.type === 'answerRead' ? { ...effect, index: index(0) } : effect) },
    seeds: 5,
  },
  {
    level: 'raft',
    name: 'log-up-to-date check skipped',
    breaks: 'a vote is given whatever the log of the candidate holds',
    check: 'leader completeness',
    twist: {
      machine: raftChart.provide({
        guards: {
          mayVote: ({ context, event }) => election.hasVoteFor(context, event as EventOf<'requestVote'>),
          mayPreVote: ({ context, event }) => (event as EventOf<'preVote'>).term > context.hardState.currentTerm,
        },
      }),
    },
    seeds: 60,
    kinds: ['partition', 'crash'],
  },
  {
    level: 'raft',
    name: 'a late append that truncates',
    breaks: 'a follower replaces its log by what an append carries, also when it holds all of it already',
    check: 'a committed entry is never taken out of a log',
    twist: {
      machine: raftChart.provide({
        actions: {
          acceptEntries: step<'appendEntries'>((c, event) => {
            const carried = event.entries.filter((entry) => entry.index > c.hardState.commitIndex);
            const { first, entries } = appended(c, carried);
            const truncated = { first, entries: entries.slice(0, entries.length - carried.length) };
            return acceptEntries({ ...c, unstable: truncated }, event);
          }),
        },
      }),
    },
    seeds: 100,
  },
  {
    level: 'raft',
    name: "heartbeat carries the leader's commit index",
    breaks: 'a follower is told to commit what it may not hold, or holds of another term',
    check: /^InvariantError: the log has all acknowledged entries/,
    twist: {
      machine: raftChart.provide({
        actions: {
          sendHeartbeats: step((c) => {
            const matchIndex = c.hardState.commitIndex;
            const progress = new Map([...c.progress].map(([id, known]) => [id, { ...known, matchIndex }]));
            return { next: sendHeartbeats(c).next, out: sendHeartbeats({ ...c, progress }).out };
          }),
        },
      }),
    },
    seeds: 100,
  },
  {
    level: 'raft',
    name: 'a repeated acknowledgement counted twice',
    breaks: 'an acknowledgement that brings nothing new is counted for another member',
    check: /^InvariantError: the log has all acknowledged entries/,
    twist: {
      machine: raftChart.provide({ actions: { advanceMatchIndex: step<'appendEntriesResponse'>(countTwice) } }),
    },
    seeds: 100,
  },
  {
    level: 'raft',
    name: 'state written ahead of the own log',
    breaks: 'a leader applies what a quorum holds before its own log does',
    check: 'a state never runs ahead of its own log',
    twist: { machine: raftChart.provide({ actions: { advanceCommitIndex: step(applyFromTail) } }) },
    seeds: 60,
    kinds: ['slowDisk'],
  },
  {
    level: 'raft',
    name: 'log trimmed past a synced state',
    breaks: 'the log is trimmed up to what is committed, applied or not',
    check: 'the cluster makes progress once faults have stopped',
    twist: {
      machine: raftChart.provide({
        actions: {
          advanceFlushedIndex: step<'state.flushed'>((c, event) => {
            const outcome = advanceFlushedIndex(c, event);
            return { ...outcome, out: outcome.out.map((effect) => trimFurther(c, effect)) };
          }),
        },
      }),
    },
    seeds: 50,
  },
  {
    level: 'raft',
    name: 'snapshot acknowledged before durable',
    breaks: 'a follower acknowledges a snapshot when it is offered',
    check: 'entries are durable before they are acknowledged',
    twist: {
      machine: raftChart.provide({
        actions: {
          fetchSnapshot: step<'installSnapshot'>((c, event) => acknowledgeAtOnce(c, event, fetchSnapshot)),
        },
      }),
    },
    seeds: 100,
  },
  {
    level: 'raft',
    name: 'late snapshot rewinds',
    breaks: 'an offer is taken whatever is committed already',
    check: 'a snapshot never takes a member back',
    twist: { machine: raftChart.provide({ guards: { snapshotIsNewer: () => true } }) },
    seeds: 20,
    kinds: ['repeatOffers', 'crash'],
  },
  {
    level: 'raft',
    name: 'a learner counts for a commit',
    breaks: "a learner's acknowledgement counts like a voter's",
    check: 'what is applied is durable on a quorum',
    twist: {
      machine: raftChart.provide({
        actions: {
          advanceCommitIndex: step((c) => {
            const matches = [c.persistedIndex, ...[...c.progress.values()].map(({ matchIndex }) => matchIndex)];
            const held =
              matches.sort((a, b) => b - a)[quorumSize(activeConfiguration(c).voters.length) - 1] ?? index(0);
            const isNew = held > c.hardState.commitIndex && termAt(c, held) === c.hardState.currentTerm;
            return isNew ? commitTo(c, held) : nothing;
          }),
        },
      }),
    },
    seeds: 60,
  },
  {
    level: 'raft',
    name: 'a member that lost its state never leads',
    breaks: 'a member without a state leaves campaigning to others, also where none of them can win',
    check: 'scenario election/last-resort.txt',
    twist: { machine: raftChart.provide({ guards: { mustCampaignWithoutState: () => false } }) },
    seeds: 1,
    play: playScenario('election/last-resort.txt'),
  },
  {
    level: 'raft',
    name: 'empty state served',
    breaks: 'a member without a state that is elected goes on as if it had one',
    check: 'scenario election/last-resort.txt',
    twist: {
      machine: raftChart.provide({
        actions: {
          becomeLeader: step((c) => {
            const { next, out } = becomeLeader(c);
            return { next: { ...next, needsSnapshot: false }, out };
          }),
        },
      }),
    },
    seeds: 1,
    play: playScenario('election/last-resort.txt'),
  },
  {
    level: 'raft',
    name: 'own log taken for progress',
    breaks: 'a leader that commits nothing leads on for as long as its own log takes entries',
    check: 'scenario election/commit-stands-still.txt',
    twist: {
      machine: raftChart.provide({
        guards: {
          isStalled: ({ context: c }) =>
            isStalled({ ...c, stallCheck: { ...c.stallCheck, match_tick: c.stallCheck.persisted_tick } }),
        },
      }),
    },
    seeds: 1,
    play: playScenario('election/commit-stands-still.txt'),
  },
  {
    level: 'raft',
    name: 'apply out of order',
    breaks: 'a batch of committed entries is applied from its end',
    check: 'entries are applied in order',
    twist: {
      effect: (effect) => (effect.type === 'apply' ? { ...effect, entries: [...effect.entries].reverse() } : effect),
    },
    seeds: 5,
  },
  {
    level: 'raft',
    name: 'answer matched by index alone',
    breaks: 'a proposal is answered by whatever entry stands where it was appended',
    check: 'an answer is about the entry that was asked for',
    twist: { matchByIndex: true },
    seeds: 200,
  },
];
