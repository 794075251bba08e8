/**
 * One connection to NATS, of a node, a replica or a client. The chart decides when to dial, when to test a server and
 * when to leave one. transport/nats/connection/connection.ts runs it, and transport/README.md defines its words.
 */
import { assign, type EventObject, fromCallback, setup } from 'xstate';
import { notProvided } from '../../common/base/invariant.js';
import { afterFailure, basePause_ms, type Failure, NO_OUTAGE, type Outage } from './backoff.js';

export interface Server {
  /** Both are `host:port`. A name may have several addresses. */
  readonly name: string;
  readonly address: string;
  /** The server was configured. Otherwise another server has announced it. */
  readonly isGiven: boolean;
}

export interface ConnectionInput {
  /** For how long the first login is tried, once each server has had its turn. Later logins are tried for ever. */
  readonly patience: 'none' | 'untilRefused' | 'endless';
  /** How long the first server gets to answer a ping. */
  readonly firstPong_ms: number;
  /** The pause after NATS has denied a subscription. */
  readonly denied_ms: number;
}

export interface ConnectionContext extends ConnectionInput {
  /** A server has answered a ping after a login, at least once. */
  readonly isEstablished: boolean;
  readonly outage: Outage;
  /** How many dials and logins failed before the first success, and how many may fail without a pause. */
  readonly turns: { readonly used: number; readonly max: number };
  /** The last failure was a prompt refusal. */
  readonly wasRefused: boolean;
  /** The rounds of each search, which lengthen the pause before its next. */
  readonly comparisons: number;
  readonly routeTests: number;
  /** The candidates for a move. The connection moves to the first server that passes the test. */
  readonly nearer: readonly Server[];
}

export type ConnectionEvent =
  /* From the owner. */
  | { readonly type: 'close' }
  /** Nobody serves a subject that the cluster should serve, or another cluster does. */
  | { readonly type: 'unserved' }
  /** The same, but the owner has already waited, and has found that no slow member explains it. */
  | { readonly type: 'unreachable' }
  /** A node's echoes have stopped for too long, or are back. */
  | { readonly type: 'silent' | 'heard' }
  /** NATS has refused a subscription. */
  | { readonly type: 'denied' }
  /** A server has joined, or a client has had its first response, or has proved to be more than a single call. */
  | { readonly type: 'compareSoon' }
  /* From the socket. */
  | { readonly type: 'lost' }
  /** A ping has no answer, and nothing else arrives, or the answer is long overdue. */
  | { readonly type: 'late' }
  | { readonly type: 'pong' }
  /* From the operations. `nearer` also comes from another connection of the pool that is moving. */
  | { readonly type: 'loggedIn'; readonly turns: number }
  | { readonly type: 'passed' | 'switched' | 'dropped' | 'served' | 'inconclusive' }
  | { readonly type: 'failed'; readonly failure: Failure; readonly isRefusal: boolean; readonly turns: number }
  | { readonly type: 'frozen' | 'cutOff'; readonly own: Server; readonly other: Server }
  | { readonly type: 'nearer'; readonly servers: readonly Server[] }
  /** All servers were measured, and none is nearer. */
  | { readonly type: 'nearest' };

/** The loss of a login that is younger than this counts as one more failure of the same outage. */
const STABLE_MS = 1_000;
const BETWEEN_CHECKS_MS = 1_000;
/** A move holds messages back, so it waits no longer for the old server. */
const SWITCH_MS_MAX = 2_000;
const COMPARISON = { first_ms: 500, growth: 1.5, last_ms: 300_000 };
/** The first rounds correct the first dial, which load can mislead. After them, a clear result counts as several. */
const CLEAR_RESULT = { after: 3, rounds: 4 };

/** The bases of the pauses that must be random, because many connections begin them together. */
export const spreadPauses = {
  backoff: ({ outage }: ConnectionContext): number => outage.pause_ms,
  comparisonPause: ({ comparisons }: ConnectionContext): number =>
    Math.round(Math.min(COMPARISON.last_ms, COMPARISON.first_ms * COMPARISON.growth ** comparisons)),
  // While the cluster is down, all its clients test other servers.
  routeTestPause: ({ routeTests }: ConnectionContext): number => basePause_ms('overloaded', routeTests),
};

function countFailure({ outage, turns, isEstablished }: ConnectionContext, event: ConnectionEvent) {
  const loss = { failure: 'unreachable', isRefusal: false, turns: turns.max } as const;
  const { failure, isRefusal, turns: max } = event.type === 'failed' ? event : loss;
  return {
    outage: afterFailure(outage, failure, max),
    turns: isEstablished ? turns : { used: turns.used + 1, max },
    wasRefused: isRefusal,
  };
}

export const hasTurnsLeft = ({ isEstablished, turns }: ConnectionContext): boolean =>
  !isEstablished && turns.used < turns.max;

