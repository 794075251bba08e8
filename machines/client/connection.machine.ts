/** The chart of a client's connection, which decides whether requests are sent, queued or failed. */
import { setup } from 'xstate';
import { notProvided } from '../../common/base/invariant.js';

export type ConnectionEvent =
  /** The first connection to a server is established. */
  | { readonly type: 'opened' }
  /** No server could be reached, or all refused the connection. */
  | { readonly type: 'refused' }
  /** The connection broke. The client keeps reconnecting. */
  | { readonly type: 'lost' }
  | { readonly type: 'restored' }
  /** The caller closed the client, or the link stopped reconnecting. */
  | { readonly type: 'closed' };

const base = setup({
  types: { events: {} as ConnectionEvent },
  actions: {
    /** Sends the queued requests. */
    sendWaiting: () => notProvided('sendWaiting'),
    /** The members that were silent may be reachable by the new connection. */
    forgetSilence: () => notProvided('forgetSilence'),
    /** Fails every pending call, with an error that states whether it may have been applied. */
    endCalls: () => notProvided('endCalls'),
  },
});

export const connectionMachine = base.createMachine({
  id: 'connection',
  initial: 'connecting',
  states: {
    connecting: {
      description: 'The first dial. Calls wait, and their deadlines run.',
      on: { opened: 'connected', refused: 'closed', closed: 'closed' },
    },
    connected: {
      description: 'Requests are sent, batched into one message per turn of the event loop.',
      tags: 'publishing',
      entry: 'sendWaiting',
      on: { lost: 'reconnecting', closed: 'closed' },
    },
    reconnecting: {
      description: 'Nothing is published: a broken connection might deliver a message much later, or never.',
      on: { restored: { target: 'connected', actions: 'forgetSilence' }, closed: 'closed' },
    },
    closed: {
      description: 'Every call has ended; none begins.',
      type: 'final',
      entry: 'endCalls',
    },
  },
});
