/**
 * The chart of one task at one worker: Scheduled → Starting → Running → Finished. A failed attempt leads back to
 * Scheduled, or to Failed if it was the last. The result of a worker that has lost its claim is discarded.
 */
import { assign, fromPromise, setup } from 'xstate';
import { errorFrom } from '../../common/base/realms.js';

/** A task's state as it is stored, for all clients to read. A record may skip `Starting`. */
export type TaskState = 'Scheduled' | 'Starting' | 'Running' | 'Finished' | 'Failed';

/** The state that a step has stored. Null if the worker no longer has the claim. */
export type StoredState = TaskState | null;

/** These are an input, because `provide` would build a machine for each attempt. */
export interface TaskSteps {
  /** False for a task that has no attempt left. It is only marked as failed. */
  confirmClaim(): Promise<boolean>;
  /** Stores `Running`, or `Failed` if the task is too large for that. */
  markRunning(): Promise<StoredState>;
  /** The work itself. It never rejects, and keeps its outcome for `storeOutcome`. */
  run(): Promise<unknown>;
  storeOutcome(): Promise<StoredState>;
}

export interface TaskContext {
  readonly steps: TaskSteps;
  /** The error with which a write of the record failed. */
  readonly refusal: Error | null;
}

/** The worker's session has ended, so another worker may have claimed the task. */
export interface TaskEvent {
  readonly type: 'sessionEnded';
}

export const taskMachine = setup({
  types: { input: {} as TaskSteps, context: {} as TaskContext, events: {} as TaskEvent },
  actors: {
    claim: fromPromise<boolean, TaskSteps>(({ input }) => input.confirmClaim()),
    begin: fromPromise<StoredState, TaskSteps>(({ input }) => input.markRunning()),
    run: fromPromise<unknown, TaskSteps>(({ input }) => input.run()),
    record: fromPromise<StoredState, TaskSteps>(({ input }) => input.storeOutcome()),
  },
  actions: {
    keepRefusal: assign((_, { error }: { readonly error: unknown }) => ({
      refusal: errorFrom(error),
    })),
  },
  guards: {
    isClaimed: (_, isClaimed: boolean) => isClaimed,
    is: (_, { state, wanted }: { readonly state: StoredState; readonly wanted: TaskState }) => state === wanted,
  },
}).createMachine({
  id: 'task',
  context: ({ input }) => ({ steps: input, refusal: null }),
  initial: 'scheduled',
  states: {
    scheduled: {
      description: 'It has waited for a worker, and this one takes it up.',
      invoke: {
        src: 'claim',
        id: 'claim',
        input: ({ context }) => context.steps,
        onDone: [
          { guard: { type: 'isClaimed', params: ({ event }) => event.output }, target: 'starting' },
          { target: 'taken' },
        ],
        onError: {
          target: 'refused',
          actions: { type: 'keepRefusal', params: ({ event }) => ({ error: event.error }) },
        },
      },
      on: { sessionEnded: 'taken' },
    },
    starting: {
      description: 'This worker has claimed it; the work has not begun.',
      invoke: {
        src: 'begin',
        id: 'begin',
        input: ({ context }) => context.steps,
        onDone: [
          {
            guard: { type: 'is', params: ({ event }) => ({ state: event.output, wanted: 'Running' as const }) },
            target: 'running',
          },
          {
            guard: { type: 'is', params: ({ event }) => ({ state: event.output, wanted: 'Failed' as const }) },
            target: 'failed',
          },
          { target: 'lost' },
        ],
        onError: { target: 'lost', actions: { type: 'keepRefusal', params: ({ event }) => ({ error: event.error }) } },
      },
      on: { sessionEnded: 'lost' },
    },
    running: {
      description: 'The work is under way. Its time limit, a cancellation or the end of the session aborts it.',
      invoke: { src: 'run', id: 'run', input: ({ context }) => context.steps, onDone: 'recording' },
      on: { sessionEnded: 'lost' },
    },
    recording: {
      description: 'The attempt is over; its outcome is stored if the claim is still valid.',
      invoke: {
        src: 'record',
        id: 'record',
        input: ({ context }) => context.steps,
        onDone: [
          {
            guard: { type: 'is', params: ({ event }) => ({ state: event.output, wanted: 'Finished' as const }) },
            target: 'finished',
          },
          {
            guard: { type: 'is', params: ({ event }) => ({ state: event.output, wanted: 'Scheduled' as const }) },
            target: 'rescheduled',
          },
          {
            guard: { type: 'is', params: ({ event }) => ({ state: event.output, wanted: 'Failed' as const }) },
            target: 'failed',
          },
          { target: 'lost' },
        ],
        onError: { target: 'lost', actions: { type: 'keepRefusal', params: ({ event }) => ({ error: event.error }) } },
      },
      on: { sessionEnded: 'lost' },
    },
    refused: { type: 'final', description: 'A request failed before the attempt began.' },
    taken: { type: 'final', description: 'It has no attempt left, or the session has ended.' },
    finished: { type: 'final', description: 'Done, once and for all.' },
    rescheduled: { type: 'final', description: 'This attempt failed; another follows, here or elsewhere.' },
    failed: { type: 'final', description: 'This attempt failed, and it was the last.' },
    lost: { type: 'final', description: 'The claim is gone: the task was canceled, or another worker takes it up.' },
  },
});
