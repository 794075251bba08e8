/** A broken variant for each safety rule of membership changes, with the check that has to catch it. */
import '../engine/small-limits.js';
import type { MembersView } from '../../../actors/shared/views/views.js';
import type { Epoch } from '../../../common/raft-types.js';
import { changeMachine } from '../../../machines/members/change.machine.js';
import { decide } from '../../../machines/members/policy.js';
import { acceptEntries } from '../../../machines/raft/append-entries.js';
import { advanceCommitIndex } from '../../../machines/raft/commit.js';
import { changePending } from '../../../machines/raft/membership.js';
import { raftChart } from '../../../machines/raft/raft.machine.js';
import { appendConfChange } from '../../../machines/raft/replication.js';
import { step } from '../../../machines/raft/setup.js';
import * as scripts from '../members/rule-scripts.js';
import { deciding, everyone, ignoringUnlisted, proposing, seeing, seeingLearners, withPort } from './broken-members.js';
import type { ClusterVariant } from './cluster-variants.js';
import { playScenario } from './played-scenario.js';
import type { Script } from './scripted-variants.js';
import type { RaftVariant } from './variants.js';

const byScenario = (file: string) =>
  ({ level: 'raft', seeds: 1, play: playScenario(file), check: `scenario ${file}` }) as const;

const byScript = (play: Script, check: string) => ({ level: 'cluster', seeds: 1, play, check }) as const;

