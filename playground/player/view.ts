/** A copy of what a cluster holds at one moment. Later steps do not change it. */
import type { StateValue } from 'xstate';
import type { Entry, HardState, Index, MemberId, Role } from '../../common/raft-types.js';
import { index } from '../../common/raft-types.js';
import { electionElapsed } from '../../machines/raft/election.js';
import { activeConfiguration } from '../../machines/raft/membership.js';
import { roleOf } from '../../machines/raft/raft.machine.js';
import type { Cluster, Node } from './cluster.js';
import { textOf } from './format.js';
import type { Waiting } from './network.js';

export interface EntryView {
  readonly entry: Entry;
  readonly state: 'in memory' | 'on disk' | 'committed';
}

export interface MemberView extends HardState {
  readonly id: MemberId;
  readonly role: Role | 'stopped';
  readonly chartState: StateValue | undefined;
  /** The voters and the learners of the last configuration in its log. */
  readonly voters: readonly MemberId[];
  readonly learners: readonly MemberId[];
  /** Ticks since it started. */
  readonly ticks: number;
  /** Null for a member that would not campaign. */
  readonly electionTimer: { readonly left_ticks: number; readonly timeout_ticks: number } | null;
  /** The votes or pre-votes that it has counted. Null unless it campaigns, or has just won. */
  readonly votes: number | null;
  /** A snapshot has replaced the entries up to this index. */
  readonly snapshotIndex: number;
  readonly log: readonly EntryView[];
  readonly appliedIndex: Index;
  /** The store has one value: the text of the last command that the member has applied. */
  readonly storedValue: string | null;
  readonly progress: readonly { readonly id: MemberId; readonly matchIndex: number; readonly nextIndex: number }[];
  readonly hasPendingWrite: boolean;
  readonly isIsolated: boolean;
  readonly reaches: readonly MemberId[];
}

export interface ClusterView {
  readonly members: readonly MemberView[];
  readonly messages: readonly (Waiting & { readonly isDelayed: boolean })[];
  /** One side of a partition. */
  readonly side: readonly MemberId[];
  /** Every entry that some member has applied. */
  readonly applied: readonly Entry[];
}

export const viewOf = (cluster: Cluster): ClusterView => ({
  members: [...cluster.nodes.values()].map((node) => memberView(cluster, node)),
  messages: cluster.network.messages.map((each) => ({ ...each, isDelayed: cluster.network.delayed.has(each) })),
  side: cluster.network.side,
  applied: [...cluster.applied.values()],
});

/** The leader of the newest term. An older leader may not know of it yet. */
export const newestLeader = ({ members }: ClusterView): MemberView | undefined =>
  members
    .filter(({ role }) => role === 'leader')
    .sort((a, b) => b.currentTerm - a.currentTerm)
    .at(0);

/** A stopped member shows what is on its disk. */
function memberView(cluster: Cluster, node: Node): MemberView {
  const { id, log } = node;
  const snapshot = node.actor?.getSnapshot();
  const context = snapshot?.context;
  const { hardState } = context ?? log;
  const configuration = activeConfiguration(context ?? log);
  const role = snapshot === undefined ? 'stopped' : roleOf(snapshot);
  const voters = configuration.voters.map((voter) => voter.id);
  const hasTimer = context !== undefined && role !== 'leader' && voters.includes(id);
  const showsVotes = role === 'preCandidate' || role === 'candidate' || snapshot?.matches({ leader: 'committingNoOp' });
  // The commit index on disk may be older than what the member has applied.
  const commitIndex = index(Math.max(hardState.commitIndex, node.state.index));
  return {
    ...hardState,
    commitIndex,
    id,
    role,
    chartState: snapshot?.value,
    voters,
    learners: configuration.learners.map((learner) => learner.id),
    ticks: context?.ticks ?? 0,
    electionTimer: hasTimer
      ? { left_ticks: context.timeout_ticks - electionElapsed(context), timeout_ticks: context.timeout_ticks }
      : null,
    votes: showsVotes ? [...(context?.votes.values() ?? [])].filter(Boolean).length : null,
    snapshotIndex: log.start.index,
    log: logView(node, commitIndex),
    appliedIndex: node.state.index,
    storedValue: valueAt(cluster, node.state.index),
    progress: [...(context?.progress ?? [])].map(([peer, row]) => ({ ...row, id: peer })),
    hasPendingWrite: node.jobs.length > 0,
    isIsolated: cluster.network.isolated.has(id),
    reaches: [...cluster.nodes.keys()].filter((other) => cluster.network.connects(id, other)),
  };
}

function logView({ actor, log }: Node, commitIndex: Index): readonly EntryView[] {
  const unstable = actor?.getSnapshot().context.unstable ?? { first: Infinity, entries: [] };
  const entries = [...log.all.filter(({ index }) => index < unstable.first), ...unstable.entries];
  const stateOf = ({ index, term }: Entry): EntryView['state'] => {
    if (log.termAt(index) !== term) return 'in memory';
    return index <= commitIndex ? 'committed' : 'on disk';
  };
  return entries.filter(({ index }) => index > log.start.index).map((entry) => ({ entry, state: stateOf(entry) }));
}

function valueAt(cluster: Cluster, appliedIndex: Index): string | null {
  const commands = [...cluster.applied.values()].filter((entry) => entry.kind === 'command');
  const last = commands.findLast(({ index }) => index <= appliedIndex);
  return last === undefined ? null : textOf(last.data);
}
