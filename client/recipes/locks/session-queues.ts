/**
 * A session has one key in the queue of a lock or an election, as in etcd. Its contenders for one name take turns at
 * that key, in the order of their calls. So do the contenders that share a holder object (holder.ts).
 */
import type { QueuePosition } from '../../../machines/client/contender.machine.js';
import { asBytes } from '../reads.js';
import type { Client } from '../../types.js';
import { hiddenOf, HIDDEN } from '../../hidden.js';

/** A contender, as seen by the others of its session. Other package copies call these methods: keep their names. */
export interface TurnTaker {
  /** False while the contender is only withdrawing its key. */
  isWanted(): boolean;
  /** Called when this contender has become the first of its session. */
  begin(): void;
  /** Another contender has resumed this position. */
  handOver(position: QueuePosition): void;
}

export interface Turns {
  /** Whether a contender ahead of this one holds or waits. */
  isContested(taker: TurnTaker): boolean;
  /** Adds the contender at the end, unless it is already queued. True if it is first. */
  join(taker: TurnTaker): boolean;
  /** Goes to the front, with a position that is already won. */
  takeOver(taker: TurnTaker, position: QueuePosition): void;
  leave(taker: TurnTaker): void;
}

/** The contenders of one session, by the full key of their lock. A key without contenders has no entry. */
type Queues = Map<string, Set<TurnTaker>>;

/** Gives a new session its queues, so that copies of the session share them. */
export const withTurns = <T extends object>(session: T): T => Object.assign(session, { [HIDDEN]: new Map() });

const firstOf = (queue: ReadonlySet<TurnTaker> | undefined): TurnTaker | undefined => queue?.values().next().value;

/** A session that was not made by `withTurns` gets its queues here. */
function queuesOf(session: object): Queues {
  const holder = session as { [HIDDEN]?: Queues };
  holder[HIDDEN] ??= new Map();
  return holder[HIDDEN];
}

/** The order of the session's contenders for `key`. */
export const turnsAt = (session: { readonly client: Client }, key: string): Turns =>
  turnsIn(queuesOf(session), hiddenOf(session.client).prefix.toHex() + asBytes(key).toHex());

/** An order that belongs to no session. */
export const createTurns = (): Turns => turnsIn(new Map(), '');

function turnsIn(queues: Queues, name: string): Turns {
  return {
    isContested(taker) {
      for (const other of queues.get(name) ?? []) {
        if (other === taker) break;
        if (other.isWanted()) return true;
      }
      return false;
    },
    join(taker) {
      const queue = queues.getOrInsertComputed(name, () => new Set()).add(taker);
      return firstOf(queue) === taker;
    },
    takeOver(taker, position) {
      const others = queues.get(name);
      queues.set(name, new Set([taker, ...(others ?? [])]));
      firstOf(others)?.handOver(position);
    },
    leave(taker) {
      const queue = queues.get(name);
      const wasFirst = firstOf(queue) === taker;
      queue?.delete(taker);
      if (queue?.size === 0) queues.delete(name);
      else if (wasFirst) firstOf(queue)?.begin();
    },
  };
}
