/**
 * The chart of a contender for a mutex or an election. As in etcd, the keys under a prefix form a queue, and the key
 * with the smallest create revision is the holder. A contender serves one call.
 */
import { assign, type DoneActorEvent, type ErrorActorEvent, fromPromise, setup, stateIn } from 'xstate';
import { errorFrom } from '../../common/base/realms.js';
import { InvariantError, notProvided } from '../../common/base/invariant.js';

/** The contender's key in the queue. */
export interface QueuePosition {
  readonly key: string;
  /** The key's create revision: its order in the queue, and the holder's fencing token. */
  readonly revision: number;
}

export interface OwnKey extends QueuePosition {
  /** Another call of the same session created the key, and may hold the lock with it. */
  readonly found?: boolean;
}

export interface Claim extends OwnKey {
  /** The queue was empty, so there is no need to wait. */
  readonly first: boolean;
}

export interface ContenderContext {
  readonly position: OwnKey | null;
}

export type ContenderEvent =
  /** Sent by `lock` and `campaign`, which wait in the queue. */
  | { readonly type: 'contend' }
  /** Sent by `tryLock`, which leaves the queue at once unless it is first. */
  | { readonly type: 'try' }
  /** Takes over a key that won earlier, for example before a restart. */
  | { readonly type: 'resume'; readonly position: QueuePosition }
  /** The caller no longer waits. */
  | { readonly type: 'giveUp'; readonly error: Error }
  /** Sent by `unlock` and `resign`. */
  | { readonly type: 'leave' }
  /** The key no longer exists, or another contender has resumed it. */
  | { readonly type: 'deposed' }
  | { readonly type: 'sessionEnded' };

const base = setup({
  types: { context: {} as ContenderContext, events: {} as ContenderEvent },
  actors: {
    /** Creates or finds the key. Finishes only when it is certain whether the key exists, or when the session ends. */
    claim: fromPromise<Claim, { readonly mayWait: boolean }>(() => notProvided('claim')),
    /** Waits until no key is ahead. False if its own key is gone. */
    awaitTurn: fromPromise<boolean, OwnKey>(() => notProvided('awaitTurn')),
    /** Deletes the key with which it has won. */
    remove: fromPromise<void, OwnKey>(() => notProvided('remove')),
    /** Deletes its key, unless it only found that key, or another call has won with it. */
    withdraw: fromPromise<void, OwnKey>(() => notProvided('withdraw')),
  },
  actions: {
    keepPosition: assign((_, { key, revision, found = false }: OwnKey) => ({ position: { key, revision, found } })),
    forgetPosition: assign({ position: null }),
    reportFirst: () => notProvided('reportFirst'),
    reportRefused: (_, _error: Error) => notProvided('reportRefused'),
    reportOccupied: () => notProvided('reportOccupied'),
    reportExpired: () => notProvided('reportExpired'),
    reportLeft: () => notProvided('reportLeft'),
    reportStays: (_, _error: Error) => notProvided('reportStays'),
  },
  guards: {
    isUnwanted: stateIn('#contender.claiming.unwanted'),
    isTrying: stateIn('#contender.claiming.wanted.trying'),
    isExpired: stateIn('#contender.leaving.expired'),
    isFound: ({ context }) => context.position?.found === true,
    isFirst: (_, claim: Claim) => claim.first,
    stillThere: (_, there: boolean) => there,
  },
});

const outputOf = <Output>({ event }: { readonly event: DoneActorEvent<Output> }): Output => event.output;
const errorOf = ({ event }: { readonly event: Pick<ErrorActorEvent, 'error'> }): Error => errorFrom(event.error);

function positionOf({ context: { position } }: { readonly context: ContenderContext }): OwnKey {
  if (position === null) throw new InvariantError('a contender in the queue has a position', {});
  return position;
}

const keepClaim = { type: 'keepPosition', params: outputOf<Claim> } as const;
const reportRefused = { type: 'reportRefused', params: errorOf } as const;
const reportStays = { type: 'reportStays', params: errorOf } as const;

