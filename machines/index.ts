/** The package's `./machines` export: the Raft chart that a node runs, and the same chart under its first names. */
export { raftChart, roleOf } from './raft/raft.machine.js';
export type { RaftSettings } from './raft/context.js';
export { raftMachine, type RaftContext, type RaftInput } from './compat/released-raft.js';
export { index, memberId, term } from '../common/raft-types.js';
export type { Effect, Entry, LogView, Member, MemberId, ProposalId, RaftEvent } from '../common/raft-types.js';