function givesUp(context: ConnectionContext): boolean {
  const { isEstablished, patience, wasRefused } = context;
  if (isEstablished || hasTurnsLeft(context)) return false;
  return patience === 'none' || (patience === 'untilRefused' && wasRefused);
}

/** Runs while its state is active, and ends with one event. */
const operation = (name: string) => fromCallback<EventObject>(() => notProvided(name));

const base = setup({
  types: { input: {} as ConnectionInput, context: {} as ConnectionContext, events: {} as ConnectionEvent },
  actors: {
    /** Logs in at the first server that greets: `loggedIn` or `failed`. */
    dial: operation('dial'),
    /** Why is the server silent? `frozen`, `dropped` or `inconclusive`. */
    checkServer: operation('checkServer'),
    /** Tests whether another server reaches the cluster: `cutOff`, `served` or `inconclusive`. */
    testRoute: operation('testRoute'),
    /** `nearer`, `nearest` or `inconclusive`. */
    compare: operation('compare'),
    /** Logs in at a nearer server, and sends an echo from there: `passed` or `inconclusive`. */
    testNearer: operation('testNearer'),
    /** Waits until the old server has passed on all that was sent: `switched`. */
    flushOld: operation('flushOld'),
  },
  actions: {
    /** The owner subscribes on the new login, and may send. */
    useLogin: () => notProvided('useLogin'),
    /** Closes its socket. The owner's open requests fail. */
    dropLogin: () => notProvided('dropLogin'),
    /** Like `useLogin`, and sends what was held. The old login stays until its open requests have ended. */
    switchLogin: () => notProvided('switchLogin'),
    leaveServer: () => notProvided('leaveServer'),
    /** The pool's other connections move too. */
    inviteOthers: () => notProvided('inviteOthers'),
    holdMessages: () => notProvided('holdMessages'),
    reportEstablished: () => notProvided('reportEstablished'),
    reportFailure: () => notProvided('reportFailure'),
    reportClosed: () => notProvided('reportClosed'),
    establish: assign({ isEstablished: true }),
    countFailure: assign(({ context, event }) => countFailure(context, event)),
    noteTurns: assign({
      turns: ({ context: { turns }, event }) => (event.type === 'loggedIn' ? { ...turns, max: event.turns } : turns),
    }),
    endOutage: assign({ outage: NO_OUTAGE }),
    resetComparisons: assign({ comparisons: 0 }),
    countComparison: assign({ comparisons: ({ context }) => context.comparisons + 1 }),
    countClearResult: assign({
      comparisons: ({ context: { comparisons } }) =>
        comparisons < CLEAR_RESULT.after ? comparisons : comparisons + CLEAR_RESULT.rounds - 1,
    }),
    noteNearer: assign({ nearer: ({ event }) => (event.type === 'nearer' ? event.servers : []) }),
    countRouteTest: assign({ routeTests: ({ context }) => context.routeTests + 1 }),
    forgetRouteTests: assign({ routeTests: 0 }),
  },
  guards: {
    isNew: ({ context }) => !context.isEstablished,
    hasTurnsLeft: ({ context }) => hasTurnsLeft(context),
    givesUp: ({ context }) => givesUp(context),
    isFirstLoss: ({ context }) => context.outage.pause_ms === 0,
  },
  delays: {
    backoff: ({ context }) => spreadPauses.backoff(context),
    comparisonPause: ({ context }) => spreadPauses.comparisonPause(context),
    routeTestPause: ({ context }) => spreadPauses.routeTestPause(context),
    firstPong: ({ context }) => context.firstPong_ms,
    deniedPause: ({ context }) => context.denied_ms,
  },
});

const CONNECTED = '#natsConnection.open.connected';
const toBackingOff = { target: '#natsConnection.backingOff', actions: 'countFailure' } as const;
const toOtherServer = '#natsConnection.leaving';
const toMoving = { target: 'moving', actions: 'noteNearer' } as const;
const toUnserved = { target: 'unserved', actions: 'forgetRouteTests' } as const;
const toRouteTest = { target: 'unserved.testing', actions: 'forgetRouteTests' } as const;
const toSwitched = { target: CONNECTED, actions: 'switchLogin' } as const;
const toReplacing = {
  silent: '#natsConnection.open.replacing',
  denied: '#natsConnection.open.replacing.denied',
} as const;
/** A suspicion that the server has failed ends every search. */
const onDoubt = { late: '#natsConnection.open.suspected', ...toReplacing } as const;

