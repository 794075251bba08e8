/** Group commit: items that arrive during a write go into the next one, in order. */
import { type CallbackActorLogic, type EventObject, fromCallback } from 'xstate';
import type { System } from '../messages/dispatch.js';

/** More than Raft's bound on uncommitted bytes allows, so only a bug in a sender reaches it. */
const ITEMS_MAX = 1_000_000;

export interface GroupCommitOptions<Item, Written, Other = never> {
  /** The most items that may wait for a write. */
  readonly items_max?: number;
  /** How many of the waiting items the next write takes, at least one. Default: all. */
  readonly groupSize?: (waiting: readonly Item[]) => number;
  readonly write: (items: readonly Item[]) => Promise<Written>;
  /** Called after each write, before the next one begins. */
  readonly written: (items: readonly Item[], outcome: Written) => void;
  /** The items that a write did not finish, which go into the next one. Default: none. */
  readonly leftOver?: (outcome: Written) => readonly Item[];
  /** Handles the actor's other messages. */
  readonly other?: (message: Other) => void;
}

/** A read-only view of the items that are not written yet. */
export interface GroupQueue<Item> {
  writing(): readonly Item[];
  waiting(): readonly Item[];
}

type GroupCommitMessage<Item, Written> =
  | { readonly type: 'add'; readonly items: readonly Item[] }
  | { readonly type: 'written'; readonly outcome: Written }
  | { readonly type: 'failed'; readonly error: unknown };

/** A failed write is not retried: the actor ends with its error. */
export const groupCommitActor = <Item, Written, Other extends EventObject = never>(
  start: (system: System, queue: GroupQueue<Item>) => GroupCommitOptions<Item, Written, Other>,
): CallbackActorLogic<GroupCommitMessage<Item, Written> | Other> =>
  fromCallback(({ receive, self, system }) => {
    let writing: readonly Item[] | null = null;
    let waiting: readonly Item[] = [];
    const {
      items_max = ITEMS_MAX,
      groupSize = (waiting) => waiting.length,
      write,
      written,
      leftOver,
      other,
    } = start(system, { writing: () => writing ?? [], waiting: () => waiting });

    const begin = (ready: readonly Item[]): void => {
      const size = groupSize(ready);
      const items = size < ready.length ? ready.slice(0, size) : ready;
      waiting = ready.slice(size);
      writing = items;
      // XState has delivered `add` in the middle of its sender's step. The write begins once that step has ended.
      Promise.resolve(items)
        .then(write)
        .then(
          (outcome) => self.send({ type: 'written', outcome }),
          (error: unknown) => self.send({ type: 'failed', error }),
        );
    };

    receive((received) => {
      const message = received as GroupCommitMessage<Item, Written>;
      switch (message.type) {
        case 'add':
          if (waiting.length + message.items.length > items_max) {
            throw new Error(`write queue overflow: more than ${items_max} items are waiting to be written`);
          }
          waiting = waiting.length === 0 ? message.items : [...waiting, ...message.items];
          if (writing === null) begin(waiting);
          return;
        case 'written': {
          const items = writing ?? [];
          const next = leftOver?.(message.outcome).concat(waiting) ?? waiting;
          writing = null;
          waiting = [];
          written(items, message.outcome);
          if (next.length > 0) begin(next);
          return;
        }
        case 'failed':
          throw message.error;
        default:
          return other?.(received as Other);
      }
    });
  });
