/** A copy of what a cluster holds at one moment. Later steps do not change it. */
import type { StateValue } from 'xstate';
import type { Entry, HardState, MemberId } from '../../common/raft-types.js';
import { roleOf } from '../../machines/raft/raft.machine.js';
import type { Cluster, Node, Waiting } from './cluster.js';

export interface MemberView extends HardState {
  readonly id: MemberId;
  readonly role: ReturnType<typeof roleOf> | 'stopped';
  readonly value: StateValue | undefined;
  /** A snapshot has replaced the entries up to this index. */
  readonly snapshotIndex: number;
  readonly log: readonly { readonly entry: Entry; readonly state: 'in memory' | 'on disk' | 'committed' }[];
  readonly progress: readonly { readonly id: MemberId; readonly matchIndex: number; readonly nextIndex: number }[];
  readonly hasPendingWrite: boolean;
  readonly isIsolated: boolean;
  readonly reaches: readonly MemberId[];
}

export interface ClusterView {
  readonly members: readonly MemberView[];
  readonly messages: readonly (Waiting & { readonly isDelayed: boolean })[];
  readonly side: readonly MemberId[];
}

export const viewOf = (cluster: Cluster): ClusterView => ({
  members: [...cluster.nodes.values()].map((node) => memberView(cluster, node)),
  messages: cluster.messages.map((each) => ({ ...each, isDelayed: cluster.delayed.has(each) })),
  side: cluster.side,
});

/** A stopped member shows what is on its disk. */
function memberView(cluster: Cluster, { id, actor, log, jobs }: Node): MemberView {
  const snapshot = actor?.getSnapshot();
  const { hardState } = snapshot?.context ?? log;
  const unstable = snapshot?.context.unstable ?? { first: Infinity, entries: [] };
  const entries = [...log.all.filter(({ index }) => index < unstable.first), ...unstable.entries];
  const stateOf = ({ index, term }: Entry) => {
    if (log.termAt(index) !== term) return 'in memory';
    return index <= hardState.commitIndex ? 'committed' : 'on disk';
  };
  return {
    ...hardState,
    id,
    role: snapshot === undefined ? 'stopped' : roleOf(snapshot),
    value: snapshot?.value,
    snapshotIndex: log.start.index,
    log: entries.filter(({ index }) => index > log.start.index).map((entry) => ({ entry, state: stateOf(entry) })),
    progress: [...(snapshot?.context.progress ?? [])].map(([peer, row]) => ({ ...row, id: peer })),
    hasPendingWrite: jobs.length > 0,
    isIsolated: cluster.cut.has(id),
    reaches: [...cluster.nodes.keys()].filter((other) => cluster.connects(id, other)),
  };
}
