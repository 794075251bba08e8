/** The package's `./machines` export: the Raft chart that a node runs. */
export { raftChart, roleOf } from './raft/raft.machine.js';
export type { RaftSettings } from './raft/context.js';
export { index, memberId, term } from '../common/raft-types.js';
export type { Effect, Entry, LogView, Member, MemberId, ProposalId, RaftEvent } from '../common/raft-types.js';
