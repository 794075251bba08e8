/**
 * Counts the messages between actors and how many are queued. A message does not name its sender, but actors run
 * synchronously, so the sender is the actor that is running when it arrives.
 */
import type { MailboxesReport } from '../../common/api/inspection.js';
import type { InspectedActor } from './inspected-actor.js';

interface Box {
  readonly sessionId: string;
  readonly sourceId: string | null;
  readonly letter: string;
  count: number;
  waiting_max: number;
}

/** The counts of one frame. */
export class Mailboxes {
  /** The actors that are handling a message, the innermost last. */
  readonly #working: InspectedActor[] = [];
  readonly #waiting = new Map<InspectedActor, number>();
  readonly #boxes = new Map<string, Box>();

  get boxes(): MailboxesReport['boxes'] {
    return [...this.#boxes.values()];
  }

  /** Counts a message and returns its sender, or null if it came from outside the actor system. */
  arrives(target: InspectedActor, given: InspectedActor | undefined, letter: string): InspectedActor | null {
    const source = given ?? this.#working.at(-1) ?? null;
    const isBusy = this.#working.includes(target);
    if (isBusy) this.#waiting.set(target, (this.#waiting.get(target) ?? 0) + 1);
    else this.#working.push(target);
    const { sessionId } = target;
    const sourceId = source?.sessionId ?? null;
    const name = `${sessionId} ${sourceId} ${letter}`;
    const box = this.#boxes.get(name) ?? { sessionId, sourceId, letter, count: 0, waiting_max: 0 };
    this.#boxes.set(name, box);
    box.count++;
    box.waiting_max = Math.max(box.waiting_max, this.#waiting.get(target) ?? 0);
    return source;
  }

  /** The actor has finished its current message. */
  handled(target: InspectedActor): void {
    const left = this.#waiting.get(target) ?? 0;
    if (left > 0) this.#waiting.set(target, left - 1);
    else if (this.#working.at(-1) === target) this.#working.pop();
  }
}
