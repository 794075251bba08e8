/** The `code` field of the log lines that programs recognise. A line's text may change, but its code never does. */

export type LogCode =
  // A node that starts waits for something.
  | 'waiting-for-nats'
  | 'waiting-for-members'
  | 'waiting-for-peer-key'
  | 'waiting-to-join'
  | BootstrapConflict
  /** Logged by a joining node: a member has its name. */
  | 'name-taken'
  /** Logged by a member: a new node claims the name of the member in the field `member`. */
  | 'name-claimed'
  | 'role-changed'
  /** Logged by the new leader, and by each member that follows it. */
  | 'leader-elected'
  | 'leader-lost'
  /** The leader gives way, or was replaced, while it is in contact. */
  | 'leader-handover'
  | 'event-loop-stalled'
  /** These two explain the stall that may follow. */
  | 'cpu-profile'
  | 'first-inspection'
  | 'lease-expired'
  /** Logged at the start: how the node's last process ended. */
  | 'previous-run'
  /** A problem has ended. */
  | 'recovered'
  | 'member-silent'
  /** Logged by the member itself. */
  | 'member-behind'
  | 'peer-unreachable'
  | 'peer-refused'
  | 'nats-unreachable'
  | 'nats-refused'
  | 'nats-slow-consumer'
  | 'certificate-expiring'
  | 'certificate-expired'
  | 'overloaded'
  | 'slow-request'
  /** A bug in the request queue. The process goes on. */
  | 'assertion-failed'
  | 'log-lines-dropped'
  | 'disk-slow'
  /** One sync of the Raft log, on a disk that is not slow as a rule. */
  | 'slow-sync'
  | 'quota-full'
  | 'memory-low'
  | 'memory-full'
  | 'memory-for-watchers-low'
  | 'memory-for-watchers-full'
  | 'replica-cut-off'
  | 'replica-halted';

/** Why a node cannot create a cluster with the other initial members. */
export type BootstrapConflict =
  'cluster-exists' | 'restored-beside-cluster' | 'restored-states-differ' | 'member-lists-differ' | 'duplicate-name';
