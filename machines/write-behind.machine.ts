/**
 * Decides when the state is flushed. Applied entries are already in the log and answered, so the flush can wait and
 * batch more of them. A request, a size limit or the next tick triggers it.
 */
import {
  type ActorSystem,
  type ActorSystemInfo,
  assign,
  type CallbackActorLogic,
  fromCallback,
  sendTo,
  setup,
} from 'xstate';
import { notProvided } from '../common/base/invariant.js';
import { limits } from '../common/limits.js';

export interface WriteBehindContext {
  /** Applied batches that are waiting for a write. */
  readonly waiting: number;
  /** Batches in the current write. */
  readonly writing: number;
  /** A flush was requested during the current write. */
  readonly flushRequested: boolean;
}

type WriteBehindEvent<Written> =
  /** Another batch was applied; `unflushed_bytes` is the total that waits. */
  | { readonly type: 'applied'; readonly unflushed_bytes: number }
  /** A backup, a hash or a snapshot waits for the next write. */
  | { readonly type: 'flushRequested' }
  | { readonly type: 'tick' }
  | { readonly type: 'writeDone'; readonly outcome: Written }
  | { readonly type: 'writeFailed'; readonly error: unknown };

/** The message that starts a write in the child actor. */
export interface WriteOrder {
  readonly type: 'write';
}

/** The child actor that writes. It is long-lived, because starting an actor often costs more than a write. */
export const writer = <Written>(
  write: (system: ActorSystem<ActorSystemInfo>) => Promise<Written>,
): CallbackActorLogic<WriteOrder> =>
  fromCallback(({ receive, sendBack, system }) => {
    receive(() => {
      // Deferred, so that the responses to clients are sent first.
      Promise.resolve(system)
        .then(write)
        .then(
          (outcome) => sendBack({ type: 'writeDone', outcome }),
          (error: unknown) => sendBack({ type: 'writeFailed', error }),
        );
    });
  });

/** `Written` is the result of a write; the action `flushed` receives it with the number of batches flushed. */
export function writeBehindMachine<Written>() {
  return setup({
    types: { context: {} as WriteBehindContext, events: {} as WriteBehindEvent<Written> },
    actors: { writer: writer<Written>(() => notProvided('writer')) },
    actions: {
      countBatch: assign(({ context }) => ({ waiting: context.waiting + 1 })),
      rememberRequest: assign({ flushRequested: true }),
      takeBatches: assign(({ context }) => ({ writing: context.waiting, waiting: 0, flushRequested: false })),
      write: sendTo('writer', { type: 'write' } satisfies WriteOrder),
      flushed: (_, _done: { readonly batches: number; readonly outcome: Written }) => notProvided('flushed'),
      /** A failed write is not retried: the actor stops with the error. */
      fail: (_, { error }: { readonly error: unknown }) => {
        throw error;
      },
    },
    guards: {
      reachesSizeLimit: (_, bytes: number) => bytes >= limits.unflushed_bytes_before_flush,
      hasBatches: ({ context }) => context.waiting > 0,
      hasBatchesAndRequest: ({ context }) => context.waiting > 0 && context.flushRequested,
      hasRequest: ({ context }) => context.flushRequested,
    },
  }).createMachine({
    id: 'writeBehind',
    context: { waiting: 0, writing: 0, flushRequested: false },
    invoke: { src: 'writer', id: 'writer' },
    initial: 'flushed',
    states: {
      flushed: {
        description: 'Everything applied is flushed.',
        on: {
          applied: [
            {
              guard: { type: 'reachesSizeLimit', params: ({ event }) => event.unflushed_bytes },
              target: 'writing',
              actions: 'countBatch',
            },
            { target: 'collecting', actions: 'countBatch' },
          ],
          flushRequested: 'awaitingBatch',
        },
      },
      awaitingBatch: {
        description: 'A flush was requested before its batch arrived: the next batch is flushed at once.',
        on: { applied: { target: 'writing', actions: 'countBatch' } },
      },
      collecting: {
        description: 'Applied batches wait for a request, the size limit or the next tick.',
        on: {
          applied: [
            {
              guard: { type: 'reachesSizeLimit', params: ({ event }) => event.unflushed_bytes },
              target: 'writing',
              actions: 'countBatch',
            },
            { actions: 'countBatch' },
          ],
          flushRequested: 'writing',
          tick: 'writing',
        },
      },
      writing: {
        description: 'One write is under way; batches applied meanwhile go with the next.',
        entry: ['takeBatches', 'write'],
        on: {
          applied: { actions: 'countBatch' },
          flushRequested: { actions: 'rememberRequest' },
          writeDone: {
            target: 'written',
            actions: {
              type: 'flushed',
              params: ({ context, event }) => ({ batches: context.writing, outcome: event.outcome }),
            },
          },
          writeFailed: { actions: { type: 'fail', params: ({ event }) => ({ error: event.error }) } },
        },
      },
      written: {
        description: 'A write has ended: the next state depends on whether batches or requests wait.',
        always: [
          { guard: 'hasBatchesAndRequest', target: 'writing' },
          { guard: 'hasBatches', target: 'collecting' },
          { guard: 'hasRequest', target: 'awaitingBatch' },
          { target: 'flushed' },
        ],
      },
    },
  });
}
