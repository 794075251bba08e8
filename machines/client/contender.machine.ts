/**
 * The chart of a contender for a mutex or an election. As in etcd, the keys under a prefix form a queue, and the key
 * with the smallest create revision is the holder. A contender serves one call.
 */
import { assign, fromPromise, setup, stateIn } from 'xstate';
import { errorFrom } from '../../common/base/realms.js';
import { InvariantError, notProvided } from '../../common/base/invariant.js';

/** The contender's key in the queue. */
export interface QueuePosition {
  readonly key: string;
  /** The key's create revision: its order in the queue, and the holder's fencing token. */
  readonly revision: number;
}

export interface Claim extends QueuePosition {
  /** The queue was empty, so there is no need to wait. */
  readonly first: boolean;
  /** Another call of the same session created the key, and may hold the lock with it. */
  readonly found?: boolean;
}

/** How the contender got its key. A caller that gives up does not delete a key that it only found. */
export type KeyOrigin = 'put' | 'found' | 'won';

export interface OwnKey extends QueuePosition {
  readonly origin: KeyOrigin;
}

export interface ContenderContext {
  readonly position: QueuePosition | null;
  readonly origin: KeyOrigin;
  /** Whether to wait in the queue, or to leave it at once. */
  readonly patient: boolean;
  /** The session has ended: no more claims are possible, and another client may hold the lock. */
  readonly sessionOver: boolean;
}

export type ContenderEvent =
  /** Sent by `lock`, `tryLock` and `campaign`. */
  | { readonly type: 'contend'; readonly patient: boolean }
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
    claim: fromPromise<Claim, Pick<ContenderContext, 'patient'>>(() => notProvided('claim')),
    /** Waits until no key is ahead. False if its own key is gone. A key that was only found then counts as won. */
    awaitTurn: fromPromise<boolean, OwnKey>(() => notProvided('awaitTurn')),
    /** Deletes the contender's key. */
    remove: fromPromise<void, QueuePosition>(() => notProvided('remove')),
    /**
     * Deletes its key, retrying while the session lasts, because an abandoned key would block the queue. Keeps a key
     * that was only found, or with which another call has won meanwhile.
     */
    withdraw: fromPromise<void, OwnKey>(() => notProvided('withdraw')),
  },
  actions: {
    startContending: assign((_, patient: boolean) => ({ patient })),
    keepPosition: assign((_, { key, revision, found }: QueuePosition & Pick<Claim, 'found'>) => ({
      position: { key, revision },
      origin: found === true ? ('found' as const) : ('put' as const),
    })),
    noteWon: assign({ origin: 'won' }),
    forgetPosition: assign({ position: null }),
    noteSessionOver: assign({ sessionOver: true }),
    reportFirst: () => notProvided('reportFirst'),
    reportRefused: (_, _error: Error) => notProvided('reportRefused'),
    reportOccupied: () => notProvided('reportOccupied'),
    reportExpired: () => notProvided('reportExpired'),
    reportLeft: () => notProvided('reportLeft'),
    reportStays: (_, _error: Error) => notProvided('reportStays'),
  },
  guards: {
    isUnwanted: stateIn('#contender.claiming.unwanted'),
    isFound: ({ context }) => context.origin === 'found',
    isFirst: (_, claim: Claim) => claim.first,
    isImpatient: ({ context }) => !context.patient,
    sessionOver: ({ context }) => context.sessionOver,
    stillThere: (_, there: boolean) => there,
  },
});

