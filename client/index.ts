/**
 * The package's entry point: `connect`, the recipes and the public types.
 * @module quorate
 */
export { connect, ConnectError } from './connect.js';
export { type Barrier, createBarrier } from './recipes/barrier.js';
export { type Config, type ConfigOptions, openConfig, type Validate } from './recipes/config.js';
export { createDoubleBarrier, type DoubleBarrier } from './recipes/double-barrier.js';
export { createElection, type Election, leaderOf, observeLeader, resumeElection } from './recipes/locks/election.js';
export { createLivenessProbe, type LivenessChange, type LivenessProbe } from './recipes/liveness-probe.js';
export { createMutex, type HeldLock, type Lock, type RecipeOptions } from './recipes/locks/mutex.js';
export { type Exclusive, exclusively, type ExclusivelyOptions } from './recipes/locks/exclusively.js';
export { LockHeldError, LockLostError } from './recipes/locks/lock-errors.js';
export { oncePerTick, type Tick, type TickOptions } from './recipes/locks/once-per-tick.js';
export { createSemaphore } from './recipes/locks/semaphore.js';
export { type OwnedPartition, type PartitionOptions, sharePartitions } from './recipes/partitions/share-partitions.js';
export type { WaitOptions } from './connection/wait.js';
export type { Presence, PresenceOptions } from './recipes/presence.js';
export { createQueue, type Queue } from './recipes/queue.js';
export { createPriorityQueue, type PriorityQueue } from './recipes/priority-queue.js';
export { createRwMutex, type RwMutex } from './recipes/locks/rw-mutex.js';
export {
  createServiceRegistry,
  type Endpoint,
  type Registration,
  type ServiceRegistry,
} from './recipes/service-registry.js';
export { type StmOptions, transact, type Transacted } from './recipes/stm.js';
export type { Isolation, Stm } from './recipes/stm-run.js';
export type { FailedAttempt, Task } from './recipes/tasks/task-records.js';
export { UnrecoverableError } from './recipes/tasks/failures.js';
export {
  createTaskScheduler,
  type ManagedTaskScheduler,
  type ScheduleOptions,
  type TaskListOptions,
  type TaskScheduler,
} from './recipes/tasks/task-scheduler.js';
export type { LastingWorkerOptions } from './recipes/tasks/lasting-worker.js';
export type { TaskHold, WorkerOptions } from './recipes/tasks/job.js';
export { followWork, type Progress, startWork, type WorkReporter } from './recipes/progress.js';
export { type Inspect, openSession, type Session, type SessionOptions } from './recipes/session.js';
export { type ErrorCode, QuorateError } from '../common/api/errors.js';
export { ArgumentTypeError } from './arguments/kinds.js';
export { CompactedWatchError } from './watch/watcher.js';
export type { NatsConnectionLike } from '../transport/ports/nats-connection.js';
export type { TaskState } from '../machines/client/task.machine.js';
export type { RangeOptions } from './base-types.js';
export type { Closing } from './disposable.js';
export { diffValues } from './history/diff-values.js';
export { planUndo } from './history/undo.js';
export { type Comparable, compare, keyExists, keyMissing, op } from './txn.js';
export type * from './auth-types.js';
export type * from './history-types.js';
export type * from './lease-types.js';
export type * from './snapshot-types.js';
export type * from './types.js';
export { InvalidValueError, type Problem as ValueProblem, ViewTooLargeError } from './values/errors.js';
export { openView, type ViewForm } from './values/view.js';
export type * from './values/view-types.js';
export type { RecordOptions } from './recipes/records.js';
export type { Schema, SchemaIssue, SchemaResult } from './values/schema.js';
export type * from './values/types.js';
export type * from './watch-types.js';
