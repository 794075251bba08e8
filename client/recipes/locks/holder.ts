/**
 * A *holder* is the object on which a program calls `lock` and `unlock`, or `campaign` and `resign`. Each call gets a
 * contender of its own. They take turns, so one caller is *inside* at a time, from its win until its `unlock`.
 *
 * The calls do not tell who makes them. So after a hold is lost, a `lock` may be its caller's, who will never unlock,
 * or another's. The next `unlock` may then be the late one of the lost hold. Where callers have never waited for each
 * other, all calls are taken for one caller's. Otherwise a call that is in doubt takes effect after the session's TTL,
 * unless an `unlock` ends the doubt.
 */
import type { QueuePosition } from '../../../machines/client/contender.machine.js';
import { badRequest } from '../../../common/api/errors.js';
import { clockOf } from '../../clock.js';
import { pause, WAIT_OPTIONS, type WaitOptions } from '../../connection/wait.js';
import type { Session } from '../session.js';
import { type Contender, type ContenderParts, createContender } from './contender.js';
import { stillExists } from './lock-queue.js';
import { createTurns } from './session-queues.js';

/** A failed `unlock` is repeated after this pause. [safety] Its caller's own retry must not release the next hold. */
const RETRY_MS = 3_000;

/**
 * A release cannot be limited or canceled, because a key that stays would block the others. It takes any other
 * argument, since it may be a listener.
 */
export function checkNoOptions(callName: string, given: unknown): void {
  const option = Object.keys(WAIT_OPTIONS).find((name) => Object.hasOwn(Object(given) as object, name));
  if (option !== undefined) throw badRequest(`client: ${callName} was given ${option}; it takes no options`);
}

interface Hold {
  readonly contender: Contender;
  readonly position: QueuePosition;
  /** Cancels the release that is due. */
  ending?: AbortController;
}

export class Holder {
  readonly #session: Session;
  readonly #turns = createTurns();
  /** The calls that have yet to win, in order. */
  readonly #waiting = new Set<Contender>();
  #inside: Hold | undefined;
  /** A caller has waited for another's `unlock`. */
  #isShared = false;
  /** A hold was lost, and its caller has not unlocked. */
  #isUnlockOwed = false;

  constructor(session: Session) {
    this.#session = session;
  }

  /** The position of the caller inside, also if its hold is lost. */
  get position(): QueuePosition | undefined {
    return this.#inside?.position;
  }

  /** The position of the first caller that waits, once it has a key. */
  get nextPosition(): QueuePosition | undefined {
    const [next] = this.#waiting;
    return next?.position;
  }

  get held(): boolean {
    return this.#inside?.contender.held === true;
  }

  /** Resolves to the fencing token. */
  async enter(parts: ContenderParts, mayWait: boolean, options: WaitOptions): Promise<number> {
    const contender = createContender(parts, this.#turns);
    const callEnded = new AbortController();
    this.#waiting.add(contender);
    try {
      const position = await contender.contend(mayWait, options, this.#endLostHold(callEnded.signal));
      this.#inside = { contender, position };
      return position.revision;
    } finally {
      this.#waiting.delete(contender);
      callEnded.abort();
    }
  }

  resume(parts: ContenderParts, position: QueuePosition): void {
    const contender = createContender(parts, this.#turns);
    contender.resume(position);
    this.#inside = { contender, position };
  }

  /** Reports that the key at this position no longer exists. */
  depose(position: QueuePosition): void {
    if (this.#inside?.position === position) this.#inside.contender.depose();
  }

  /** Resolves to false if nobody is inside. */
  async leave(): Promise<boolean> {
    if (this.#inside === undefined) return false;
    const hold = this.#takeHold(this.#inside);
    try {
      await hold?.contender.leave();
    } catch (error) {
      this.#inside ??= hold;
      if (hold !== undefined) this.#releaseAfter(hold, RETRY_MS);
      throw error;
    }
    return true;
  }

  /** Releases the hold, with retries. Without one, it gives up the calls that wait, unless they are other callers'. */
  async dispose(): Promise<void> {
    if (this.#inside !== undefined) await this.#takeHold(this.#inside)?.contender.release();
    else if (!this.#isShared) await Promise.all([...this.#waiting].map((contender) => contender.release()));
  }

  /** Returns the hold for its release, or undefined if this may be the late `unlock` of an earlier hold. */
  #takeHold(hold: Hold): Hold | undefined {
    this.#isShared ||= this.#waiting.size > 0;
    const mayBeLate = this.#isUnlockOwed && this.#isShared && hold.contender.held;
    this.#isUnlockOwed = false;
    if (mayBeLate) {
      this.#releaseAfter(hold, this.#session.ttlMs);
      return undefined;
    }
    hold.ending?.abort();
    this.#inside = undefined;
    return hold;
  }

  /** Keeps a caller that has lost its hold, and asks again, from waiting for itself. */
  async #endLostHold(signal: AbortSignal): Promise<void> {
    const hold = this.#inside;
    if (hold === undefined || hold.ending !== undefined || !this.#session.alive) return;
    const isLost = !hold.contender.held || !(await stillExists(this.#session.client, hold.position, signal));
    if (!isLost || hold !== this.#inside || hold.ending !== undefined) return;
    hold.contender.depose();
    this.#isUnlockOwed = true;
    const hasOthers = this.#isShared || this.#waiting.size > 1;
    if (hasOthers) return this.#releaseAfter(hold, this.#session.ttlMs);
    hold.ending = new AbortController();
    await hold.contender.release();
  }

  #releaseAfter(hold: Hold, delay_ms: number): void {
    const { client, signal } = this.#session;
    hold.ending?.abort();
    hold.ending = new AbortController();
    pause(clockOf(client), delay_ms, AbortSignal.any([hold.ending.signal, signal]))
      .then(() => hold.contender.release())
      .catch(() => undefined);
  }
}
