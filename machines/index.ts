/** The package's `./machines` export: the Raft chart that a node runs, and the same chart under its first names. */
export { raftChart, roleOf } from './raft/raft.machine.js';
export type { RaftSettings } from './raft/context.js';
export { raftMachine, type RaftContext, type RaftInput } from './compat/released-raft.js';