export const memberVariants: readonly (RaftVariant | ClusterVariant)[] = [
  {
    name: 'members: two changes at once',
    breaks: 'a leader appends a change while the one before is not committed',
    twist: { machine: raftChart.provide({ guards: { confChangeNotAllowed: () => false } }) },
    ...byScenario('membership/one-at-a-time.txt'),
  },
  {
    name: 'members: change before the own first entry',
    breaks: 'a new leader appends a change before an entry of its term is committed',
    twist: {
      machine: raftChart.provide({ actions: { rejectConfChange: step<'proposeConfChange'>(appendConfChange) } }),
    },
    ...byScenario('membership/erratum.txt'),
  },
  {
    name: 'members: change in force only once committed',
    breaks: 'a leader counts acknowledgements in the last committed configuration',
    twist: {
      machine: raftChart.provide({
        actions: {
          advanceCommitIndex: step((c) =>
            advanceCommitIndex({
              ...c,
              configurations: c.configurations.filter(({ index }) => index <= c.hardState.commitIndex),
            }),
          ),
        },
      }),
    },
    ...byScenario('membership/voter-without-log.txt'),
  },
  {
    name: 'members: truncated change stays in force',
    breaks: 'a follower keeps a configuration whose entry was overwritten',
    twist: {
      machine: raftChart.provide({
        actions: {
          acceptEntries: step<'appendEntries'>((c, event) => {
            const { next, out } = acceptEntries(c, event);
            const isUndone = (next.configurations ?? c.configurations).length < c.configurations.length;
            return { next: isUndone ? { ...next, configurations: c.configurations } : next, out };
          }),
        },
      }),
    },
    ...byScenario('membership/change-undone.txt'),
  },
  {
    name: 'members: change decided on another configuration',
    breaks: 'Raft does not compare the configuration that the policy saw with its own',
    twist: () => ({
      machine: raftChart.provide({ guards: { confChangeNotAllowed: ({ context }) => changePending(context) } }),
    }),
    ...byScript(scripts.playStaleDecision, 'a change applies only to the configuration it was decided on'),
  },
  {
    name: 'members: newcomer votes at once',
    breaks: 'a node that joins is added as a voter',
    twist: proposing(({ change }) => (change.type === 'addLearner' ? { change: { ...change, type: 'addVoter' } } : {})),
    ...byScript(scripts.playLostRequest, 'a new member begins as a learner'),
  },
  {
    name: 'members: learner promoted while behind',
    breaks: 'a learner that answers heartbeats counts as caught up',
    twist: seeing(({ answered }) => ({ caughtUp: answered })),
    ...byScript(scripts.playSlowLearner, 'a learner is promoted once it has caught up'),
  },
  {
    name: 'members: replacement promoted first',
    breaks: 'a replacement votes while the dead member still counts',
    twist: deciding((view, intent) => {
      const decision = decide(view, intent);
      if (decision.type !== 'append' || intent.type !== 'advance') return decision;
      return { ...decision, proposal: { change: { type: 'promote', member: intent.member } } };
    }),
    ...byScript(scripts.playReplacement, 'the old member leaves before its replacement votes'),
  },
  {
    name: 'members: change without a fresh quorum',
    breaks: 'members count as present without answering a heartbeat sent since the request',
    twist: seeing((view) => ({ answered: everyone(view) })),
    ...byScript(scripts.playJustDied, 'a change does not cost the quorum'),
  },
  {
    name: 'members: leader removes itself',
    breaks: 'a leader appends its own removal instead of handing over',
    twist: seeing((view) => ({ self: [...everyone(view)].find((id) => id !== view.self) ?? view.self })),
    ...byScript(scripts.playLeaderRemoved, 'no leader removes itself'),
  },
  {
    name: 'members: volunteer promoted beside a silent voter',
    breaks: 'a node that no command announced needs only a quorum to be promoted',
    twist: seeingLearners((learner) => ({ ...learner, directory: learner.id })),
    ...byScript(scripts.playSilentVoter, 'a volunteer is promoted only while every voter answers'),
  },
  {
    name: 'members: unlisted candidate ignored',
    breaks: 'a member votes only for those in its own configuration',
    twist: ignoringUnlisted('requestVote'),
    ...byScript(scripts.playOldList, 'a member votes for a candidate that it does not list'),
  },
  {
    name: 'members: unlisted leader ignored',
    breaks: 'a member takes entries only from those in its own configuration',
    twist: ignoringUnlisted('appendEntries'),
    ...byScript(scripts.playOldList, 'a member follows a leader that it does not list'),
  },
  {
    name: 'members: name taken for an identity',
    breaks: 'an empty node is given the id of the member with its name',
    twist: deciding((view, intent) => {
      const namesake = view.configuration.voters.find(
        ({ name }) => intent.type === 'join' && name === intent.node.name,
      );
      return namesake === undefined ? decide(view, intent) : { type: 'done', member: namesake.id };
    }),
    ...byScript(scripts.playReplacement, 'a new directory under an old name waits for a command'),
  },
  {
    name: 'members: removal forgotten',
    breaks: 'a configuration does not list the removed ids',
    twist: proposing(() => ({ history: { removed: [], requests: [] } })),
    ...byScript(scripts.playMissedRemoval, 'a removed member is remembered for ever'),
  },
  {
    name: 'members: node with data never asks',
    breaks: 'a member without a leader does not ask whether it still belongs',
    twist: withPort('peers', (peers) => ({
      sendMembership(message) {
        if (message.type !== 'join.requested' || message.cluster === null) peers.sendMembership(message);
      },
    })),
    ...byScript(scripts.playMissedRemoval, 'a member that missed its removal learns of it'),
  },
  {
    name: 'members: removed member heeded',
    breaks: 'messages of a removed member reach Raft',
    twist: () => ({
      rewriteView: (of, view) => (of === 'members' ? { ...(view as MembersView), isRemoved: () => false } : view),
    }),
    ...byScript(scripts.playMissedRemoval, 'a removed member disturbs nobody'),
  },
  {
    name: 'members: removed directory used again',
    breaks: 'a removed node does not mark its directory',
    twist: withPort('identity', () => ({ markRemoved: () => Promise.resolve() })),
    ...byScript(scripts.playMissedRemoval, 'the directory of a removed member is refused'),
  },
  {
    name: 'members: join requested once',
    breaks: 'an empty node does not repeat its request',
    twist: withPort('peers', (peers) => {
      let requests = 0;
      return {
        sendMembership(message) {
          if (message.type !== 'join.requested' || requests++ === 0) peers.sendMembership(message);
        },
      };
    }),
    ...byScript(scripts.playLostRequest, 'a node asks until it is taken in'),
  },
  {
    name: 'members: join accepted before its commit',
    breaks: 'a node is accepted as soon as its entry is appended',
    twist: () => ({ change: changeMachine.provide({ guards: { isCommitted: () => true } }) }),
    ...byScript(scripts.playUncommittedJoin, 'only a committed configuration takes a node in'),
  },
  {
    name: 'members: identity without its cluster',
    breaks: 'identity.json does not record that the node has joined',
    twist: withPort('identity', () => ({ join: () => Promise.resolve() })),
    ...byScript(scripts.playLostLog, 'a member that lost its log does not start'),
  },
  {
    name: 'members: announced id claimed twice',
    breaks: 'a claimed learner stays open to other directories',
    twist: seeingLearners((learner) => ({ ...learner, unstarted: true })),
    ...byScript(scripts.playRivals, 'an id belongs to one directory'),
  },
  {
    name: 'members: new format without reports',
    breaks: 'every member is assumed to know the new log format',
    twist: seeing((view) => ({ capable: everyone(view) })),
    ...byScript(scripts.playDowngrade, 'a new format waits for a report from the latest start of each member'),
  },
  {
    name: 'members: format report of an earlier start counted',
    breaks: 'a report stays valid when its member restarts',
    twist: withPort('peers', () => ({ epochOf: () => 0 as Epoch })),
    ...byScript(scripts.playDowngrade, 'a new format waits for a report from the latest start of each member'),
  },
  {
    name: 'members: unknown format skipped',
    breaks: 'a member drops entries that it cannot read, and runs on',
    twist: withPort('peers', (peers) => ({
      open: (self, handlers) => peers.open(self, { ...handlers, dropped: () => undefined }),
    })),
    ...byScript(scripts.playNewerFormat, 'a member that is sent an unknown format stops and says so'),
  },
];
