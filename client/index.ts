/** The package's entry point: `connect`, the recipes and the public types. */
import { connectLink } from '../transport/nats/link.js';
import { accessOf } from './convert/connect-options.js';
import { linkOver } from './convert/given-connection.js';
import { clientOver } from './client.js';
import type { Client, ConnectOptions } from './types.js';

/** Connects to the NATS servers; rejects when none lets us in, or the login is refused. There may be no leader yet. */
export const connect = (options: ConnectOptions = {}): Promise<Client> =>
  clientOver(options, (clock) =>
    options.nats === undefined
      ? connectLink(accessOf(options), clock, options.name)
      : linkOver(options.nats, options, clock),
  );

export { createBarrier } from './recipes/barrier.js';
export type { Barrier } from './recipes/barrier.js';
export { openConfig } from './recipes/config.js';
export type { Config, ConfigOptions, Validate } from './recipes/config.js';
export { createDoubleBarrier } from './recipes/double-barrier.js';
export type { DoubleBarrier } from './recipes/double-barrier.js';
export { createElection, leaderOf, observeLeader, resumeElection } from './recipes/locks/election.js';
export type { Election } from './recipes/locks/election.js';
export { createLivenessProbe } from './recipes/liveness-probe.js';
export type { LivenessChange, LivenessProbe } from './recipes/liveness-probe.js';
export { createMutex } from './recipes/locks/mutex.js';
export type { HeldLock, Lock, RecipeOptions } from './recipes/locks/mutex.js';
export { exclusively } from './recipes/locks/exclusively.js';
export type { Exclusive, ExclusivelyOptions } from './recipes/locks/exclusively.js';
export { LockLostError } from './recipes/locks/lock-lost.js';
export type { WaitOptions } from './recipes/wait.js';
export type { Presence, PresenceOptions } from './recipes/presence.js';
export { createPriorityQueue, createQueue } from './recipes/queue.js';
export type { PriorityQueue, Queue } from './recipes/queue.js';
export { createRwMutex } from './recipes/locks/rw-mutex.js';
export type { RwMutex } from './recipes/locks/rw-mutex.js';
export { createServiceRegistry } from './recipes/service-registry.js';
export type { Endpoint, Registration, ServiceRegistry } from './recipes/service-registry.js';
export { transact } from './recipes/stm.js';
export type { Isolation, Stm, StmOptions, Transacted } from './recipes/stm.js';
export type { FailedAttempt, Task } from './recipes/task-records.js';
export { createTaskScheduler } from './recipes/task-scheduler.js';
export type { ScheduleOptions, TaskScheduler } from './recipes/task-scheduler.js';
export type { TaskHold, WorkerOptions } from './recipes/task-worker.js';
export { followWork, startWork } from './recipes/progress.js';
export type { Progress, WorkReporter } from './recipes/progress.js';
export { openSession } from './recipes/session.js';
export type { Inspect, Session, SessionOptions } from './recipes/session.js';
export { QuorateError } from '../machines/common/api/errors.js';
export type { NatsConnectionLike } from '../transport/ports/nats-connection.js';
export { diffValues } from './history/diff-values.js';
export { compare, keyExists, keyMissing, op } from './txn.js';
export type { Comparable } from './txn.js';
export type * from './auth-types.js';
export type * from './history/types.js';
export type * from './lease-types.js';
export type * from './snapshot-types.js';
export type * from './types.js';
export { InvalidValueError, ViewTooLargeError } from './values/errors.js';
export { openView } from './values/view.js';
export type * from './values/view-types.js';
export type { RecordOptions } from './recipes/records.js';
export type { Schema, SchemaIssue, SchemaResult } from './values/schema.js';
export type * from './values/types.js';
export type * from './watch-types.js';