export const contenderMachine = base.createMachine({
  id: 'contender',
  context: { position: null },
  initial: 'out',
  states: {
    out: {
      description: 'No key in the queue.',
      tags: 'settled',
      entry: 'forgetPosition',
      on: {
        contend: 'claiming',
        try: 'claiming.wanted.trying',
        resume: { target: 'held', actions: { type: 'keepPosition', params: ({ event }) => event.position } },
        leave: { actions: 'reportLeft' },
      },
    },
    claiming: {
      description: 'Its key is being put into the queue. The result is awaited even if the caller gives up.',
      invoke: {
        src: 'claim',
        id: 'claim',
        input: ({ event }) => ({ mayWait: event.type !== 'try' }),
        onDone: [
          { guard: 'isUnwanted', target: 'withdrawing', actions: keepClaim },
          { guard: { type: 'isFirst', params: outputOf<Claim> }, target: 'held', actions: [keepClaim, 'reportFirst'] },
          { guard: 'isTrying', target: 'withdrawing', actions: [keepClaim, 'reportOccupied'] },
          { target: 'waiting', actions: keepClaim },
        ],
        onError: [
          { guard: 'isUnwanted', target: 'out' },
          { target: 'out', actions: reportRefused },
        ],
      },
      initial: 'wanted',
      states: {
        wanted: {
          description: 'The caller waits for it.',
          on: {
            giveUp: { target: 'unwanted', actions: reportRefused },
            sessionEnded: { target: 'unwanted', actions: 'reportExpired' },
          },
          initial: 'queuing',
          states: {
            queuing: { description: 'The caller will wait in the queue too.' },
            trying: { description: 'The caller wants the key only if it is first.' },
          },
        },
        unwanted: { description: 'The call has failed; the key, once there, is withdrawn.' },
      },
    },
    waiting: {
      description:
        'In the queue, behind the one key whose deletion is waited for. It wins only if its key still exists.',
      invoke: {
        src: 'awaitTurn',
        id: 'awaitTurn',
        input: positionOf,
        onDone: [
          { guard: { type: 'stillThere', params: outputOf<boolean> }, target: 'held', actions: 'reportFirst' },
          { guard: 'isFound', target: 'claiming' },
          { target: 'out', actions: 'reportExpired' },
        ],
        onError: { target: 'withdrawing', actions: reportRefused },
      },
      on: {
        giveUp: { target: 'withdrawing', actions: reportRefused },
        sessionEnded: { target: 'withdrawing', actions: 'reportExpired' },
      },
    },
    withdrawing: {
      description: 'The call has failed; the key that it put there is being taken out of the queue.',
      invoke: { src: 'withdraw', id: 'withdraw', input: positionOf, onDone: 'out', onError: 'out' },
    },
    held: {
      description: 'First in the queue, for as long as the session lives and the key stays.',
      tags: 'settled',
      on: { leave: 'leaving', deposed: 'lost.deposed', sessionEnded: 'lost.expired' },
    },
    leaving: {
      description: 'Its key is being deleted.',
      invoke: {
        src: 'remove',
        id: 'remove',
        input: positionOf,
        onDone: { target: 'out', actions: 'reportLeft' },
        onError: [
          { guard: 'isExpired', target: 'lost.expired', actions: reportStays },
          { target: 'held', actions: reportStays },
        ],
      },
      initial: 'alive',
      states: {
        alive: { description: 'Its session lives.', on: { sessionEnded: 'expired' } },
        expired: { description: 'Its session has ended meanwhile.' },
      },
    },
    lost: {
      description: 'It was held; now another may hold it.',
      tags: 'settled',
      initial: 'deposed',
      states: {
        deposed: {
          description: "The key is gone, or is another contender's.",
          on: { leave: { target: '#contender.out', actions: 'reportLeft' } },
        },
        expired: {
          description: 'The session has ended, but the key may still exist.',
          on: { leave: { target: '#contender.discarding', actions: 'reportLeft' } },
        },
      },
    },
    discarding: {
      description: 'The key of an ended session is being deleted, and no caller waits for that.',
      invoke: { src: 'remove', id: 'discard', input: positionOf, onDone: 'out', onError: 'out' },
    },
  },
});