const open = base.createStateConfig({
  description: 'Logged in at one server. Only here are messages sent: none is kept for a later login.',
  initial: 'connected',
  entry: ['noteTurns', 'resetComparisons', 'useLogin'],
  exit: 'dropLogin',
  after: {
    [STABLE_MS]: { actions: 'endOutage' },
    firstPong: { guard: 'isNew', ...toBackingOff },
  },
  on: {
    lost: toBackingOff,
    pong: { actions: ['establish', 'reportEstablished'] },
    compareSoon: { actions: 'resetComparisons' },
    nearer: { actions: 'resetComparisons' },
    close: 'closed',
  },
  states: {
    connected: {
      description: 'Nothing is in doubt. The pause before the next comparison grows from half a second to minutes.',
      after: { comparisonPause: 'comparing' },
      on: {
        ...onDoubt,
        unserved: toUnserved,
        unreachable: toRouteTest,
        nearer: toMoving,
        compareSoon: { target: 'connected', reenter: true, actions: 'resetComparisons' },
      },
    },
    suspected: {
      description:
        'A ping is late. The server is frozen if another greets first, or answers a login first. ' +
        'The socket was dropped if the server accepts a second login, but an echo from there does not arrive.',
      initial: 'checking',
      on: {
        ...toReplacing,
        pong: { target: 'connected', actions: ['establish', 'reportEstablished'] },
        frozen: toOtherServer,
        dropped: toBackingOff,
      },
      states: {
        checking: {
          description: 'Dials its server, and the others 250 ms later.',
          invoke: { src: 'checkServer' },
          on: { inconclusive: 'waiting' },
        },
        waiting: { after: { [BETWEEN_CHECKS_MS]: 'checking' } },
      },
    },
    unserved: {
      description:
        'The cluster does not respond here. It may be down, so the server is cut off only if another reaches it.',
      initial: 'waiting',
      on: { ...onDoubt, served: 'connected', cutOff: toOtherServer, nearer: toMoving },
      states: {
        waiting: { after: { routeTestPause: 'testing' } },
        testing: {
          description: 'Logs in at the next other server.',
          entry: 'countRouteTest',
          invoke: { src: 'testRoute' },
          on: { inconclusive: 'waiting' },
        },
      },
    },
    comparing: {
      description: 'Compares its pings with the greetings of the other servers. That needs no login.',
      entry: 'countComparison',
      invoke: { src: 'compare' },
      on: {
        ...onDoubt,
        unserved: toUnserved,
        unreachable: toRouteTest,
        nearer: toMoving,
        nearest: { target: 'connected', actions: 'countClearResult' },
        inconclusive: 'connected',
      },
    },
    moving: {
      description: 'Goes to a nearer server, with a second login. The old one stays until its requests have ended.',
      initial: 'testing',
      on: { nearer: {} },
      states: {
        testing: {
          description: 'Logs in there. An echo from there must arrive here, which shows that the servers have a route.',
          invoke: { src: 'testNearer' },
          on: {
            ...onDoubt,
            passed: { target: 'switching', actions: 'inviteOthers' },
            inconclusive: CONNECTED,
          },
        },
        switching: {
          description:
            'Holds new messages back until the old server has passed on the earlier ones, to keep the order.',
          entry: 'holdMessages',
          invoke: { src: 'flushOld' },
          after: { [SWITCH_MS_MAX]: toSwitched },
          on: { switched: toSwitched },
        },
      },
    },
    replacing: {
      description: 'A node’s echoes do not return, or it may not subscribe. Its login stays until a new one succeeds.',
      initial: 'dialling',
      on: { heard: 'connected', loggedIn: { target: '#natsConnection.open', reenter: true } },
      states: {
        dialling: {
          invoke: { src: 'dial' },
          on: { failed: { target: 'backingOff', actions: ['countFailure', 'reportFailure'] } },
        },
        backingOff: { after: { backoff: 'dialling' } },
        denied: { description: 'NATS has refused a subscription.', after: { deniedPause: 'dialling' } },
      },
    },
  },
});

export const connectionMachine = base.createMachine({
  id: 'natsConnection',
  context: ({ input }) => ({
    ...input,
    isEstablished: false,
    outage: NO_OUTAGE,
    turns: { used: 0, max: 1 },
    wasRefused: false,
    comparisons: 0,
    routeTests: 0,
    nearer: [],
  }),
  initial: 'dialling',
  states: {
    dialling: {
      description: 'Logs in at the first server that greets. The given servers come before the announced ones.',
      invoke: { src: 'dial' },
      on: { loggedIn: 'open', failed: toBackingOff, close: 'closed' },
    },
    open,
    leaving: {
      description:
        'Another server has proved better. All connections of the process leave this one, and dial that first.',
      entry: 'leaveServer',
      always: toBackingOff,
    },
    backingOff: {
      description: 'Waits for longer after each failure. Only a connection that was never established gives up.',
      entry: 'reportFailure',
      always: [
        { guard: 'hasTurnsLeft', target: 'dialling' },
        { guard: 'givesUp', target: 'closed' },
        { guard: 'isFirstLoss', target: 'dialling' },
      ],
      after: { backoff: 'dialling' },
      on: { close: 'closed' },
    },
    closed: { description: 'Every socket is closed, and no timer runs.', type: 'final', entry: 'reportClosed' },
  },
});
