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
  | 'leader-lost'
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
  /** A bug in the request queue. The process goes on. */
  | 'assertion-failed'
  | 'log-lines-dropped'
  | 'disk-slow'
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
