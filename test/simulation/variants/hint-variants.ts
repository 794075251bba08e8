/** Broken variants of the rules for a leader that NATS reports gone. */
import type { EventOf } from '../../../common/raft-types.js';
import { goneLeader } from '../../../machines/raft/election.js';
import { isQuorumActive, quorumGranted } from '../../../machines/raft/quorum.js';
import { raftChart } from '../../../machines/raft/raft.machine.js';
import { playScenario } from './played-scenario.js';
import type { RaftVariant } from './variants.js';

type Guards = NonNullable<Parameters<typeof raftChart.provide>[0]['guards']>;

const withGuards = (guards: Guards) => ({ level: 'raft', twist: { machine: raftChart.provide({ guards }) } }) as const;
const mistaken = { seeds: 1, play: playScenario('election/leader-not-gone.txt') };

export const hintVariants: readonly RaftVariant[] = [
  {
    name: 'hint counted as a vote',
    breaks: 'a follower whose leader is reported gone raises the term without a quorum of pre-votes',
    check: 'scenario election/leader-not-gone.txt',
    ...withGuards({
      isBestPreCandidate: ({ context }) => goneLeader(context) !== null,
      preVoteWon: ({ context }) => goneLeader(context) !== null || quorumGranted(context),
    }),
    ...mistaken,
  },
  {
    name: "hint taken on another's word",
    breaks: 'a follower that hears its leader grants a pre-vote to one that has given it up',
    check: 'scenario election/leader-not-gone.txt',
    ...withGuards({ hasLeaderContact: () => false }),
    ...mistaken,
  },
  {
    name: 'hints end term after term',
    breaks: 'a follower gives up every leader that is reported gone, however often',
    check: 'scenario election/leader-not-gone.txt',
    ...withGuards({
      isLeaderGone: ({ context, event }) => (event as EventOf<'leader.gone'>).leader === context.leader,
    }),
    ...mistaken,
  },
  {
    name: "read from a leader's lease",
    breaks: 'a leader answers reads alone if it has heard a quorum within an election timeout',
    check: 'a read sees every write that was acknowledged before it',
    ...withGuards({
      leadershipConfirmed: ({ context }) => context.readRound !== null && isQuorumActive(context, context.ticks),
    }),
    seeds: 60,
    kinds: ['depose'],
  },
];
