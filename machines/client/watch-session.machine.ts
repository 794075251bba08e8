/** The chart of a client's watch stream: it attaches to one member, and moves to another when that fails. */
import { setup } from 'xstate';
import { notProvided } from '../../common/base/invariant.js';

export type WatchSessionEvent =
  /** The first watcher was added. */
  | { readonly type: 'wanted' }
  /** A member accepted the stream. */
  | { readonly type: 'opened' }
  /** The member, NATS or a numbered message was lost, or no member accepted the stream. */
  | { readonly type: 'lost' }
  /** The back-off has ended. */
  | { readonly type: 'due' }
  /** The last watcher is gone. */
  | { readonly type: 'emptied' }
  | { readonly type: 'closed' };

const base = setup({
  types: { events: {} as WatchSessionEvent },
  actions: {
    /** Open the stream at a member. */
    request: () => notProvided('request'),
    /** Register every watcher that the member does not know yet. */
    createWatchers: () => notProvided('greet'),
    /** Back off, longer each time. */
    wait: () => notProvided('wait'),
    /** Release the current stream. */
    detach: () => notProvided('detach'),
  },
});

export const watchSessionMachine = base.createMachine({
  id: 'watchSession',
  initial: 'idle',
  on: { closed: '.closed' },
  states: {
    idle: {
      description: 'There are no watchers, so no stream is open.',
      on: { wanted: 'opening' },
    },
    opening: {
      description: 'A member was asked to take the stream with its first watcher.',
      entry: 'request',
      on: {
        opened: 'open',
        lost: { target: 'waiting', actions: 'detach' },
        emptied: { target: 'idle', actions: 'detach' },
      },
    },
    open: {
      description: 'Attached to a member, which sends a heartbeat each second.',
      entry: 'createWatchers',
      on: {
        lost: { target: 'waiting', actions: 'detach' },
        emptied: { target: 'idle', actions: 'detach' },
      },
    },
    waiting: {
      description: 'Attached to no member; each watcher knows the revision to resume from.',
      entry: 'wait',
      on: { due: 'opening', emptied: 'idle' },
    },
    closed: {
      description: 'The client is closed.',
      type: 'final',
      entry: 'detach',
    },
  },
});
