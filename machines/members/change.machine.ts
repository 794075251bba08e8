/** One membership change at the leader, from its request to its commit. policy.ts makes the decisions. */
import { assign, setup } from 'xstate';
import { notProvided } from '../../common/base/invariant.js';
import { errorOf } from '../../common/api/errors.js';
import type { Index } from '../../common/raft-types.js';
import { type ChangeProposal, decide, type Decision } from './policy.js';
import type { Intent, Plan, View } from './types.js';

export interface ChangeInput {
  readonly intent: Intent;
  /** How long to wait for answers to heartbeats, and for a successor. */
  readonly wait_ticks: number;
}

export interface ChangeContext extends ChangeInput {
  readonly ticks: number;
  readonly decision: Decision | null;
  /** The index of the change's entry, once it is appended. */
  readonly index: Index | null;
}

export type ChangeEvent =
  /** Sent at every tick. */
  | { readonly type: 'observed'; readonly view: View }
  | { readonly type: 'appended'; readonly index: Index }
  /** Raft refused the proposal, or this member no longer leads. */
  | { readonly type: 'interrupted' };

export type ChangeResult = Extract<Plan, { readonly type: 'done' | 'refuse' }>;

export const changeMachine = setup({
  types: { context: {} as ChangeContext, events: {} as ChangeEvent, input: {} as ChangeInput },
  actions: {
    propose: (_, _proposal: ChangeProposal | null) => notProvided('propose'),
    handOver: () => notProvided('handOver'),
    decide: assign(({ context, event }) =>
      event.type === 'observed' ? { decision: decide(event.view, context.intent) } : {},
    ),
    countTick: assign({ ticks: ({ context }) => context.ticks + 1 }),
    resetTicks: assign({ ticks: 0 }),
    keepIndex: assign({ index: ({ event }) => (event.type === 'appended' ? event.index : null) }),
  },
  guards: {
    mayAppend: ({ context }) => context.decision?.type === 'append',
    removesLeader: ({ context }) => context.decision?.type === 'handOver',
    alreadyDone: ({ context }) => context.decision?.type === 'done',
    isRefused: ({ context }) => context.decision?.type === 'refuse',
    isOverdue: ({ context }) => context.ticks >= context.wait_ticks,
    isCommitted: ({ context: { index }, event }) =>
      event.type === 'observed' && index !== null && event.view.commit >= index,
  },
}).createMachine({
  id: 'memberChange',
  context: ({ input }) => ({ ...input, ticks: 0, decision: null, index: null }),
  initial: 'confirming',
  states: {
    confirming: {
      description: 'Waits for answers to a heartbeat sent since the request, and decides at every tick.',
      always: [
        { guard: 'mayAppend', target: 'committing' },
        { guard: 'removesLeader', target: 'handingOver' },
        { guard: 'alreadyDone', target: 'done' },
        { guard: 'isRefused', target: 'refused' },
        { guard: 'isOverdue', target: 'refused' },
      ],
      on: { observed: { actions: ['decide', 'countTick'] }, interrupted: 'abandoned' },
    },
    committing: {
      description: 'The change is proposed to Raft, and in force from the moment it is appended.',
      entry: {
        type: 'propose',
        params: ({ context: { decision } }) => (decision?.type === 'append' ? decision.proposal : null),
      },
      on: {
        appended: { actions: 'keepIndex' },
        observed: { guard: 'isCommitted', target: 'done' },
        interrupted: 'abandoned',
      },
    },
    handingOver: {
      description: 'The change removes this leader, which transfers its leadership first.',
      entry: ['resetTicks', 'handOver'],
      always: { guard: 'isOverdue', target: 'abandoned' },
      on: { observed: { actions: 'countTick' }, interrupted: 'handedOver' },
    },
    done: { type: 'final', description: 'A committed configuration has the change.' },
    refused: { type: 'final', description: 'Nothing was appended.' },
    handedOver: { type: 'final', description: 'The next leader has to make the change.' },
    abandoned: { type: 'final', description: 'Can be requested again. An appended change may still be committed.' },
  },
});

/** The result of a change that has reached the final state `state`. */
export function resultOf(state: string, { decision, index }: ChangeContext): ChangeResult {
  if (state === 'done' && decision !== null && 'member' in decision) return { type: 'done', member: decision.member };
  if (state === 'refused' && decision !== null && 'error' in decision) return { ...decision, type: 'refuse' };
  return { type: 'refuse', error: errorOf('LeaderChanged', index !== null) };
}
