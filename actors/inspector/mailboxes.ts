/**
 * Counts the messages between actors and how many are queued. A message does not name its sender, but actors run
 * synchronously, so the sender is the actor that is running when it arrives.
 */
import type { MailboxesReport } from '../../common/api/inspection.js';

interface Actor {
  readonly sessionId: string;
}

interface Box {
  readonly sessionId: string;
  readonly sourceId: string | null;
  readonly letter: string;
  count: number;
  waiting_max: number;
}

export interface Mailboxes<A extends Actor> {
  /** Counts a message and returns its sender, or null if it came from outside the actor system. */
  arrives(target: A, source: A | undefined, message: string): A | null;
  /** The actor has finished its current message. */
  handled(target: A): void;
  /** Returns and resets the counts. Call it only while no actor is running. */
  take(): MailboxesReport['boxes'];
}

export function createMailboxes<A extends Actor>(): Mailboxes<A> {
  const working: A[] = [];
  const waiting = new Map<A, number>();
  let boxes = new Map<string, Box>();
  return {
    arrives: (target, given, message) => {
      const source = given ?? working.at(-1) ?? null;
      const isBusy = working.includes(target);
      if (isBusy) waiting.set(target, (waiting.get(target) ?? 0) + 1);
      else working.push(target);
      const name = `${target.sessionId} ${source?.sessionId ?? ''} ${message}`;
      const box = boxes.get(name) ?? {
        sessionId: target.sessionId,
        sourceId: source?.sessionId ?? null,
        letter: message,
        count: 0,
        waiting_max: 0,
      };
      boxes.set(name, box);
      box.count += 1;
      box.waiting_max = Math.max(box.waiting_max, waiting.get(target) ?? 0);
      return source;
    },
    handled: (target) => {
      const left = waiting.get(target) ?? 0;
      if (left > 1) waiting.set(target, left - 1);
      else waiting.delete(target);
      if (left === 0 && working.at(-1) === target) working.pop();
    },
    take: () => {
      // An actor that threw never reported its message as handled.
      working.length = 0;
      waiting.clear();
      const report = [...boxes.values()];
      boxes = new Map();
      return report;
    },
  };
}
