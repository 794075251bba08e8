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
export type { Release } from './recipes/locks/release.js';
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
export { createTaskScheduler, type TaskListOptions, type TaskScheduler } from './recipes/tasks/task-scheduler.js';
export type { JoiningOptions, ScheduleOptions } from './recipes/tasks/scheduling.js';
export type { LastingWorkerOptions } from './recipes/tasks/lasting-worker.js';
export type { TaskHold, WorkerOptions } from './recipes/tasks/job.js';
export { createWorkflow } from './recipes/workflows/workflow.js';
export type {
  InstanceListOptions,
  InstanceSnapshot,
  RetryOptions,
  SendOptions,
  StoredSnapshot,
  Workflow,
  WorkflowOptions,
  WorkflowWorkerOptions,
} from './recipes/workflows/types.js';
export { followWork, type Progress, startWork, type WorkReporter } from './recipes/progress.js';
export { type Inspect, openSession, type Session, type SessionOptions } from './recipes/session.js';
export { type ErrorCode, type ErrorReason, QuorateError } from '../common/api/errors.js';
export { ArgumentTypeError } from './arguments/kinds.js';
export { CompactedWatchError } from './watch/watcher.js';
export type { NatsConnectionLike } from '../transport/ports/nats-connection.js';
export type { TaskState } from '../machines/client/task.machine.js';
export type { Closing } from './convert/disposable.js';
export { diffValues } from './history/diff-values.js';
export { planUndo } from './history/undo.js';
export { type Comparable, compare, keyExists, keyMissing, op } from './txn.js';
export { InvalidValueError, type Problem as ValueProblem, ViewTooLargeError } from './values/errors.js';
export { openView, type ViewForm } from './values/view.js';
export type { RecordOptions } from './recipes/records.js';
export type { Schema, SchemaIssue, SchemaResult } from './values/schema.js';

// The types that the calls take and return, by subject.
export type { CallHook, CallInfo, Client, ConnectOptions, TlsOptions } from './types.js';
export type { Bytes, CallOptions, KeyValue, RangeOptions, ResponseHeader } from './base-types.js';
export type { CompactOptions, CompactResponse, Kv, SortOrder, SortTarget } from './types.js';
export type { DeleteOptions, DeleteResponse, GetOptions, GetResponse, PutOptions, PutResponse } from './kv-types.js';
export type { Comparison, Op, OpResponse, TxnBuilder, TxnResponse } from './types.js';

export type { CompareAndSetResponse, Entry, Listing, ListOptions, ValueGetOptions, Values } from './values/types.js';
export type { ValuePutOptions, ValueWatchOptions, ValueWatcher } from './values/types.js';
export type { ValueDelete, ValueEvent, ValueInvalid, ValuePut } from './values/types.js';
export type { View, ViewChange, ViewOptions } from './values/view-types.js';

export type { Watcher, WatcherEvents, Watches, WatchOptions, WatchRange } from './watch-types.js';
export type { EventCause, WatchEvent, WatchResponse } from './watch-types.js';

export type { GrantOptions, GrantResponse, Leases, LeasesResponse, RevokeResponse } from './lease-types.js';
export type { KeepAlive, KeepAliveOptions, KeepAliveResponse, TimeToLiveResponse } from './lease-types.js';

export type { DeleteCause, HistoryOptions, HistoryResponse, KeyChange, KvHistory, Moment } from './history-types.js';
export type { DiffOptions, DiffResponse, RevisionAtResponse } from './history-types.js';
export type { ByteChange, Difference, FieldChange, Hunk, HunkLine } from './history-types.js';
export type {
  OldPair,
  UndoAction,
  UndoOptions,
  UndoPlan,
  UndoPlanOptions,
  UndoResponse,
  UndoStep,
} from './history-types.js';

export type { Cluster, Member, MemberAddResponse, MemberListOptions, MemberListResponse, NewMember } from './types.js';
export type {
  HashKvResponse,
  Maintenance,
  MemberProgress,
  MoveLeaderResponse,
  StatusResponse,
  Vitals,
} from './types.js';
export type { LimitUsage, MemberUsage, RuleUsage } from './types.js';
export type { Snapshot, SnapshotOptions, SnapshotProgress } from './snapshot-types.js';

export type { Auth, AuthenticateResponse, AuthResponse, AuthStatusResponse, UserAddOptions } from './auth-types.js';
export type { Permission, PermissionRange, PermissionType } from './auth-types.js';
export type { RoleGetResponse, RoleListResponse, UserGetResponse, UserListResponse } from './auth-types.js';
