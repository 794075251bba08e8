/** The public types of workflows. */
import type { AnyStateMachine, EventFromLogic, InputFrom, SnapshotFrom, StateValue } from 'xstate';
import type { WaitOptions } from '../../connection/wait.js';
import type { CallOptions } from '../../types.js';
import type { Inspect } from '../session.js';

/** What `migrate` gets and returns. */
export interface StoredSnapshot {
  readonly value: StateValue;
  readonly context: Readonly<Record<string, unknown>>;
}

/** Options of `createWorkflow`. */
export interface WorkflowOptions {
  /** Gets an instance's snapshot before each use, and returns it as this version of the machine needs it. */
  readonly migrate?: ((snapshot: StoredSnapshot) => StoredSnapshot) | undefined;
  /** A worker deletes an instance this long after it has finished. By default it stays. */
  readonly removeAfterMs?: number | undefined;
  /** Gets the events and snapshots that this process has committed. */
  readonly inspect?: Inspect | undefined;
}

/** An instance as it was last committed. One that is set aside has a `reason`. The rest is as in XState's snapshot. */
export type InstanceSnapshot<Machine extends AnyStateMachine = AnyStateMachine> = {
  readonly id: string;
  readonly status: 'active' | 'done' | 'setAside';
  readonly reason?: string;
} & Pick<SnapshotFrom<Machine>, 'value' | 'context' | 'output' | 'matches'>;

/** Options of a workflow's `send`. An instance accepts each `eventId` only once, so the call can be repeated. */
export type SendOptions = CallOptions & { readonly eventId?: string | undefined };

/** Options of a workflow's `retry`. `skipEvent` drops the event that was sent and has failed. */
export type RetryOptions = CallOptions & { readonly skipEvent?: boolean | undefined };

/** Options of a workflow's `list`. */
export interface InstanceListOptions extends WaitOptions {
  /** Only the instances that match this state, such as `paid` or `shipping.packed`. */
  readonly state?: string | undefined;
  readonly status?: InstanceSnapshot['status'] | undefined;
}

/** Options of a workflow's `work`. */
export interface WorkflowWorkerOptions {
  /** Stops the worker after its current invocations. */
  readonly signal?: AbortSignal | undefined;
  /** Gets every failure, such as why an instance is set aside; default `console.error`. If it throws, `work` ends. */
  readonly onError?: ((error: unknown, id: string | undefined) => unknown) | undefined;
  /** How many invoked promises this worker runs at a time; default 100. */
  readonly concurrency?: number | undefined;
  /** How long instances and invocations stay with a worker that died; default 15,000. */
  readonly ttlMs?: number | undefined;
}

/** The instances of one machine, which outlive every process. */
export interface Workflow<Machine extends AnyStateMachine = AnyStateMachine> {
  /** Stores a new instance in its initial state. Rejects with `FailedPrecondition` if there is one with this id. */
  start(id: string, input?: InputFrom<Machine>, options?: CallOptions): Promise<void>;
  /**
   * Stores an event, which a worker applies later. Resolves with false if the `eventId` was accepted before. Rejects
   * with `NotFound` if there is no such instance, and with `FailedPrecondition` if it has finished.
   */
  send(id: string, event: EventFromLogic<Machine>, options?: SendOptions): Promise<boolean>;
  /** Undefined if there is no such instance. */
  snapshot(id: string, options?: CallOptions): Promise<InstanceSnapshot<Machine> | undefined>;
  /** The instances, the oldest first. It reads every one, so do not call it for each event. */
  list(options?: InstanceListOptions): Promise<InstanceSnapshot<Machine>[]>;
  /** Lets an instance that is set aside go on where it stopped. Resolves with false for any other. */
  retry(id: string, options?: RetryOptions): Promise<boolean>;
  /** Applies events and timers, and runs invocations, until `signal` aborts. It outlasts outages and restores. */
  work(options?: WorkflowWorkerOptions): Promise<void>;
}