export const contenderMachine = base.createMachine({
  id: 'contender',
  context: { position: null, origin: 'put', patient: true, sessionOver: false },
  on: { sessionEnded: { actions: 'noteSessionOver' } },
  initial: 'out',
  states: {
    out: {
      description: 'No key in the queue.',
      tags: 'settled',
      entry: 'forgetPosition',
      on: {
        contend: [
          { guard: 'sessionOver', actions: 'reportExpired' },
          { target: 'claiming', actions: { type: 'startContending', params: ({ event }) => event.patient } },
        ],
        resume: { target: 'held', actions: { type: 'keepPosition', params: ({ event }) => event.position } },
        leave: { actions: 'reportLeft' },
      },
    },
    claiming: {
      description: 'Its key is being put into the queue. The result is awaited even if the caller gives up.',
      invoke: {
        src: 'claim',
        id: 'claim',
        input: ({ context }) => ({ patient: context.patient }),
        onDone: [
          {
            guard: 'isUnwanted',
            target: 'withdrawing',
            actions: { type: 'keepPosition', params: ({ event }) => event.output },
          },
          {
            guard: { type: 'isFirst', params: ({ event }) => event.output },
            target: 'held',
            actions: [{ type: 'keepPosition', params: ({ event }) => event.output }, 'reportFirst'],
          },
          {
            guard: 'isImpatient',
            target: 'withdrawing',
            actions: [{ type: 'keepPosition', params: ({ event }) => event.output }, 'reportOccupied'],
          },
          { target: 'waiting', actions: { type: 'keepPosition', params: ({ event }) => event.output } },
        ],
        onError: [
          { guard: 'isUnwanted', target: 'out' },
          { target: 'out', actions: { type: 'reportRefused', params: ({ event }) => errorFrom(event.error) } },
        ],
      },
      initial: 'wanted',
      states: {
        wanted: {
          description: 'The caller waits for it.',
          always: { guard: 'sessionOver', target: 'unwanted', actions: 'reportExpired' },
          on: {
            giveUp: {
              target: 'unwanted',
              actions: { type: 'reportRefused', params: ({ event }) => event.error },
            },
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
        input: ({ context }) => keyOf(context),
        onDone: [
          {
            guard: { type: 'stillThere', params: ({ event }) => event.output },
            target: 'held',
            actions: 'reportFirst',
          },
          { guard: 'isFound', target: 'claiming' },
          { target: 'out', actions: 'reportExpired' },
        ],
        onError: {
          target: 'withdrawing',
          actions: { type: 'reportRefused', params: ({ event }) => errorFrom(event.error) },
        },
      },
      always: { guard: 'sessionOver', target: 'withdrawing', actions: 'reportExpired' },
      on: {
        giveUp: { target: 'withdrawing', actions: { type: 'reportRefused', params: ({ event }) => event.error } },
      },
    },
    held: {
      description: 'First in the queue, for as long as the session lives and the key stays.',
      tags: 'settled',
      entry: 'noteWon',
      always: { guard: 'sessionOver', target: 'lost' },
      on: {
        leave: 'leaving',
        deposed: 'lost',
      },
    },
    leaving: {
      description: 'Its key is being deleted.',
      invoke: {
        src: 'remove',
        id: 'remove',
        input: ({ context }) => positionOf(context),
        onDone: { target: 'out', actions: 'reportLeft' },
        onError: {
          target: 'held',
          actions: { type: 'reportStays', params: ({ event }) => errorFrom(event.error) },
        },
      },
    },
    withdrawing: {
      description: 'The call has failed; the key that it put there is being taken out of the queue.',
      invoke: {
        src: 'withdraw',
        id: 'withdraw',
        input: ({ context }) => keyOf(context),
        onDone: 'out',
        onError: 'out',
      },
    },
    lost: {
      description: 'It was held; now another may hold it.',
      tags: 'settled',
      on: {
        leave: [
          { guard: 'sessionOver', target: 'withdrawing', actions: 'reportLeft' },
          { target: 'out', actions: 'reportLeft' },
        ],
      },
    },
  },
});

function positionOf({ position }: ContenderContext): QueuePosition {
  if (position === null) throw new InvariantError('a contender in the queue has a position', {});
  return position;
}

const keyOf = (context: ContenderContext): OwnKey => ({ ...positionOf(context), origin: context.origin });
